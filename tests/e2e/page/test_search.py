"""Search as you type."""

import asyncio
import json
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from aiohttp.test_utils import TestServer
from playwright.async_api import Browser, Locator, Page, Route, WebSocketRoute, expect

from photo_pipeline.domain.photo import Photo, first_id
from photo_pipeline.domain.values.search.terms import IndexedFacts
from support.api import api_over
from support.browser import intercept, swipe, violations, watch
from support.gallery import example_photo
from support.pipeline import World
from support.waiting import until

NOON = datetime(2026, 12, 21, 12, tzinfo=UTC)
CLOCK = NOON + timedelta(days=1)
PHOTOS: Sequence[tuple[str, Sequence[str], Sequence[str], int]] = [
    # name, labels, colours, days before NOON
    ("IMG_2041.jpg", ("cat", "tabby"), ("blue", "red"), 0),
    ("harbour-2108.jpg", ("dock",), ("blue",), 1),
    ("old-harbour-21.jpg", ("dock", "cat"), (), 2),
    ("Harbour.jpg", (), ("red",), 30),
    ("DSC_1.jpg", ("dog",), ("red",), 400),
]


@dataclass
class Gallery:
    """The real API over photos in memory."""

    url: str
    world: World
    example: Photo

    async def add(
        self, name: str, tags: Sequence[str], colours: Sequence[str], at: datetime
    ) -> str:
        """Store a photo that is done; return its id."""
        found = IndexedFacts(tags=tuple(tags), colours=tuple(colours))
        changes = {"id": first_id(at), "filename": name, "created_at": at, "updated_at": at}
        photo = self.example.model_copy(update={**changes, "found": found})
        await self.world.photos.insert(photo)
        return photo.id


@pytest.fixture
async def gallery() -> AsyncIterator[Gallery]:
    world = World(mongodb=True)
    example, world.blobs.data = await example_photo()
    example = example.model_copy(update={"width": 240, "height": 160})
    async with TestServer(api_over(world)) as server:
        gallery = Gallery(str(server.make_url("")), world, example)
        for name, tags, colours, days in PHOTOS:
            await gallery.add(name, tags, colours, NOON - timedelta(days=days))
        yield gallery


@asynccontextmanager
async def _tab(
    browser: Browser, **options: Any
) -> AsyncIterator[tuple[Page, list[WebSocketRoute]]]:
    """Open a tab on the day after NOON, and yield it with the status streams that it opens."""
    streams: list[WebSocketRoute] = []

    def connect(stream: WebSocketRoute) -> None:
        streams.append(stream)
        stream.send(json.dumps({"type": "snapshot", "at": CLOCK.isoformat(), "photos": []}))

    async with await browser.new_context(
        timezone_id="UTC", reduced_motion="reduce", **options
    ) as context:
        page = await context.new_page()
        await page.clock.set_fixed_time(CLOCK)
        await page.route_web_socket("**/ws?*", connect)
        yield page, streams


@pytest.fixture
async def page(browser: Browser) -> AsyncIterator[Page]:
    async with _tab(browser, locale="en-GB") as (page, _):
        yield page


def _field(page: Page) -> Locator:
    return page.locator("#search")


def _suggestions(page: Page) -> Locator:
    return page.locator("#suggestions")


def _chips(page: Page) -> Locator:
    return page.locator(".search .chip")


async def _open(page: Page, gallery: Gallery, path: str = "") -> None:
    await page.goto(f"{gallery.url}/{path}")
    await expect(_field(page)).to_be_visible()


async def test_suggests_photos_labels_and_days_with_counts(page: Page, gallery: Gallery) -> None:
    seen = watch(page)
    await _open(page, gallery)
    await page.keyboard.press("/")
    await page.keyboard.type("harbour 21")
    suggestions = _suggestions(page)
    await expect(
        suggestions.get_by_role("option", name="Show all 2 photos with “harbour 21”")
    ).to_be_visible()
    photo = suggestions.get_by_role("option", name="harbour-2108.jpg")
    await expect(photo.locator("img")).to_be_visible()
    assert await photo.locator("mark").all_inner_texts() == ["harbour", "21"]
    await expect(photo).to_contain_text("20 Dec")
    await _field(page).fill("ca")
    await expect(suggestions.get_by_role("option", name="cat 2")).to_be_visible()
    for text, days in {
        "21": ["21 December 1", "21 November 1"],
        "21 dec": ["21 December 1"],
        "21 november 2026": ["21 November 1"],
        "november": ["November 2026 1", "November 2025 1"],
        "16.11.2025": ["16 November 2025 1"],
    }.items():
        await _field(page).fill(text)
        group = suggestions.get_by_role("group", name="Date")
        await expect(group.get_by_role("option")).to_have_text(
            [day.rpartition(" ")[0] + day.rpartition(" ")[2] for day in days]
        )
    await group.get_by_role("option").click()
    await expect(_chips(page)).to_have_text(["16 November 2025"])
    await expect(page.get_by_role("link", name="DSC_1.jpg")).to_be_visible()
    assert seen.complaints == []


