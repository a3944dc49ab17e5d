"""No photo is decided that was not on the screen when the press began."""

import time
from collections.abc import AsyncIterator

import pytest
from playwright.async_api import Browser, Locator, Page, expect

from support.browser import Seen
from support.page_service import PageService, page_service
from support.waiting import until

SMALL_WINDOWS = [(960, 540), (640, 360), (390, 700), (320, 256)]
"""Desktops at a zoom of 200 and 400 %, and a phone."""


@pytest.fixture
async def held() -> AsyncIterator[PageService]:
    async with page_service(6) as service:
        yield service


def _approve(page: Page) -> Locator:
    return page.get_by_role("button", name="Approve", exact=True)


async def _waiting(page: Page, number: int) -> None:
    await expect(page.get_by_role("heading", level=1)).to_have_text(f"{number} photos to review")


async def _shown(page: Page, photo: str) -> None:
    """Wait until a photo can be judged."""
    await expect(page.get_by_alt_text(f"{photo}.jpg")).to_be_in_viewport(ratio=1)
    await expect(_approve(page)).to_have_attribute("aria-disabled", "false")


async def _open(page: Page, held: PageService) -> None:
    """Open Review, and unveil the first photo."""
    await page.goto(f"{held.url}/#/review")
    await page.get_by_role("button", name="Show the picture").click()
    await _shown(page, "photo-0")


async def _verdicts(held: PageService, *expected: tuple[str, str]) -> None:
    def sent() -> bool:
        return len(held.verdicts) >= len(expected)

    await until(sent)
    assert held.verdicts == list(expected)


@pytest.mark.parametrize("first", ["a", "Reject"])
async def test_the_first_decision_shows_the_picture(
    held: PageService, page: Page, seen: Seen, first: str
) -> None:
    await page.goto(f"{held.url}/#/review")
    await expect(page.get_by_alt_text("Hidden picture")).to_be_visible()
    if len(first) == 1:
        await page.keyboard.press(first)
    else:
        await page.get_by_role("button", name=first).dblclick()
    await _shown(page, "photo-0")
    await _waiting(page, 6)
    await page.keyboard.press("a")
    await _verdicts(held, ("photo-0", "approve"))
    assert seen.complaints == []


async def test_held_tab_key_repeats(held: PageService, page: Page) -> None:
    await _open(page, held)
    await page.get_by_role("button", name="Reject").focus()
    for _ in range(2):
        await page.keyboard.down("Tab")
    await expect(_approve(page)).not_to_be_focused()


@pytest.mark.parametrize("key", ["a", "Enter", "Space"])
async def test_a_held_key_decides_one_photo_at_most(
    held: PageService, page: Page, key: str
) -> None:
    await page.goto(f"{held.url}/#/review")
    await page.get_by_role("button", name="Show the picture").focus()
    for photo in ("photo-0", "photo-1"):
        for _ in range(5):
            await page.keyboard.down(key)  # the same key again is a repetition
        await page.keyboard.up(key)
        await _shown(page, photo)
        if key != "a":
            await _approve(page).focus()
    await _verdicts(held, ("photo-0", "approve"))


async def test_nothing_is_decided_before_the_picture_has_loaded(
    held: PageService, page: Page
) -> None:
    held.pictures.clear()
    await page.goto(f"{held.url}/#/review")
    await _waiting(page, 6)
    for _ in range(3):
        await page.keyboard.press("a")
    await expect(_approve(page)).to_have_attribute("aria-disabled", "true")
    await _approve(page).click(force=True)
    await page.keyboard.press("r")
    await _waiting(page, 6)
    held.pictures.set()
    await _shown(page, "photo-0")
    await _approve(page).click()
    await _verdicts(held, ("photo-0", "approve"))


async def test_a_picture_that_cannot_be_shown_can_only_be_rejected(
    held: PageService, page: Page
) -> None:
    held.missing.add("photo-0")
    await page.goto(f"{held.url}/#/review")
    await page.keyboard.press("a")
    await expect(page.get_by_text("The picture cannot be shown.")).to_be_visible()
    await page.keyboard.press("a")
    await _waiting(page, 6)
    held.missing.clear()
    await page.get_by_role("button", name="Try again").click()
    await _shown(page, "photo-0")
    held.missing.add("photo-2")
    await page.keyboard.press("ArrowRight")
    await page.keyboard.press("ArrowRight")
    await expect(page.get_by_text("The picture cannot be shown.")).to_be_visible()
    await page.keyboard.press("r")
    await page.keyboard.press("1")
    await _verdicts(held, ("photo-2", "reject"))


