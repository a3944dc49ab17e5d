"""The editor rotates, flips and crops a photo with mouse, keyboard and touch."""

import io

import numpy as np
import pytest
from PIL import Image
from playwright.async_api import Browser, Page, expect

from support.browser import swipe, violations, watch
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess
from support.waiting import until

PRESETS = """\
[default]
gate = "off"
resize.sizes = [640]
watermark = false
detect.detectors = []
"""
DESKTOP = {"viewport": {"width": 1280, "height": 800}}
PHONE = {"viewport": {"width": 390, "height": 844}, "has_touch": True, "is_mobile": True}


async def _at(page: Page, x: float, y: float) -> tuple[float, float]:
    """Return where a point of the editor's picture is on the screen."""
    box = await page.locator(".photo-area").bounding_box()
    return box["x"] + x * box["width"], box["y"] + y * box["height"]


async def _drag(page: Page, begin: tuple[float, float], end: tuple[float, float]) -> None:
    await page.mouse.move(*await _at(page, *begin))
    await page.mouse.down()
    await page.mouse.move(*await _at(page, *end), steps=3)
    await page.mouse.up()


async def _open(page: Page, name: str = "Edit") -> None:
    await page.get_by_role("button", name=name, exact=True).click()
    drawn = "() => document.querySelector('canvas').toDataURL().length > 1e5"
    await page.wait_for_function(drawn, polling=100)


def _small(data: bytes) -> np.ndarray:
    with Image.open(io.BytesIO(data)) as image:
        return np.asarray(image.convert("L").resize((16, 16), Image.Resampling.BOX), float).ravel()


async def _save(fleet: Fleet, api: RoleProcess, page: Page, name: str = "Save") -> dict:
    """Save, and check that the new rendition shows what the editor has shown in its crop."""
    photo_id = page.url.rpartition("/")[2]
    shown = await page.locator(".editor .crop").screenshot()
    await page.get_by_role("button", name=name).click()
    await expect(page.get_by_role("dialog")).to_have_count(0)
    photo = await fleet.outcome(api, photo_id)
    url = photo["renditions"][0]["url"]
    await expect(page.locator(f'.picture img[src$="{url}"]')).to_be_visible()
    async with fleet.http.get(f"{api.url}{url}") as response:
        assert np.corrcoef(_small(shown), _small(await response.read()))[0, 1] > 0.9
    return photo


async def test_editor_with_mouse_keyboard_and_touch(fleet: Fleet, browser: Browser, tmp_path):
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    api = await fleet.start_api("api,workers", environment={"PHOTO_PRESETS_FILE": str(presets)})
    photo_id = await fleet.upload(api, SAMPLES / "coffee-gps.jpg")
    uploaded = await fleet.outcome(api, photo_id)

    async with await browser.new_context(**DESKTOP) as context:
        page = await context.new_page()
        seen = watch(page)
        await page.goto(f"{api.url}/#/photos/{photo_id}")
        await _open(page)
        await page.get_by_role("button", name="Rotate left").click(click_count=3)
        await page.get_by_role("button", name="Flip").click()
        await _drag(page, (0, 0), (0.4, 0.3))
        await _drag(page, (0.7, 0.6), (0.6, 0.5))
        await page.get_by_role("checkbox", name="Focal point").check()
        await page.mouse.click(*await _at(page, 0.45, 0.375))
        assert await violations(page, within="dialog") == []
        photo = await _save(fleet, api, page)
        crop = pytest.approx([0.3, 0.2, 0.6, 0.7], abs=0.01)
        assert photo["edit"] == {"flip": True, "rotate": 270, "crop": crop}
        assert photo["focal_point"] == pytest.approx([0.25, 0.25], abs=0.02)

        # The new picture appears before the run ends, and the shortcut works only after the run.
        await expect(page.get_by_role("button", name="Edit", exact=True)).to_be_visible()
        await page.keyboard.press("e")
        await page.keyboard.press("Enter")  # rotates right
        await page.get_by_role("application", name="Crop.").focus()
        for key in [*["ArrowUp", "Shift+ArrowRight"] * 5, "Tab", *["ArrowDown"] * 5]:
            await page.keyboard.press(key)
        await page.get_by_label("Height").fill("50")
        await page.keyboard.press("Tab")
        photo = await _save(fleet, api, page)
        assert photo["edit"] == {
            "flip": True,
            "crop": pytest.approx([0.1, 0.25, 0.75, 0.5], abs=0.01),
        }
        assert photo["focal_point"] == pytest.approx([0.7, 0.5], abs=0.03)
        assert seen.complaints == []

    async with await browser.new_context(**PHONE, locale="es-MX", color_scheme="dark") as context:
        page = await context.new_page()
        seen = watch(page)
        await page.goto(f"{api.url}/#/photos/{photo_id}")
        is_one_line = """button => {
          const text = new Range();
          text.selectNodeContents(button.lastChild);
          return text.getClientRects().length === 1;
        }"""
        await until(lambda: page.get_by_role("button", name="HTML").evaluate(is_one_line))
        await _open(page, "Editar")
        await page.get_by_label("Proporción").select_option("1:1")
        left, _, width, _ = [
            await field.evaluate("input => input.value / 100")
            for field in await page.get_by_role("spinbutton").all()
        ]
        await swipe(page, await _at(page, left + width, 1), await _at(page, left + width, 0.6))
        assert await violations(page, within="dialog") == []
        photo = await _save(fleet, api, page, "Guardar")
        assert [photo["width"], photo["height"]] == pytest.approx(
            [0.6 * uploaded["height"]] * 2, rel=0.02
        )

        await _open(page, "Editar")
        await page.get_by_role("button", name="Restaurar original").tap()
        photo = await _save(fleet, api, page, "Guardar")
        assert (photo["edit"], photo["renditions"]) == (None, uploaded["renditions"])
        assert seen.complaints == []
