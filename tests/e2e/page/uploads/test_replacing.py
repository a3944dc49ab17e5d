"""The photo view replaces a photo's file, says why a file could not be used, and embeds it."""

import re
from io import BytesIO

from PIL import Image
from playwright.async_api import Browser, Page, expect

from support.browser import violations
from support.paths import SAMPLES
from support.servers.processes import Fleet

PRESETS = "[default]\ndetect = false\nwatermark = false\nresize.sizes = [640]\n"
CLIPBOARD = ["clipboard-read", "clipboard-write"]
CAT = (SAMPLES / "cat-small.jpg").read_bytes()
COPIED_ATTRIBUTES = """async () => {
  const html = new DOMParser().parseFromString(await navigator.clipboard.readText(), "text/html");
  return Object.fromEntries([...html.images[0].attributes].map(one => [one.name, one.value]));
}"""


async def _replace(page: Page, data: bytes, *, keep_texts: bool = True) -> None:
    async with page.expect_file_chooser() as chooser:
        await page.get_by_role("button", name="Replace").click()
    file = {"name": "retouched.jpg", "mimeType": "image/jpeg", "buffer": data}
    await (await chooser.value).set_files(file)
    await expect(page.get_by_role("dialog")).to_contain_text("may show the old picture")
    if not keep_texts:
        await page.get_by_role("checkbox", name="Keep the texts").uncheck()
    await page.get_by_role("dialog").get_by_role("button", name="Replace").click()


async def test_replace_a_file_and_embed_it(fleet: Fleet, browser: Browser, tmp_path):
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    environment = {"PHOTO_PRESETS_FILE": str(presets)}
    api = await fleet.start_api("api", environment=environment)
    worker = await fleet.start("resize", environment=environment)
    photo_id = await fleet.upload(api, SAMPLES / "coffee-gps.jpg")
    old = (await fleet.outcome(api, photo_id))["renditions"][0]["url"]

    async with await browser.new_context(permissions=CLIPBOARD) as context:
        page = await context.new_page()
        await page.goto(f"{api.url}/#/photos/{photo_id}")
        await _replace(page, b"no picture, only a text that is long enough")
        await expect(page.get_by_text("was not replaced: unsupported format")).to_be_visible()
        await _replace(page, CAT[: len(CAT) // 2])
        await expect(page.get_by_text("Reason: The file is damaged")).to_be_visible()

        assert await worker.terminate() == 0
        await _replace(page, CAT)
        await expect(page.get_by_role("progressbar", name="The new file is being")).to_be_visible()
        await expect(page.locator(f'.picture img[src$="{old}"]')).to_be_visible()
        assert await violations(page) == []

        await fleet.start("resize", environment=environment)
        new = (await fleet.outcome(api, photo_id))["renditions"][0]["url"]
        await expect(page.get_by_role("heading", name="retouched.jpg")).to_be_visible()
        await expect(page.locator(f'.picture img[src$="{new}"]')).to_be_visible()
        await expect(page.locator(".facts .notice")).to_have_count(0)
        await page.get_by_role("button", name="Edit texts").click()
        await expect(page.get_by_label("Caption")).to_have_value(re.compile("Coffee"))  # inherited
        await expect(page.get_by_text("is being processed")).to_have_count(0)

        await page.get_by_label("Alt text").fill('A "cat" <3')
        await page.get_by_role("button", name="Copy as HTML").hover()
        await page.mouse.down()  # saves the alt text, whose response must not cancel the click
        await expect(page.get_by_text("Saved", exact=True)).to_be_visible()
        await page.mouse.up()
        await page.get_by_role("radio", name="16:9").check()
        await page.get_by_role("dialog").get_by_role("button", name="Copy").click()
        await expect(page.get_by_text("Copied: HTML code")).to_be_visible()
        image = await page.evaluate(COPIED_ATTRIBUTES)

    assert image["alt"] == 'A "cat" <3'
    candidates = dict(each.split() for each in image["srcset"].split(", "))
    for url, width in candidates.items():
        async with fleet.http.get(url, allow_redirects=False) as response:
            assert "max-age=86400" in response.headers["Cache-Control"]  # not for a year
            size = Image.open(BytesIO(await response.read())).size
        assert f"{size[0]}w" == width
    assert (image["src"], (int(image["width"]), int(image["height"]))) == (url, size)
    assert size[1] == round(size[0] * 9 / 16)


async def test_replacement_can_drop_the_old_texts(fleet: Fleet, browser: Browser, tmp_path):
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    api = await fleet.start_api("api,resize", environment={"PHOTO_PRESETS_FILE": str(presets)})
    photo_id = await fleet.upload(api, SAMPLES / "coffee-gps.jpg")
    assert (await fleet.outcome(api, photo_id))["caption"]
    async with await browser.new_context() as context:
        page = await context.new_page()
        await page.goto(f"{api.url}/#/photos/{photo_id}")
        await _replace(page, CAT, keep_texts=False)
        await expect(page.get_by_role("heading", name="retouched.jpg")).to_be_visible()
    assert (await fleet.outcome(api, photo_id))["replacement"]["inherited_texts"] == []
