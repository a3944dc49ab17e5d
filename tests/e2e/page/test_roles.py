"""Photographers, moderators and operators finish their tasks, on one real service with keys."""

import re
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from playwright.async_api import Dialog, Page, expect

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import key_line
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.client import Client
from photo_pipeline.embedded.servers import EmbeddedServers
from support.browser import DEADLINE_MS, Seen, drop, intercept, sign_in, sign_out, violations
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.paths import SAMPLES
from support.pictures import gaussian_noise, save
from support.servers.processes import Fleet, Space, new_space
from support.waiting import until

PRESETS = """\
[default]
gate = "off"
resize.sizes = [320]
watermark = false
detect.detectors = []
"""
MODERATOR = "photo_moderator"
REVIEWER = "photo_reviewer"
VISITOR = "photo_visitor"
ALL_KEYS = (
    KEYS,
    key_line("moderator", [Scope.READ, Scope.REVIEW], MODERATOR),
    key_line("reviewer", [Scope.REVIEW], REVIEWER),
    key_line("visitor", [Scope.READ], VISITOR, KeyLimits(view="visitor")),
)
PHONE = {"width": 390, "height": 844}
LONG = "Wedding_of_Wilhelmina_and_Maximilian_final_retouched_0001"
OFF_SCREEN = """() => [...document.querySelectorAll("header *, main *, .toast, dialog *")]
  .filter(node => node.matches("a, button, h1, h2, p") && node.checkVisibility())
  .filter(node => !node.closest(".toolbar"))  // it scrolls
  .filter(node => node.getBoundingClientRect().right > innerWidth)
  .map(node => node.outerHTML.slice(0, 120))"""


@dataclass
class Studio:
    """The API with the operator's key, and its storage."""

    api: Caller
    space: Space

    async def upload(self, name: str, seed: int, **fields: str) -> str:
        _, accepted = await self.api.upload(_picture(seed), filename=name, **fields)
        await self.finished(accepted["id"])
        return str(accepted["id"])

    async def finished(self, photo_id: str) -> Any:
        await Client(self.api.url, self.api.secret).wait(photo_id)
        return await self.api.json(f"/status/{photo_id}")

    async def open(self, page: Page, route: str, key: str = OPERATOR) -> None:
        assert (await page.request.post(f"{self.api.url}/session", data={"key": key})).ok
        await page.goto(f"{self.api.url}/#/{route}")


def _picture(seed: int) -> bytes:
    return save(gaussian_noise((6, 4), 80, seed).convert("RGB").resize((600, 400)), "JPEG")


@pytest.fixture(scope="module")
async def studio(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Studio]:
    folder = tmp_path_factory.mktemp("roles")
    (presets := folder / "presets.toml").write_text(PRESETS)
    settings = {"PHOTO_API_KEYS": "\n".join(ALL_KEYS), "PHOTO_PRESETS_FILE": str(presets)}
    space = new_space(servers, folder)
    async with Fleet(space) as fleet, http_session() as http:
        api = await fleet.start_api("api,resize,watermark,detect,reconcile", environment=settings)
        yield Studio(Caller(http, api.url, OPERATOR), space)


async def test_sign_in_explains_a_visitor_key_and_an_expired_token(
    studio: Studio, page: Page
) -> None:
    await page.goto(studio.api.url)
    field = page.get_by_label("API key")
    await field.fill(VISITOR)
    await field.press("Enter")
    await expect(page.get_by_text("This key is for an application")).to_be_visible()
    assert await page.context.cookies() == []

    await field.fill("phototoken_expired")
    await field.press("Enter")
    await expect(page.get_by_text("This token has expired")).to_be_visible()

    await studio.open(page, "photos", VISITOR)  # a session that has begun elsewhere
    await page.reload()
    await expect(field).to_be_visible()


async def test_visitor_key_leaves_the_session(studio: Studio, page: Page) -> None:
    await studio.open(page, "sign-in")
    await page.get_by_label("API key").fill(VISITOR)
    await page.keyboard.press("Enter")
    await expect(page.get_by_text("This key is for an application")).to_be_visible()
    session = await page.request.get(f"{studio.api.url}/session")
    assert (await session.json())["name"] == "operator"


@pytest.mark.parametrize(("key", "view"), [(MODERATOR, "photos"), (REVIEWER, "review")])
async def test_sign_in_leads_to_a_view_that_the_key_may_use(
    studio: Studio, page: Page, key: str, view: str
) -> None:
    await page.goto(f"{studio.api.url}/#/operations")
    await page.get_by_label("API key").fill(key)
    await page.keyboard.press("Enter")
    await expect(page).to_have_url(f"{studio.api.url}/#/{view}")


async def test_typed_text_is_not_saved_as_the_next_user(studio: Studio, page: Page) -> None:
    photo_id = await studio.upload("typed.jpg", 11, owner="typist")
    await studio.open(page, f"photos/{photo_id}", (await studio.api.token("typist")).secret)
    await page.locator(".photo-texts .row button").click()
    await page.get_by_label("Title").press_sequentially("Half a title")
    prompts: list[str] = []

    async def accept(dialog: Dialog) -> None:
        prompts.append(dialog.type)
        await dialog.accept()

    page.on("dialog", accept)
    async with await page.context.new_page() as tab, page.expect_event("load"):
        await sign_in(tab, studio.api.url, OPERATOR)
    await expect(page.get_by_role("button", name="Account: operator")).to_be_visible()
    assert prompts == []
    assert (await studio.finished(photo_id))["title"] is None


