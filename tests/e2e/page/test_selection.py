"""Select photos, then act on all of them at once."""

import asyncio
import json
from collections.abc import AsyncIterator, Awaitable, Callable
from datetime import timedelta

import pytest
from playwright.async_api import Browser, Page, Route, WebSocketRoute, expect

from photo_pipeline.domain.photo import PhotoError, utc_now
from photo_pipeline.domain.presets.metadata import MAX_KEYWORDS
from photo_pipeline.domain.rules.runs.job import JobState
from photo_pipeline.domain.values.status import PhotoStatus
from support.browser import intercept, watch
from support.gallery import gallery, photo_id
from support.waiting import until

DESKTOP = {"viewport": {"width": 1280, "height": 800}, "reduced_motion": "reduce"}
PHONE = {"viewport": {"width": 390, "height": 844}, "has_touch": True, "is_mobile": True}
Open = Callable[..., Awaitable[Page]]


@pytest.fixture
async def open_page(browser: Browser) -> AsyncIterator[Open]:
    """Open the gallery as a desktop or a phone; the browser must log no errors."""
    contexts, watched = [], []

    async def open_(url: str, **options: object) -> Page:
        allowed = ["clipboard-read", "clipboard-write"]
        context = await browser.new_context(permissions=allowed, **(DESKTOP | options))
        contexts.append(context)
        page = await context.new_page()
        watched.append(watch(page))
        await page.goto(url)
        await expect(page.locator(".tile img").first).to_be_visible()
        return page

    yield open_
    for context in contexts:
        await context.close()
    complaints = [text for seen in watched for text in seen.complaints]
    # The service of a test ends before its page, which may still be loading pictures.
    expected = (
        "status of 503",
        "status of 400",
        "status of 412",
        "ERR_CONNECTION_",
        "ERR_EMPTY_RESPONSE",
    )
    assert [text for text in complaints if not any(each in text for each in expected)] == []


async def _copied(page: Page) -> list[str]:
    text: str = await page.evaluate("navigator.clipboard.readText()")
    return text.split("\n")


async def test_keywords_are_added_and_credits_set_on_a_phone(open_page: Open) -> None:
    full = tuple(f"k{n}" for n in range(MAX_KEYWORDS))
    changes = {0: {"keywords": ("Sea", "Doe, Jane"), "copyright": "© Old"}, 2: {"keywords": full}}
    async with gallery(6, changes=changes) as service:
        page = await open_page(service.url, **PHONE)

        async def overtake(route: Route) -> None:
            if "meanwhile" not in route.request.post_data:
                await service.change(service.ids[1], keywords=("meanwhile",))
            await route.continue_()

        await intercept(page, f"**/photos/{service.ids[1]}", overtake)
        await page.get_by_role("checkbox", name="Select Today").check()
        await page.get_by_role("button", name="More").tap()
        await page.get_by_role("dialog").get_by_role("button", name="Tag and credit").tap()
        await expect(page.get_by_role("dialog")).to_contain_text("Empty fields change nothing")
        await page.get_by_label("Add keywords").fill("sea, harbour")
        await page.get_by_label("Creator").fill("Ada")
        await page.get_by_role("button", name="Save").tap()
        await expect(page.locator("#toast")).to_contain_text("5 photos updated. 1 photo could not")
        await expect(page.get_by_text("1 selected")).to_be_visible()
        photos = [await service.world.photos.get(each) for each in service.ids[:4]]
        assert [(photo.keywords, photo.creator) for photo in photos] == [
            (("Sea", "Doe, Jane", "harbour"), "Ada"),
            (("meanwhile", "sea", "harbour"), "Ada"),
            (full, None),
            (("sea", "harbour"), "Ada"),
        ]
        assert photos[0].copyright == "© Old"


