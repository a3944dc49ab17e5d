"""Neither a slip nor a bad connection loses what the user has typed or drawn."""

import asyncio
import re
from dataclasses import dataclass
from typing import Any

import pytest
from playwright.async_api import Locator, Page, Route, expect

from photo_pipeline.client import Client
from support.browser import intercept, route_once, sign_out, violations
from support.owners import KEYS, OPERATOR
from support.page_service import picture
from support.servers.processes import RoleProcess
from support.waiting import until

PRESETS = """\
[default]
gate = "off"
resize.sizes = [600]
watermark = false
detect.detectors = []
"""
STATEMENT = "This photo breaks rule 4."
QUESTION = "Discard your changes?"
STALL_MS = 31_000


@dataclass
class Site:
    """The operator's client and tab, and a new photo."""

    client: Client
    page: Page
    url: str
    id: str = ""

    async def upload(self) -> str:
        accepted = await self.client.upload(picture((600, 400)), name="a.jpg")
        return (await self.client.wait(accepted.id)).id

    async def open(self, route: str) -> None:
        await self.page.goto(f"{self.url}/#/{route.format(self.id)}")

    async def open_from_gallery(self) -> None:
        """Open the photo after the web UI has started, because the start replaces the view."""
        await self.open("photos")
        await expect(self.page.locator("a.tile").first).to_be_visible()
        await self.open("photos/{}")

    async def status(self) -> Any:
        return await self.client.status(self.id)

    def button(self, name: str) -> Locator:
        return self.page.get_by_role("button", name=name, exact=True)

    async def keep_editing(self) -> None:
        await self.button("Keep editing").click()
        await expect(self.page.get_by_text(QUESTION)).to_have_count(0)

    async def draw_region(self) -> Locator:
        await self.button("Cover").click()
        await self.button("Add region").click()
        regions = self.page.locator("dialog .region")
        await expect(regions).to_have_count(1)
        return regions

    async def edit_texts(self) -> None:
        await self.open("photos/{}")
        await self.page.locator(".photo-texts .row button").click()


