"""One photo: on a phone, with its texts, and with the photos beside it."""

import json
import math
import re
from collections.abc import AsyncIterator, Awaitable, Callable
from datetime import timedelta

import pytest
from PIL import Image
from playwright.async_api import Browser, Page, Route, expect

from photo_pipeline.domain.photo import Photo, StageSlot, utc_now
from photo_pipeline.domain.rules.changes import photo_edited
from photo_pipeline.domain.rules.runs.job import JobState
from photo_pipeline.domain.values.status import StageStatus
from photo_pipeline.domain.values.texts.camera import Camera
from support.browser import intercept, pinch, swipe, violations, watch
from support.gallery import Gallery, gallery
from support.pictures import save
from support.waiting import until

DESKTOP = {"viewport": {"width": 1280, "height": 800}, "reduced_motion": "reduce"}
PHONE = {"viewport": {"width": 390, "height": 844}, "has_touch": True, "is_mobile": True}
TARGET = 44  # pixels that a finger needs
Open = Callable[..., Awaitable[Page]]


@pytest.fixture
async def open_photo(browser: Browser) -> AsyncIterator[Open]:
    """Open a photo by its URL; at the end, the browser must have logged no errors."""
    contexts, watched = [], []

    async def open_(service: Gallery, number: int, **options: object) -> Page:
        context = await browser.new_context(**(DESKTOP | options))
        contexts.append(context)
        page = await context.new_page()
        watched.append(watch(page))
        await intercept(page, "**/similar?*", lambda route: route.fulfill(json={"items": []}))
        await page.goto(f"{service.url}/#/photos/{service.ids[number]}")
        await _shows(page, number)
        return page

    yield open_
    for context in contexts:
        await context.close()
    complaints = [text for seen in watched for text in seen.complaints]
    # Tests cut the line, type invalid values, and change a photo while a text is being typed.
    expected = "net::ERR|status of (400|412)"
    assert [text for text in complaints if not re.search(expected, text)] == []


async def _shows(page: Page, number: int) -> None:
    await expect(page.get_by_role("heading", name=f"IMG_{number:04}.jpg")).to_be_visible()


async def _zoom(page: Page) -> tuple[float, float, float]:
    """Return the picture's scale, and which point of it is a quarter into its frame."""
    frame = await page.locator(".picture").bounding_box()
    image = await page.locator(".picture img").bounding_box()
    x = (frame["x"] + frame["width"] / 4 - image["x"]) / image["width"]
    y = (frame["y"] + frame["height"] / 4 - image["y"]) / image["height"]
    return image["width"] / frame["width"], x, y


async def _expect_zoom(page: Page, scale: float, x: float = 0.25, y: float = 0.25) -> None:
    async def is_reached() -> bool:
        return await _zoom(page) == pytest.approx((scale, x, y), abs=0.01)

    await until(is_reached)


async def test_picture_zooms_by_click_wheel_and_keys(open_photo: Open) -> None:
    async with gallery(2) as service:
        page = await open_photo(service, 0)
        await expect(page.get_by_role("link", name="Older photo")).to_be_visible()
        frame = await page.locator(".picture").bounding_box()
        x, y = frame["x"] + frame["width"] / 4, frame["y"] + frame["height"] / 4
        await page.mouse.click(x, y)
        await _expect_zoom(page, 3)
        await page.mouse.down()
        await page.mouse.move(x - frame["width"] * 0.3, y)
        await page.mouse.up()  # the end of a drag is no click
        await _expect_zoom(page, 3, x=0.35)
        await page.keyboard.press("ArrowRight")  # to another part, not to the next photo
        await _expect_zoom(page, 3, x=0.35 + 0.25 / 3)
        await page.keyboard.press("Escape")
        await _expect_zoom(page, 1)

        await page.mouse.move(x, y)
        await page.mouse.wheel(0, -300)
        await _expect_zoom(page, math.e)
        await page.keyboard.press("-")
        await _expect_zoom(page, 1)
        await page.keyboard.press("+")
        await expect(page.get_by_role("button", name="Zoom out")).to_be_visible()
        await page.get_by_role("link", name="Older photo").click()
        await _shows(page, 1)
        await _expect_zoom(page, 1)


