"""Uploads from a browser through the pipeline."""

import asyncio
import re
import shutil
from pathlib import Path

from PIL import Image
from playwright.async_api import Browser, Page, Route, expect

from support.browser import DEADLINE_MS, Cable, Seen, drop, intercept, watch
from support.dng import dng
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess
from support.waiting import until

FIVE = [
    SAMPLES / name
    for name in (
        "astronaut.jpg",
        "cat-small.jpg",
        "coffee-gps.jpg",
        "galaxies.webp",
        "photographer-gray.jpg",
    )
]


async def _choose(page: Page, files: list[Path]) -> None:
    async with page.expect_file_chooser() as chooser:
        await page.get_by_role("button", name="Upload", exact=True).click()
    await (await chooser.value).set_files(files)


async def _names(fleet: Fleet, api: RoleProcess) -> list[str]:
    async with fleet.http.get(f"{api.url}/photos?limit=200") as response:
        return sorted(item["filename"] for item in (await response.json())["items"])


async def _expect_ready(page: Page, number: int) -> None:
    await expect(page.locator(".tile.ready img")).to_have_count(number, timeout=DEADLINE_MS)
    await expect(page.locator(".tile")).to_have_count(number)


async def test_five_uploads_finish_live_and_one_is_opened(
    fleet: Fleet, full_api: RoleProcess, page: Page, seen: Seen
) -> None:
    await page.emulate_media(reduced_motion="no-preference")
    await page.goto(full_api.url)
    await expect(page.get_by_role("heading", name="Drop photos anywhere")).to_be_visible()
    await _choose(page, FIVE)
    await expect(page.locator(".tile")).to_have_count(5)
    await expect(page.locator(".tile .steps").first).to_be_visible()
    await _expect_ready(page, 5)
    await expect(page.get_by_role("region", name="Uploads")).to_contain_text("5 photos ready")
    assert await _names(fleet, full_api) == sorted(file.name for file in FIVE)

    await page.get_by_role("link", name="coffee-gps.jpg").click()
    await expect(page.get_by_role("heading", name="coffee-gps.jpg")).to_be_visible()
    await expect(page.get_by_text("Removed from every rendition: the GPS position")).to_be_visible()
    picture = page.locator(".picture img")
    await expect(picture).to_have_attribute("src", re.compile(r"/photos/.*/\d+\?v="))
    await expect(picture).to_have_js_property("complete", value=True)
    await page.keyboard.press("Escape")
    await _expect_ready(page, 5)
    assert seen.complaints == []
    assert seen.hosts == {full_api.url.removeprefix("http://")}


async def test_dropped_photos_are_seen_by_another_tab(
    fleet: Fleet, shared_api: RoleProcess, browser: Browser, page: Page, seen: Seen
) -> None:
    async with await browser.new_context(reduced_motion="reduce") as context:
        other = await context.new_page()
        also_seen = watch(other)
        await other.goto(shared_api.url)
        await page.goto(shared_api.url)
        await expect(page.get_by_role("button", name="Choose photos")).to_be_visible()
        await drop(page, FIVE)
        await _expect_ready(page, 5)
        await _expect_ready(other, 5)
        assert also_seen.complaints == []
    assert seen.complaints == []
    assert await _names(fleet, shared_api) == sorted(file.name for file in FIVE)


async def test_a_dropped_folder_is_searched_for_photos(
    fleet: Fleet, shared_api: RoleProcess, page: Page, tmp_path: Path
) -> None:
    (tmp_path / "shoot/day-1").mkdir(parents=True)
    (tmp_path / "shoot/notes.txt").write_text("not a photo")
    shutil.copy(SAMPLES / "cat-small.jpg", tmp_path / "shoot/day-1/CAT.JPG")
    for name in ("day-1/cat.dng", "cat.dng"):  # the first is the raw file of a pair
        (tmp_path / "shoot" / name).write_bytes(dng(Image.new("RGB", (64, 48), "teal")))
    await page.goto(shared_api.url)
    await expect(page.get_by_role("button", name="Choose photos")).to_be_visible()
    await drop(page, [tmp_path / "shoot", SAMPLES / "coffee-gps.jpg"])
    await _expect_ready(page, 3)
    await expect(page.get_by_role("region", name="Uploads")).not_to_contain_text("failed")
    assert await _names(fleet, shared_api) == ["CAT.JPG", "cat.dng", "coffee-gps.jpg"]
    await page.get_by_role("link", name="2 files skipped").click()
    await page.reload()
    for name in ("shoot/notes.txt", "shoot/day-1/cat.dng"):
        await expect(page.get_by_text(name)).to_be_visible()