async def test_searches_in_spanish(browser: Browser, gallery: Gallery) -> None:
    async with _tab(browser, locale="es-MX") as (page, _):
        await _open(page, gallery)
        await _field(page).fill("ga")
        await _suggestions(page).get_by_role("option", name="gato atigrado 1").click()
        await expect(_chips(page)).to_have_text(["gato atigrado"])
        await expect(page.locator(".tile")).to_have_count(1)
        for typed, chip, tiles in (
            ("perro", "perro", 1),
            ("muelle", "muelle", 2),
            ("ayer", "21 de diciembre", 1),
            ("rojo", "rojo", 3),
        ):
            await page.goto(f"{gallery.url}/#/photos")
            await expect(_chips(page)).to_have_count(0)
            await _field(page).fill(typed)
            await page.keyboard.press("Enter")
            await expect(_chips(page)).to_have_text([chip])
            await expect(page.locator(".tile")).to_have_count(tiles)


async def test_late_response_to_earlier_input_is_ignored(page: Page, gallery: Gallery) -> None:
    held, waiting = asyncio.Event(), asyncio.Event()

    async def respond_late(route: Route) -> None:
        waiting.set()
        await held.wait()
        await route.continue_()

    await intercept(page, "**/photos?q=harb&*", respond_late)
    await _open(page, gallery)
    await _field(page).fill("harb")
    await waiting.wait()
    await _field(page).fill("img")
    photo = _suggestions(page).get_by_role("option", name="IMG_2041.jpg")
    await expect(photo).to_be_visible()
    async with page.expect_response("**/photos?q=harb&*"):
        held.set()
    await expect(
        _suggestions(page).get_by_role("option", name="Show 1 photo with “img”")
    ).to_be_visible()
    await expect(photo).to_be_visible()


async def test_enter_uses_the_highlighted_suggestion(page: Page, gallery: Gallery) -> None:
    await _open(page, gallery)
    field = _field(page)
    await field.fill("harbour")
    await page.keyboard.press("Enter")
    await expect(_chips(page)).to_have_text(["harbour"])
    await expect(page.locator(".tile")).to_have_count(3)
    # Highlighted by hand: the first photo.
    await expect(field).to_be_focused()
    await page.keyboard.type("21")
    await expect(_suggestions(page).get_by_role("option", name="harbour-2108.jpg")).to_be_visible()
    await page.keyboard.press("ArrowDown")
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("heading", name="harbour-2108.jpg")).to_be_visible()
    # A file name that is typed in full, before and after the response of the service.
    for responded in (False, True):
        await page.goto(f"{gallery.url}/#/photos")
        if not responded:  # the suggestions wait for a pause in the typing
            await page.clock.pause_at(CLOCK)
        await field.fill("img_2041")
        if responded:
            highlighted = _suggestions(page).get_by_role(
                "option", name="IMG_2041.jpg", selected=True
            )
            await expect(highlighted).to_be_visible()
        await page.keyboard.press("Enter")
        await expect(page.get_by_role("heading", name="IMG_2041.jpg")).to_be_visible()
        await page.clock.resume()
    await page.goto(f"{gallery.url}/#/photos")
    await field.fill("img_2041")
    await page.keyboard.press("Control+Enter")
    await expect(_chips(page)).to_have_text(["img_2041"])


async def test_enter_waits_for_a_slow_response(page: Page, gallery: Gallery) -> None:
    asked, released = asyncio.Event(), asyncio.Event()

    async def respond_late(route: Route) -> None:
        asked.set()
        await released.wait()
        await route.continue_()

    await intercept(page, "**/photos?q=img_2041&limit=3&*", respond_late)
    await _open(page, gallery)
    await page.clock.pause_at(CLOCK)
    await _field(page).fill("img_2041")
    await page.keyboard.press("Enter")
    await asked.wait()
    await page.clock.run_for(5000)
    await page.clock.resume()
    released.set()
    await expect(page.get_by_role("heading", name="IMG_2041.jpg")).to_be_visible()


