"""The view of a batch: its progress, its missing files, and the links to its photos."""

import re
from pathlib import Path

import pytest
from playwright.async_api import Browser, Page, expect

from support.browser import Seen, intercept
from support.paths import SAMPLES
from support.upload_service import UploadService
from support.waiting import until

PHONE = {"width": 390, "height": 844}
READ = "navigator.clipboard.readText()"
NO_ROOM = """
const put = IDBObjectStore.prototype.put;
IDBObjectStore.prototype.put = function (entry) {
  if (entry.file) this.transaction.abort();
  else return put.call(this, entry);
};"""


@pytest.fixture
def files(tmp_path: Path) -> list[Path]:
    photo = (SAMPLES / "cat-small.jpg").read_bytes()
    found = [tmp_path / f"IMG_{number}.jpg" for number in range(2077, 2085)]
    for path in found:
        path.write_bytes(photo)
    return found


async def _choose(page: Page, files: list[Path], button: str = "Upload") -> None:
    async with page.expect_file_chooser() as chooser:
        await page.get_by_role("button", name=button, exact=True).click()
    await (await chooser.value).set_files(files)


async def _arrived(service: UploadService, number: int) -> None:
    def all_there() -> bool:
        return len(service.uploads) >= number

    await until(all_there)


async def test_links_to_all_photos_take_two_taps(
    service: UploadService, page: Page, seen: Seen, files: list[Path], tmp_path: Path
) -> None:
    await page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    await page.set_viewport_size(PHONE)
    notes = tmp_path / "notes.pdf"
    notes.write_text("not a photo")
    await page.goto(service.url)
    await _choose(page, [*files, notes])
    await _arrived(service, len(files))
    await service.end(failed="IMG_2080.jpg")
    dock = page.get_by_role("region", name="Uploads")
    await expect(dock).to_contain_text("7 photos ready")

    await dock.get_by_role("link").click()
    await expect(page.locator("#content")).to_be_focused()  # the link is hidden now
    links = page.get_by_role("button", name="Copy 7 links")
    box = await links.bounding_box()
    assert box is not None
    assert box["height"] == 48
    await links.click()
    await expect(page.get_by_text("Copied: 7 links.")).to_be_visible()
    copied = (await page.evaluate(READ)).splitlines()
    names = {photo_id: photo["filename"] for photo_id, photo in service.photos.items()}
    ids = [link.removeprefix(f"{service.url}/photos/").partition("/")[0] for link in copied]
    assert [names[photo_id] for photo_id in ids] == [
        file.name for file in files if file.name != "IMG_2080.jpg"
    ]
    assert copied[0].endswith("/1280-watermarked")

    await page.get_by_label("Picture", exact=True).select_option("640")
    await links.click()
    await until(lambda: page.evaluate(f"{READ}.then(text => text.endsWith('/640'))"))
    await expect(page.locator("#toast")).to_contain_text("Copied")
    await expect(page.get_by_text("IMG_2080.jpg: The file is damaged")).to_be_visible()
    await page.get_by_role("button", name="Copy the list").click()
    await expect(page.get_by_text("Copied: the list.")).to_be_visible()
    listed = await page.evaluate(READ)
    assert listed == "notes.pdf: unsupported format\nIMG_2080.jpg: The file is damaged"
    await page.keyboard.press("l")
    await expect(page.get_by_role("dialog", name="Links to 7 photos")).to_be_visible()
    await page.keyboard.press("Escape")
    await page.get_by_role("button", name="Tag and credit 7 photos").click()
    await page.get_by_role("dialog", name="Tag and credit 7 photos").get_by_text("Cancel").click()
    gallery = page.get_by_role("link", name="Show in the gallery")
    batch = page.url.rpartition("/")[2]
    await expect(gallery).to_have_attribute("href", f"#/photos?batch={batch}")
    assert [text for text in seen.complaints if "415" not in text] == []


async def test_batch_is_visible_on_another_device(
    service: UploadService, page: Page, browser: Browser, files: list[Path]
) -> None:
    service.by = ["ada"]
    await page.goto(service.url)
    await _choose(page, files)
    await _arrived(service, len(files))
    await page.keyboard.press("g")
    await page.keyboard.press("u")
    await expect(page.get_by_text("8 processing")).to_be_visible()
    async with await browser.new_context(reduced_motion="reduce") as context:
        other = await context.new_page()
        await other.goto(page.url)
        await expect(other.get_by_role("heading", name="8 photos, today")).to_be_visible()
        await expect(other.get_by_text("Uploaded by ada")).to_be_visible()
        await expect(other.get_by_text("only in the browser that sent them")).to_be_visible()
        await service.end()
        await expect(other.get_by_role("button", name="Copy 8 links")).to_be_visible()
        await other.get_by_role("link", name="All uploads").click()
        await other.get_by_role("link", name="8 photos, today").click()
        await expect(other.locator(".tile.ready")).to_have_count(8)
        await other.goto(f"{service.url}/#/uploads/unknown")
        await expect(other.get_by_role("heading", name="Upload not found")).to_be_visible()


async def test_lost_connection_is_reported(
    service: UploadService, page: Page, files: list[Path]
) -> None:
    await page.goto(service.url)
    is_cut = True
    await intercept(
        page, "**/upload/", lambda route: route.abort() if is_cut else route.continue_()
    )
    await _choose(page, files)
    await page.get_by_role("region", name="Uploads").get_by_role("link").click()
    await expect(page.get_by_text("Waiting for connection, 8 left")).to_be_visible()
    is_cut = False  # removing the route could leave an intercepted request hanging
    await _arrived(service, 8)
    await expect(page.get_by_text("8 processing")).to_be_visible()


async def test_missing_files_are_named_where_they_are_chosen_again(
    service: UploadService, page: Page, files: list[Path]
) -> None:
    page.on("dialog", lambda dialog: dialog.accept())
    await page.add_init_script(NO_ROOM)
    service.accepting = 3
    await page.goto(service.url)
    await _choose(page, files)
    await _arrived(service, 3)
    dock = page.get_by_role("region", name="Uploads")
    await expect(dock).to_contain_text("you will have to choose 5 photos again")

    await page.reload()
    again = page.get_by_role("button", name="Choose the files")
    await expect(again).to_be_focused()
    await expect(page.get_by_role("heading", name="5 files were not uploaded")).to_be_visible()
    await expect(page.get_by_text(re.compile("IMG_208. to 2084$"))).to_be_visible()
    await expect(page.get_by_text("3 processing · 5 to choose again")).to_be_visible()
    await page.keyboard.press("Escape")
    await expect(dock).to_contain_text("0 of 85 to choose again")
    await dock.get_by_role("link").click()
    service.accepting = 8
    await _choose(page, files, "Choose the files")
    await expect(
        page.get_by_text("3 of these photos do not need to be uploaded again.")
    ).to_be_visible()
    await _arrived(service, 8)
    await service.end()
    await expect(page.get_by_role("button", name="Copy 8 links")).to_be_visible()
    assert sorted(service.uploads.values()) == [file.name for file in files]
    assert len({photo["batch"] for photo in service.photos.values()}) == 1


async def test_a_phone_offers_to_choose_photos(service: UploadService, page: Page) -> None:
    await page.set_viewport_size(PHONE)
    await page.goto(service.url)
    await expect(page.get_by_role("button", name="Choose photos")).to_be_visible()
    await expect(page.get_by_text("Drop")).to_have_count(0)
    await expect(page.get_by_role("button", name="Choose a folder")).to_have_count(0)
