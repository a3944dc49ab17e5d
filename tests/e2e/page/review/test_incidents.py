"""Reports, appeals, copies, evidence and deletions in the web UI, on one real service."""

from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from random import Random
from typing import Any
from uuid import uuid4

import pytest
from PIL import Image
from playwright.async_api import Locator, Page, expect

from photo_pipeline.client import Client
from photo_pipeline.embedded.servers import EmbeddedServers
from support.browser import Seen, expect_stream, intercept, violations
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.pictures import save
from support.servers.processes import Fleet, new_space
from support.waiting import until

PRESETS = """\
[default]
gate = "off"
resize.sizes = [320, 900]
watermark = false
detect.detectors = []
"""
REASON = "<img src=x onerror=alert(1)> is my cat"
STATEMENT = "<b>Somebody else</b> took this photo."
LAST_DAY = "2099-01-31"
PRESERVED = "Preserved until"
IS_UNCOVERED = """node => {
  const { x, y, width, height } = node.getBoundingClientRect();
  return node.contains(document.elementFromPoint(x + width / 2, y + height / 2));
}"""
LAPTOP = {"width": 1280, "height": 850}
PHONE = {"width": 360, "height": 740}
WIDTH = 900


def new_picture(seed: str, width: int = WIDTH) -> bytes:
    """Return a picture that looks like those with the same *seed*, and like no other."""
    pixels = Random(seed).randbytes(6 * 4 * 3)  # noqa: S311  # not for secrets
    small = Image.frombytes("RGB", (6, 4), pixels)
    return save(small.resize((width, width * 2 // 3), Image.Resampling.BICUBIC), "JPEG")


@dataclass
class Desk:
    """The API with an operator's key, and the web UI in a browser."""

    api: Caller
    page: Page

    @property
    def client(self) -> Client:
        return Client(self.api.url, self.api.secret)

    @property
    def toast(self) -> Locator:
        return self.page.locator("#toast")

    def button(self, name: str) -> Locator:
        return self.page.get_by_role("button", name=name, exact=True)

    async def upload(self, name: str, picture: bytes | None = None, **fields: str) -> str:
        _, accepted = await self.api.upload(picture or new_picture(name), filename=name, **fields)
        await self.client.wait(accepted["id"])
        return str(accepted["id"])

    async def report(self, photo_id: str, **body: Any) -> None:
        await self.api.json(f"/photos/{photo_id}/reports", "POST", json=body)

    async def status(self, photo_id: str) -> Any:
        return await self.api.json(f"/status/{photo_id}")

    async def until_reported(self, photo_id: str) -> None:
        async def is_reported() -> bool:
            return bool((await self.status(photo_id)).get("report_count"))

        await until(is_reported)

    async def until_last_event(self, photo_id: str, event: str) -> None:
        async def is_last() -> bool:
            return bool((await self.status(photo_id))["timeline"][-1]["type"] == event)

        await until(is_last)

    async def until_queue_is_empty(self) -> None:
        async def is_empty() -> bool:
            return not (await self.api.json("/review"))["items"]

        await until(is_empty)

    async def open(self, route: str, caller: Caller | None = None) -> None:
        """Sign in as the operator or *caller*, load the web UI at *route*, and await its stream."""
        key = {"key": (caller or self.api).secret}
        await self.page.goto("about:blank")  # first, or the old page may poll with an ended session
        assert (await self.page.request.post(f"{self.api.url}/session", data=key)).ok
        async with expect_stream(self.page):
            await self.page.goto(f"{self.api.url}/#/{route}")

    async def look_at(self, name: str) -> None:
        """Wait until a photo can be judged in Review."""
        await expect(self.page.get_by_alt_text(name)).to_be_visible()
        await expect(self.button("Reject")).to_have_attribute("aria-disabled", "false")

    async def reject_in_review(self, name: str, route: str = "review") -> str:
        """Upload and report a photo, reject it in Review, and return its id."""
        photo_id = await self.upload(name)
        await self.report(photo_id)
        await self.open(route)
        await self.button("Show the picture").click()
        await self.look_at(name)
        await self.page.keyboard.type("r1")
        await self.until_queue_is_empty()
        await expect(self.button(f"Undo decision on {name}")).to_be_visible()
        return photo_id

    async def check_view(self) -> None:
        """Check that the view is accessible, and fits a phone."""
        assert await violations(self.page) == []
        desktop = self.page.viewport_size
        await self.page.set_viewport_size(PHONE)
        assert await self.page.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]
        await self.page.set_viewport_size(desktop)


@pytest.fixture(scope="module")
async def operator(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Caller]:
    folder = tmp_path_factory.mktemp("incidents")
    (presets := folder / "presets.toml").write_text(PRESETS)
    settings = {"PHOTO_API_KEYS": KEYS, "PHOTO_PRESETS_FILE": str(presets), "PHOTO_TRASH_S": "7d"}
    async with Fleet(new_space(servers, folder)) as fleet, http_session() as http:
        api = await fleet.start_api("api,resize,detect,reconcile", environment=settings)
        yield Caller(http, api.url, OPERATOR)


@pytest.fixture
async def desk(operator: Caller, page: Page) -> Desk:
    """Each test begins with an empty review queue."""
    desk = Desk(operator, page)
    for item in (await operator.json("/review"))["items"]:
        await desk.api.decide(item["id"], "reject")
    return desk


async def test_reports_arrive_live_and_a_decision_closes_them(
    desk: Desk, page: Page, seen: Seen
) -> None:
    owner = await desk.api.token(uuid4().hex)
    cat = await replace(desk, api=owner).upload("cat.jpg")
    await desk.open("review")
    await expect(page.get_by_role("heading", name="No photos to review")).to_be_visible()
    await desk.report(cat, reason=REASON, reference="ticket-1")
    await expect(page.locator(".why .quote")).to_have_text(REASON)
    await expect(page.locator(".why")).to_contain_text("It is still public.")
    await expect(page.locator(".why")).not_to_contain_text("not been checked")
    await expect(page.locator("[data-count=review]")).to_contain_text("1")

    for _ in range(21):
        await desk.report(cat)
    await page.get_by_role("link", name="Appeals").click()
    await expect(page.get_by_role("heading", name="No photos to review")).to_be_visible()
    await page.get_by_role("link", name="Reports").click()
    await expect(page.locator(".reports li").first).to_contain_text("ticket-1")
    await expect(page.locator(".reports li").last).to_have_text("and 2 more")
    await desk.button("Show the picture").click()
    await desk.look_at("cat.jpg")
    await desk.check_view()
    await page.keyboard.type("r1")
    await desk.until_queue_is_empty()
    await page.keyboard.press("z")
    await desk.look_at("cat.jpg")
    await expect(page.locator(".reports li").last).to_have_text("and 2 more")

    await page.keyboard.press("r")
    await page.get_by_label("Statement for the owner").fill(STATEMENT)
    await expect(page.get_by_text("None found")).to_be_visible()
    await desk.check_view()
    await page.get_by_role("button", name="Privacy violation").click()
    await expect(desk.toast).to_contain_text("cat.jpg rejected.")
    await desk.until_queue_is_empty()

    await desk.report(cat, reason=REASON)
    await desk.open(f"photos/{cat}", owner)
    await expect(page.locator(".notice .quote")).to_have_text(STATEMENT)
    await desk.check_view()
    for hidden in ("is my cat", "Privacy", "Report", "Show the picture"):
        await expect(page.locator("article")).not_to_contain_text(hidden)
    assert seen.complaints == []


async def test_several_public_photos_are_cleared_at_once(desk: Desk, page: Page) -> None:
    ids = [await desk.upload(name) for name in ("one.jpg", "two.jpg", "held.jpg")]
    await desk.api.decide(ids[0], "reject")
    await desk.report(ids[0], kind="appeal")
    await desk.api.decide(ids[0], "approve")
    for photo_id in ids:
        await desk.report(photo_id, reason=REASON, hold=photo_id == ids[2])
    await desk.open("review/several")
    await expect(page.get_by_role("heading", name="No harmless-looking photos")).to_be_visible()
    await page.get_by_role("link", name="Reports").click()
    await expect(page.locator(".grid .quote")).to_have_text([REASON] * 2)
    await page.locator("[data-name=approve]").click()
    await expect(page.locator(".seen")).to_have_count(2)
    await desk.check_view()
    await desk.button("Dismiss reports on 2 photos").click()
    await expect(page.get_by_role("heading", name="No reported photos")).to_be_visible()
    for photo_id in ids[:2]:
        await desk.until_last_event(photo_id, "photo.dismissed")
    await page.get_by_label("Review modes").get_by_role("link", name="One at a time").click()
    await expect(page.get_by_role("heading", name="1 photo to review")).to_be_visible()
    await expect(page.locator(".why")).to_contain_text("A report holds it")
    await page.get_by_role("link", name="Several at once").click()  # the filter stays
    await expect(page.get_by_role("heading", name="No reported photos")).to_be_visible()


async def test_appeal_is_decided_without_an_undo_that_publishes(desk: Desk, page: Page) -> None:
    statue = await desk.upload("statue.jpg")
    await desk.api.decide(statue, "reject", reason=REASON, statement=STATEMENT)
    await desk.report(statue, kind="appeal", reason="It is a statue")
    await desk.open("review?cause=appeal")
    await expect(page.locator(".why .quote")).to_have_text(["It is a statue", REASON, STATEMENT])
    await expect(page.locator(".why")).to_contain_text("Rejected by operator")
    await desk.button("Show the picture").click()
    await desk.look_at("statue.jpg")
    await desk.check_view()
    await page.keyboard.press("r")
    await expect(page.get_by_label("Statement for the owner")).to_have_value(STATEMENT)
    await page.keyboard.press("1")
    await expect(desk.toast).to_contain_text("statue.jpg rejected.")
    await desk.until_queue_is_empty()

    await desk.report(statue, kind="appeal")
    await desk.look_at("statue.jpg")
    await page.keyboard.press("a")
    await desk.until_last_event(statue, "photo.approved")
    await desk.button("Undo").click()
    await desk.until_last_event(statue, "photo.rejected")
    await desk.look_at("statue.jpg")
    moderation = (await desk.status(statue))["moderation"]
    assert (moderation["verdict"], moderation["statement"]) == ("rejected", STATEMENT)


async def test_approval_has_a_statement_for_the_owner(desk: Desk, page: Page, seen: Seen) -> None:
    owner = await desk.api.token(uuid4().hex)
    bust = await replace(desk, api=owner).upload("bust.jpg")
    await desk.api.decide(bust, "reject", statement="It shows nudity.")
    await desk.report(bust, kind="appeal", reason="It is marble")
    await desk.open("review")
    await desk.button("Show the picture").click()
    await desk.look_at("bust.jpg")
    await desk.check_view()
    await desk.button("Approve with a statement").dblclick()
    statement = page.get_by_label("Statement for the owner")
    await expect(statement).to_have_value("")
    await statement.press_sequentially(STATEMENT)  # it has the letters of shortcuts
    await desk.check_view()
    await desk.button("Back").click()
    await page.set_viewport_size(PHONE)
    await page.keyboard.press("s")
    await expect(statement).to_be_focused()
    await statement.fill(STATEMENT)
    await expect(desk.button("Approve")).to_be_in_viewport(ratio=0.9)
    await desk.button("Approve").click()
    await desk.until_queue_is_empty()
    moderation = (await desk.status(bust))["moderation"]
    assert (moderation["verdict"], moderation["statement"]) == ("approved", STATEMENT)

    await desk.open(f"photos/{bust}", owner)
    await expect(page.locator(".notice .quote")).to_have_text(STATEMENT)
    await desk.check_view()
    assert seen.complaints == []


@pytest.mark.parametrize("reloads", [False, True])
async def test_undo_leaves_an_unseen_appeal_open(desk: Desk, page: Page, *, reloads: bool) -> None:
    name = f"filtered-{reloads}.jpg"
    photo_id = await desk.reject_in_review(name, "review?cause=report")
    await desk.report(photo_id, kind="appeal")
    if reloads:
        await page.reload()
    await desk.button(f"Undo decision on {name}").click()
    await expect(page.locator(".reports b")).to_have_text(["Report", "Appeal"])
    assert (await desk.status(photo_id))["report_count"] == 2


async def test_undo_is_refused_after_an_appeal_with_a_new_file(desk: Desk, page: Page) -> None:
    photo_id = await desk.reject_in_review("changed.jpg", "review?cause=report")
    await desk.client.replace(photo_id, new_picture("unseen", 600), name="changed.jpg")
    await desk.client.wait(photo_id)
    await desk.report(photo_id, kind="appeal")
    await page.keyboard.press("z")
    await expect(desk.toast).to_contain_text("so the decision cannot be undone")
    assert (await desk.status(photo_id))["moderation"]["verdict"] == "rejected"


async def test_undo_in_the_log_leaves_an_appeal_open(desk: Desk, page: Page) -> None:
    photo_id = await desk.upload("disputed.jpg")
    await desk.api.decide(photo_id, "reject")
    await desk.report(photo_id, kind="appeal")
    await desk.open(f"review/decisions?id={photo_id}")
    await expect(page.locator(".log li")).to_contain_text("waits in Review")
    await expect(page.get_by_role("link", name="Review it")).to_be_visible()
    await desk.check_view()
    await desk.button("Undo the decision on disputed.jpg").click()
    await desk.until_last_event(photo_id, "photo.undecided")
    assert (await desk.status(photo_id))["report_count"] == 1


async def test_undo_in_the_photo_view_leaves_an_appeal_open(desk: Desk, page: Page) -> None:
    photo_id = await desk.upload("viewed.jpg")
    await desk.open(f"photos/{photo_id}")
    await desk.button("Reject").click()
    await page.get_by_role("button", name="Violence").click()
    await expect(desk.toast).to_contain_text("1 photo rejected.")
    await desk.report(photo_id, kind="appeal")
    await desk.button("Undo").click()
    await expect(desk.toast).to_contain_text("1 photo is public.")
    assert (await desk.status(photo_id))["report_count"] == 1


@pytest.mark.parametrize("key", ["a", "d"])
async def test_false_report_is_dismissed_without_an_approval(
    desk: Desk, page: Page, key: str
) -> None:
    name = f"innocent-{key}.jpg"
    await desk.reject_in_review(f"earlier-{key}.jpg")
    photo_id = await desk.upload(name)
    await desk.report(photo_id, hold=True)
    await desk.look_at(name)
    await expect(desk.button("Dismiss report")).to_be_visible()
    await expect(page.get_by_role("button", name="Approve")).to_have_count(0)
    await page.keyboard.press(key)
    await desk.until_last_event(photo_id, "photo.dismissed")
    status = await desk.status(photo_id)
    assert (status["public"], status.get("moderation")) == (True, None)
    await expect(page.get_by_role("button", name="Undo")).to_have_count(0)  # not the earlier one

    await desk.button("Reject instead").click()
    await page.get_by_role("button", name="Violence").click()
    await desk.until_last_event(photo_id, "photo.rejected")
    await desk.open(f"photos/{photo_id}")
    await page.get_by_role("heading", name="History").click()
    await expect(page.locator(".history")).to_contain_text("Reports dismissed · by operator")


async def test_dismissed_appeal_leaves_the_rejection(desk: Desk, page: Page) -> None:
    photo_id = await desk.upload("hopeless.jpg")
    await desk.api.decide(photo_id, "reject")
    await desk.report(photo_id, kind="appeal")
    await desk.open("review")
    await desk.button("Show the picture").click()
    await desk.look_at("hopeless.jpg")
    await desk.button("Dismiss appeal").click()
    await expect(desk.toast).to_have_text("The appeal for hopeless.jpg is dismissed.")
    await desk.until_last_event(photo_id, "photo.dismissed")
    assert (await desk.status(photo_id))["moderation"]["verdict"] == "rejected"


async def test_photo_in_the_trash_is_judged_and_stays_out_of_the_gallery(
    desk: Desk, page: Page, seen: Seen
) -> None:
    dismissed, rejected = [await desk.upload(f"binned-{n}.jpg") for n in range(2)]
    await desk.open("photos")
    tiles = page.locator(".tile", has_text="binned-")
    await expect(tiles).to_have_count(2)
    for photo_id in (dismissed, rejected):
        await desk.client.delete(photo_id)
        await desk.report(photo_id, reason=REASON)
    await page.get_by_role("link", name="Review").click()
    await expect(page.locator(".why")).to_contain_text("It is in the trash")
    await expect(page.locator(".why")).not_to_contain_text("still public")
    await desk.button("Show the picture").click()
    await desk.look_at("binned-0.jpg")
    await desk.check_view()
    await desk.api.decide(dismissed, "dismiss")  # another moderator
    await desk.look_at("binned-1.jpg")
    await page.keyboard.type("r1")
    await desk.until_last_event(rejected, "photo.rejected")

    await page.get_by_role("link", name="Photos", exact=True).click()
    await desk.upload("after-the-verdicts.jpg")
    await expect(page.locator(".tile", has_text="after-the-verdicts.jpg")).to_be_visible()
    await expect(tiles).to_have_count(0)
    assert [text for text in seen.complaints if "status of 410" not in text] == []


@pytest.mark.parametrize("kind", ["report", "appeal"])
async def test_first_report_is_in_view_with_a_portrait_photo_on_a_phone(
    desk: Desk, page: Page, kind: str
) -> None:
    name = f"portrait-{kind}.jpg"
    photo_id = await desk.upload(name, save(Image.new("RGB", (600, 900), "teal"), "JPEG"))
    if kind == "appeal":
        await desk.api.decide(photo_id, "reject")
    await desk.report(photo_id, kind=kind, reason=REASON, hold=kind == "report")
    await desk.open("review")
    await desk.button("Show the picture").click()
    await desk.look_at(name)
    for width, height in [(390, 844), (360, 640), (844, 390)]:
        await page.set_viewport_size({"width": width, "height": height})
        for selector in (".picture img", ".why h2", ".reports .quote", "[data-name=dismiss]"):
            await expect(page.locator(selector)).to_be_in_viewport(ratio=0.99)
            assert await page.locator(selector).evaluate(IS_UNCOVERED), (selector, width)


async def test_preserve_says_that_the_file_was_replaced(desk: Desk, page: Page) -> None:
    photo_id = await desk.upload("slipped.jpg")
    await desk.api.decide(photo_id, "reject")
    await desk.open(f"review/decisions?id={photo_id}")
    await desk.button("Preserve: slipped.jpg").click()
    await page.get_by_label("Preserve as evidence until").fill(LAST_DAY)
    await desk.client.replace(photo_id, new_picture("slipped away", 600), name="slipped.jpg")
    await desk.client.wait(photo_id)
    await page.keyboard.press("Enter")
    await expect(desk.toast).to_contain_text("was not preserved")
    assert "preserve_until" not in await desk.status(photo_id)


@pytest.mark.parametrize("view", ["review", "photos"])
async def test_buttons_of_the_rejection_form_are_in_view(desk: Desk, page: Page, view: str) -> None:
    name = f"fold-in-{view}.jpg"
    photo_id = await desk.upload(name)
    await desk.report(photo_id, reason="A long story. " * 30)
    await page.set_viewport_size(LAPTOP)
    await desk.open(f"{view}/{photo_id}")
    if view == "review":
        await desk.button("Show the picture").click()
        await desk.look_at(name)
    await desk.button("Reject").click()
    await expect(page.get_by_text("None found")).to_be_visible()
    form = page.locator(".reasons")
    for control in await form.locator("button, input, textarea").all():
        await expect(control).to_be_in_viewport(ratio=0.9)
    await desk.check_view()
    await page.set_viewport_size(LAPTOP | {"height": 600})
    await form.get_by_label("Add to the blocklist").check()
    await expect(desk.button("Reject and block")).to_be_in_viewport(ratio=0.9)


async def test_options_of_a_rejection_are_in_view_on_a_phone(desk: Desk, page: Page) -> None:
    for name in ("dismissed.jpg", "phone.jpg"):
        await desk.report(await desk.upload(name), reason="A long story. " * 30)
    await page.set_viewport_size({"width": 390, "height": 800})
    await desk.open("review")
    await desk.button("Show the picture").click()
    await desk.look_at("dismissed.jpg")
    await desk.button("Dismiss report").click()  # its toast stays long
    await desk.look_at("phone.jpg")
    await desk.button("Reject").click()
    await expect(page.get_by_text("None found")).to_be_visible()
    await expect(desk.button("Nudity")).to_be_focused()
    for control in (page.get_by_label("Add to the blocklist"), desk.button("Nudity")):
        assert await control.evaluate(IS_UNCOVERED)


async def test_report_on_a_similar_photo_links_to_the_rejected_one(desk: Desk, page: Page) -> None:
    rejected = await desk.upload("source.jpg")
    similar = await desk.upload("resized.jpg", new_picture("source.jpg", 600))
    await desk.api.decide(rejected, "reject", copies=True)
    await desk.until_reported(similar)
    await desk.open("review")
    link = page.get_by_role("link", name="Similar to a rejected photo")
    await expect(link).to_be_visible()
    await expect(page.locator(".why")).not_to_contain_text(rejected)
    await desk.check_view()
    await link.click()
    await expect(page.get_by_role("heading", name="source.jpg")).to_be_visible()

    imitation = f"similar to the rejected photo {rejected}"
    await desk.report(similar, reason=imitation)
    await desk.open(f"photos/{similar}")
    await page.get_by_role("heading", name="History").click()
    await expect(link).to_have_count(2)  # in the reports and in the history
    await expect(page.locator(".quote")).to_have_text([imitation] * 2)


async def test_preserved_photo_keeps_its_owner_and_history_until_it_is_erased(
    desk: Desk, page: Page, seen: Seen
) -> None:
    owner = uuid4().hex
    photo_id = await desk.upload("evidence.jpg", owner=owner)
    await desk.api.decide(photo_id, "reject", reason=REASON, preserve_until=LAST_DAY)
    await desk.api.json(f"/photos/{photo_id}?erase=true", "DELETE", 202)
    await desk.open("review/decisions")
    await page.get_by_role("link", name=owner).click()
    await expect(page.locator(".log b")).to_have_text(["evidence.jpg"])
    await desk.check_view()
    await page.get_by_role("link", name="evidence.jpg").click()
    await expect(page.locator(".owner a")).to_have_text(owner)
    await page.get_by_role("heading", name="History").click()
    await expect(page.locator(".history .quote")).to_have_text(REASON)
    await desk.check_view()

    await desk.button("Preserve").click()
    await desk.button("End now").click()
    await expect(page.locator(".empty")).not_to_contain_text(PRESERVED)
    await expect(page.locator(".history")).to_have_attribute("open", "")

    async def is_erased() -> bool:
        status = await desk.status(photo_id)
        return not status.get("owner") and not status["filename"]

    await until(is_erased)
    await page.reload()
    await expect(page.locator(".history")).to_be_visible()
    for erased in (owner, "evidence.jpg"):
        await expect(page.locator("article")).not_to_contain_text(erased)
    assert seen.complaints == []


async def test_one_rejection_takes_down_copies_and_keeps_evidence(
    desk: Desk, page: Page, seen: Seen
) -> None:
    picture = new_picture("illegal")
    first, *copies = [await desk.upload(f"{n}.jpg", picture, owner=f"user-{n}") for n in range(3)]
    smaller = await desk.upload("smaller.jpg", new_picture("illegal", 600))
    await desk.open(f"photos/{first}")
    await desk.button("Reject").click()
    dialog = page.get_by_role("dialog")
    await expect(dialog).to_contain_text("2 identical copies and 1 similar photo")
    await dialog.get_by_label("Add to the blocklist").check()
    await dialog.get_by_label("Take down the copies").check()
    await dialog.get_by_label("Preserve as evidence until").fill(LAST_DAY)
    await desk.check_view()
    await dialog.get_by_role("button", name="Violence").click()
    await expect(desk.toast).to_contain_text("rejected and blocked. Its copies are being taken")
    await expect(page.locator(".alike li", has_text="Rejected")).to_have_count(2)
    await expect(page.locator(".alike p")).to_have_text("2 identical copies and 1 similar photo")
    await expect(page.locator(".facts")).to_contain_text(PRESERVED)
    await desk.until_reported(smaller)
    await expect(page.locator("[data-count=review]")).to_contain_text("1")
    assert (await desk.status(smaller))["report_count"] == 1

    await expect(page.locator(".picture img")).to_have_count(0)
    await desk.button("Show the picture").click()
    await expect(page.locator(".picture img")).to_have_js_property("naturalWidth", WIDTH)
    assert await replace(desk.api, secret="").status(f"/photos/{first}/900") == 403
    await desk.button("Confirm rejection").click()
    await dialog.get_by_label("Statement for the owner").fill(STATEMENT)
    await dialog.get_by_role("button", name="Reject", exact=True).click()
    await expect(desk.toast).to_have_text("The rejection is confirmed.")
    await page.get_by_role("heading", name="History").click()
    await expect(page.locator(".history li").first).to_contain_text(STATEMENT)
    await desk.check_view()

    await page.goto(f"{desk.api.url}/#/photos/{copies[0]}")
    await page.get_by_role("heading", name="History").click()
    await expect(page.locator(".history li").first).to_contain_text("Rejection · by job")
    await desk.api.json("/owners/user-0", "DELETE", 202)
    await page.get_by_role("link", name="Operations").click()
    jobs = page.locator(".jobs li")
    await expect(jobs.filter(has_text="Take down copies: 3 photos")).to_contain_text("by operator")
    await expect(jobs.filter(has_text="Owner user-0")).to_contain_text("1 preserved")
    await desk.check_view()
    assert seen.complaints == []


@pytest.mark.parametrize("view", ["review", "photos"])
async def test_file_that_was_replaced_unseen_is_not_called_blocked(
    desk: Desk, page: Page, view: str
) -> None:
    name = f"swapped-in-{view}.jpg"
    photo_id = await desk.upload(name)
    await desk.report(photo_id, reason=REASON)
    await desk.open(f"{view}/{photo_id}")
    await expect(page.locator(".reports .quote")).to_have_text(REASON)
    if view == "review":
        await desk.button("Show the picture").click()
        await desk.look_at(name)
    await desk.check_view()
    await desk.button("Reject").click()
    await page.get_by_label("Add to the blocklist").check()
    await page.get_by_label("Take down the copies").check()
    await page.get_by_label("Preserve as evidence until").fill(LAST_DAY)
    await desk.client.replace(photo_id, new_picture(f"harmless {view}", 600), name=name)
    await desk.client.wait(photo_id)
    await page.get_by_role("button", name="Violence").click()
    await expect(desk.toast).to_contain_text("not added to the blocklist. No copies were taken")
    await expect(desk.toast).to_contain_text("was not preserved")
    await expect(desk.toast).not_to_contain_text("blocked")
    await expect(desk.toast).not_to_contain_text(PRESERVED)
    assert (await desk.status(photo_id))["moderation"]["verdict"] == "rejected"


async def test_review_says_that_a_reported_file_was_replaced(desk: Desk, page: Page) -> None:
    photo_id = await desk.upload("reported.jpg", new_picture("reported and replaced"))
    await desk.report(photo_id, reason=REASON)
    await desk.client.replace(photo_id, new_picture("after the report", 600), name="reported.jpg")
    await desk.client.wait(photo_id)
    await desk.open(f"review/{photo_id}")
    await expect(page.get_by_text("Earlier reports were about another picture.")).to_be_visible()
    await desk.api.decide(photo_id, "approve")


async def test_decisions_are_searched_revealed_and_preserved(
    desk: Desk, page: Page, seen: Seen
) -> None:
    owner = uuid4().hex
    swapped, kept = [await desk.upload(name, owner=owner) for name in ("swapped.jpg", "kept.jpg")]
    for photo_id in (swapped, kept):
        await desk.api.decide(photo_id, "reject", reason=REASON, statement=STATEMENT)
    await desk.client.replace(swapped, new_picture("harmless", 600), name="swapped.jpg")
    await desk.client.wait(swapped)
    await desk.open("review/decisions")
    rows, dialog = page.locator(".log li"), page.get_by_role("dialog")
    await page.get_by_label("Owner").fill(owner)
    await desk.button("Search").click()
    await expect(rows).to_contain_text([STATEMENT, "The decision was about another picture."])
    await expect(rows).to_have_count(2)
    await desk.check_view()
    await desk.button("Full size: swapped.jpg").click()
    await expect(dialog.locator("img")).to_have_js_property("naturalWidth", 600)
    await desk.check_view()
    await desk.button("Close").click()

    await page.get_by_label("Photo ID or URL").fill(f"{desk.api.url}/photos/{kept}/320")
    await desk.button("Search").click()
    await expect(page.locator(".log b")).to_have_text(["kept.jpg"])
    await desk.button("Confirm rejection: kept.jpg").click()
    await dialog.get_by_label("Statement for the owner").fill("Appeal refused")
    await desk.button("Reject").click()
    await expect(rows.locator(".quote")).to_have_text("Appeal refused")

    await desk.client.delete(kept)
    await rows.get_by_role("link", name="kept.jpg").click()
    await desk.button("Preserve").click()
    await dialog.get_by_label("Preserve as evidence until").fill(LAST_DAY)
    await page.keyboard.press("Enter")
    await expect(page.locator(".empty")).to_contain_text(PRESERVED)
    await desk.check_view()
    await page.go_back()
    await expect(rows.locator(".file-notice")).to_contain_text(["is in the trash", PRESERVED])
    await desk.button("Preserve: kept.jpg").click()
    await expect(dialog.get_by_label("Preserve as evidence until")).to_have_value(LAST_DAY)
    await desk.check_view()
    await desk.button("End now").click()
    await expect(rows).not_to_contain_text(PRESERVED)
    assert "preserve_until" not in await desk.status(kept)
    await desk.button("Undo the decision on kept.jpg").click()
    await expect(rows).to_contain_text("The photo stays in the trash.")
    assert seen.complaints == []


async def test_trash_and_photo_say_who_has_deleted(desk: Desk, page: Page) -> None:
    owner = replace(desk, api=await desk.api.token(uuid4().hex))
    by_editor, by_owner, by_job = [await owner.upload(f"gone-{n}.jpg") for n in range(3)]
    await desk.client.delete(by_editor)
    await owner.client.delete(by_owner)
    body = {"action": "delete", "photos": {"ids": [by_job]}}
    job = await desk.api.json("/jobs", "POST", 202, json=body)
    await desk.client.wait_for_job(job["id"])
    await desk.open("trash")
    await expect(page.locator(".trash li", has_text="gone-")).to_contain_text(
        [f"Deleted by job {job['id']} of operator", "Deleted by the owner", "Deleted by operator"]
    )
    await desk.check_view()
    await page.get_by_role("link", name="gone-1.jpg").click()
    await expect(page.locator(".empty")).to_contain_text("Deleted by the owner.")


async def test_only_a_full_erasure_removes_who_has_deleted(desk: Desk, page: Page) -> None:
    owner = replace(desk, api=await desk.api.token(uuid4().hex))

    async def erase_and_open(caller: Caller) -> None:
        photo_id = await owner.upload("erased.jpg")
        await caller.json(f"/photos/{photo_id}?erase=true", "DELETE", 202)

        async def is_erased() -> bool:
            document = await desk.api.json(f"/status/{photo_id}")
            return document["preset"] == "erased"

        await until(is_erased)
        await desk.open(f"photos/{photo_id}")

    notice = page.locator(".empty")
    await erase_and_open(owner.api)
    await expect(notice).to_contain_text("cannot be restored. Deleted by the owner.")
    await erase_and_open(desk.api)
    await expect(notice).to_contain_text("cannot be restored.All photos")
    await desk.check_view()


@pytest.mark.parametrize("verdict", ["approve", "reject"])
async def test_undo_of_a_decision_on_an_appeal_keeps_the_rejection(
    desk: Desk, page: Page, verdict: str
) -> None:
    name = f"appealed-{verdict}.jpg"
    photo_id = await desk.upload(name)
    await desk.api.decide(photo_id, "reject", statement=STATEMENT)
    await desk.report(photo_id, kind="appeal")
    await desk.api.decide(photo_id, verdict, statement="After the appeal")
    await desk.open(f"review/decisions?id={photo_id}")
    await desk.button(f"Undo the decision on {name}").click()
    await expect(desk.toast).to_contain_text("earlier rejection")
    photo = await desk.status(photo_id)
    assert (photo["public"], photo["report_count"]) == (False, 1)
    assert photo["moderation"]["statement"] == STATEMENT


async def test_report_on_a_photo_without_a_picture_is_dismissed(desk: Desk, page: Page) -> None:
    photo_id = await desk.upload("damaged.jpg", new_picture("damaged")[:2000])
    await desk.report(photo_id)
    await intercept(page, "**/review/*/original?*", lambda route: route.abort())
    await desk.open(f"review/{photo_id}")
    await expect(page.get_by_text("The picture cannot be shown.")).to_be_visible()
    await expect(desk.button("Dismiss report")).to_have_attribute("aria-disabled", "false")
    await desk.button("Dismiss report").click()
    await desk.until_queue_is_empty()


async def test_form_for_a_rejection_leaves_the_picture_in_view(desk: Desk, page: Page) -> None:
    photo_id = await desk.upload("in-view.jpg")
    await desk.report(photo_id, reason="A long story. " * 30)
    await desk.open(f"review/{photo_id}")
    await desk.button("Show the picture").click()
    await desk.look_at("in-view.jpg")
    await desk.button("Reject").click()
    await expect(desk.button("Nudity")).to_be_focused()
    assert await page.evaluate("document.documentElement.scrollHeight - innerHeight") == 0
