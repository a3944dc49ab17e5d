"""The web UI shows, and acts on, what is true: also on a second visit, and in a second tab."""

import asyncio
import json
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any
from uuid import uuid4

import pytest
from playwright.async_api import Page, Route, WebSocketRoute, expect

from support.browser import (
    DEADLINE_MS,
    expect_stream,
    intercept,
    route_once,
    sign_in,
    sign_out,
    violations,
)
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.paths import SAMPLES
from support.servers.processes import RoleProcess
from support.waiting import DEADLINE_S, until

CAT = (SAMPLES / "cat-small.jpg").read_bytes()
NAMES = ".gallery .tile .caption"


@pytest.fixture(scope="module")
def shared_settings(shared_settings: dict[str, str]) -> dict[str, str]:
    return shared_settings | {"PHOTO_API_KEYS": KEYS}


@dataclass(frozen=True, slots=True)
class Site:
    """The service of this file, an owner for one test, and a tab of the operator."""

    operator: Caller
    owner: str
    page: Page

    async def upload(self, *names: str, **fields: str) -> list[str]:
        """Upload photos of the owner; return their ids once they are processed."""
        ids = []
        for name in names:
            _, photo = await self.operator.upload(CAT, filename=name, owner=self.owner, **fields)
            ids.append(photo["id"])

        async def are_done() -> bool:
            return not await self.found("status=queued,processing")

        await until(are_done, interval_s=0.1)
        return ids

    async def found(self, terms: str) -> list[Any]:
        page = await self.operator.json(f"/photos?owner={self.owner}&{terms}")
        return list(page["items"])

    async def change(self, photo_id: str, **fields: Any) -> None:
        await self.operator.json(f"/photos/{photo_id}", "PATCH", json=fields)

    async def open(self, route: str) -> None:
        await self.page.goto(f"{self.operator.url}/#/{route}")

    async def search(self, terms: str = "") -> None:
        await self.open(f"photos?owner={self.owner}&{terms}")

    @asynccontextmanager
    async def missed_event(self, event_type: str) -> AsyncIterator[None]:
        """Let the stream of the web UI that the block loads begin only after the block's event."""
        streams: list[WebSocketRoute] = []
        await self.page.route_web_socket("**/ws?*", lambda socket: streams.append(socket))  # noqa: PLW0108
        async with self.operator.stream("/ws") as events:
            await events.receive_json(timeout=DEADLINE_S)  # the snapshot
            yield
            event: dict[str, Any] = {}
            while (event.get("type"), event.get("owner")) != (event_type, self.owner):
                event = await events.receive_json(timeout=DEADLINE_S)
        await until(lambda: streams)
        stream = streams[-1]

        def forward(text: str | bytes) -> None:
            frame = json.loads(text)
            if frame["type"] == "snapshot":
                frame["photos"] = []  # as for a photo that is not among the newest
            stream.send(json.dumps(frame))

        stream.connect_to_server().on_message(forward)


@pytest.fixture
async def site(shared_pipeline: RoleProcess, page: Page) -> AsyncIterator[Site]:
    async with http_session() as http:
        await page.request.post(f"{shared_pipeline.url}/session", data={"key": OPERATOR})
        yield Site(Caller(http, shared_pipeline.url, OPERATOR), uuid4().hex, page)


async def _sign_out_both(tab: Page, other_tab: Page) -> None:
    """Sign out in *tab*. A refused request may show the sign-in form even before a tab reloads."""
    async with tab.expect_event("load"), other_tab.expect_event("load"):
        await sign_out(tab)
    for each in (tab, other_tab):
        await expect(each.get_by_label("API key or token")).to_be_visible()


async def test_repeated_search_finds_photos_that_were_tagged_since(site: Site, page: Page) -> None:
    ids = await site.upload("a.jpg", "b.jpg", "c.jpg")
    async with expect_stream(page):
        await site.search()
    await expect(page.locator(NAMES)).to_have_count(3)
    await site.search("q=portfolio")
    await expect(page.get_by_role("heading", name="No matching photos")).to_be_visible()
    await page.get_by_role("button", name="Remove filter: portfolio").click()
    for photo_id in ids[:2]:
        await site.change(photo_id, keywords=["portfolio"], alt_text="Tagged")
    await expect(page.get_by_alt_text("Tagged")).to_have_count(2)
    await page.go_back()
    await expect(page.locator(NAMES)).to_have_text(["b.jpg", "a.jpg"])


