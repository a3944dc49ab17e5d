"""Moderators reject published photos, undo that, and see an owner's record."""

from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Any

import pytest
from aiohttp.test_utils import TestClient, TestServer
from playwright.async_api import Page, Route, expect

from photo_pipeline.domain.photo import DETECT, StageSlot, TimelineEntry, utc_now
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.status import EventType, PhotoStatus, StageStatus
from support.api import Client, api_over
from support.browser import Seen, intercept, violations
from support.page_service import picture
from support.pipeline import World, make_photo

FLAGGED = Moderation(gate=Gate.HOLD, verdict=Verdict.REVIEW, score=0.6, band="review")
NO_PICTURE = "it has no picture that may be served."  # the photos of these tests lack renditions
FACTS = {
    "unsafe": {"score": 0.6, "band": "review"},
    "detectors": {"unsafe": {"status": "run", "thresholds": {"review": 0.5, "block": 0.9}}},
}


@dataclass
class Site:
    """The real API over fake stores, and the web UI in a browser."""

    world: World
    client: Client
    page: Page

    async def add(self, name: str, *verdicts: str, gate: bool = True, **more: Any) -> str:
        """Store a photo about which bob has given *verdicts*; return its id."""
        data = picture((600, 400))
        more |= {"width": 600, "height": 400, "bytes": len(data), "status": PhotoStatus.DONE}
        more["stages"] = {DETECT: StageSlot(status=StageStatus.DONE, facts=FACTS if gate else {})}
        photo = make_photo([DETECT], filename=name, moderation=FLAGGED if gate else None, **more)
        await self.world.photos.insert(photo)
        self.world.blobs.data[photo.original] = data
        for verdict in verdicts:
            await self.decide(photo.id, verdict, reason=f"about {name}")
        return photo.id

    async def decide(self, photo_id: str, verdict: str, **more: str) -> None:
        body = {"verdict": verdict, "by": "bob", **more}
        assert (await self.client.post(f"/review/{photo_id}", json=body)).status == 200

    async def open(self, view: str, scopes: str = "read review") -> None:
        async def name_the_caller(route: Route) -> None:
            await route.fulfill(json={"name": None, "scopes": scopes.split()})

        await intercept(self.page, "**/session", name_the_caller)
        await self.page.route_web_socket("**/ws*", lambda _: None)
        await self.page.goto(str(self.client.make_url("/")) + f"#/{view}")

    async def says(self, text: str) -> None:
        await expect(self.page.locator("#toast span").first).to_have_text(text)

    async def states(self, *ids: str) -> list[str]:
        """Return the verdict of each photo, or ``served`` unless it is held or approved."""
        photos = [await self.world.photos.get(photo_id) for photo_id in ids]
        return [
            p.moderation.verdict if p.moderation and (p.held or p.moderation.by) else "served"
            for p in photos
        ]


@pytest.fixture
async def site(page: Page) -> AsyncIterator[Site]:
    world = World(mongodb=True)
    async with TestClient(TestServer(api_over(world))) as client:
        yield Site(world, client, page)


async def test_photo_is_rejected_and_later_approved_again(site: Site, page: Page) -> None:
    photo = await site.add("a.jpg", "approve")
    await site.open(f"photos/{photo}")
    await page.get_by_role("button", name="Reject").press("Enter")
    await expect(page.get_by_role("button", name="Nudity")).to_be_focused()
    await expect(page.locator(".reasons :is(input, button)").first).to_have_role("checkbox")
    assert await violations(page) == []
    await site.client.patch(f"/photos/{photo}", json={"caption": "typed meanwhile"})
    await page.keyboard.type("k2")
    await site.says("1 photo rejected and blocked.")
    await expect(page.locator(".notice")).to_contain_text("Violence")
    await expect(page.get_by_role("heading", name="a.jpg")).to_be_focused()
    assert (await site.states(photo), len(site.world.blocklist.pictures)) == (["rejected"], 1)

    await page.reload()
    await page.get_by_role("button", name="Undo rejection").click()
    await site.says(f"1 photo is still not public: {NO_PICTURE}")
    assert (await site.states(photo), len(site.world.blocklist.pictures)) == (["approved"], 0)


async def test_undo_does_not_approve_the_picture_of_a_later_run(site: Site, page: Page) -> None:
    approval = TimelineEntry(at=utc_now(), type=EventType.PHOTO_APPROVED, by="bob")
    run = TimelineEntry(at=utc_now(), type=EventType.PHOTO_QUEUED)
    photo = await site.add("a.jpg", "reject", timeline=(run, approval, run), revision=3)
    await site.open(f"photos/{photo}")
    await page.get_by_role("button", name="Undo rejection").click()
    await site.says("1 photo is back in review.")
    assert await site.states(photo) == ["review"]


async def test_undo_gives_each_selected_photo_its_earlier_state(site: Site, page: Page) -> None:
    ids = [
        await site.add("plain.jpg", gate=False),
        await site.add("approved.jpg", "approve"),
        await site.add("waiting.jpg"),
        await site.add("rejected.jpg", "reject"),
        faster := await site.add("faster.jpg"),
        overruled := await site.add("overruled.jpg"),
    ]
    await site.open("photos")
    await expect(page.locator(".tile")).to_have_count(6)
    await page.keyboard.press("Control+a")
    await page.get_by_role("button", name="Reject", exact=True).click()
    await site.decide(faster, "reject")
    await page.get_by_label("Other reason").press_sequentially("k1")
    await page.keyboard.press("Enter")
    await site.says("4 photos rejected. 2 photos were already rejected.")
    await expect(page.locator(".tile:focus")).to_have_count(1)
    assert await site.states(*ids) == ["rejected"] * 6

    for verdict in ("undecided", "reject"):
        await site.decide(overruled, verdict)
    await page.keyboard.press("Control+z")
    await expect(page.locator("#toast")).to_contain_text("1 decision could not be undone")
    assert await site.states(*ids) == ["served", "approved", "review", *["rejected"] * 3]