async def test_zoom_shows_the_original_unless_it_is_edited_or_sideways(open_photo: Open) -> None:
    async def add_edit(route: Route) -> None:
        document = await (await route.fetch()).json()
        await route.fulfill(json=document | {"edit": {"rotate": 180}})

    async with gallery(1) as service:
        page = await open_photo(service, 0)
        image = page.locator(".enlarged img")
        await page.get_by_role("button", name="Zoom in").click()
        await expect(image).to_have_attribute("src", re.compile("/original"))

        # An original that the browser does not turn upright gives way to the largest rendition.
        sideways = save(Image.new("RGB", (20, 30)), "JPEG")
        await intercept(page, "**/original?*", lambda route: route.fulfill(body=sideways))
        await page.reload()
        await expect(page.locator(".results")).to_be_visible()
        await page.get_by_role("button", name="Zoom in").click()
        await expect(image).to_have_attribute("src", re.compile("^http.*/160"))

        await intercept(page, "**/status/*", add_edit)
        await page.reload()
        await expect(page.locator(".results")).to_be_visible()
        urls: list[str] = []
        page.on("request", lambda request: urls.append(request.url))
        await page.get_by_role("button", name="Zoom in").click()
        await expect(image).to_have_attribute("src", re.compile("/160"))
        assert [url for url in urls if "/original" in url] == []


async def test_pinch_zooms_and_a_finger_then_pans(open_photo: Open) -> None:
    async with gallery(2) as service:
        page = await open_photo(service, 0, **PHONE)
        await expect(page.get_by_role("link", name="Older photo")).to_be_visible()
        frame = await page.locator(".picture").bounding_box()
        x, y = frame["x"] + frame["width"] / 4, frame["y"] + frame["height"] / 4
        await pinch(page, (x, y), 40, 160)
        await _expect_zoom(page, 4)
        await swipe(page, (300, y), (300 - frame["width"] * 0.4, y))
        await _expect_zoom(page, 4, x=0.35)
        await _shows(page, 0)
        assert await page.evaluate("visualViewport.scale") == 1


@pytest.mark.parametrize("device", [DESKTOP, PHONE], ids=["desktop", "phone"])
async def test_first_screen_shows_the_results_and_no_field(
    open_photo: Open, device: dict[str, object]
) -> None:
    camera = Camera(model="D750", exposure_s=0.004, f_number=2.8, iso=400, focal_length_mm=85)
    detected = StageSlot(status=StageStatus.DONE, facts={"tags": [{"name": "cat", "score": 0.9}]})
    fields = {"owner": "u-1107", "camera": camera, "caption": "Asleep", "detected": detected}
    async with gallery(1, changes={0: fields}) as service:
        await service.services.stores.owners.put("u-1107", {"name": "Ada Lovelace"})
        page = await open_photo(service, 0, **device)
        stages = page.locator(".results li")
        await expect(stages).to_contain_text(["up to 160 px", "Watermark", "1 tag"])
        for shown in (
            page.locator(".picture"),
            page.get_by_text("1/250 s · f/2.8 · ISO 400 · 85 mm"),
            page.get_by_role("heading", name="Public"),
            page.get_by_role("link", name="Ada Lovelace u-1107"),
            *await stages.all(),
            page.get_by_role("link", name="cat"),
        ):
            await expect(shown).to_be_in_viewport(ratio=0.99)
        await expect(page.locator(".credits dd")).to_have_text(["Asleep"])
        await expect(page.get_by_role("textbox")).to_have_count(0)
        await page.get_by_role("button", name="Edit texts").click()
        await expect(page.get_by_label("Caption")).to_have_value("Asleep")
        assert await violations(page) == []


