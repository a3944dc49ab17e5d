"""What stands around every view: the first opening, languages, keys, title, connection."""

import asyncio
import io
import json
from collections.abc import AsyncIterator
from importlib.resources import files
from typing import Any

import pytest
from PIL import Image
from playwright.async_api import Browser, Page, Route, expect

from support.page_service import PageService, page_service

EXAMPLES = json.loads(files("photo_pipeline.api.contract").joinpath("examples.json").read_text())
ROUND_TRIPS = 4
"""The page, its files, the photos, their pictures."""
LATENCY_S = (
    0.3  # of each request, so that those of one round trip begin before the first one is answered
)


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

    await page.route("**/photos/*/*", pictures)
    await page.route("**/photos?*", lambda route: route.fulfill(json=listed))
    await page.route("**/status/*", lambda route: route.fulfill(json=_example("getStatus 200")))


async def test_the_first_picture_needs_four_round_trips(service: PageService, page: Page) -> None:
    await _show_photos(page)
    answered = 0  # round trips that are over
    trips: dict[str, int] = {}

    async def count(
        route: Route,
    ) -> None:
        nonlocal answered
        trip = trips[route.request.url] = answered + 1
        await asyncio.sleep(LATENCY_S)
        await route.fallback()
        answered = max(answered, trip)

    await page.route("**/*", count)  # before the routes above, which answer then
    await page.goto(service.url)
    await expect(page.locator(".tile img").first).to_have_js_property("complete", value=True)
    pictures = [trip for url, trip in trips.items() if "/photos/" in url]
    assert pictures
    assert min(pictures) <= ROUND_TRIPS, trips


async def test_the_browser_chooses_the_language_and_people_can_change_it(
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
    await dialog.get_by_label("Use single keys").uncheck()
    await page.keyboard.press("Escape")
    await page.reload()
    await page.keyboard.press("?")
    await page.keyboard.press("/")
    await expect(dialog).to_be_hidden()
    await expect(page.get_by_role("combobox", name="Filter photos")).not_to_be_focused()
    await page.get_by_role("button", name="Help and keyboard").click()
    await dialog.get_by_label("Use single keys").check()
    await page.keyboard.press("Escape")
    await page.keyboard.press("/")
    await expect(page.get_by_role("combobox", name="Filter photos")).to_be_focused()


async def test_the_title_says_how_much_has_failed(service: PageService, page: Page) -> None:
    counts = {"photos": None, "review": 0, "dead_letters": 7}
    await page.route("**/counts", lambda route: route.fulfill(json=counts))
    await page.goto(service.url)
    await expect(page).to_have_title("(7) Photos · Photo Pipeline")


async def test_an_address_is_copied_without_https(service: PageService, page: Page) -> None:
    await _show_photos(page)
    photo = _example("getStatus 200")
    await page.add_init_script(
        "Object.defineProperty(navigator, 'clipboard', {value: undefined});"
        "addEventListener('copy', ({target}) => (window.copied = target.value))"
    )
    await page.goto(f"{service.url}/#/photos/{photo['id']}")
    name = photo["renditions"][0]["name"]
    await page.get_by_role("button", name=f"Copy the address of {name}", exact=True).click()
    await expect(page.get_by_role("status").filter(has_text="Copied")).to_be_visible()
    copied = await page.evaluate("window.copied")
    assert copied == service.url + photo["renditions"][0]["url"]


async def test_a_page_from_before_an_update_offers_a_reload(
    service: PageService, page: Page
) -> None:
    await page.goto(service.url)
    await expect(page.get_by_role("button", name="Choose photos")).to_be_visible()
    newer = '<script type="module" src="page/0123456789abcdef/app.js"></script>'
    await page.route(f"{service.url}/", lambda route: route.fulfill(body=newer))
    await service.cut()
    await page.get_by_role("button", name="Reload").wait_for()
    await expect(page.get_by_text("This page is from before an update.")).to_be_visible()


async def test_a_key_that_is_typed_during_the_start_is_kept(
    service: PageService, page: Page
) -> None:
    typed = asyncio.Event()

    async def respond_late(route: Route) -> None:
        await typed.wait()
        await route.fulfill(json={"name": None, "scopes": []})

    await page.route("**/session", respond_late)
    await page.route("**/presets", lambda route: route.fulfill(status=401, json={}))
    await page.goto(service.url)
    await page.get_by_label("API key").fill("photo_key")
    async with page.expect_request("**/counts"):  # the last step of the start
        typed.set()
    assert await page.get_by_label("API key").input_value() == "photo_key"