async def test_damaged_photo_shows_its_error_and_other_files_are_refused(
    api: RoleProcess, page: Page, tmp_path: Path
) -> None:
    damaged, text = tmp_path / "damaged.jpg", tmp_path / "notes.jpg"
    damaged.write_bytes((SAMPLES / "coffee-gps.jpg").read_bytes()[:30_000])
    text.write_text("not a photo")
    await page.goto(api.url)
    await _choose(page, [damaged, text])
    tile = page.locator(".tile.failed")
    await expect(tile).to_contain_text("The file is damaged", timeout=DEADLINE_MS)
    await expect(page.locator(".tile")).to_have_count(1)
    notes = page.get_by_role("region", name="Uploads").locator("a span")
    await expect(notes).to_have_text(["1 failed", "1 not uploaded"])
    await expect(page.get_by_role("button", name="again")).to_have_count(0)
    opened = asyncio.Event()

    async def respond_late(route: Route) -> None:
        await opened.wait()
        await route.continue_()

    # The traceback arrives while the details are read.
    await intercept(page, "**/dead/*", respond_late)
    await tile.click()
    notice = page.locator(".notice.alarm")
    await expect(notice).to_contain_text("Part of the picture is missing")
    await notice.get_by_text("Details").click()
    opened.set()
    await expect(notice).to_contain_text("unreadable_image")
    await expect(notice.get_by_role("region", name="Traceback")).to_contain_text("Traceback")


async def test_a_file_beyond_the_limit_is_named_and_not_sent(
    fleet: Fleet, light_preset: dict[str, str], page: Page, tmp_path: Path
) -> None:
    environment = light_preset | {"PHOTO_MAX_UPLOAD_BYTES": "1 MiB"}
    api = await fleet.start_api("api,workers", environment=environment)
    film = tmp_path / "film.mov"
    film.write_bytes(bytes(1024 * 1024 + 1))
    sent: list[str] = []
    page.on("request", lambda request: sent.append(request.method + request.resource_type))
    await page.goto(api.url)
    await expect(page.get_by_role("heading", name="Drop photos anywhere")).to_be_visible()
    await _choose(page, [film])
    uploads = page.get_by_role("region", name="Uploads")
    await uploads.get_by_role("link").click()
    await expect(page.get_by_text("film.mov: larger than 1 MiB")).to_be_visible()
    assert "POSTxhr" not in sent
    await page.keyboard.press("Escape")

    await _choose(page, [film, SAMPLES / "cat-small.jpg"])
    await _expect_ready(page, 1)
    await expect(uploads).to_contain_text("1 photo ready")
    assert sent.count("POSTxhr") == 1

    await intercept(
        page, "**/upload/", lambda route: route.fulfill(status=413, body="<html></html>")
    )
    await _choose(page, [SAMPLES / "galaxies.webp"])
    await uploads.get_by_role("link").click()
    await expect(page.get_by_text("galaxies.webp: the file exceeds a proxy")).to_be_visible()


async def test_upload_works_if_the_limit_cannot_be_read(
    shared_api: RoleProcess, page: Page
) -> None:
    await intercept(page, "**/presets", lambda route: route.fulfill(status=500, json={}))
    await page.goto(shared_api.url)
    await _choose(page, FIVE[:1])
    await _expect_ready(page, 1)


async def test_reload_resumes_uploads_without_duplicates(
    fleet: Fleet, shared_api: RoleProcess, page: Page
) -> None:
    await page.goto(shared_api.url)
    slow = await page.context.new_cdp_session(page)
    conditions = {"offline": False, "latency": 0, "downloadThroughput": -1}
    await slow.send("Network.emulateNetworkConditions", conditions | {"uploadThroughput": 100_000})
    page.on("dialog", lambda dialog: dialog.accept())
    await _choose(page, FIVE)

    async def some_arrived() -> bool:
        return len(await _names(fleet, shared_api)) > 0

    await until(some_arrived)
    assert len(await _names(fleet, shared_api)) < 5
    await slow.detach()
    await page.reload()
    await _expect_ready(page, 5)
    assert await _names(fleet, shared_api) == sorted(file.name for file in FIVE)


async def test_reconnect_leaves_nothing_stale_or_duplicated(
    fleet: Fleet, shared_api: RoleProcess, page: Page
) -> None:
    cable = Cable(int(shared_api.url.rpartition(":")[2]))
    await cable.plug()
    await page.goto(cable.url)
    await _choose(page, FIVE[:2])
    await _expect_ready(page, 2)
    await _choose(page, FIVE[2:4])
    await cable.cut()
    await expect(page.get_by_text("Reconnecting. Last updated at")).to_be_visible(
        timeout=DEADLINE_MS
    )
    await fleet.outcome(shared_api, await fleet.upload(shared_api, FIVE[4]))
    await cable.plug()
    await _expect_ready(page, 5)
    await expect(page.get_by_text("Reconnecting")).to_be_hidden()
    assert await _names(fleet, shared_api) == sorted(file.name for file in FIVE)
    await cable.cut()


async def test_batch_keeps_its_order_and_tab_reaches_its_link_first(
    shared_api: RoleProcess, page: Page
) -> None:
    await page.goto(shared_api.url)
    await intercept(page, "**/upload/", lambda _: None)
    await _choose(page, FIVE)
    # The API lists the latest upload first.
    await expect(page.locator(".tile .name")).to_have_text([file.name for file in reversed(FIVE)])
    await page.locator("#more").focus()
    await page.keyboard.press("Tab")
    await expect(page.locator(".dock a")).to_be_focused()
