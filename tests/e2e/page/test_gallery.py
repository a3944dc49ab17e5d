"""The gallery: its days, its tiles, and navigation between them."""

import asyncio
import json
import re
import shutil
from datetime import timedelta
from pathlib import Path

from playwright.async_api import Page, Route, WebSocketRoute, expect

from photo_pipeline.domain.photo import StageSlot
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.status import PhotoStatus, StageStatus
from support.browser import DEADLINE_MS, Seen, drop, intercept
from support.gallery import gallery
from support.labelled_photos import ALT_TEXT, label
from support.paths import SAMPLES
from support.pipeline import make_photo
from support.servers.processes import Fleet, RoleProcess
from support.waiting import until

MAX_TILES = 150


async def test_date_rail_jumps_to_any_day_and_keeps_newer_photos_above(
    page: Page, seen: Seen
) -> None:
    async with gallery(900, apart=timedelta(hours=1)) as service:
        opened = asyncio.Event()

        async def respond_late(route: Route) -> None:
            await opened.wait()
            await route.continue_()

        await intercept(page, "**/days?*", respond_late)
        await page.goto(service.url)
        await expect(page.get_by_text("900 photos")).to_be_visible()
        tile = page.locator(".tile").first
        box = await tile.bounding_box()
        opened.set()
        days = page.get_by_role("navigation", name="Days").get_by_role("link")
        await expect(days.last).to_be_visible()
        assert await tile.bounding_box() == box
        for day in (days.nth(2), days.last, days.nth(8)):  # read already, far away, between them
            name = await day.inner_text()
            await day.click()
            heading = page.get_by_role("heading", name=re.compile(rf"\b{name}"))
            await expect(heading).to_be_in_viewport()
            await expect(day).to_have_attribute("aria-current", "date")
            section = page.locator(".day").filter(has=heading)
            first = await section.locator(".tile").first.get_attribute("href")
            assert first is not None
            before = service.ids[service.ids.index(first.removeprefix("#/photos/")) - 1]
            await expect(page.locator(f".tile[href='#/photos/{before}']")).to_be_attached()
            await expect(heading).to_be_in_viewport()
        for _ in range(10):
            await page.mouse.wheel(0, 900)
            assert await page.locator(".tile").count() <= MAX_TILES
        assert page.url.rstrip("/") == service.url
        assert seen.complaints == []


async def test_many_waiting_photos_are_folded(page: Page, seen: Seen) -> None:
    new = make_photo(PIPELINE)
    waits = {name: getattr(new, name) for name in ("status", "stages", "position")}
    async with gallery(310, changes=dict.fromkeys(range(300), waits)) as service:
        await page.set_viewport_size({"width": 390, "height": 844})
        counted = asyncio.Event()

        async def respond_late(route: Route) -> None:
            await counted.wait()
            await route.continue_()

        def stream(socket: WebSocketRoute) -> None:
            socket.connect_to_server()
            streams.append(socket)

        streams: list[WebSocketRoute] = []
        await page.route_web_socket("**/ws?*", stream)
        await intercept(page, "**/counts", respond_late)
        await page.goto(service.url)
        await expect(page.locator(".tile img").first).to_be_in_viewport()
        box = await page.locator(".tile").first.bounding_box()
        counted.set()
        await expect(page.get_by_role("button", name="In progress 300")).to_be_visible()
        assert await page.locator(".tile").first.bounding_box() == box

        # Only one tile shows "Waiting"; the others, and all narrow ones, show only steps.
        words = await page.locator(".progress .word").evaluate_all(
            "words => words.filter(word => word.clientWidth > 1).length"
        )
        assert words == 1
        assert len(streams) == 1
        ready = service.ids[150]
        await service.change(ready, status=PhotoStatus.DONE, stages=service.example.stages)
        photo = await (await page.request.get(f"{service.url}/status/{ready}")).json()
        change = {"type": "photo.done", "photo_id": ready, "revision": photo["revision"]}
        streams[0].send(json.dumps(change | {"at": photo["updated_at"], "photo": photo}))
        await expect(page.locator(f".tile[href='#/photos/{ready}'] img")).to_be_visible()
        await page.get_by_role("button", name="more photos are waiting").first.click()
        await expect(page.locator(".tile img")).to_have_count(0)
        assert seen.complaints == []