async def test_select_all_includes_an_upload_since_the_last_visit(site: Site, page: Page) -> None:
    await site.upload("a.jpg", "b.jpg", "c.jpg")
    await site.search()
    await expect(page.locator(NAMES)).to_have_count(3)
    await site.open("photos")
    await site.upload("d.jpg")
    await expect(page.locator(NAMES).first).to_have_text("d.jpg")
    await page.go_back()
    await page.get_by_role("checkbox", name=re.compile(r"Select \d photos")).check()
    await page.get_by_role("button", name="Visibility").click()
    await page.get_by_role("button", name="Make private").click()
    await expect(page.locator("#toast")).to_contain_text("4 photos are private")
    assert await site.found("public=true") == []


async def test_photo_that_leaves_the_list_leaves_the_selection(site: Site, page: Page) -> None:
    hidden, *public = await site.upload("a.jpg", "b.jpg", "c.jpg")
    await site.search("public=true")
    await page.get_by_role("checkbox", name="Select 3 photos").check()
    await site.change(hidden, private=True)
    await expect(page.locator(NAMES)).to_have_count(2)
    await expect(page.get_by_text("2 selected")).to_be_visible()
    await page.get_by_role("button", name="Download").click()
    async with page.expect_request("**/downloads") as request:
        await page.get_by_role("dialog").get_by_role("button", name="Download").click()
    assert sorted((await request.value).post_data_json["photos"]["ids"]) == public


async def test_list_follows_a_changed_credit(site: Site, page: Page) -> None:
    moved, _ = await site.upload("a.jpg", "b.jpg", creator="Ana")
    await site.search("creator=Ana")
    await expect(page.locator(NAMES)).to_have_count(2)
    await site.change(moved, creator="Bob")
    await expect(page.locator(".gallery .tile")).to_have_text(["b.jpg"])
    await site.change(moved, creator="Ana")
    await expect(page.locator(NAMES)).to_have_text(["b.jpg", "a.jpg"])


async def test_action_waits_until_changed_photos_are_checked(site: Site, page: Page) -> None:
    moved, _ = await site.upload("a.jpg", "b.jpg", creator="Ana")
    async with expect_stream(page):  # only the stream can show the change while the check waits
        await site.search("creator=Ana")
    await page.get_by_role("checkbox", name="Select 2 photos").check()
    pressed = asyncio.Event()

    async def respond_late(route: Route) -> None:
        await pressed.wait()
        await route.continue_()

    await intercept(page, re.compile(r"/photos\?.*&id="), respond_late)
    await site.change(moved, creator="Bob", alt_text="By Bob")
    await expect(page.get_by_alt_text("By Bob")).to_be_visible()
    await page.get_by_role("button", name="Visibility").click()
    pressed.set()
    await page.get_by_role("button", name="Make private").click()
    await expect(page.locator("#toast")).to_contain_text("1 photo is private")
    assert [photo["id"] for photo in await site.found("public=true")] == [moved]


async def test_counts_of_a_partly_loaded_search_follow_changes(site: Site, page: Page) -> None:
    unloaded, *_ = await site.upload("a.jpg", "b.jpg", "c.jpg", creator="Ana")

    async def load_only_two(route: Route) -> None:
        url = route.request.url
        if "cursor=" not in url:  # the second page never arrives
            await route.continue_(url=url.replace("limit=200", "limit=2"))

    await intercept(page, re.compile(r"/photos\?.*limit=200&partial"), load_only_two)
    async with expect_stream(page):
        await site.search("creator=Ana")
    await page.get_by_role("checkbox", name="Select 3 photos").check()
    await expect(page.get_by_text("3 selected")).to_be_visible()
    await site.change(unloaded, creator="Bob")
    await expect(page.get_by_role("heading", name="2 photos")).to_be_visible()
    await expect(page.get_by_text("2 selected")).to_be_visible()

    # "All" was chosen before this upload, so the photo is selected only on request.
    await site.upload("later.jpg", creator="Ana")
    await expect(page.get_by_role("button", name="Select all 3")).to_be_visible()
    await page.get_by_role("link", name="later.jpg").click()
    await expect(page.get_by_text("3 selected")).to_be_visible()
    await page.get_by_role("button", name="Visibility").click()
    await page.get_by_role("button", name="Make private").click()
    await expect(page.locator("#toast")).to_contain_text("3 photos are private")
    assert [photo["id"] for photo in await site.found("public=true")] == [unloaded]