async def test_labels_of_the_timeline_stay_apart(open_photo: Open) -> None:
    async with gallery(1) as service:
        page = await open_photo(service, 0)
        await page.locator(".time summary").click()
        for width in (320, 800, 1360, 1920):
            await page.set_viewport_size({"width": width, "height": 800})
            axis, start, end = await page.locator(".axis, .axis span").evaluate_all(
                "nodes => nodes.map(node => node.getBoundingClientRect().toJSON())"
            )
            is_left_out = end["top"] >= axis["bottom"]
            is_apart = end["left"] - start["right"] >= 8
            assert is_left_out or is_apart, width
            assert start["right"] <= axis["right"] + 1, width


async def test_swipe_changes_the_photo_and_other_gestures_do_not(open_photo: Open) -> None:
    async with gallery(30) as service:
        page = await open_photo(service, 10, **PHONE)
        await expect(page.get_by_role("link", name="Older photo")).to_be_visible()
        await swipe(page, (300, 200), (100, 210))
        await _shows(page, 11)
        await expect(page.get_by_role("link", name="Newer photo")).to_be_visible()
        await swipe(page, (100, 200), (300, 190))
        await _shows(page, 10)
        await expect(page.get_by_role("heading", name="Duplicates")).to_be_visible()  # drawn last
        for begin, end, fingers in (
            ((380, 200), (100, 200), 1),  # the browser's own gesture at the edge
            ((300, 200), (100, 200), 2),  # zooms
            ((200, 200), (170, 200), 1),  # is hardly a movement
            ((200, 300), (190, 100), 1),  # scrolls the picture away, so it comes last
        ):
            await swipe(page, begin, end, fingers)
        await until(lambda: page.evaluate("scrollY > 50"))
        await _shows(page, 10)

        await page.get_by_role("link", name="Older photo").tap()  # below the picture
        await _shows(page, 11)
        await page.get_by_role("link", name="Newer photo").tap()
        await _shows(page, 10)


async def test_phone_shows_actions_first_and_large_enough(open_photo: Open) -> None:
    async with gallery(2) as service:
        page = await open_photo(service, 0, **PHONE)
        await expect(page.get_by_role("heading", name="Duplicates")).to_be_visible()  # drawn last
        await page.get_by_role("button", name="More").tap()
        await page.get_by_role("dialog").get_by_role("button", name="Reprocess").tap()
        await expect(page.get_by_role("dialog")).to_have_accessible_name("Reprocess IMG_0000.jpg")
        await page.keyboard.press("Escape")
        for name in ("Edit", "Replace", "Copy as HTML", "Reject", "More"):
            action = page.get_by_role("button", name=name, exact=True)
            await expect(action).to_be_in_viewport(ratio=1)
        await page.get_by_role("button", name="Add texts").tap()
        table = page.get_by_role("table")
        await expect(table).to_be_hidden()
        for summary in await page.locator(".collapsible summary").all():
            await summary.tap()
        targets = "article :is(button, summary, textarea, a)"
        small = f"""[...document.querySelectorAll({targets!r})]
            .filter(one => one.checkVisibility())
            .map(one => [one.textContent || one.ariaLabel, one.getBoundingClientRect()])
            .filter(([, box]) => box.width < {TARGET} || box.height < {TARGET})
            .map(([name, box]) => `${{name}}: ${{box.width}} x ${{box.height}}`)"""
        assert await page.evaluate(small) == []
        first = page.locator(".pick").first
        size, name, _ = await first.locator("*").all_inner_texts()
        assert (size.split()[0], size.split()[-1], name) == ("160", "107", "160")

        cell = table.locator("tbody td").last
        await cell.evaluate("cell => cell.replaceChildren('8 min 18 s')")
        assert (
            await cell.evaluate(
                "cell => { const all = new Range(); all.selectNodeContents(cell);"
                " return all.getClientRects().length }"
            )
            == 1
        )