async def test_a_double_click_decides_one_photo(held: PageService, page: Page) -> None:
    await _open(page, held)
    await _approve(page).dblclick()
    await _shown(page, "photo-1")
    await page.get_by_role("button", name="Reject", exact=True).dblclick()
    await expect(page.get_by_role("heading", name="Reason for rejection")).to_be_visible()
    blocklist = page.get_by_role("checkbox", name="Add to the blocklist")
    await expect(blocklist).not_to_be_checked()  # it appeared under the pointer
    await page.get_by_text("Add to the blocklist").click()
    await expect(blocklist).to_be_checked()
    await blocklist.press("Space")
    await expect(blocklist).not_to_be_checked()
    await page.get_by_role("button", name="Violence").dblclick()
    await _shown(page, "photo-2")
    await _waiting(page, 4)
    await page.get_by_role("button", name="Undo decision on photo-1.jpg").dblclick()
    await _shown(page, "photo-1")
    await _verdicts(held, ("photo-0", "approve"), ("photo-1", "reject"), ("photo-1", "undecided"))


async def test_tap_decides_only_the_photo_shown_at_touch_start(
    held: PageService, browser: Browser
) -> None:
    phone = {"width": 390, "height": 700}
    async with await browser.new_context(viewport=phone, has_touch=True) as context:
        page = await context.new_page()
        await _open(page, held)
        box = await _approve(page).bounding_box()
        assert box is not None
        point = {"x": box["x"] + 30, "y": box["y"] + 20}
        finger = await context.new_cdp_session(page)
        down = {"type": "touchStart", "touchPoints": [point]}
        up = {"type": "touchEnd", "touchPoints": []}
        await finger.send("Input.dispatchTouchEvent", down)
        await held.decide_elsewhere("photo-0")
        await _shown(page, "photo-1")
        await finger.send("Input.dispatchTouchEvent", up)
        now = time.time()
        for at in (now + 0.05, now + 0.15):  # a double tap, however late it is delivered
            for event in (down, up):
                await finger.send("Input.dispatchTouchEvent", event | {"timestamp": at})
        await _shown(page, "photo-2")
        await _waiting(page, 4)
        await _verdicts(held, ("photo-1", "approve"))


async def test_picture_and_buttons_fit_into_small_windows(held: PageService, page: Page) -> None:
    await _open(page, held)
    for width, height in SMALL_WINDOWS:
        await page.set_viewport_size({"width": width, "height": height})
        for key, photo in (("ArrowRight", "photo-1"), ("ArrowLeft", "photo-0")):
            await page.keyboard.press(key)
            await _shown(page, photo)
            await expect(_approve(page)).to_be_in_viewport(ratio=1)
    await page.evaluate("scrollTo(0, 9999)")
    await page.keyboard.press("a")  # shows the picture again
    await _shown(page, "photo-0")
    await _waiting(page, 6)
    await page.keyboard.press("a")
    await _shown(page, "photo-1")
    await _verdicts(held, ("photo-0", "approve"))


async def test_stale_list_does_not_restore_decided_photos(held: PageService, page: Page) -> None:
    await _open(page, held)
    held.lists.clear()
    held.asked.clear()
    await held.decide_elsewhere("photo-5")
    await held.asked.wait()
    for photo in ("photo-1", "photo-2"):
        await page.keyboard.press("a")
        await _shown(page, photo)
    held.lists.set()
    await _waiting(page, 3)
    await page.keyboard.press("a")
    await _shown(page, "photo-3")
    await _waiting(page, 2)


async def test_an_undo_never_overtakes_its_decision(held: PageService, page: Page) -> None:
    await _open(page, held)
    held.responses.clear()
    await page.keyboard.press("a")
    await _shown(page, "photo-1")
    await page.get_by_role("link", name="Photos", exact=True).click()
    await page.get_by_role("link", name="Review").click()
    await _shown(page, "photo-1")
    await _waiting(page, 5)
    await page.keyboard.press("z")
    await _shown(page, "photo-0")
    held.responses.set()
    await _verdicts(held, ("photo-0", "approve"), ("photo-0", "undecided"))
    await _waiting(page, 6)


async def test_refused_decision_is_reported_and_cannot_be_undone(
    held: PageService, page: Page
) -> None:
    held.refused.add("photo-0")
    await _open(page, held)
    await page.keyboard.press("a")
    await expect(page.get_by_text("The decision on photo-0.jpg was not")).to_be_visible()
    await _waiting(page, 6)
    await page.keyboard.press("z")
    assert held.verdicts == []