async def test_links_to_60_photos_take_three_actions(open_page: Open) -> None:
    async with gallery(60) as service:
        page = await open_page(service.url)
        for key in ("Control+a", "l", "Enter"):
            await page.keyboard.press(key)
            if key == "l":
                await expect(page.get_by_role("button", name="Copy 60 links")).to_be_focused()
        await expect(page.get_by_text("Copied: 60 links.")).to_be_visible()
        links = await _copied(page)
        assert [link.split("/photos/")[1].split("/")[0] for link in links] == service.ids
        assert all(link.startswith(f"{service.url}/photos/") for link in links)

        phone = await open_page(service.url, **PHONE)
        await phone.get_by_role("checkbox", name="Select Today").tap()
        await phone.get_by_role("button", name="Copy links").tap()
        await phone.get_by_role("button", name="Copy 60 links").tap()
        await expect(phone.get_by_text("Copied: 60 links.")).to_be_visible()
        assert await _copied(phone) == links


async def test_deleting_20_photos_asks_first_and_can_be_undone(open_page: Open) -> None:
    async with gallery(20) as service:
        page = await open_page(service.url)
        phone = await open_page(service.url, **PHONE)
        await page.keyboard.press("Control+a")
        await page.keyboard.press("Delete")
        question = page.get_by_role("dialog", name="Delete 20 photos?")
        await expect(question).to_contain_text("After that, the deletion is final.")
        await page.keyboard.press("Enter")  # Cancel has the focus
        await expect(question).to_be_hidden()
        await expect(page.get_by_text("20 selected")).to_be_visible()
        assert await service.jobs() == []
        await page.keyboard.press("Delete")
        await question.get_by_role("button", name="Delete").click()
        await expect(page.get_by_text("20 photos deleted.")).to_be_visible()
        await expect(page.locator(".tile")).to_have_count(0)
        job = await service.only_job()
        await until(
            lambda: page.evaluate("id => JSON.stringify(localStorage).includes(id)", job.id)
        )
        await page.reload()
        await expect(page.get_by_text("20 photos deleted.")).to_be_visible()
        await expect(page.get_by_text("Drop photos anywhere")).to_be_visible()
        await page.keyboard.press("Control+z")
        await expect(page.locator(".tile")).to_have_count(20)
        await expect(page.get_by_text("20 photos deleted.")).to_be_hidden()

        await phone.get_by_role("checkbox", name="Select Today").tap()
        await phone.get_by_role("button", name="Delete").tap()
        await phone.get_by_role("dialog").get_by_role("button", name="Delete").tap()
        await expect(phone.locator(".tile")).to_have_count(0)
        await phone.get_by_role("button", name="Undo").tap()
        await expect(phone.locator(".tile").first).to_be_visible()

        async def stopped() -> bool:
            return [job.state for job in await service.jobs()] == [JobState.STOPPED] * 2

        await until(stopped)
        assert [(job.total, job.done) for job in await service.jobs()] == [(20, 0), (20, 0)]


async def test_photos_are_selected_one_by_one_in_ranges_and_by_day(open_page: Open) -> None:
    async with gallery(12, apart=timedelta(hours=6)) as service:
        page = await open_page(service.url)
        number = page.get_by_role("region", name="Selected photos").get_by_role("status")
        tiles = page.locator(".tile")
        await tiles.nth(1).focus()
        await page.keyboard.press("x")
        await expect(number).to_have_text("1 selected")
        for _ in range(6):  # into another day
            await page.keyboard.press("Shift+ArrowRight")
        await expect(number).to_have_text("7 selected")
        await page.keyboard.press("Shift+ArrowLeft")
        await expect(number).to_have_text("6 selected")
        await tiles.nth(3).click()  # while some are selected, a click selects
        await expect(number).to_have_text("5 selected")
        await tiles.nth(11).click(modifiers=["Shift"])
        await expect(number).to_have_text("11 selected")
        await page.keyboard.press("Escape")
        await expect(number).to_be_hidden()
        await page.get_by_role("checkbox", name="Select Yesterday").check()
        await expect(number).to_have_text("4 selected")
        await page.keyboard.press("l")
        await expect(page.get_by_role("heading", name="Links to 4 photos")).to_be_visible()
        await page.keyboard.press("Escape")
        await expect(number).to_have_text("4 selected")
        await page.goto(f"{service.url}/#/photos?q=img")
        await expect(page.get_by_text("The 4 photos are no longer selected.")).to_be_visible()
        await expect(number).to_be_hidden()