async def test_texts_are_saved_and_survive_changes_of_the_photo(open_photo: Open) -> None:
    async with gallery(3) as service:
        page = await open_photo(service, 1)
        stored = service.world.photos

        async def edit(**texts: object) -> None:
            photo = await stored.get(service.ids[1])
            change = photo_edited(photo, texts, by="ada", at=utc_now())
            await stored.apply(photo.id, photo.run, change)
            await page.evaluate("dispatchEvent(new Event('online'))")  # connect, and read again

        async def has(name: str, value: object) -> None:
            async def same() -> bool:
                return getattr(await stored.get(service.ids[1]), name) == value

            await until(same)

        alt_text = page.get_by_role("textbox", name="Alt text")
        await page.get_by_role("button", name="Add texts").wait_for()
        await page.keyboard.press("t")
        await expect(alt_text).to_be_focused()
        await page.keyboard.type("Two cats")
        await page.keyboard.press("Enter")
        await expect(page.get_by_text("Saved", exact=True)).to_be_visible()
        await has("alt_text", "Two cats")

        await page.keyboard.type(" sleep")
        await edit(headline="Siesta", alt_text="One cat")
        await expect(page.get_by_role("textbox", name="Headline")).to_have_value("Siesta")
        await expect(page.get_by_text("Someone else changed this to: One cat")).to_be_visible()
        await expect(alt_text).to_be_focused()
        await expect(alt_text).to_have_value("Two cats sleep")
        await page.get_by_role("button", name="Save my text").click()
        await page.get_by_role("textbox", name="Keywords").fill("cats, Doe; sleep")
        await has("alt_text", "Two cats sleep")
        await page.get_by_role("link", name="Older photo").click()  # also leaves the field
        await _shows(page, 2)
        await has("keywords", ("cats, Doe", "sleep"))

        await page.go_back()
        await _shows(page, 1)
        is_cut = True
        await intercept(
            page, "**/photos/*", lambda route: route.abort() if is_cut else route.fallback()
        )
        await page.get_by_role("textbox", name="Caption").fill("Noon")
        await page.keyboard.press("Enter")
        await expect(page.get_by_text("Not saved yet")).to_be_visible()
        is_cut = False
        await page.evaluate("dispatchEvent(new Event('online'))")
        await has("caption", "Noon")


async def test_typing_and_a_pressed_button_survive_status_updates(open_photo: Open) -> None:
    async with gallery(3) as service:
        page = await open_photo(service, 1)
        stored = service.world.photos

        async def update(headline: str) -> None:
            photo = await stored.get(service.ids[1])
            change = photo_edited(photo, {"headline": headline}, by="ada", at=utc_now())
            await stored.apply(photo.id, photo.run, change)
            await page.evaluate("dispatchEvent(new Event('online'))")  # connect, and read again
            await expect(page.get_by_role("textbox", name="Headline")).to_have_value(headline)

        await page.get_by_role("button", name="Add texts").click()
        caption = page.get_by_role("textbox", name="Caption")
        await caption.fill("Two !")
        await page.keyboard.press("ArrowLeft")
        for letter in "cats":
            await page.keyboard.type(letter)
            await update(f"After {letter}")
        await expect(caption).to_have_value("Two cats!")

        await page.get_by_role("button", name="Reprocess").hover()
        await page.mouse.down()
        await expect(page.get_by_text("Saved", exact=True)).to_be_visible()
        for number in range(3):
            await update(f"While pressed {number}")
        await page.mouse.up()
        await expect(page.get_by_role("dialog")).to_be_visible()


