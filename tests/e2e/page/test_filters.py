"""The gallery's filters with a keyboard: what Enter finds, and where the focus stays."""

from playwright.async_api import Page, expect

from support.browser import Seen
from support.gallery import gallery


async def test_enter_finds_an_owner_and_a_file_with_a_dash(page: Page, seen: Seen) -> None:
    changes = {0: {"owner": "u-1"}, 1: {"filename": "cover -edit.jpg"}}
    async with gallery(3, changes=changes) as served:
        await served.services.stores.owners.put("u-1", {"name": "Ada Lovelace"})
        await page.goto(served.url)
        await page.locator("#search").fill("ada lovelace")
        await expect(page.get_by_role("option", selected=True, name="(u-1)")).to_be_visible()
        await page.keyboard.press("Enter")
        await expect(page.locator(".search .chip")).to_have_text("Owner Ada Lovelace (u-1)")

        await page.goto(f"{served.url}/#/photos?owner=somebody-else")
        await page.locator("#search").fill("ada lovelace")
        await page.keyboard.press("Enter")
        await expect(page).to_have_url(f"{served.url}/#/photos?owner=u-1")

        await page.goto(f"{served.url}/#/photos?q=a+boat+at+night")
        await page.locator("#search").fill("ada lovelace")
        await page.keyboard.press("Enter")
        await expect(page).to_have_url(f"{served.url}/#/photos?q=a+boat+at+night&owner=u-1")

        await page.goto(f"{served.url}/#/photos?q=cover+-edit.jpg")
        await expect(page.get_by_text("with these words: “-edit.jpg”")).to_be_visible()
        await page.get_by_role("button", name="Search for them instead").click()
        await expect(page.locator(".tile")).to_have_text(["cover -edit.jpg"])
        assert seen.complaints == []


async def test_filters_keep_the_focus_of_the_keyboard(page: Page) -> None:
    await page.set_viewport_size({"width": 390, "height": 844})
    async with gallery(2) as served:
        await page.goto(served.url)
        await page.locator("#search").click()
        await expect(page.get_by_role("listbox")).to_be_visible()
        await page.keyboard.press("Tab")
        order = page.get_by_role("combobox", name="Sort order")
        for value in ("oldest", "taken"):
            await expect(order).to_be_focused()
            async with page.expect_request(f"**/photos?order={value}*"):
                await page.keyboard.press("ArrowDown")