async def test_select_all_covers_the_search_but_no_later_upload(
    open_page: Open,
) -> None:
    async with gallery(230) as service:
        page = await open_page(f"{service.url}/#/photos?q=img")
        number = page.get_by_role("region", name="Selected photos").get_by_role("status")
        await page.keyboard.press("Control+a")
        await expect(number).to_have_text("200 selected")
        await page.get_by_role("button", name="Select all 230").click()
        await expect(number).to_have_text("230 selected")
        later = await service.world.photos.get(service.ids[0])
        now = utc_now() + timedelta(seconds=1)
        later = later.model_copy(update={"id": photo_id(now, 999), "created_at": now})
        await service.world.photos.insert(later)
        third = page.get_by_role("link", name="IMG_0002.jpg")  # moves when the later one appears
        await page.keyboard.press("l")
        await expect(page.get_by_role("button", name="Copy 230 links")).to_be_focused()
        await page.keyboard.press("Escape")
        await third.click()
        await page.keyboard.press("l")
        await expect(page.get_by_role("button", name="Copy 229 links")).to_be_focused()
        await page.keyboard.press("Escape")
        await third.click()
        await page.keyboard.press("Delete")
        question = page.get_by_role("dialog", name="Delete 230 photos?")
        await question.get_by_role("button", name="Delete").click()
        await expect(page.get_by_text("230 photos deleted.")).to_be_visible()
        job = await service.only_job()
        assert job.total == 230
        assert list(job.photos) == ["ids"]  # by its words, a deletion would spare detail tags


async def test_a_late_count_of_a_search_is_shown_and_keeps_the_focus(page: Page) -> None:
    listed, shown = asyncio.Event(), asyncio.Event()

    async def respond_after(event: asyncio.Event, route: Route) -> None:
        await event.wait()
        await route.continue_()

    async with gallery(230) as service:
        await intercept(page, "**/session", lambda route: respond_after(listed, route))
        await intercept(page, "**/photos?*count=true*", lambda route: respond_after(shown, route))
        async with page.expect_request("**/photos?*count=true*"):  # follows the first page
            await page.goto(f"{service.url}/#/photos?q=img")
        listed.set()
        await expect(page.locator(".tile img").first).to_be_visible()
        await page.locator("a.tile").first.focus()
        shown.set()
        await expect(page.get_by_role("heading", name="230 photos")).to_be_visible()
        await expect(page.locator("a.tile").first).to_be_focused()


async def test_photos_that_fail_reprocessing_stay_selected(open_page: Open) -> None:
    async with gallery(3) as service:
        page = await open_page(service.url)
        await page.keyboard.press("Control+a")
        await page.keyboard.press("p")
        await page.get_by_label("Preset", exact=True).select_option("default")
        await page.get_by_role("dialog").get_by_role("button", name="Reprocess").click()
        await expect(page.get_by_text("0 of 3")).to_be_visible()
        job = await service.only_job()
        assert (job.to, job.total) == ("default", 3)
        await service.advance(job, done=1, state=JobState.PAUSED)
        await expect(page.get_by_text("Paused · 1 of 3")).to_be_visible()
        error = PhotoError(code="unreadable_image", message="broken", stage="resize")
        await service.change(service.ids[1], status=PhotoStatus.FAILED, error=error)
        job = await service.only_job()
        await service.advance(job, done=2, failed=1, state=JobState.DONE)
        await expect(page.get_by_text("2 photos reprocessed. 1 photo failed.")).to_be_visible()
        await expect(page.get_by_text("1 selected")).to_be_visible()
        await expect(page.get_by_label("Select IMG_0001.jpg")).to_be_checked()
        await expect(page.locator(".reason")).to_have_text("The file is damaged")