async def test_credits_date_and_metadata_are_edited(open_photo: Open) -> None:
    metadata = {"id": 2**60 + 1, "album": "Iceland", "draft": True}
    async with gallery(1, changes={0: {"metadata": metadata}}) as service:
        page = await open_photo(service, 0)

        async def stored() -> Photo:
            return await service.world.photos.get(service.ids[0])

        async def write(label: str, text: str, status: str = "Saved") -> None:
            field = page.get_by_role("textbox", name=label, exact=True)
            await field.fill(text)
            await field.blur()
            await expect(field).to_have_accessible_description(re.compile(status))

        await page.get_by_role("button", name="Add texts").click()
        await write("Title", "Dawn")
        await write("Creator", "Ada")
        await write("Copyright", "© Ada")
        await write("Date taken", "last summer", "use a date such as")
        await page.get_by_role("button", name="Done").click()  # an unsaved text keeps its field
        await write("Date taken", "2019-07-14 18:30")
        await page.get_by_role("button", name="Done").click()
        texts = ["Dawn", "Ada", "© Ada", re.compile("July 2019|July 14, 2019")]
        await expect(page.locator(".credits dd")).to_have_text(texts)
        await expect(page.get_by_role("textbox")).to_have_count(0)
        photo = await stored()
        assert (photo.title, photo.creator, photo.copyright) == ("Dawn", "Ada", "© Ada")
        assert photo.taken_at == "2019-07-14T18:30:00"

        await page.get_by_role("heading", name="Custom metadata").click()
        shown = await page.get_by_role("textbox", name="Custom metadata").input_value()
        await write("Custom metadata", "{album", "use a JSON object")
        await service.change(photo.id, metadata=metadata | {"order": 7})  # as a program does
        edited = json.loads(shown) | {"album": "Norway"}
        del edited["draft"]
        await write("Custom metadata", json.dumps(edited))
        assert (await stored()).metadata == {"id": 2**60 + 1, "album": "Norway", "order": 7}


async def test_old_photo_has_neighbours_and_deletion_shows_the_next(
    open_photo: Open,
) -> None:
    async with gallery(500, apart=timedelta(minutes=1)) as service:
        page = await open_photo(service, 300)
        for key, number in (("ArrowLeft", 299), ("ArrowRight", 300), ("ArrowRight", 301)):
            other = "Newer photo" if key == "ArrowLeft" else "Older photo"
            await expect(page.get_by_role("link", name=other)).to_be_visible()
            await page.keyboard.press(key)
            await _shows(page, number)
        await expect(page.get_by_role("link", name="Older photo")).to_be_visible()
        await page.get_by_role("button", name="Delete").click()
        await expect(page.get_by_role("heading", name="IMG_0302.jpg")).to_be_focused()
        job = await service.only_job()
        assert job.photos == {"ids": [service.ids[301]]}
        await expect(page.get_by_role("link", name="Newer photo")).to_have_attribute(
            "href", f"#/photos/{service.ids[300]}"
        )
        await page.get_by_role("button", name="Undo").click()
        await expect(page.get_by_role("link", name="Newer photo")).to_have_attribute(
            "href", f"#/photos/{service.ids[301]}"
        )
        await service.only_job(JobState.STOPPED)


async def test_photo_is_reprocessed_with_another_preset(open_photo: Open) -> None:
    async with gallery(1) as service:
        page = await open_photo(service, 0)
        presets = [{"name": "default", "stages": {}}, {"name": "web", "stages": {}}]
        body = {"presets": presets, "max_upload_bytes": 100_000_000, "aspect_ratios": []}
        await intercept(page, "**/presets", lambda route: route.fulfill(json=body))
        sent = []

        async def respond(route: object) -> None:
            sent.append(route.request.post_data_json)
            await route.fulfill(status=202, json={})

        await intercept(page, "**/reprocess", respond)
        await page.reload()
        await _shows(page, 0)
        for preset in (None, "web"):
            await page.get_by_role("button", name="Reprocess").click()
            if preset:
                await page.get_by_label("Preset", exact=True).select_option(preset)
            async with page.expect_response("**/reprocess"):
                await page.get_by_role("dialog").get_by_role("button", name="Reprocess").click()
            await expect(page.get_by_text("Reprocessing ")).to_be_visible()
        assert sent == [{}, {"preset": "web"}]
