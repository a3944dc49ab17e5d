"""The web UI shares a reserved rendition only when the user chooses it."""

from playwright.async_api import Browser, expect

from support.browser import watch
from support.paths import SAMPLES
from support.servers.processes import Fleet

PRESETS = """\
[default]
gate = "off"
resize.sizes = [320, 160]
watermark = false
detect = { detectors = ["faces"], blur_faces = ["160"], unblurred = "signed" }
"""
READ = "navigator.clipboard.readText()"
WARNING = "This picture is not public"


async def test_publish_and_links_default_to_the_public_picture(
    fleet: Fleet, browser: Browser, tmp_path
) -> None:
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    environment = {"PHOTO_PRESETS_FILE": str(presets), "PHOTO_SIGNING_SECRETS": "x" * 32}
    api = await fleet.start_api("api,workers", environment=environment)
    photo_id = await fleet.upload(api, SAMPLES / "astronaut.jpg", batch="portraits")
    await fleet.outcome(api, photo_id)
    permissions = ["clipboard-read", "clipboard-write"]
    async with await browser.new_context(permissions=permissions) as context:
        page = await context.new_page()
        seen = watch(page)
        await page.goto(f"{api.url}/#/uploads/portraits")
        await page.get_by_role("button", name="Copy 1 link").click()
        await expect(page.get_by_text("Copied: 1 link.")).to_be_visible()
        assert (await page.evaluate(READ)).endswith("/160-blurred")
        await expect(page.get_by_text(WARNING)).to_have_count(0)

        await page.get_by_label("Picture", exact=True).select_option(label="320, not public")
        await expect(page.get_by_text(WARNING)).to_be_visible()

        dialog = page.get_by_role("dialog")
        for _ in range(2):  # the dialog remembers no reserved rendition
            await page.locator("#content").focus()
            await page.keyboard.press("l")
            await expect(dialog.get_by_label("Picture")).to_have_value("160-blurred")
            await dialog.get_by_label("Picture").select_option("320")
            await expect(dialog.get_by_text(WARNING)).to_be_visible()
            await page.keyboard.press("Escape")
            await expect(dialog).to_have_count(0)
        assert seen.complaints == []