async def test_alt_texts_are_written_one_after_the_other(open_page: Open) -> None:
    async with gallery(3, changes={1: {"alt_text": "A wall"}}) as service:
        page = await open_page(service.url)
        await page.keyboard.press("Control+a")
        await page.keyboard.press("t")
        for text in ("A cat", "", "Two <b>dogs</b>"):
            await page.keyboard.type(text)
            await page.keyboard.press("Enter")
        await expect(page.get_by_role("button", name="Done")).to_be_focused()
        await page.keyboard.press("Enter")
        await expect(page.get_by_role("dialog")).to_be_hidden()
        await expect(page.get_by_alt_text("Two <b>dogs</b>")).to_be_visible()
        await page.keyboard.press("t")
        await page.keyboard.press("Control+a")
        await page.keyboard.type("Another cat")
        await page.keyboard.press("Escape")  # loses nothing
        await expect(page.get_by_alt_text("Another cat")).to_be_visible()
        stored = [(await service.world.photos.get(each)).alt_text for each in service.ids]
        assert stored == ["Another cat", "A wall", "Two <b>dogs</b>"]
        await page.keyboard.press("l")
        await page.get_by_role("radio", name="HTML").check()
        await page.keyboard.press("Enter")
        await expect(page.get_by_text("Copied: 3 links.")).to_be_visible()
        *_, last = await _copied(page)
        assert 'alt="Two &#60;b&#62;dogs&#60;/b&#62;"' in last


async def test_compared_photos_share_zoom_and_pan(open_page: Open) -> None:
    async with gallery(5) as service:
        page = await open_page(service.url)
        await page.keyboard.press("Control+a")
        await page.keyboard.press("c")
        await expect(page.get_by_text("Select 2 to 4 photos to compare them.")).to_be_visible()
        await page.locator(".tile").nth(4).click()
        await page.keyboard.press("c")
        images = page.get_by_role("dialog").locator("img")
        await expect(images).to_have_count(4)
        await page.keyboard.press("+")
        await page.keyboard.press("ArrowRight")
        shown = "images => images.map(image => getComputedStyle(image).transform)"
        (transform,) = set(await images.evaluate_all(shown))
        assert transform.startswith("matrix(1.5, 0, 0, 1.5, -")
        await page.get_by_role("button", name="Remove IMG_0002.jpg from the comparison").click()
        await expect(images).to_have_count(3)
        await page.keyboard.press("Escape")
        await expect(page.get_by_text("3 selected")).to_be_visible()


async def test_long_press_selects_and_continues_as_a_drag(open_page: Open) -> None:
    async with gallery(9) as service:
        page = await open_page(service.url, **PHONE)
        await expect(page.locator("li .ring").first).to_have_css("opacity", "1")  # without hovering
        finger = await page.context.new_cdp_session(page)
        boxes = [await tile.bounding_box() for tile in await page.locator(".tile").all()]
        positions = [(box["x"] + 20, box["y"] + box["height"] - 20) for box in boxes if box]

        async def touch(kind: str, *points: tuple[float, float]) -> None:
            data = {"type": kind, "touchPoints": [{"x": x, "y": y} for x, y in points]}
            await finger.send("Input.dispatchTouchEvent", data)

        await touch("touchStart", positions[1])
        await expect(page.get_by_text("1 selected")).to_be_visible()
        await touch("touchMove", positions[4])
        await expect(page.get_by_text("4 selected")).to_be_visible()
        await touch("touchMove", positions[2])
        await expect(page.get_by_text("2 selected")).to_be_visible()
        await touch("touchEnd")
        await page.locator(".tile").nth(6).tap()
        await expect(page.get_by_text("3 selected")).to_be_visible()
        assert page.url.rstrip("/") == service.url


async def test_photos_that_are_not_deleted_come_back(open_page: Open) -> None:
    async with gallery(3) as service:
        page = await open_page(service.url)
        refused = True

        async def hurry(route: Route) -> None:
            if refused:
                return await route.fulfill(status=503, json={"detail": "no database"})
            body = {**route.request.post_data_json, "begins_in_s": 0.1}
            return await route.continue_(post_data=json.dumps(body))

        await intercept(page, "**/jobs", hurry)
        await page.keyboard.press("Control+a")
        await expect(page.get_by_text("3 selected")).to_be_visible()
        await page.keyboard.press("Delete")
        await expect(page.get_by_text("Could not delete the photos: no database")).to_be_visible()
        await expect(page.locator(".tile")).to_have_count(3)
        refused = False
        await page.keyboard.press("Control+a")
        await page.keyboard.press("Delete")
        await expect(page.locator(".tile")).to_have_count(0)
        for deleted in service.ids[1:]:
            await service.change(deleted, status=PhotoStatus.DELETED)
        job = await service.only_job()
        assert job.begins_at is not None
        await service.advance(
            job, done=2, failed=1, state=JobState.DONE, last_error="The disk is read-only."
        )
        text = "1 photo could not be deleted. The disk is read-only."
        await expect(page.get_by_text(text)).to_be_visible()
        await expect(page.locator(".tile")).to_have_count(1)
        await expect(page.get_by_label("Select IMG_0000.jpg")).to_be_checked()


