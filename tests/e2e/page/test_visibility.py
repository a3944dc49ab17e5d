"""The web UI marks photos that are not public, hides and publishes them, and uploads privately."""

import re
from pathlib import Path

import pytest
from playwright.async_api import Locator, Page, expect

from photo_pipeline.domain.rules.runs.job import JobState
from support.browser import DEADLINE_MS, Seen, drop, intercept, violations
from support.gallery import gallery
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess
from support.tus import padded_photo
from support.waiting import until

CAT = SAMPLES / "cat-small.jpg"
NAMES = ".tile .caption"
PRESETS = """\
[default]
gate = "off"
resize.sizes = [320]
watermark = false
detect.detectors = []

[clients]
serve = "signed"
resize.sizes = [320]
watermark = false
detect.detectors = []
"""
NO_DATABASE_ROOM = """{
  const put = IDBObjectStore.prototype.put;
  IDBObjectStore.prototype.put = function (entry) { return put.call(this, {...entry, file: null}) };
}"""


@pytest.fixture(scope="module")
def shared_settings(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """The shared pipeline has a public and a signed preset, and no access control."""
    presets = tmp_path_factory.mktemp("presets") / "presets.toml"
    presets.write_text(PRESETS)
    return {"PHOTO_PRESETS_FILE": str(presets), "PHOTO_SIGNING_SECRETS": "x" * 32}


async def _finished(fleet: Fleet, api: RoleProcess, file: Path = CAT, **fields: str) -> str:
    photo_id = await fleet.upload(api, file, **fields)
    await fleet.outcome(api, photo_id)
    return photo_id


async def _visitor_gets(fleet: Fleet, api: RoleProcess, photo_id: str) -> int:
    async with fleet.http.get(f"{api.url}/photos/{photo_id}/320") as response:
        return response.status


async def _expect_loaded(image: Locator) -> None:
    async def is_loaded() -> bool:
        return bool(await image.evaluate("image => image.complete && image.naturalWidth"))

    await until(is_loaded)


async def _select_all(page: Page) -> None:
    """Select all that the search finds, including the photos that are not loaded."""
    await expect(page.locator("a.tile").first).to_be_visible()  # a hidden tile takes no focus
    await page.locator("a.tile").first.press("x")
    await page.get_by_role("button", name="Select all").click()


async def _choose_for_selection(page: Page, choice: str) -> None:
    await page.keyboard.press("v")
    await page.get_by_role("dialog").get_by_role("button", name=choice).click()


async def _upload_privately(page: Page, *, on: bool = True) -> None:
    await page.locator("#more").click()
    await page.get_by_role("checkbox", name="Upload privately").set_checked(on)
    await page.keyboard.press("Escape")


async def test_photo_is_hidden_and_published_in_its_view(
    fleet: Fleet, shared_api: RoleProcess, page: Page, seen: Seen
) -> None:
    api, section = shared_api, page.locator(".visibility")
    photo_id = await _finished(fleet, api)
    await page.goto(f"{api.url}/#/photos/{photo_id}")
    await expect(section.get_by_role("heading")).to_have_text("Public")
    await section.get_by_role("button", name="Make private").press("Enter")
    await expect(section.get_by_role("heading")).to_have_text("Private")
    await expect(section.get_by_role("button", name="Publish")).to_be_focused()
    assert await _visitor_gets(fleet, api, photo_id) == 403
    await expect(page.locator(".picture img")).to_have_attribute("src", re.compile("sig="))
    await _expect_loaded(page.locator(".picture img"))
    assert await violations(page) == []

    await page.get_by_role("button", name="Copy as HTML").click()
    await expect(page.get_by_role("dialog")).to_contain_text("The photo is not public.")
    await expect(page.get_by_role("dialog")).to_contain_text("Anyone with this signed link")
    await page.get_by_role("button", name="Cancel").click()
    await section.get_by_role("button", name="Publish").click()
    await expect(page.locator("#toast")).to_have_text("1 photo is public.")
    assert await _visitor_gets(fleet, api, photo_id) == 200
    assert seen.complaints == []


async def test_queued_photo_has_no_padlock(fleet: Fleet, page: Page) -> None:
    api = await fleet.start_api()
    photo_id = await fleet.upload(api, CAT)
    await page.goto(f"{api.url}/#/photos/{photo_id}")
    section = page.locator(".visibility")
    await expect(section.get_by_role("heading")).to_have_text("Not public yet")
    await expect(section).to_contain_text("It will be public once it is ready")
    await expect(page.locator("[href='#i-lock']:visible")).to_have_count(0)


async def test_selection_is_published_and_the_filter_follows(
    fleet: Fleet, shared_api: RoleProcess, page: Page, seen: Seen
) -> None:
    api, badges = shared_api, page.locator(".badge")
    shown = await _finished(fleet, api)
    await _finished(fleet, api, SAMPLES / "astronaut.jpg", private="true")
    await _finished(fleet, api, SAMPLES / "coffee-gps.jpg", private="true", preset="clients")
    await page.goto(api.url)
    await expect(page.locator(NAMES)).to_have_count(3)
    await page.locator("#search").click()
    await page.get_by_role("option", name="Not public").click()
    await expect(page).to_have_url(re.compile(r"#/photos\?public=false$"))
    await expect(page.locator(NAMES)).to_have_count(2)  # the view changes after the URL
    await expect(badges).to_have_text(["Private", "Private"])
    await page.locator(".tile").first.focus()
    await page.keyboard.press("Control+a")
    await page.keyboard.press("v")
    await expect(page.get_by_role("dialog")).to_contain_text("also publishes the drafts")
    assert await violations(page) == []
    await page.get_by_role("dialog").get_by_role("button", name="Publish").click()
    await expect(page.locator("#toast")).to_have_text(
        "1 photo is public. 1 photo is still not public: its preset serves only signed URLs."
    )
    await expect(badges).to_have_text(["Signed URLs"])
    await expect(page.locator(NAMES)).to_have_text(["coffee-gps.jpg"])

    async with fleet.http.patch(f"{api.url}/photos/{shown}", json={"private": True}):
        await expect(page.locator(NAMES)).to_have_text(["coffee-gps.jpg", CAT.name])
    await page.emulate_media(color_scheme="dark")
    assert await violations(page) == []
    assert seen.complaints == []


async def test_reprocess_says_when_a_preset_publishes_or_hides(
    fleet: Fleet, shared_api: RoleProcess, page: Page
) -> None:
    api, effects = shared_api, page.locator("#again-effects")
    for present, other, warning in [
        ("default", "clients", "This preset hides photos"),
        ("clients", "default", "This preset publishes photos"),
    ]:
        photo_id = await _finished(fleet, api, preset=present)
        await page.goto(f"{api.url}/#/photos/{photo_id}")
        await page.reload()
        await page.get_by_role("button", name="Reprocess").click()
        await expect(effects).to_be_empty()
        await page.get_by_role("dialog").get_by_label("Preset").select_option(other)
        await expect(effects).to_contain_text(warning)
        await page.keyboard.press("Escape")


@pytest.mark.parametrize("keeps_files", [True, False])
@pytest.mark.parametrize("was_private", [True, False])
async def test_uploads_are_private_after_a_reload(
    fleet: Fleet,
    shared_api: RoleProcess,
    page: Page,
    tmp_path: Path,
    keeps_files: bool,
    was_private: bool,
) -> None:
    """A file is private if it was before the reload, or if it is chosen again as a private one."""
    (large := tmp_path / "large.jpg").write_bytes(padded_photo(5_000_000))
    uploads = re.compile("/upload/|/tus/")
    page.on("dialog", lambda dialog: dialog.accept())
    if not keeps_files:
        await page.add_init_script(NO_DATABASE_ROOM)
    await page.goto(shared_api.url)
    await page.get_by_role("button", name="Choose photos").wait_for()
    await _upload_privately(page, on=was_private)
    is_cut = True
    await intercept(page, uploads, lambda route: route.abort() if is_cut else route.fallback())
    await drop(page, [CAT, large])
    await expect(page.locator(".dock")).to_contain_text("Waiting for connection")
    await _upload_privately(page, on=not was_private)
    await page.reload()
    await expect(page.locator("#upload")).to_have_text(
        "Upload" if was_private else "Upload privately"
    )
    is_cut = False
    if not keeps_files:
        await page.get_by_role("button", name="Choose the files").wait_for()
        await drop(page, [CAT, large])
    await expect(page.locator(".dock")).to_contain_text("2 photos ready", timeout=DEADLINE_MS)
    async with fleet.http.get(f"{shared_api.url}/photos") as response:
        items = (await response.json())["items"]
    assert [item["private"] for item in items] == [was_private or not keeps_files] * 2


async def test_private_photo_is_shown_without_keys_and_secrets(
    fleet: Fleet, api: RoleProcess, page: Page, seen: Seen
) -> None:
    await _finished(fleet, api, private="true")
    await page.goto(api.url)
    await _expect_loaded(page.locator(".tile img"))
    await page.locator(".tile").click()
    await page.get_by_role("button", name="Publish").wait_for()
    await _expect_loaded(page.locator(".picture img"))
    assert seen.complaints == []


async def test_owner_publishes_only_what_the_owner_has_hidden(
    fleet: Fleet, light_preset: dict[str, str], page: Page
) -> None:
    api = await fleet.start_api("api,workers", environment=light_preset | {"PHOTO_API_KEYS": KEYS})

    async def sign_in(caller: Caller) -> None:
        await page.goto(f"{api.url}/#/sign-in")
        await page.get_by_label("API key or token").fill(caller.secret)
        await page.keyboard.press("Enter")
        await expect(page.locator(".tile.ready")).to_have_count(2)

    async with http_session() as http:
        operator = Caller(http, api.url, OPERATOR)
        ada = await operator.token("ada")
        await ada.upload(CAT.read_bytes(), filename="draft.jpg", private="true")
        _, hidden = await ada.upload(CAT.read_bytes(), filename="hidden.jpg")
        await operator.json(f"/photos/{hidden['id']}", "PATCH", json={"private": True})
        await sign_in(ada)
        await page.get_by_role("link", name="draft.jpg").click()
        await expect(page.get_by_role("button", name="Publish")).to_be_visible()
        await page.go_back()
        await _expect_loaded(page.locator(".tile img").first)
        await page.locator(".tile").first.focus()
        await page.keyboard.press("Control+a")
        await page.keyboard.press("l")
        await expect(page.get_by_role("dialog")).to_contain_text("2 links are signed")
        await page.keyboard.press("Escape")
        await _choose_for_selection(page, "Publish")
        await expect(page.locator("#toast")).to_contain_text("1 photo is public. 1 photo could not")
        await expect(page.locator(".selected")).to_contain_text("hidden.jpg")
        await expect(page.locator(".reason")).to_contain_text("only an administrator")

        await page.get_by_role("link", name="hidden.jpg").press("Enter")
        await expect(page.locator(".visibility")).to_contain_text("An administrator has hidden it")
        await expect(page.locator(".visibility button")).to_have_count(0)

        await sign_in(await operator.token("ada", private=False))
        await page.goto(f"{api.url}/#/photos/{hidden['id']}")
        await expect(page.locator(".visibility")).to_contain_text("Private")
        await expect(page.locator(".visibility button")).to_have_count(0)
        await page.locator("#more").click()
        await expect(page.get_by_role("dialog")).not_to_contain_text("Upload privately")


async def test_large_selection_is_hidden_by_a_job(page: Page) -> None:
    async with gallery(210) as site:
        await page.goto(site.url)
        await _select_all(page)
        await _choose_for_selection(page, "Make private")
        job = await site.only_job()
        assert (job.action, job.total) == ("hide", 210)
        await site.advance(job, done=210, state=JobState.DONE)
        await expect(page.locator("#toast")).to_have_text("210 photos are private.")


@pytest.mark.long
async def test_selection_that_is_too_long_to_name_is_not_hidden_in_part(page: Page) -> None:
    async with gallery(10_002) as site:
        await page.goto(site.url)
        await _select_all(page)
        await page.locator(".tile").first.focus()
        await page.keyboard.press("x")
        await page.keyboard.press("v")
        refusal = "such a selection can have at most 10,000 photos"
        await expect(page.locator("#toast")).to_contain_text(refusal, timeout=300_000)
        await expect(page.get_by_role("dialog")).to_have_count(0)


async def test_deleting_all_photos_that_are_not_public_names_them(page: Page) -> None:
    # The list is so long that the web UI does not load its end.
    private = {number: {"private": True} for number in range(1, 700)}
    async with gallery(700, changes=private) as site:
        await page.goto(f"{site.url}/#/photos?public=false")
        await _select_all(page)
        await page.keyboard.press("Delete")
        async with page.expect_request("**/jobs") as creating:
            await page.get_by_role("dialog").get_by_role("button", name="Delete").click()
        assert (await creating.value).post_data_json["photos"] == {"ids": site.ids[1:]}
        assert (await site.only_job()).total == 699