@pytest.fixture(scope="module")
def shared_settings(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    presets = tmp_path_factory.mktemp("presets") / "plain.toml"
    presets.write_text(PRESETS)
    return {"PHOTO_PRESETS_FILE": str(presets), "PHOTO_API_KEYS": KEYS}


@pytest.fixture
async def site(shared_pipeline: RoleProcess, page: Page) -> Site:
    site = Site(Client(shared_pipeline.url, OPERATOR), page, shared_pipeline.url)
    site.id = await site.upload()
    assert (await page.request.post(f"{site.url}/session", data={"key": OPERATOR})).ok
    return site


async def test_dialog_owns_the_keyboard(site: Site, page: Page) -> None:
    deleted = await site.upload()
    await site.open(f"photos/{deleted}")
    await site.button("Delete").click()
    await expect(page.locator("#undo")).to_contain_text("deleted")
    await site.open("photos/{}")
    regions = await site.draw_region()

    await page.keyboard.press("Control+z")

    await expect(regions).to_have_count(0)
    await expect(page.locator("#undo")).to_contain_text("deleted")
    assert (await site.client.status(deleted)).status == "deleted"


async def test_cover_asks_before_it_loses_a_region(site: Site, page: Page) -> None:
    await site.open("photos/{}")
    regions = await site.draw_region()
    await page.mouse.click(2, 400)
    await expect(page.get_by_text(QUESTION)).to_be_visible()
    assert await violations(page, within="dialog.ask") == []
    await site.keep_editing()

    # Browsers force a dialog to close on a repeated Escape.
    for is_asked in (True, False, True, False, True):
        await page.keyboard.press("Escape")
        await expect(page.get_by_text(QUESTION)).to_have_count(int(is_asked))
    await expect(regions).to_be_visible()
    await site.button("Discard").click()
    await expect(page.locator("dialog")).to_have_count(0)
    await expect(page).to_have_url(re.compile(site.id))


async def test_editor_survives_a_drag_and_asks_before_back(site: Site, page: Page) -> None:
    editor = page.locator("dialog.editor")
    await site.open_from_gallery()
    await site.button("Edit").click()
    await editor.get_by_label("Width").hover()
    await page.mouse.down()
    await page.mouse.move(2, 400)
    await page.mouse.up()
    await site.button("Flip").click()

    await page.go_back()
    await site.keep_editing()
    await expect(editor).to_contain_text("flipped")
    await expect(page).to_have_url(re.compile(site.id))

    await page.go_back()
    await site.button("Discard").click()
    await expect(page.locator("body")).to_have_attribute("data-view", "photos")
    await expect(editor).to_have_count(0)


async def test_back_closes_a_dialog_without_changes(site: Site, page: Page) -> None:
    await site.open_from_gallery()
    await site.button("Edit").click()
    await page.go_back()
    await expect(page.locator("body")).to_have_attribute("data-view", "photos")
    await expect(page.locator("dialog")).to_have_count(0)


@pytest.mark.parametrize("view", ["review", "photos"])
async def test_statement_survives_a_lost_connection(site: Site, page: Page, view: str) -> None:
    for photo_id in (site.id, await site.upload()):
        await site.client.report(photo_id)
    await site.open(view + "/{}")
    if view == "review":
        await site.button("Show the picture").click()
        await expect(site.button("Reject")).to_have_attribute("aria-disabled", "false")
    await site.button("Reject").click()
    statement = page.get_by_label("Statement for the owner")
    reason = page.locator(".reasons li button").first
    await statement.fill(STATEMENT)
    await reason.press("ArrowRight")
    await reason.press("ArrowLeft")
    await reason.press("Escape")
    await site.keep_editing()

    await page.context.set_offline(True)
    await reason.click()
    await expect(page.locator("#toast")).to_contain_text(re.compile("not confirmed|could not be"))
    await expect(statement).to_be_visible()
    await expect(statement).to_have_value(STATEMENT)

    await page.context.set_offline(False)
    await reason.click()
    await expect(page.locator("#toast")).to_contain_text("rejected.")
    await expect(statement).to_have_count(0)
    assert (await site.status()).moderation.statement == STATEMENT


async def test_open_rejection_follows_changes_by_others(site: Site, page: Page) -> None:
    await site.client.report(site.id)
    await site.open("review/{}")
    await site.button("Show the picture").click()
    statement = page.get_by_label("Statement for the owner")
    notice = page.locator(".desk .changed")

    async def open_form() -> None:
        await expect(site.button("Reject")).to_have_attribute("aria-disabled", "false")
        await site.button("Reject").click()

    await open_form()
    await statement.fill(STATEMENT)
    await site.client.update(site.id, title="New")
    await expect(notice).to_contain_text("Choose Back to look at it again")
    await expect(notice).to_be_in_viewport()
    await site.button("Back").click()
    await open_form()
    await expect(statement).to_have_value(STATEMENT)

    approval = await page.request.post(f"{site.url}/review/{site.id}", data={"verdict": "approve"})
    assert approval.ok
    await expect(notice).to_contain_text("no longer needs review")
    await page.locator(".reasons li button").first.click()
    await expect(page.locator("#toast")).to_contain_text("Your decision was not applied")
    await expect(notice).to_contain_text("no longer needs review")
    await expect(statement).to_have_value(STATEMENT)
    assert (await site.status()).moderation.verdict == "approved"


@pytest.mark.parametrize(
    ("choice", "title"), [("Save my text", "Mine"), ("Use their text", "Theirs")]
)
async def test_text_of_another_client_is_not_overwritten_unasked(
    site: Site, page: Page, choice: str, title: str
) -> None:
    await page.route_web_socket("**/ws*", lambda _: None)  # only the API can notice the changes
    await site.edit_texts()
    await page.locator("#text-caption").fill("Noon")
    await site.client.update(site.id, headline="Another field")
    await page.locator("#text-title").fill("Mine")
    await expect(page.locator("#state-caption")).to_have_text("Saved")

    await site.client.update(site.id, title="Theirs")
    await page.keyboard.press("Enter")
    await expect(page.locator("#state-title")).to_have_text("Someone else changed this to: Theirs")
    assert (await site.status()).title == "Theirs"

    await site.button(choice).click()
    await expect(page.locator("#state-title")).to_have_text("Saved" if title == "Mine" else "")
    await expect(page.locator("#text-title")).to_have_value(title)
    assert (await site.status()).title == title


async def test_alt_text_of_another_client_is_not_overwritten(site: Site, page: Page) -> None:
    await site.open("photos")
    await page.locator(f'a.tile[href$="{site.id}"]').press("x")
    await page.keyboard.press("t")
    field = page.locator("dialog textarea")
    await field.fill("Mine")
    await site.client.update(site.id, alt_text="Theirs")
    await field.press("Enter")
    await expect(page.get_by_text("Someone else changed this to: Theirs")).to_be_visible()
    await site.button("Use their text").click()
    await expect(field).to_have_value("Theirs")
    assert (await site.status()).alt_text == "Theirs"

    await field.fill("Ours")
    await field.press("Enter")
    await expect(page.locator("dialog [role=status]")).to_have_text("Saved")
    assert (await site.status()).alt_text == "Ours"


async def test_keywords_of_a_selection_survive_a_lost_connection(site: Site, page: Page) -> None:
    await site.open("photos")
    await page.locator("a.tile").first.press("x")
    await page.keyboard.press("k")
    keywords = page.locator("dialog [name=keywords]")
    await keywords.fill("harbour")
    await page.context.set_offline(True)
    await keywords.press("Enter")
    await expect(page.locator("#toast")).to_contain_text("could not be")
    await expect(keywords).to_be_visible()
    await expect(keywords).to_have_value("harbour")


async def test_text_says_saved_after_a_reconnect(site: Site, page: Page) -> None:
    await site.edit_texts()
    await page.context.set_offline(True)
    await page.locator("#text-title").fill("Harbour")
    await page.keyboard.press("Enter")
    await expect(page.locator("#state-title")).to_contain_text("Not saved yet")
    await page.context.set_offline(False)
    await expect(page.locator("#state-title")).to_have_text("Saved")
    assert (await site.status()).title == "Harbour"


@pytest.mark.parametrize(
    ("name", "first", "second"),
    [("title", "One", "Two"), ("metadata", '{"n": 1}', '{"n": 2, "new": true}')],
)
async def test_text_that_is_changed_back_during_its_save_wins(
    site: Site, page: Page, name: str, first: str, second: str
) -> None:
    await site.edit_texts()
    await page.locator(".metadata summary").click()
    field = page.locator(f"#text-{name}")
    status = page.locator(f"#state-{name}")
    await field.fill(first)
    await field.blur()
    await expect(status).to_have_text("Saved")
    stored = getattr(await site.status(), name)

    requests: asyncio.Queue[Route] = asyncio.Queue()
    await intercept(
        page,
        f"**/photos/{site.id}",
        lambda route: requests.put(route) if route.request.method == "PATCH" else route.fallback(),
    )
    for text in (second, first):
        await field.fill(text)
        await field.blur()
    for _ in range(2):
        await until(lambda: not requests.empty())
        await requests.get_nowait().continue_()

    await expect(status).to_have_text("Saved")
    assert getattr(await site.status(), name) == stored


async def test_stalled_save_fails_and_is_repeated(site: Site, page: Page) -> None:
    hung = asyncio.Event()

    async def hang_once(route: Route) -> None:
        if route.request.method != "PATCH" or hung.is_set():
            await route.fallback()
        else:
            hung.set()

    await intercept(page, f"**/photos/{site.id}", hang_once)
    await page.clock.install()
    await site.edit_texts()
    await page.locator("#text-title").fill("Harbour")
    await page.keyboard.press("Enter")
    await until(hung.is_set)
    await expect(page.locator("#state-title")).to_have_text("Saving…")
    await page.clock.fast_forward(STALL_MS)
    await expect(page.locator("#state-title")).to_have_text("Saved")


async def test_stalled_resumable_upload_continues(site: Site, page: Page) -> None:
    await page.clock.install()
    await site.open("photos")
    hung = asyncio.Event()

    async def hang(_: Route) -> None:
        hung.set()

    await route_once(page, re.compile(r"/tus/.+"), hang)
    async with page.expect_file_chooser() as chooser:
        await site.button("Upload").click()
    large = picture((600, 400)) + bytes(5_000_000)
    await (await chooser.value).set_files(
        {"name": "large.jpg", "mimeType": "image/jpeg", "buffer": large}
    )
    await until(hung.is_set)
    await page.clock.fast_forward(STALL_MS)

    async def has_arrived() -> bool:
        return (await site.client.search()).items[0].filename == "large.jpg"

    await until(has_arrived)


async def test_failed_sign_out_says_so(site: Site, page: Page) -> None:
    await site.open("photos")
    await expect(page.locator("a.tile").first).to_be_visible()
    await page.context.set_offline(True)
    await sign_out(page)
    await expect(page.locator("#toast")).to_contain_text("You are still signed in")


async def test_ended_sign_in_is_explained_and_keeps_a_typed_text(site: Site, page: Page) -> None:
    await site.edit_texts()
    await page.get_by_label("Title").fill("Typed too slowly")
    await page.context.clear_cookies()
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("heading", name="Your sign-in has ended")).to_be_visible()
    await page.get_by_label("API key").fill(OPERATOR)
    await page.keyboard.press("Enter")

    async def is_saved() -> bool:
        return bool((await site.status()).title == "Typed too slowly")

    await until(is_saved)