async def test_list_of_uploads_follows_its_photos(site: Site, page: Page) -> None:
    await site.upload("a.jpg", batch=site.owner)
    await site.open("uploads")
    row = page.locator(f"a[href='#/uploads/{site.owner}']")
    await expect(row).to_contain_text("1 photo")
    await site.upload("b.jpg", batch=site.owner)
    await expect(row).to_contain_text("2 photos")


async def test_list_of_uploads_outlasts_a_cached_response(site: Site, page: Page) -> None:
    await site.upload("a.jpg", batch=site.owner)
    cached = await site.operator.json("/batches")
    await site.upload("b.jpg", batch=site.owner)
    counts = await site.operator.json("/counts")
    stale_responses = [cached] * 2  # for the first read, and for that after the first counts

    async def respond(route: Route) -> None:
        if stale_responses:
            await route.fulfill(json=stale_responses.pop())
        else:
            await route.continue_()

    await page.route_web_socket("**/ws?*", lambda _: None)
    await intercept(page, "**/counts", lambda route: route.fulfill(json=counts))
    await intercept(page, "**/batches?*", respond)
    await site.open("uploads")
    await expect(page.locator(f"a[href='#/uploads/{site.owner}']")).to_contain_text("2 photos")


async def test_deletion_before_the_stream_begins_is_noticed(site: Site, page: Page) -> None:
    deleted, _ = await site.upload("a.jpg", "b.jpg")
    async with site.missed_event("photo.deleted"):
        await site.search()
        await expect(page.locator(NAMES)).to_have_count(2)
        await site.operator.json(f"/photos/{deleted}", "DELETE", 202)
    await expect(page.locator(NAMES)).to_have_text(["b.jpg"])


@pytest.mark.parametrize(
    ("route", "before", "after"),
    [
        ("photos/{id}", "Make private", "Undo rejection"),
        ("uploads/{owner}", "1 ready", "1 rejected"),
        ("review/decisions?owner={owner}", "No matching decisions", "Show 1 new decision"),
    ],
)
async def test_rejection_before_the_stream_begins_is_noticed(
    site: Site, page: Page, route: str, before: str, after: str
) -> None:
    (photo_id,) = await site.upload("a.jpg", batch=site.owner)
    async with site.missed_event("photo.rejected"):
        await site.open(route.format(id=photo_id, owner=site.owner))
        await expect(page.locator("main")).to_contain_text(before)
        await site.operator.decide(photo_id, "reject")
    await expect(page.locator("main")).to_contain_text(after)


async def test_trash_notices_a_deletion_before_the_stream_begins(site: Site, page: Page) -> None:
    (photo_id,) = await site.upload("a.jpg")
    async with site.missed_event("photo.deleted"):
        await site.open(f"trash?owner={site.owner}")
        await expect(page.get_by_text("No photos in the trash match")).to_be_visible()
        await site.operator.json(f"/photos/{photo_id}", "DELETE", 202)
    await expect(page.locator(".trash li")).to_have_count(1)


async def test_photo_shows_a_change_that_overtakes_its_first_read(site: Site, page: Page) -> None:
    async with expect_stream(page), page.expect_websocket() as opened:
        await site.open("trash")
    socket = await opened.value
    (photo_id,) = await site.upload("a.jpg")
    is_read, may_respond = asyncio.Event(), asyncio.Event()

    async def respond_late(route: Route) -> None:
        response = await route.fetch()
        is_read.set()
        await may_respond.wait()
        await route.fulfill(response=response)

    await route_once(page, f"**/status/{photo_id}", respond_late)
    await site.open(f"photos/{photo_id}")
    await until(is_read.is_set)
    async with socket.expect_event("framereceived", lambda frame: "Changed" in frame):
        await site.change(photo_id, private=True, alt_text="Changed")
    await page.evaluate("new Promise(requestAnimationFrame)")  # the views have seen the event
    may_respond.set()
    await expect(page.locator(".visibility").get_by_role("heading")).to_have_text("Private")


