"""The web UI does not overrule a decision that the moderator has not seen."""

from collections.abc import AsyncIterator
from dataclasses import dataclass

import pytest
from aiohttp.test_utils import TestClient, TestServer
from playwright.async_api import Browser, Page, Route, expect

from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.status import PhotoStatus
from support.api import Client, api_over
from support.browser import route_once
from support.page_service import picture
from support.pipeline import World, make_photo

FLAGGED = Moderation(gate=Gate.HOLD, verdict=Verdict.REVIEW, score=0.6, band="review")
STALE = "a.jpg has changed in the meantime"


@dataclass
class Review:
    """The real API over fake stores, in which ``a.jpg`` and ``b.jpg`` wait for a moderator."""

    world: World
    client: Client
    ids: list[str]

    async def open(self, page: Page, view: str = "") -> None:
        """Open a view without live updates, so that it becomes stale."""
        await page.route_web_socket("**/ws*", lambda _: None)
        await page.goto(str(self.client.make_url("/")) + f"#/review{view}")

    async def reject_elsewhere(self) -> None:
        body = {"verdict": "reject", "known": "spam", "by": "ada"}
        assert (await self.client.post(f"/review/{self.ids[0]}", json=body)).status == 200

    async def verdicts(self) -> list[Verdict]:
        photos = await self.world.photos.get_all(self.ids)
        return [photo.moderation.verdict for photo in photos if photo.moderation]


@pytest.fixture
async def review() -> AsyncIterator[Review]:
    world, ids = World(mongodb=True), []
    for name in ("a.jpg", "b.jpg"):
        data = picture((600, 400))
        size = {"width": 600, "height": 400, "bytes": len(data)}
        photo = make_photo(filename=name, status=PhotoStatus.DONE, moderation=FLAGGED, **size)
        await world.photos.insert(photo)
        world.blobs.data[photo.original] = data
        ids.append(photo.id)
    async with TestClient(TestServer(api_over(world))) as client:
        yield Review(world, client, ids)


async def _look(page: Page) -> None:
    await page.locator("[data-name=show]").click()
    await expect(page.locator("[data-name=approve]")).to_have_attribute("aria-disabled", "false")


async def _press(page: Page, key: str) -> int:
    async with page.expect_response(lambda response: response.request.method == "POST") as sent:
        await page.keyboard.press(key)
    return (await sent.value).status


@pytest.mark.parametrize(
    ("locale", "message"), [("en", STALE), ("es", "a.jpg ha cambiado mientras tanto")]
)
async def test_stale_approval_is_refused(
    review: Review, browser: Browser, locale: str, message: str
) -> None:
    async with await browser.new_context(locale=locale) as context:
        page = await context.new_page()
        await review.open(page)
        await _look(page)
        await review.reject_elsewhere()
        assert await _press(page, "a") == 412
        await expect(page.locator("#toast")).to_contain_text(message)
        await expect(page.locator(".desk")).to_contain_text("b.jpg")
        await expect(page.locator("[data-name=undo]")).to_have_count(0)
    assert await review.verdicts() == ["rejected", "review"]
    assert len(review.world.blocklist.pictures) == 1


async def test_undo_withdraws_only_the_own_decision(review: Review, page: Page) -> None:
    await review.open(page)
    await _look(page)
    assert [await _press(page, "a"), await _press(page, "z")] == [200, 200]
    await expect(page.get_by_alt_text("a.jpg")).to_be_visible()
    await expect(page.locator("[data-name=approve]")).to_have_attribute("aria-disabled", "false")
    assert await _press(page, "a") == 200
    await review.reject_elsewhere()
    assert await _press(page, "z") == 412
    await expect(page.get_by_role("heading", name="1 photo to review")).to_be_visible()
    await expect(page.locator("#toast")).to_have_text(f"{STALE}, so the decision cannot be undone.")
    assert await review.verdicts() == ["rejected", "review"]


async def test_undo_works_after_a_lost_response(review: Review, page: Page) -> None:
    async def lose(route: Route) -> None:
        await route.fetch()
        await route.abort()

    await route_once(page, f"**/review/{review.ids[0]}", lose)
    await review.open(page)
    await _look(page)
    await page.keyboard.press("a")
    await expect(page.locator("#toast")).to_contain_text("was not confirmed")
    assert await review.verdicts() == ["approved", "review"]
    assert await _press(page, "z") == 200
    assert await review.verdicts() == ["review", "review"]


async def test_approving_several_skips_the_changed_one(review: Review, page: Page) -> None:
    await review.open(page, "/several")
    await page.locator("[data-name=approve]").click()
    await expect(page.locator(".seen")).to_have_count(2)
    await review.reject_elsewhere()
    await page.keyboard.press("a")
    await expect(page.locator("#toast")).to_contain_text(STALE)
    assert await review.verdicts() == ["rejected", "approved"]


async def test_stale_undo_in_the_list_shows_the_new_decision(review: Review, page: Page) -> None:
    await review.client.post(f"/review/{review.ids[0]}", json={"verdict": "approve", "by": "bob"})
    await review.open(page, "/decisions")
    await expect(page.locator(".log .approved")).to_have_count(1)
    await review.reject_elsewhere()
    await page.locator(".log").get_by_role("button", name="a.jpg").last.click()
    await expect(page.locator("#toast")).to_contain_text(STALE)
    await expect(page.locator(".log li")).to_have_class(["rejected"])
