"""Harmless photos are approved together, but none that was not on the screen."""

from collections.abc import AsyncIterator

import pytest
from playwright.async_api import Locator, Page, expect

from support.browser import Seen
from support.page_service import PageService, page_service
from support.waiting import until


@pytest.fixture
async def held() -> AsyncIterator[PageService]:
    async with page_service(24) as service:
        yield service


def _approve(page: Page) -> Locator:
    return page.get_by_role("button", name="Approve")


def _sent(held: PageService, verdicts: int) -> bool:
    return len(held.verdicts) >= verdicts


async def _seen(page: Page) -> set[str]:
    """Return the photos that were completely on the screen."""
    seen = page.locator(".seen img")
    return {
        str(await image.get_attribute("alt")).removesuffix(".jpg") for image in await seen.all()
    }


async def test_seen_photos_are_approved_and_undone_together(
    held: PageService, page: Page, seen: Seen
) -> None:
    await page.set_viewport_size({"width": 900, "height": 620})
    await page.goto(f"{held.url}/#/review/several")
    await expect(page.get_by_role("heading", name="20 photos")).to_be_visible()
    await page.keyboard.press("a")  # shows them
    await expect(_approve(page)).to_have_text("Approve 10 photosA")
    whole = await _seen(page)
    assert whole == {f"photo-{number}" for number in range(10)}
    await page.get_by_role("button", name="Set aside photo-3.jpg").click()
    await expect(_approve(page)).to_have_text("Approve 9 photosA")
    await _approve(page).dblclick()
    await expect(_approve(page)).to_have_text("Approve 10 photosA")
    await expect(page.locator(".grid li")).to_have_count(14)

    async def space_scrolls() -> bool:  # not before the browser has drawn the third row
        await page.keyboard.press("Space")
        return await page.evaluate("scrollY > 0")

    await until(space_scrolls)
    await expect(_approve(page)).to_have_text("Approve 14 photosA")
    await until(lambda: _sent(held, 9))
    await expect(page.locator(".grid img").first).to_have_attribute("alt", "photo-10.jpg")
    assert set(held.verdicts) == {(photo, "approve") for photo in whole - {"photo-3"}}
    assert "photo-3" in held.waiting
    await expect(page.get_by_role("button", name="Set aside photo-3.jpg")).to_have_count(0)

    for number in (14, 10):  # all that wait, then some of them
        await expect(_approve(page)).to_have_text(f"Approve {number} photosA")
        await page.keyboard.press("a")
        await page.get_by_role("button", name=f"Undo {number} decisions").click()
        await expect(page.get_by_role("button", name="Undo 9 decisions")).to_be_focused()
        await expect(page.locator(".grid li")).to_have_count(14)

    await until(lambda: _sent(held, 9 + 2 * (14 + 10)))
    await page.reload()
    await page.get_by_role("button", name="Undo 9 decisions").click()
    await expect(page.locator(".grid img").first).to_have_attribute("alt", "photo-0.jpg")

    def undone() -> bool:
        return len(held.waiting) == 24

    await until(undone)
    assert held.decided == {}
    assert seen.complaints == []


async def test_missing_and_unsafe_pictures_are_not_approved_in_bulk(
    held: PageService, page: Page
) -> None:
    held.waiting = held.waiting[:3]
    held.missing.add("photo-1")
    await page.goto(f"{held.url}/#/review/several")
    await page.get_by_role("button", name="Show the pictures").click()
    await expect(_approve(page)).to_have_text("Approve 2 photosA")
    held.extra_fields = {
        "moderation": {"verdict": "blocked", "score": 0.9, "reason": None, "by": None}
    }
    await page.reload()
    await expect(
        page.get_by_role("heading", name="No harmless-looking photos to review")
    ).to_be_visible()
    await page.keyboard.press("a")
    assert held.verdicts == []


@pytest.mark.parametrize(
    ("cause", "explanation"),
    [
        ({"reason": "similar to known picture: spam"}, "spam"),
        ({"flags": [{"kind": "text", "name": "phone", "checked": True}]}, "an earlier version"),
        ({"flags": [{"kind": "rule", "name": "knife", "checked": True}]}, "knife"),
    ],
)
async def test_blocklist_matches_rules_and_text_are_reviewed_one_by_one(
    held: PageService, page: Page, cause: dict, explanation: str
) -> None:
    doubtful = {"verdict": "review", "score": 0.6, "band": "review", "reason": None, "by": None}
    held.extra_fields = {"moderation": doubtful | cause}
    await page.goto(f"{held.url}/#/review/several")
    await expect(
        page.get_by_role("heading", name="No harmless-looking photos to review")
    ).to_be_visible()
    await page.goto(f"{held.url}/#/review")
    await expect(page.locator(".why")).to_contain_text(explanation)