async def test_blocklist_follows_another_moderator(site: Site, page: Page) -> None:
    await site.open(f"review/blocklist?label={site.owner}")
    await expect(page.get_by_text("No entry has exactly this label.")).to_be_visible()
    entry = {"label": site.owner, "pictures": [{"sha256": site.owner * 2}]}
    await site.operator.json("/known", "POST", json=entry)
    await page.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
    await expect(page.locator(".log li b")).to_have_text([site.owner])


async def test_other_tab_forgets_the_former_user(site: Site, page: Page) -> None:
    await site.upload("secret.jpg", private="true")
    first = await site.operator.token(site.owner)
    second = await site.operator.token(uuid4().hex)
    await second.upload(CAT, filename="own.jpg")
    other_tab = await page.context.new_page()
    await sign_in(other_tab, first.url, first.secret)
    await site.open("photos")
    await page.get_by_role("link", name="secret.jpg").click()
    await expect(page.get_by_role("heading", name="secret.jpg")).to_be_visible()
    await _sign_out_both(other_tab, page)
    async with page.expect_event("load"):
        await sign_in(other_tab, second.url, second.secret)
    await site.open("photos")
    await expect(page.locator(NAMES)).to_have_text(["own.jpg"])


async def test_tab_follows_a_session_that_an_application_has_begun(site: Site, page: Page) -> None:
    await site.upload("secret.jpg")
    visitor = await site.operator.token(uuid4().hex)
    async with expect_stream(page):  # only a later connection checks the user
        await site.open("photos")
    await expect(page.locator(NAMES).first).to_have_text("secret.jpg")
    await page.request.post(f"{visitor.url}/session", data={"key": visitor.secret})
    await page.evaluate("dispatchEvent(new Event('online'))")  # the stream reconnects
    await expect(page.get_by_role("heading", name="Drop photos anywhere")).to_be_visible()


async def test_next_user_is_not_offered_to_undo_a_deletion(site: Site, page: Page) -> None:
    await site.open("photos")
    waiting = "[{job: '1', ids: [], n: 300, until: Date.now() + 3600e3}]"
    await page.evaluate(f"localStorage.deletions = JSON.stringify({waiting})")
    await page.reload()
    await expect(page.get_by_text("300 photos deleted.")).to_be_visible()
    owner = await site.operator.token(site.owner)
    await sign_in(page, owner.url, owner.secret)
    await expect(page.get_by_role("heading", name="Drop photos anywhere")).to_be_visible()
    await expect(page.get_by_text("300 photos deleted.")).to_be_hidden()


async def test_decision_says_that_its_toast_has_undone_it(site: Site, page: Page) -> None:
    await site.upload("a.jpg")
    await site.search()
    await page.get_by_role("checkbox", name="Select 1 photo").check()
    await page.get_by_role("button", name="Reject").click()
    await page.get_by_role("dialog").get_by_role("button", name="Nudity").click()
    undo = page.locator("#toast").get_by_role("button", name="Undo")
    await expect(undo).to_be_visible()
    await site.open(f"review/decisions?owner={site.owner}")
    row = page.locator(".log li")
    await expect(row.get_by_role("button", name="Undo")).to_be_visible()
    await undo.click()
    await expect(row).to_contain_text("Undone")
    await expect(row.get_by_role("button", name="Undo")).to_have_count(0)


async def test_decisions_announce_a_later_one(site: Site, page: Page) -> None:
    first, second = await site.upload("a.jpg", "b.jpg")
    await site.operator.decide(first, "reject")
    await site.open(f"review/decisions?owner={site.owner}")
    names = page.locator(".log li b")
    await expect(names).to_have_text(["a.jpg"])
    await site.operator.decide(second, "reject")
    await page.set_viewport_size({"width": 390, "height": 844})
    news = page.get_by_role("button", name="Show 1 new decision")
    await expect(news).to_be_in_viewport(ratio=1)
    assert await violations(page) == []
    await news.press("Enter")
    await expect(names).to_have_text(["b.jpg", "a.jpg"])