async def test_header_names_the_user_and_signs_out(studio: Studio, page: Page) -> None:
    await studio.open(page, "photos", (await studio.api.token("ada")).secret)
    await expect(page.get_by_role("banner").get_by_text("ada")).to_be_visible()
    await page.set_viewport_size(PHONE)
    logo = await page.get_by_role("link", name="Photo Pipeline, all photos").bounding_box()
    assert min(logo["width"], logo["height"]) >= 44
    await sign_out(page)
    await expect(page.get_by_label("API key")).to_be_visible()


async def test_moderator_is_offered_no_uploads(studio: Studio, page: Page) -> None:
    await studio.open(page, "photos", MODERATOR)
    await intercept(page, "**/photos?*", lambda route: route.fulfill(json={"items": []}))
    await page.reload()
    await expect(page.get_by_role("heading", name="No photos yet")).to_be_visible()
    await drop(page, [SAMPLES / "cat-small.jpg"])
    await page.keyboard.type("u?")
    await expect(page.get_by_role("dialog")).to_contain_text("Programs can use")
    await expect(page.get_by_role("dialog")).not_to_contain_text("Drop or paste")
    await expect(page.locator("input[type=file], .tile, .dock")).to_have_count(0)


async def test_blocklist_is_listed_and_an_entry_removed(
    studio: Studio, page: Page, seen: Seen
) -> None:
    hashes = [{"sha256": f"{number:064x}"} for number in range(50)]
    await studio.api.json("/known", "POST", json={"label": "imported", "pictures": hashes})
    photo_id = await studio.upload("spam.jpg", 1)
    await studio.api.decide(photo_id, "reject", known="<b>spam</b>")
    await studio.open(page, "review", MODERATOR)
    await page.get_by_role("link", name="Blocklist").click()
    rows = page.locator(".log li")
    await expect(rows).to_have_count(50)
    await page.get_by_role("button", name="Show more").click()
    await expect(rows).to_have_count(51)

    await page.get_by_label("Label").fill("<b>spam</b>")
    await page.keyboard.press("Enter")
    await expect(rows.locator("b")).to_have_text(["<b>spam</b>"])
    await expect(page.get_by_label("Label")).to_be_focused()
    assert await violations(page) == []
    await rows.get_by_role("button", name="Remove").click()
    await page.get_by_role("dialog").get_by_role("button", name="Remove").click()
    await expect(page.get_by_text("No entry has exactly this label.")).to_be_visible()
    entries = (await studio.api.json("/known?limit=100"))["items"]
    assert [entry["label"] for entry in entries] == ["imported"] * 50
    assert seen.complaints == []


async def test_typed_crop_is_saved(studio: Studio, page: Page) -> None:
    photo_id = await studio.upload("crop.jpg", 2)
    await studio.open(page, f"photos/{photo_id}")
    await page.get_by_role("button", name="Edit", exact=True).click()
    await page.get_by_role("spinbutton", name="Left").select_text()
    await page.keyboard.type("25")
    for value in ("25", "50", "50"):
        await page.keyboard.press("Tab")
        await page.keyboard.type(value)
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("dialog")).to_have_count(0)
    assert (await studio.finished(photo_id))["edit"]["crop"] == [0.25, 0.25, 0.5, 0.5]


async def test_same_file_for_a_covered_photo_is_explained(studio: Studio, page: Page) -> None:
    photo_id = await studio.upload("covered.jpg", 8)
    cover = {"regions": [[0, 0, 0.5, 0.5]]}
    assert await studio.api.status(f"/photos/{photo_id}/cover", "POST", json=cover) < 300
    await studio.finished(photo_id)
    await studio.open(page, f"photos/{photo_id}")
    async with page.expect_file_chooser() as choosing:
        await page.get_by_role("button", name="Replace").click()
    file = {"name": "same.jpg", "mimeType": "image/jpeg", "buffer": _picture(8)}
    await (await choosing.value).set_files(file)
    await page.get_by_role("dialog").get_by_role("button", name="Replace").click()
    await expect(page.locator("#toast")).to_contain_text("would only lose its cover")


