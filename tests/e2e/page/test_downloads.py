"""Chosen photos, saved by a real browser as one ZIP file."""

from zipfile import ZipFile

from playwright.async_api import Browser, expect

from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from support.browser import watch
from support.gallery import gallery


async def test_selection_downloads_as_zip_or_shows_the_error(browser: Browser) -> None:
    held = {"moderation": Moderation(gate=Gate.HOLD, verdict=Verdict.REJECTED)}
    async with gallery(3, changes={2: held}) as service, await browser.new_context() as context:
        page = await context.new_page()
        seen = watch(page)
        await page.goto(service.url)
        await expect(page.locator(".tile img").first).to_be_visible()
        await page.keyboard.press("Control+a")
        await page.keyboard.press("d")
        await expect(page.get_by_role("dialog")).to_be_visible()
        async with page.expect_download() as saving:
            await page.keyboard.press("Enter")
        saved = await saving.value
        assert saved.suggested_filename.startswith("photos-")
        with ZipFile(await saved.path()) as files:
            assert files.testzip() is None
            assert files.namelist() == ["IMG_0000.jpg", "IMG_0001.jpg", "missing photos.txt"]
            assert b"IMG_0002.jpg: photo" in files.read("missing photos.txt")
        await expect(page.get_by_text("The ZIP file lacks 1 photo.")).to_be_visible()
        assert seen.complaints == []  # the Content-Security-Policy allows it

        await page.keyboard.press("Escape")
        await page.get_by_role("checkbox", name="Select IMG_0002.jpg").check(force=True)
        await page.keyboard.press("d")
        await expect(page.get_by_role("dialog")).to_be_visible()
        await page.keyboard.press("Enter")
        await expect(page.get_by_text("Could not download")).to_be_visible()
