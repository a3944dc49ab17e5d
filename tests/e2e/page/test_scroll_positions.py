"""Back returns to the same place in the gallery, although the list is read again."""

from datetime import timedelta

import pytest
from playwright.async_api import Page, expect

from support.gallery import gallery
from support.waiting import until

MIDDLE_TILE = """() => [...document.querySelectorAll(".gallery a.tile")]
  .find((tile) => tile.getBoundingClientRect().top > 300)?.hash"""


@pytest.mark.parametrize("order", ["", "?order=oldest"])
async def test_back_from_a_search_returns_to_the_same_photo(page: Page, order: str) -> None:
    async with gallery(450, apart=timedelta(minutes=30)) as service:
        await page.goto(f"{service.url}/#/photos{order}")

        async def is_on_the_second_page() -> bool:
            await page.evaluate("scrollTo(0, 12000)")
            return bool(await page.evaluate("document.body.scrollHeight > 14000"))

        await until(is_on_the_second_page, interval_s=0.1)
        await page.evaluate(
            "() => { scrollTo(0, 12000); return new Promise(requestAnimationFrame) }"
        )
        href = await until(lambda: page.evaluate(MIDDLE_TILE))
        await page.keyboard.press("/")
        await page.keyboard.type("img_000")
        await page.keyboard.press("Enter")
        await expect(page.locator(".gallery .tile")).to_have_count(10)
        await page.go_back()
        await expect(page.locator(f".gallery .tile[href='{href}']")).to_be_in_viewport()