async def test_texts_that_are_typed_during_a_slow_search_are_kept(
    page: Page, gallery: Gallery
) -> None:
    released = asyncio.Event()

    async def respond_late(route: Route) -> None:
        await released.wait()
        await route.continue_()

    await intercept(page, "**/owners?q=harbour&*", respond_late)
    await _open(page, gallery)
    await _field(page).focus()
    await page.keyboard.type("harbour\njpg\nhalf a w")
    await expect(page.locator(".search [aria-busy]")).to_have_text(["harbour", "jpg"])

    released.set()
    await expect(page).to_have_url(f"{gallery.url}/#/photos?q=harbour&q=jpg")
    await expect(page.locator(".search [aria-busy]")).to_have_count(0)
    await page.keyboard.type("ord")
    await expect(_field(page)).to_have_value("half a word")


async def test_date_without_photos_means_its_day(page: Page, gallery: Gallery) -> None:
    await _open(page, gallery)
    await _field(page).fill("14 July 2019")
    await expect(_suggestions(page).get_by_role("option", name="Search for")).to_be_visible()
    await page.keyboard.press("Enter")
    await expect(page).to_have_url(f"{gallery.url}/#/photos?from=2019-07-14&to=2019-07-14")


async def test_sentence_replaces_one_without_exact_matches(page: Page, gallery: Gallery) -> None:
    await _open(page, gallery, "#/photos?q=harbour")
    for typed in ("something warm to drink", "a boat at night", "A boat at night"):
        await _field(page).fill(typed)
        await page.keyboard.press("Enter")
        await expect(_chips(page)).to_have_text(["harbour", typed])


async def test_each_term_narrows_and_backspace_removes_it(page: Page, gallery: Gallery) -> None:
    await _open(page, gallery)
    await page.keyboard.press("/")
    for typed, tiles in (("cat", 2), ("jpg 21", 1)):
        await page.keyboard.type(typed)
        await page.keyboard.press("Enter")
        await expect(page.locator(".tile")).to_have_count(tiles)
    await expect(_chips(page)).to_have_text(["cat", "jpg 21"])
    for left in (["cat", "jpg"], ["cat"], []):
        await page.keyboard.press("Backspace")
        await expect(_chips(page)).to_have_text(left)
    for typed, tiles in (("blue", 2), ("red", 1)):
        await page.keyboard.type(typed)
        await page.keyboard.press("Enter")
        await expect(page.locator(".tile")).to_have_count(tiles)
    await page.keyboard.press("Escape")
    await expect(_field(page)).not_to_be_focused()


async def test_pasted_id_or_url_opens_the_photo(page: Page, gallery: Gallery) -> None:
    photo_id = first_id(NOON)
    for pasted in (
        photo_id,
        f"{gallery.url}/#/photos/{photo_id}",
        f"https://cdn.example/photos/{photo_id}/640.jpg",
    ):
        await page.goto(f"{gallery.url}/#/photos")
        await _field(page).fill(pasted)
        await expect(page.get_by_role("heading", name="IMG_2041.jpg")).to_be_visible()
    unknown = first_id(NOON + timedelta(days=9))
    await page.goto(f"{gallery.url}/#/photos")
    await _field(page).fill(unknown)
    await page.keyboard.press("Enter")
    await expect(page.get_by_text("No matching photos")).to_be_visible()


async def test_empty_result_names_a_withheld_label(page: Page, gallery: Gallery) -> None:
    await _open(page, gallery, "#/photos?q=monkeys")
    await expect(page.get_by_text("Photos are not labelled “monkey”")).to_be_visible()


async def test_empty_result_suggests_terms_to_drop(page: Page, gallery: Gallery) -> None:
    await _open(page, gallery, "#/photos?q=harbor+dock&color=blue")
    await expect(page.get_by_text("No name, tag or date matches “harbor”.")).to_be_visible()
    await page.get_by_role("button", name="Without “harbor”: 1 photo").click()
    await expect(_chips(page)).to_have_text(["dock", "blue"])
    await expect(page.locator(".tile")).to_have_count(1)
    await _open(page, gallery, "#/photos?q=dog&color=blue")
    await expect(page.get_by_text("No photo matches all of these filters.")).to_be_visible()
    remedies = page.locator(".empty button")
    await expect(remedies).to_have_text(
        ["Without “dog”: 2 photos", "Without “blue”: 1 photo", "Show all photos"]
    )