async def test_missing_alt_text_falls_back_to_a_tag_or_label(page: Page, seen: Seen) -> None:
    labels, tags = {"labels": [{"name": "Egyptian cat"}]}, {"tags": [{"name": "kitten"}]}
    changes = {
        n: {"detected": StageSlot(status=StageStatus.DONE, facts=facts)}
        for n, facts in {1: labels, 2: labels | tags}.items()
    }
    async with gallery(3, changes=changes) as service:
        await page.goto(service.url)
        await expect(page.get_by_role("link", name="may show kitten")).to_be_visible()
        tile = page.get_by_role("link", name="may show Egyptian cat")
        await expect(tile).to_have_attribute("href", f"#/photos/{service.ids[1]}")
        await page.get_by_role("checkbox", name="Select IMG_0001.jpg").check(force=True)
        await expect(
            page.get_by_role("link", name="Selected: may show Egyptian cat")
        ).to_be_visible()
        assert seen.complaints == []


async def test_the_printed_gallery_is_a_contact_sheet_with_names(page: Page, seen: Seen) -> None:
    async with gallery(150) as service:
        await page.goto(service.url)
        await expect(page.locator(".tile img").first).to_be_visible()
        await page.emulate_media(media="print")
        await page.evaluate("dispatchEvent(new Event('beforeprint'))")
        names = page.locator("figcaption")
        await expect(names).to_have_count(150)
        await expect(names.last).to_have_text("IMG_0149.jpg")
        await expect(names.last).to_be_visible()
        await expect(page.get_by_role("button")).to_have_count(0)
        await page.evaluate("dispatchEvent(new Event('afterprint'))")
        await expect(names).to_have_count(0)
        assert seen.complaints == []


async def test_shows_alt_texts_and_which_photos_are_made_with_ai(
    fleet: Fleet, shared_api: RoleProcess, page: Page, seen: Seen, tmp_path: Path
) -> None:
    shutil.copy(SAMPLES / "cat-small.jpg", tmp_path / "generated.jpg")
    label(tmp_path / "generated.jpg")
    for path in (tmp_path / "generated.jpg", SAMPLES / "coffee-gps.jpg"):
        await fleet.outcome(shared_api, await fleet.upload(shared_api, path))
    await page.goto(shared_api.url)
    await expect(page.locator(".tile.ready img")).to_have_count(2)
    await page.get_by_role("combobox", name="Filter photos").fill("made with ai")
    await page.keyboard.press("Enter")
    await expect(page.locator(".tile")).to_have_count(1)
    await page.get_by_alt_text(ALT_TEXT).click()
    await expect(page.get_by_role("heading", name="generated.jpg")).to_be_visible()
    await expect(page.locator(".picture img")).to_have_attribute("alt", ALT_TEXT)
    await expect(page.get_by_text("Made with AI", exact=True)).to_be_visible()
    assert seen.complaints == []


async def test_filters_are_typed_and_deleted_one_after_the_other(
    fleet: Fleet, full_api: RoleProcess, page: Page
) -> None:
    for name in ("cat-small.jpg", "coffee-gps.jpg"):
        await fleet.outcome(full_api, await fleet.upload(full_api, SAMPLES / name))
    await page.goto(full_api.url)
    await expect(page.locator(".tile.ready img")).to_have_count(2)
    await page.keyboard.press("/")
    for typed, tiles in (("cat", 1), ("brown", 1), ("failed", 0)):
        await page.keyboard.type(typed)
        await page.keyboard.press("Enter")
        await expect(page.get_by_role("button", name=f"Remove filter: {typed}")).to_be_visible()
        await expect(page.locator(".tile")).to_have_count(tiles)
        await expect(page.get_by_role("listbox", name="Filters")).to_be_hidden()
    for left in (2, 1, 0):
        await page.keyboard.press("Backspace")
        await expect(page.get_by_role("button", name="Remove filter")).to_have_count(left)
    await expect(page.locator(".tile")).to_have_count(2)


