"""The frame around every view: the first load, languages, keys, title, connection."""

import asyncio
import io
import json
from collections.abc import AsyncIterator
from importlib.resources import files
from typing import Any
from urllib.parse import urlsplit

import pytest
from PIL import Image
from playwright.async_api import Browser, Page, Route, expect

from support.browser import intercept, route_once
from support.page_service import PageService, page_service

EXAMPLES = json.loads(files("photo_pipeline.api.contract").joinpath("examples.json").read_text())
ROUND_TRIPS = (("",), ("app.css", "app.js"), ("presets", "session", "photos"))
"""The last path segments of the requests that precede the pictures."""


@pytest.fixture
async def service() -> AsyncIterator[PageService]:
    async with page_service(1) as running:
        yield running


def _example(name: str) -> Any:
    return EXAMPLES[name]["value"] if "value" in EXAMPLES[name] else EXAMPLES[name]


def _picture() -> bytes:
    stream = io.BytesIO()
    Image.new("RGB", (64, 48), "teal").save(stream, "PNG")
    return stream.getvalue()


async def _show_photos(page: Page) -> None:
    """Let the fake service have the photos of the documentation."""
    listed = {**_example("listPhotos 200"), "next_cursor": None}

    async def pictures(route: Route) -> None:
        await route.fulfill(body=_picture(), content_type="image/png")

    await intercept(page, "**/photos/*/*", pictures)
    await intercept(page, "**/photos?*", lambda route: route.fulfill(json=listed))
    await intercept(
        page, "**/status/*", lambda route: route.fulfill(json=_example("getStatus 200"))
    )


async def test_the_first_picture_needs_four_round_trips(service: PageService, page: Page) -> None:
    await _show_photos(page)
    barriers = {}
    for names in ROUND_TRIPS:
        barriers |= dict.fromkeys(names, asyncio.Barrier(len(names)))

    async def respond_in_rounds(route: Route) -> None:
        """Respond once all requests of a round trip have arrived, and never to other requests."""
        path = urlsplit(route.request.url).path
        if path.startswith("/photos/"):
            await route.fallback()
        elif barrier := barriers.get(path.rpartition("/")[2]):
            await barrier.wait()
            await route.fallback()

    # This handler runs before those above, which respond afterwards.
    await intercept(page, "**/*", respond_in_rounds)
    await page.goto(service.url)
    await expect(page.locator(".tile img").first).to_have_js_property("naturalWidth", 64)


async def test_language_follows_the_browser_and_can_be_changed(
    service: PageService, browser: Browser
) -> None:
    async with await browser.new_context(locale="es-MX") as context:
        page = await context.new_page()
        await page.goto(service.url)
        upload = page.get_by_role("button", name="Subir", exact=True)
        await expect(upload).to_be_visible()
        await expect(page.locator("html")).to_have_attribute("lang", "es")
        await page.get_by_role("combobox", name="Idioma").select_option("English")
        await expect(page.get_by_role("button", name="Upload", exact=True)).to_be_visible()
        await page.reload()
        await expect(page.get_by_role("button", name="Upload", exact=True)).to_be_visible()
        await expect(page.locator("html")).to_have_attribute("lang", "en")


async def test_single_keys_can_be_switched_off(service: PageService, page: Page) -> None:
    await page.goto(service.url)
    await expect(page.get_by_role("button", name="Choose photos")).to_be_visible()
    await page.keyboard.press("?")
    dialog = page.get_by_role("dialog")
    assert await dialog.evaluate("node => getComputedStyle(node).boxShadow") != "none"
    await dialog.get_by_label("Use single-key shortcuts").uncheck()
    await page.keyboard.press("Escape")
    await page.reload()
    await page.keyboard.press("?")
    await page.keyboard.press("/")
    await expect(dialog).to_be_hidden()
    await expect(page.get_by_role("combobox", name="Filter photos")).not_to_be_focused()
    await page.get_by_role("button", name="Help and shortcuts").click()
    await dialog.get_by_label("Use single-key shortcuts").check()
    await page.keyboard.press("Escape")
    await page.keyboard.press("/")
    await expect(page.get_by_role("combobox", name="Filter photos")).to_be_focused()


async def test_title_shows_the_number_of_failures(service: PageService, page: Page) -> None:
    counts = {"photos": None, "review": 0, "dead_letters": 9, "needs_operator": 7}
    await intercept(page, "**/counts", lambda route: route.fulfill(json=counts))
    await page.goto(service.url)
    await expect(page).to_have_title("(7) Photos · Photo Pipeline")


async def test_url_is_copied_without_https(service: PageService, page: Page) -> None:
    await _show_photos(page)
    photo = _example("getStatus 200")
    await page.add_init_script(
        "Object.defineProperty(navigator, 'clipboard', {value: undefined});"
        "addEventListener('copy', ({target}) => (window.copied = target.value))"
    )
    await page.goto(f"{service.url}/#/photos/{photo['id']}")
    public = next(one for one in photo["renditions"] if not one.get("reserved"))
    name = public["name"]
    await page.get_by_role("heading", name="Renditions").click()
    await page.get_by_role("button", name=f"Copy the URL of {name}", exact=True).click()
    await expect(page.get_by_role("status").filter(has_text="Copied")).to_be_visible()
    copied = await page.evaluate("window.copied")
    assert copied == service.url + public["url"].partition("?v=")[0]


async def test_list_of_renditions_labels_the_reserved_ones(
    service: PageService, page: Page
) -> None:
    await _show_photos(page)
    photo = _example("getStatus 200")
    reserved = [one["name"] for one in photo["renditions"] if one.get("reserved")]
    assert reserved
    await page.goto(f"{service.url}/#/photos/{photo['id']}")
    await page.get_by_role("heading", name="Renditions").click()
    labelled = page.locator(".renditions small", has_text="not public")
    await expect(labelled).to_have_text([f"{name}, not public" for name in reserved])


async def test_outdated_web_ui_offers_a_reload(service: PageService, page: Page) -> None:
    await page.goto(service.url)
    await expect(page.get_by_role("button", name="Choose photos")).to_be_visible()
    newer = '<script type="module" src="page/0123456789abcdef/app.js"></script>'
    await intercept(page, f"{service.url}/", lambda route: route.fulfill(body=newer))
    await service.cut()
    await page.get_by_role("button", name="Reload").wait_for()
    await expect(page.get_by_text("A new version is available.")).to_be_visible()


async def test_a_key_that_is_typed_during_the_start_is_kept(
    service: PageService, page: Page
) -> None:
    typed = asyncio.Event()

    async def respond_late(route: Route) -> None:
        await typed.wait()
        await route.fulfill(json={"name": None, "scopes": []})

    await intercept(page, "**/session", respond_late)
    await intercept(page, "**/presets", lambda route: route.fulfill(status=401, json={}))
    await page.goto(service.url)
    await page.get_by_label("API key").fill("photo_key")
    async with page.expect_request("**/counts"):  # the last step of the start
        typed.set()
    assert await page.get_by_label("API key").input_value() == "photo_key"


async def test_start_survives_a_broken_connection(service: PageService, page: Page) -> None:
    await route_once(page, "**/session", lambda route: route.abort())
    await page.goto(service.url)
    await expect(page.locator("body[data-scopes~=upload]")).to_be_attached()