async def test_recent_searches_are_suggested(page: Page, gallery: Gallery) -> None:
    await _open(page, gallery)
    for typed in ("harbour", "21"):
        await _field(page).fill(typed)
        await page.keyboard.press("Control+Enter")
        await expect(_chips(page).last).to_have_text(typed)
    await page.goto(f"{gallery.url}/#/photos")
    await page.reload()
    await _field(page).click()
    last = _suggestions(page).get_by_role("group", name="Recent searches").get_by_role("option")
    await expect(last).to_have_text(["harbour · 21", "Clear recent searches"])
    await last.first.click()
    await expect(_chips(page)).to_have_text(["harbour", "21"])
    await _field(page).click()
    await last.last.click()
    await expect(last).to_have_count(0)


async def test_oldest_first_stays_right_when_photos_arrive(
    browser: Browser, gallery: Gallery
) -> None:
    async with _tab(browser, locale="en-GB") as (page, streams):
        await _follow(page, streams, gallery)


async def _follow(page: Page, streams: list[WebSocketRoute], gallery: Gallery) -> None:
    await _open(page, gallery)
    await page.get_by_role("combobox", name="Order").select_option("Oldest first")
    await expect(page).to_have_url(f"{gallery.url}/#/photos?order=oldest")
    names = [name for name, *_ in reversed(PHOTOS)]
    captions = page.locator(".tile .caption")
    await expect(captions).to_have_text(names)
    await expect(page.locator(".day h2").first).to_have_text("16 November 2025")
    await until(lambda: streams)

    async def arrive(name: str, tags: Sequence[str], at: datetime) -> None:
        photo_id = await gallery.add(name, tags, (), at)
        response = await page.context.request.get(f"{gallery.url}/photos?limit=1")  # the newest
        (photo,) = (await response.json())["items"]
        frame = {"type": "photo.done", "photo_id": photo_id, "revision": photo["revision"]}
        streams[-1].send(json.dumps(frame | {"at": CLOCK.isoformat(), "photo": photo}))

    await arrive("new.jpg", ("dog",), NOON + timedelta(hours=1))
    await expect(captions).to_have_text([*names, "new.jpg"])
    # Only the service knows whether a photo matches.
    await page.goto(f"{gallery.url}/#/photos?label=dog&order=oldest")
    await expect(captions).to_have_text(["DSC_1.jpg", "new.jpg"])
    await expect(page.locator(".day h2")).to_contain_text("16 November 2025 to Yesterday")
    await arrive("cat.jpg", ("cat",), NOON + timedelta(hours=2))
    await arrive("dog.jpg", ("dog",), NOON + timedelta(hours=3))
    await expect(captions).to_have_text(["DSC_1.jpg", "new.jpg", "dog.jpg"])


async def test_scrolling_the_suggestions_by_touch_chooses_none(
    browser: Browser, gallery: Gallery
) -> None:
    window = {"width": 390, "height": 700}
    async with _tab(browser, viewport=window, has_touch=True, locale="es") as (page, _):
        await _open(page, gallery)
        await _field(page).tap()
        suggestions = _suggestions(page)
        option = suggestions.get_by_role("option", name="Con fallos")
        box = await option.bounding_box()
        assert box is not None
        assert box["height"] >= 44
        x, y = box["x"] + 20, box["y"] + 20
        await swipe(page, (x, y), (x, y - 90))
        await until(lambda: suggestions.evaluate("node => node.scrollTop > 0"))
        assert page.url == f"{gallery.url}/"
        await option.tap()
        await expect(_chips(page)).to_have_text(["Con fallos"])
        assert not await page.evaluate("document.documentElement.scrollWidth > innerWidth")


async def test_suggestions_are_accessible(browser: Browser, gallery: Gallery) -> None:
    async with _tab(browser, locale="en-GB") as (page, _):
        await _open(page, gallery)
        for typed in ("", "harbour 21", "cat"):
            await _field(page).fill(typed)
            if typed:
                await expect(_suggestions(page).locator("img").first).to_be_visible()
            assert await violations(page) == [], typed


async def test_gallery_searches_on_after_empty_pages(page: Page, gallery: Gallery) -> None:
    cursors = [f"{digit}fffffff-0000-0000-0000-000000000000" for digit in "fe"]

    async def pause_twice(route: Route) -> None:
        if cursors:
            await route.fulfill(
                json={"items": [], "next_cursor": cursors.pop(0), "incomplete": True}
            )
        else:
            await route.continue_()

    await intercept(page, "**/photos?q=harbour&limit=200*", pause_twice)
    await _open(page, gallery)
    await _field(page).fill("harbour")
    await page.keyboard.press("Enter")
    await expect(_chips(page)).to_have_text(["harbour"])
    await expect(page.locator(".tile")).to_have_count(3)
    assert not cursors