async def test_photos_are_found_by_name_folder_and_day(
    fleet: Fleet, shared_api: RoleProcess, page: Page, seen: Seen, tmp_path: Path
) -> None:
    (tmp_path / "Iceland/day 1").mkdir(parents=True)
    shutil.copy(SAMPLES / "cat-small.jpg", tmp_path / "Iceland/day 1/Harbour_IMG-2041.jpg")
    shutil.copy(SAMPLES / "coffee-gps.jpg", tmp_path / "Iceland/coffee.jpg")
    await page.goto(shared_api.url)
    await expect(page.get_by_role("button", name="Choose photos")).to_be_visible()
    await drop(page, [tmp_path / "Iceland"])
    await expect(page.locator(".tile.ready img")).to_have_count(2, timeout=DEADLINE_MS)
    await page.keyboard.press("/")
    await page.keyboard.type("2041 harb")
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("heading", name="1 photo")).to_be_visible()
    await page.locator(".tile").click()
    await page.get_by_role("link", name="Iceland/day 1").click()
    await expect(page.get_by_role("button", name="Remove filter: in Iceland/day 1")).to_be_visible()
    await expect(page.locator(".tile")).to_have_count(1)
    await page.goto(f"{shared_api.url}/#/photos?folder=iceland")
    await expect(page.locator(".tile")).to_have_count(2)
    await page.get_by_role("combobox", name="Filter photos").click()
    await page.get_by_role("option", name="Custom range").click()
    await page.get_by_label("To", exact=True).fill("2001-02-03")
    await page.get_by_role("button", name="Show", exact=True).click()
    await expect(page.get_by_text("No matching photos")).to_be_visible()
    assert page.url.endswith("#/photos?folder=iceland&to=2001-02-03")
    assert seen.complaints == []


async def test_tile_gets_its_picture_after_a_lost_connection(page: Page) -> None:
    async with gallery(1) as service:
        is_cut = True
        sockets: list[WebSocketRoute] = []

        async def load_picture(route: Route) -> None:
            await (route.abort() if is_cut else route.continue_())

        await intercept(page, re.compile(r"/photos/.*\?v="), load_picture)
        await page.route_web_socket("**/ws*", lambda socket: sockets.append(socket))  # noqa: PLW0108
        async with page.expect_event("requestfailed"):
            await page.goto(service.url)
        await expect(page.locator(".tile.ready:not(:has(img))")).to_be_visible()
        await until(lambda: sockets)
        is_cut = False
        await sockets[0].close()
        await expect(page.locator(".tile img")).to_have_js_property("naturalWidth", 160)


async def test_after_a_deletion_the_next_photo_has_the_focus(page: Page, seen: Seen) -> None:
    async with gallery(4) as service:
        await page.goto(service.url)
        await page.get_by_role("link", name="IMG_0001.jpg").focus()
        await page.keyboard.press("Delete")
        await expect(page.locator(".tile")).to_have_count(3)
        await expect(page.get_by_role("link", name="IMG_0002.jpg")).to_be_focused()
        await page.keyboard.press("Enter")
        await expect(page.get_by_role("heading", name="IMG_0002.jpg")).to_be_visible()
        await page.keyboard.press("Escape")
        await expect(page.get_by_role("link", name="IMG_0002.jpg")).to_be_focused()
        assert seen.complaints == []


async def test_rendition_size_and_label_do_not_overlap(
    fleet: Fleet, shared_api: RoleProcess, page: Page
) -> None:
    photo_id = await fleet.upload(shared_api, SAMPLES / "astronaut.jpg", preset="print-proof")
    await fleet.outcome(shared_api, photo_id)
    await page.goto(f"{shared_api.url}/#/photos/{photo_id}")
    row = page.locator(".renditions li", has_text="contact")
    await expect(row).to_contain_text("with watermark")

    async def apart() -> bool:  # not in a row that the page has just replaced by a new one
        return await row.evaluate(
            """row => row.isConnected && row.querySelector("b").getBoundingClientRect().right
                      < row.querySelector("small").getBoundingClientRect().left"""
        )

    await until(apart)
