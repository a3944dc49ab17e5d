"""A reload loses no file that was chosen."""

from pathlib import Path

import pytest
from playwright.async_api import Page, Route, expect

from support.browser import Seen, intercept
from support.upload_service import UploadService
from support.waiting import until

FILES = 60
KEPT = """new Promise((resolve) => {
  indexedDB.open('photo-pipeline').onsuccess = ({target}) => {
    target.result.transaction('uploads').objectStore('uploads').getAll().onsuccess =
      ({target}) => resolve(target.result.filter(({file}) => file).map(({name}) => name));
  };
})"""
OPENING_MS = 3200
SLOW_DATABASE = f"""Object.defineProperty(IDBOpenDBRequest.prototype, 'onsuccess', {{
  set(listener) {{
    this.addEventListener('success', (event) => {{
      const {{target}} = event;
      const delay = window.hasOpened ? 0 : {OPENING_MS};
      window.hasOpened = true;
      setTimeout(() => listener({{target}}), delay);
    }});
  }},
}})"""
STALL_MS = 31_000
NO_DATABASE = "IDBFactory.prototype.open = () => { throw new Error('refused'); }"


@pytest.fixture
def files(tmp_path: Path) -> list[Path]:
    found = [tmp_path / f"IMG_{number:02}.jpg" for number in range(FILES)]
    for number, path in enumerate(found):
        path.write_bytes(bytes([number]) * 20_000)
    return found


async def _choose(page: Page, files: list[Path]) -> None:
    async with page.expect_file_chooser() as chooser:
        await page.get_by_role("button", name="Upload", exact=True).click()
    await (await chooser.value).set_files(files)


async def _arrived(service: UploadService, number: int) -> None:
    def all_there() -> bool:
        return len(service.uploads) >= number

    await until(all_there)


def _names(files: list[Path]) -> list[str]:
    return [file.name for file in files]


async def test_sixty_files_survive_a_reload_at_once_and_another(
    service: UploadService, page: Page, seen: Seen, files: list[Path]
) -> None:
    page.on("dialog", lambda dialog: dialog.accept())
    service.accepting = 0
    await page.set_viewport_size({"width": 390, "height": 844})
    slow = await page.context.new_cdp_session(page)
    network = {
        "offline": False,
        "latency": 50,
        "downloadThroughput": -1,
        "uploadThroughput": 50_000,
    }
    await slow.send("Network.emulateNetworkConditions", network)
    await page.goto(service.url)
    await _choose(page, files)
    await page.reload()
    dock = page.get_by_role("region", name="Uploads")
    await expect(dock).to_contain_text(f"0 of {FILES}")

    await slow.send("Network.emulateNetworkConditions", network | {"uploadThroughput": -1})
    await page.reload()
    service.accepting = 43
    await _arrived(service, 43)
    await service.end()
    await expect(dock).to_contain_text(f"43 of {FILES}")
    await page.reload()
    await expect(dock).to_contain_text(f"43 of {FILES}")
    service.accepting = FILES
    await page.reload()
    await _arrived(service, FILES)
    assert sorted(service.uploads.values()) == _names(files)
    assert seen.complaints == []


async def test_browser_without_indexeddb_shows_a_warning(
    service: UploadService, page: Page, files: list[Path]
) -> None:
    await page.add_init_script(NO_DATABASE)
    service.accepting = 1
    await page.goto(service.url)
    await _choose(page, files[:3])
    await expect(page.locator(".dock")).to_contain_text("Keep this page open")
    service.accepting = 3
    await page.reload()


async def test_new_tab_resumes_the_uploads_of_a_closed_one(
    service: UploadService, page: Page, files: list[Path]
) -> None:
    service.accepting = 1
    await page.goto(service.url)
    await _choose(page, files[:8])

    async def kept() -> bool:
        return len(await page.evaluate(KEPT)) == 7

    await until(kept)
    other = await page.context.new_page()
    await other.goto(service.url)
    await expect(other.locator(".tile")).to_have_count(1)
    assert len(service.uploads) == 1
    await page.close()
    service.accepting = 8
    await other.reload()
    await _arrived(service, 8)
    assert sorted(service.uploads.values()) == _names(files[:8])


async def test_reload_loses_nothing_if_indexeddb_opens_slowly(
    service: UploadService, page: Page, files: list[Path]
) -> None:
    page.on("dialog", lambda dialog: dialog.accept())
    await page.clock.install()
    await page.add_init_script(SLOW_DATABASE)
    service.accepting = 5
    await page.goto(service.url)
    await _choose(page, files[:12])
    await page.clock.fast_forward(OPENING_MS)
    await _arrived(service, 5)

    async def kept() -> bool:
        return len(await page.evaluate(KEPT)) == 7

    await until(kept)
    await page.reload()
    service.accepting = 12
    await _arrived(service, 12)
    assert sorted(service.uploads.values()) == _names(files[:12])


async def test_stalled_uploads_say_so_and_are_sent_again(
    service: UploadService, page: Page, files: list[Path]
) -> None:
    hung: list[Route] = []
    is_broken = True

    async def hang(route: Route) -> None:
        if is_broken:
            hung.append(route)
        else:
            await route.fallback()

    await page.clock.install()
    await intercept(page, "**/upload/", hang)
    await page.goto(service.url)
    await _choose(page, files[:3])
    await until(lambda: len(hung) == 3)
    await page.clock.fast_forward(STALL_MS)
    await until(lambda: len(hung) == 6)
    await expect(page.locator(".dock")).to_contain_text("Waiting for connection")

    is_broken = False
    await page.clock.fast_forward(2 * STALL_MS)
    await _arrived(service, 3)