async def test_text_that_an_ended_sign_in_interrupts_stays_a_draft(site: Site, page: Page) -> None:
    bodies = []
    page.on("request", lambda request: bodies.append(request.post_data or ""))
    await site.edit_texts()
    await page.get_by_label("Title").fill("Half a ti")
    await page.context.clear_cookies()
    await site.client.update(site.id, caption="The page reads this change, and gets 401.")
    await expect(page.get_by_role("heading", name="Your sign-in has ended")).to_be_visible()
    await page.get_by_label("API key").fill(OPERATOR)
    await page.keyboard.press("Enter")
    await expect(page.get_by_label("Title")).to_have_value("Half a ti")

    await page.get_by_label("Title").fill("Half a title no more")
    await page.keyboard.press("Enter")
    await expect(page.locator("#state-title")).to_contain_text("Saved")
    assert [body for body in bodies if "Half" in body] == ['{"title":"Half a title no more"}']


@pytest.mark.parametrize("view", ["review", "photos"])
async def test_statement_survives_an_ended_sign_in(site: Site, page: Page, view: str) -> None:
    await site.client.report(site.id)
    await site.open(view + "/{}")
    if view == "review":
        await site.button("Show the picture").click()
        await expect(site.button("Reject")).to_have_attribute("aria-disabled", "false")
    await site.button("Reject").click()
    await page.get_by_label("Statement for the owner").fill(STATEMENT)
    await expect(page.locator(".reasons .found")).not_to_contain_text("Counting")
    await page.context.clear_cookies()
    await site.button("Nudity").click()

    await expect(page.get_by_role("heading", name="Your sign-in has ended")).to_be_visible()
    await page.get_by_label("API key").fill(OPERATOR)
    await site.button("Continue").click()
    await site.button("Nudity").click()
    await expect(page.locator("#toast")).to_contain_text("rejected.")
    assert (await site.status()).moderation.statement == STATEMENT


async def test_undo_that_fails_offline_can_be_repeated(site: Site, page: Page) -> None:
    await site.open("photos/{}")
    await site.button("Delete").click()
    await expect(site.button("Undo")).to_be_visible()
    await page.context.set_offline(True)
    await site.button("Undo").click()
    toast = page.locator("#toast")
    await expect(toast).to_contain_text("in the trash")

    await page.context.set_offline(False)
    await toast.get_by_role("button", name="Try again").click()
    await expect(toast).to_have_text("1 photo restored.")