async def test_links_come_as_urls_markdown_html_and_csv(open_page: Open) -> None:
    texts = {"filename": '=1+1, "new";=2; @3.jpg', "alt_text": "A [red] door & a <b>wall</b>"}
    async with gallery(1, changes={0: texts}) as service:
        page = await open_page(service.url)
        await page.locator(".tile").focus()
        await page.keyboard.press("l")  # the photo with the focus
        dialog = page.get_by_role("dialog", name="Link to 1 photo")
        await dialog.get_by_label("Picture").select_option("160")
        url = await dialog.locator("pre").inner_text()
        assert url == f"{service.url}/photos/{service.ids[0]}/160"
        small = url.removesuffix("160") + "80"
        lines = {}
        for form in ("Markdown", "HTML", "CSV"):
            await dialog.get_by_role("radio", name=form).check()
            lines[form] = await dialog.locator("pre").inner_text()
        await page.reload()
        await page.locator(".tile").focus()
        await page.keyboard.press("l")
        await expect(dialog.get_by_role("radio", name="CSV")).to_be_checked()
        await expect(dialog.get_by_label("Picture")).to_have_value("160")
    alt = r"A \[red\] door & a \<b\>wall\</b\>"
    assert lines["Markdown"] == f"![{alt}]({url})"
    assert f'srcset="{small} 80w' in lines["HTML"]
    assert f"{url} 160w" in lines["HTML"]
    assert 'alt="A [red] door &#38; a &#60;b&#62;wall&#60;/b&#62;"' in lines["HTML"]
    head, row = lines["CSV"].split("\n")
    assert head == "file,address,alt_text,width,height"
    assert row.startswith(f'"\'=1+1, ""new"";\'=2;\' @3.jpg",{url},A [red] door')


async def test_deletion_spares_a_photo_that_gets_an_excluded_word(page: Page) -> None:
    async with gallery(3, changes={0: {"caption": "Favourite"}}) as service:
        streams = asyncio.Queue[WebSocketRoute]()

        def stream(socket: WebSocketRoute) -> None:
            socket.connect_to_server()
            streams.put_nowait(socket)

        await page.route_web_socket("**/ws?*", stream)
        async with page.expect_request("**/photos?q=-fav&about=img&*"):
            await page.goto(f"{service.url}/#/photos?q=img+-fav")
        await page.get_by_role("checkbox", name="Select 2 photos").check()
        await service.change(changed := service.ids[1], caption="Favourite")
        photo = await (await page.request.get(f"{service.url}/status/{changed}")).json()
        event = {"type": "photo.done", "photo_id": changed, "revision": photo["revision"]}
        (await streams.get()).send(json.dumps(event | {"at": photo["updated_at"], "photo": photo}))
        await expect(page.locator(".gallery .tile")).to_have_text(["Selected: IMG_0002.jpg"])
        async with page.expect_request("**/jobs") as job:
            await page.get_by_role("button", name="Delete").click()
        assert (await job.value).post_data_json["photos"] == {"ids": [service.ids[2]]}


async def test_double_click_on_save_selects_no_photo_behind_the_dialog(page: Page) -> None:
    async with gallery(40) as service:
        await page.goto(service.url)
        await page.locator(".tile").first.focus()
        await page.keyboard.press("x")
        select_all = await page.get_by_role("button", name="Select all 40").bounding_box()
        assert select_all["height"] < 40  # its words stay on one line
        await page.keyboard.press("k")
        await page.get_by_label("Creator").fill("Ana")
        await page.get_by_role("button", name="Save").dblclick()
        await expect(page.locator("#toast")).to_contain_text("1 photo updated.")
        await expect(page.locator("li.selected")).to_have_count(1)
