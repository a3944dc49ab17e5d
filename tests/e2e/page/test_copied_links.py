"""The web UI says what a copied link gives away, and what a takedown cannot reach."""

from collections.abc import AsyncIterator

import aiohttp
import pytest
from playwright.async_api import Browser, Page, expect

from photo_pipeline.client import Client
from support.owners import KEYS, OPERATOR
from support.paths import SAMPLES
from support.servers.processes import RoleProcess
from support.waiting import until

PRESETS = """\
[default]
gate = "off"
resize.sizes = [480, 240]
watermark = true
detect.detectors = []
"""
CACHED = "may keep their copy for a day or longer"
PHOTO = SAMPLES / "astronaut.jpg"


@pytest.fixture(scope="module")
def shared_settings(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    presets = tmp_path_factory.mktemp("presets") / "watermarked.toml"
    presets.write_text(PRESETS)
    return {"PHOTO_PRESETS_FILE": str(presets), "PHOTO_API_KEYS": KEYS}


@pytest.fixture
async def photo_view(
    shared_pipeline: RoleProcess, browser: Browser, request: pytest.FixtureRequest
) -> AsyncIterator[Page]:
    """A tab that shows a new public photo to the operator, in the language of the parameter."""
    client = Client(shared_pipeline.url, OPERATOR)
    photo = await client.wait((await client.upload(PHOTO)).id)
    permissions = ["clipboard-read", "clipboard-write"]
    locale = getattr(request, "param", "en")
    async with await browser.new_context(permissions=permissions, locale=locale) as context:
        await context.request.post(f"{shared_pipeline.url}/session", data={"key": OPERATOR})
        page = await context.new_page()
        await page.goto(f"{shared_pipeline.url}/#/photos/{photo.id}")
        yield page


async def copy_row(page: Page, index: int) -> tuple[str, bytes]:
    """Copy the URL of a rendition. Return it, and what a visitor gets there."""
    await page.evaluate("navigator.clipboard.writeText('')")  # the click writes asynchronously
    await page.locator(".renditions li").nth(index).get_by_role("button").last.click()
    url = await until(lambda: page.evaluate("navigator.clipboard.readText()"))
    async with aiohttp.ClientSession(raise_for_status=True) as visitor, visitor.get(url) as got:
        return url, await got.read()


@pytest.mark.parametrize(
    ("photo_view", "public", "signed"),
    [
        (
            "en",
            ["480", "with a watermark", "for as long as the photo is public"],
            ["240", "without a watermark", "Anyone with this signed link can open it until"],
        ),
        (
            "es",
            ["480", "con marca de agua", "mientras la foto sea pública"],
            ["240", "sin marca de agua", "este enlace firmado puede abrirlo. Caduca"],
        ),
    ],
    indirect=["photo_view"],
)
async def test_copied_link_says_what_it_shows_to_whom_and_until_when(
    photo_view: Page, public: list[str], signed: list[str]
) -> None:
    toast = photo_view.locator("#toast")
    await photo_view.locator(".renditions summary").click()

    url, _ = await copy_row(photo_view, 0)
    assert url.endswith("/480-watermarked")
    for text in public:
        await expect(toast).to_contain_text(text)

    _, watermarked = await copy_row(photo_view, 1)
    url, clean = await copy_row(photo_view, 3)
    assert "sig=" in url
    assert clean != watermarked
    for text in signed:
        await expect(toast).to_contain_text(text)


async def test_takedowns_name_browser_caches_and_the_review(photo_view: Page) -> None:
    page = photo_view
    dialog = page.get_by_role("dialog")
    await page.get_by_role("button", name="Cover", exact=True).click()
    await expect(dialog).to_contain_text(CACHED)
    await dialog.get_by_role("button", name="Add region").click()
    await dialog.get_by_role("button", name="Cover", exact=True).click()
    await expect(page.locator("#toast")).to_contain_text("Covered")

    async with page.expect_file_chooser() as chooser:
        await page.get_by_role("button", name="Replace").click()
    await (await chooser.value).set_files(PHOTO)
    await expect(dialog).to_contain_text("goes offline until a moderator approves it")
    await page.keyboard.press("Escape")

    await page.get_by_role("button", name="Make private").click()
    await expect(page.locator("#toast")).to_contain_text(CACHED)
    await expect(page.locator(".visibility")).to_contain_text(CACHED)