async def test_all_matches_are_rejected_up_to_a_limit(site: Site, page: Page) -> None:
    own = [await site.add(f"{n}.jpg", gate=False, owner="ann") for n in range(3)]
    other = await site.add("other.jpg", gate=False, owner="ben")
    more: dict[str, Any] = {"next_cursor": own[-1]}

    async def show_one(route: Route) -> None:
        """Keep the gallery at its first photo, so that the selection is a search."""
        url = route.request.url
        if "to=" in url and "count=" not in url:  # the selection ends at the time when it was made
            await route.continue_()
        elif "cursor=" not in url:
            found = await (await route.fetch()).json()
            await route.fulfill(json=found | {"items": found["items"][:1], **more})

    await intercept(page, "**/photos?*", show_one)
    for total, message in ((1001, "at most 1,000 photos"), (3, "Reject 3 photos")):
        more["total"] = total
        await (page.reload() if total == len(own) else site.open("photos?owner=ann"))
        await expect(page.locator(".tile")).to_have_count(1)
        await expect(page.get_by_role("heading", name=f"{total:,} photos")).to_be_visible()
        for key in ("Control+a", "Control+a", "r"):
            await page.keyboard.press(key)
        await expect(page.get_by_text(message)).to_be_visible()
    await page.keyboard.type("k1")
    await site.says("3 photos rejected and blocked.")
    assert await site.states(*own, other) == [*["rejected"] * 3, "served"]

    await page.get_by_role("button", name="Undo").click()  # they are copies of one file
    await site.says(f"3 photos are still not public, each because {NO_PICTURE}")
    assert not site.world.blocklist.pictures


async def test_replacing_an_approved_photo_warns_of_review(site: Site, page: Page) -> None:
    await site.open(f"photos/{await site.add('a.jpg', 'approve')}", "read edit upload")
    async with page.expect_file_chooser() as chooser:
        await page.get_by_role("button", name="Replace").click()
    await (await chooser.value).set_files({"name": "b.jpg", "mimeType": "", "buffer": b"b"})
    await expect(page.get_by_role("dialog")).to_contain_text("goes back to review")


async def test_rejecting_needs_the_scope_review(site: Site, page: Page) -> None:
    photo = await site.add("a.jpg", gate=False)
    await site.open(f"photos/{photo}", "read edit")
    await expect(page.get_by_role("button", name="Delete")).to_be_visible()
    await expect(page.get_by_role("button", name="Reject")).to_have_count(0)


async def test_undo_in_the_log_needs_only_the_scope_review(site: Site, page: Page) -> None:
    photo = await site.add("a.jpg", "reject")
    await intercept(page, "**/status/*", lambda route: route.fulfill(status=403))
    await site.open("review/decisions", "review")
    await page.get_by_role("button", name="Undo the decision on a.jpg").click()
    await expect(page.locator(".log li")).to_contain_text("back in review")
    assert await site.states(photo) == ["review"]


async def test_review_shows_the_owner_and_earlier_rejections(
    site: Site, page: Page, seen: Seen
) -> None:
    new = await site.add("new.jpg", owner="ann", uploaded_by="shop")
    old = await site.add("old.jpg", "approve", "reject", owner="ann", uploaded_by="shop")
    await site.add("other.jpg", "reject", owner="ben", uploaded_by="shop")
    await site.open("review")
    await expect(page.locator(".known dd").nth(1)).to_have_text("1 rejected")
    await expect(page.locator(".rejections li")).to_contain_text(["about old.jpg"])
    assert await violations(page) == []
    await page.get_by_role("link", name="Show all photos").click()
    await expect(page.locator(".tile .name")).to_have_text(["old.jpg", "new.jpg"])

    await page.go_back()
    assert page.url.endswith(f"#/review/{new}")
    await page.get_by_role("link", name="Show all rejections").click()
    await expect(page.locator(".log b")).to_have_text(["old.jpg"])
    await page.get_by_role("button", name="Undo the decision on old.jpg").click()
    await expect(page.locator(".log li")).to_contain_text(NO_PICTURE)
    assert await site.states(old) == ["approved"]
    assert seen.complaints == []


async def test_moderator_without_the_scope_read_sees_the_owners_name(site: Site) -> None:
    await site.client.put("/owners/u-1107", json={"name": "Ada Lovelace"})
    await site.add("new.jpg", owner="u-1107")
    await site.add("old.jpg", "reject", owner="u-1107")
    await site.open("review", scopes="review")
    await expect(site.page.locator(".known dd").first).to_have_text("Ada Lovelace u-1107")
    await site.page.get_by_role("link", name="Show all rejections").click()
    await expect(site.page.get_by_role("link", name="Ada Lovelace u-1107")).to_be_visible()


async def test_review_shows_a_users_watermark_text_as_text(site: Site) -> None:
    photo_id = await site.add("signed.jpg")
    slot = StageSlot(facts={"user_texts": ["<b>Cheap pills</b>"]}).model_dump(mode="python")
    with site.world.photos.editing(photo_id) as document:
        document["stages"]["watermark"] = slot
    await site.open("review")
    await expect(site.page.locator(".watermark .code-text")).to_have_text("<b>Cheap pills</b>")
    await expect(site.page.locator(".why")).not_to_contain_text("Cheap pills")