@pytest.mark.parametrize("language", ["en", "es"])
async def test_long_names_stay_on_a_phone_screen(studio: Studio, page: Page, language: str) -> None:
    await studio.api.status(f"/owners/{LONG}", "PUT", json={"name": LONG})
    fields = {"owner": LONG, "folder": LONG, "batch": LONG, "caption": LONG}
    first = await studio.upload(f"{LONG}.jpg", 3, **fields)
    second = await studio.upload(f"{LONG}.jpg", 4, **fields)
    for photo_id in (first, second):
        await studio.api.json(f"/photos/{photo_id}/reports", "POST", json={"reason": LONG})
    await page.set_viewport_size(PHONE)
    await studio.open(page, f"review/{first}")
    # During the start, a new language renders a view that the end of the start replaces.
    await expect(page.locator(".look")).to_be_visible()
    await page.locator("#language").select_option(language)
    await page.locator(".look").click()
    await expect(page.locator(".decide [aria-disabled=true]")).to_have_count(0)
    assert await page.evaluate(OFF_SCREEN) == []
    await page.keyboard.type("r1")
    await expect(page.locator("#toast")).to_contain_text(LONG)
    assert await page.evaluate(OFF_SCREEN) == []

    await studio.api.json(f"/photos/{second}", "DELETE", 202)
    loaded_parts = {
        f"review/decisions?owner={LONG}": ".log li",
        f"photos?owner={LONG}&folder={LONG}": ".tile",
        f"photos?q={LONG}x+-{LONG}": ".empty button",
        f"photos/{first}": ".notice",
        f"uploads/{LONG}": ".states",
        "trash": ".trash li",
    }
    for route, part in loaded_parts.items():
        await page.goto(f"{studio.api.url}/#/{route}")
        await expect(page.locator(part).first).to_be_visible()
        assert await page.evaluate(OFF_SCREEN) == [], route


async def test_trash_takes_the_name_of_an_owner(studio: Studio, page: Page, seen: Seen) -> None:
    for owner, name in {"u-1": "Zoë Lee", "u-2": "Bo", "u-3": "Bo"}.items():
        await studio.api.status(f"/owners/{owner}", "PUT", json={"name": name})
        photo_id = await studio.upload(f"{owner}.jpg", 5, owner=owner)
        await studio.api.json(f"/photos/{photo_id}", "DELETE", 202)
    await studio.open(page, "trash")
    field = page.get_by_role("textbox", name="Owner")
    await field.fill("Bo")
    await field.press("Enter")
    await expect(page.locator("#toast")).to_contain_text("Bo (u-2) and Bo (u-3)")
    await field.fill("zoe lee")
    await field.press("Enter")
    await expect(field).to_have_value("u-1")
    await expect(page.locator(".trash li")).to_have_text([re.compile("u-1.jpg")])
    assert seen.complaints == []


async def test_emptied_trash_ends_undo(studio: Studio, page: Page) -> None:
    by_job = await studio.upload("by-job.jpg", 9)
    job = await studio.api.start_job("delete", {"ids": [by_job]})
    await studio.api.finished_job(job["id"])
    by_hand = await studio.upload("by-hand.jpg", 10)
    await studio.open(page, "operations")
    row = page.get_by_role("listitem").filter(has_text="Delete: 1 photo")
    await expect(row.get_by_role("button", name="Undo")).to_be_visible()

    await page.goto(f"{studio.api.url}/#/photos/{by_hand}")
    await page.get_by_role("button", name="Delete").click()
    await expect(page.locator("#undo")).to_contain_text("Undo")
    await page.get_by_role("link", name="Trash").click()
    await page.get_by_role("button", name="Empty the trash").click()
    await page.get_by_role("button", name="Delete for good").click()
    await expect(page.locator("#toast")).to_contain_text("deleted for good", timeout=DEADLINE_MS)
    assert await page.locator("#undo").inner_text() == ""
    await page.get_by_role("link", name="Operations").click()
    await expect(row).to_contain_text("Its photos are no longer in the trash.")
    await expect(row.get_by_role("button")).to_have_count(0)


async def test_lost_original_is_replayed_although_an_older_one_stays_lost(
    studio: Studio, page: Page
) -> None:
    if studio.space.objects is not None:
        pytest.skip("about photos in files")
    older, _ = await _lose_original(studio, 6)
    newer, file = await _lose_original(studio, 7)
    file.write_bytes(_picture(7))
    await studio.open(page, "operations")
    failures = page.get_by_role("region", name="Failures by cause")
    await expect(failures).to_contain_text("2 files from grace.", timeout=DEADLINE_MS)
    await failures.get_by_role("button", name="Test one").click()
    await expect(failures).to_contain_text("The oldest photo still fails", timeout=DEADLINE_MS)
    await failures.get_by_role("button", name="Replay all 2").click()
    await expect(page.locator("#toast")).to_contain_text("2 photos replayed")
    await expect(failures).not_to_contain_text("still fails")
    assert (await studio.finished(newer))["status"] == "done"
    assert (await studio.finished(older))["status"] == "failed"


async def _lose_original(studio: Studio, seed: int) -> tuple[str, Path]:
    """Let the edit of a new photo fail for lack of its original; return its id and that file."""
    photo_id = await studio.upload(f"lost-{seed}.jpg", seed, owner="grace")
    files = [path for path in studio.space.storage.rglob("*") if photo_id in str(path)]
    (original,) = (path for path in files if path.is_file() and path.read_bytes() == _picture(seed))
    original.unlink()
    await studio.api.status(f"/photos/{photo_id}", "PATCH", json={"edit": {"rotate": 90}})

    async def is_listed() -> bool:
        return bool((await studio.api.json(f"/dead?photo_id={photo_id}"))["items"])

    await until(is_listed)
    return photo_id, original