async def test_job_says_that_it_is_undone(site: Site, page: Page) -> None:
    job = await site.operator.start_job("hide", {"ids": await site.upload("a.jpg")})
    await site.open("operations")
    row = page.locator(".jobs li", has_text=f"Job {job['id']} ·")
    await row.get_by_role("button", name="Undo").click()
    await page.get_by_role("dialog").get_by_role("button", name="Undo").click()
    await expect(row).to_contain_text("Undone by job")
    await expect(row.get_by_role("button", name="Undo")).to_have_count(0)


async def test_review_shows_a_read_that_later_changes_overlap(site: Site, page: Page) -> None:
    reported, changed = await site.upload("reported.jpg", "changed.jpg")
    assert await site.operator.status(f"/photos/{reported}/reports", "POST", json={}) < 300
    reads: list[Route] = []
    await intercept(page, re.compile(r"/review\?"), reads.append)
    await page.clock.install()
    async with expect_stream(page), page.expect_websocket() as opened:
        await site.open("review")
    socket = await opened.value
    await until(lambda: reads)
    async with socket.expect_event("framereceived", lambda frame: "Changed" in frame):
        await site.change(changed, alt_text="Changed")
    for _ in range(3):
        await page.clock.run_for(1000)  # each change asks for another read
    assert len(reads) == 1
    await reads[0].continue_()
    await expect(page.get_by_role("button", name="Show the picture")).to_be_visible()


async def test_other_tab_follows_a_sign_in(site: Site, page: Page) -> None:
    await site.open("trash")
    other = await page.context.new_page()
    await other.goto(f"{site.operator.url}/#/uploads")
    await expect(other.get_by_role("button", name="Account:")).to_be_visible()
    await _sign_out_both(page, other)
    await sign_in(page, site.operator.url, OPERATOR)
    await expect(other.locator("body")).to_have_attribute("data-view", "uploads")
    await other.close()


async def test_dock_follows_a_hold_and_spares_the_focus(site: Site, page: Page) -> None:
    async with expect_stream(page):
        await site.open("photos")
    async with page.expect_file_chooser() as chooser:
        await page.get_by_role("button", name="Upload", exact=True).click()
    async with page.expect_response("**/upload/") as upload:
        await (await chooser.value).set_files(SAMPLES / "cat-small.jpg")
    photo_id = (await upload.value).headers["location"].rpartition("/")[2]
    dock = page.locator(".dock")
    await expect(dock).to_contain_text("1 photo ready", timeout=DEADLINE_MS)

    await site.open(f"photos/{photo_id}")
    await page.locator(".metadata summary").wait_for()
    # Focus and measure in one step, because sections that load later move the ones below them.
    overlaps = await page.locator(".facts summary").evaluate_all("""(all) => all.map((summary) => {
        summary.focus();
        const dock = document.querySelector(".dock").getBoundingClientRect();
        return summary.getBoundingClientRect().bottom - dock.top;
    })""")
    assert max(overlaps) <= 0

    await site.operator.json(f"/photos/{photo_id}/reports", "POST", json={"hold": True})
    await expect(dock).to_contain_text("0 photos ready")
    await expect(dock).to_contain_text("1 awaiting review")

    await site.open(f"review/{photo_id}")
    await page.get_by_role("button", name="Show the picture").press("Enter")
    await expect(page.locator(".picture")).to_have_css("outline-style", "solid")


async def test_tile_gets_the_shape_of_its_released_picture(site: Site, page: Page) -> None:
    (photo_id,) = await site.upload("held.jpg")
    await site.operator.decide(photo_id, "reject")
    await site.search()
    await expect(page.locator(".gallery li")).to_have_css("width", "112px")
    await site.operator.decide(photo_id, "undecided")
    await expect(page.locator(".gallery li")).not_to_have_css("width", "112px")
