"""The dialog Cover, in Review and in the photo view."""

import io
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any

import pytest
from PIL import Image
from playwright.async_api import Browser, Locator, Page, expect

from photo_pipeline.api.access.api_keys.keys import key_line
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.client import Client
from photo_pipeline.embedded.servers import EmbeddedServers
from support.browser import pinch, swipe, violations
from support.notices import PHONE, notice
from support.ocr_model import ocr_model_folder
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.pictures import save
from support.servers.processes import Fleet, new_space
from support.waiting import until

PRESETS = """\
[default]
resize.sizes = [600]
resize.renditions = [{ name = "square", width = 900, height = 900, fit = "fill", enlarge = true }]
watermark = false
detect = false

[listing]
gate = "hold"
resize.sizes = [600]
watermark = false
detect.detectors = ["unsafe", "faces"]
detect.review_text = ["phone"]
detect.blur_faces = ["600"]

[avatar]
gate = "hold"
resize.sizes = []
resize.renditions = [{ name = "square", width = 200, height = 200, fit = "fill" }]
watermark = false
detect = { detectors = ["unsafe"], review = 0.0 }
"""
MODERATOR = "photo_moderator"  # a key without the scope `read`, which gets no events
NUMBER = (300, 278, 540, 306)  # the pixels of the phone number
PHONE_SCREEN = {"width": 390, "height": 844}
DESKTOP = {"width": 1360, "height": 800}


def _listing() -> bytes:
    picture = Image.new("RGB", (600, 400), "teal")
    picture.paste(notice(PHONE), (280, 260))
    return save(picture, "JPEG")


@dataclass
class Site:
    """The API with an operator's key, one photo, and the web UI in a browser with a touchscreen."""

    api: Caller
    page: Page
    id: str = ""

    @property
    def dialog(self) -> Locator:
        return self.page.locator("dialog.cover")

    def button(self, name: str) -> Locator:
        return self.dialog.get_by_role("button", name=name, exact=True)

    async def upload(self, **fields: str) -> None:
        _, accepted = await self.api.upload(_listing(), filename="a.jpg", **fields)
        self.id = accepted["id"]
        await self.finished()

    async def finished(self) -> Any:
        await Client(self.api.url, OPERATOR).wait(self.id)
        return await self.api.json(f"/status/{self.id}")

    async def change(self, path: str, method: str, **body: Any) -> None:
        await self.api.json(f"/photos/{self.id}{path}", method, json=body)
        await self.finished()

    async def open(self, route: str, key: str) -> None:
        assert (await self.page.request.post(f"{self.api.url}/session", data={"key": key})).ok
        await self.page.goto(f"{self.api.url}/#/{route}")

    async def until_dialog_is_ready(self) -> None:
        await expect(self.button("Add region")).to_have_attribute("aria-disabled", "false")

    async def open_dialog(self, key: str = OPERATOR) -> None:
        await self.open(f"photos/{self.id}", key)
        await self.page.locator("[data-name=cover]").click()
        await self.until_dialog_is_ready()

    async def point(self, x: float, y: float) -> tuple[float, float]:
        """Return where this point of the dialog's picture is on the screen."""
        box = await self.dialog.locator("img").bounding_box()
        return box["x"] + x * box["width"], box["y"] + y * box["height"]

    async def drag(self, begin: tuple[float, float], end: tuple[float, float]) -> None:
        begin, end = await self.point(*begin), await self.point(*end)
        await self.page.mouse.move(*begin)
        await self.page.mouse.down()
        await self.page.mouse.move(*end, steps=2)
        await self.page.mouse.up()

    async def save(self) -> Any:
        await self.button("Cover").click()
        await expect(self.dialog).to_have_count(0)
        return await self.finished()

    async def tab_to(self, target: Locator, key: str = "Tab") -> None:
        for _ in range(15):
            if await target.evaluate("node => node === document.activeElement"):
                return
            await self.page.keyboard.press(key)
        pytest.fail(f"the keyboard does not reach {target}")

    @asynccontextmanager
    async def paused(self) -> AsyncIterator[None]:
        """Let no run begin."""

        async def has_stopped() -> bool:
            return not (await self.api.json("/queues"))["stages"][0]["consumers"]

        await self.api.json("/queues/resize", "POST", json={"paused": True})
        try:
            await until(has_stopped)
            yield
        finally:
            await self.api.json("/queues/resize", "POST", json={"paused": False})

    async def approves_without_number(self) -> None:
        """Approve the result with a key, and check what a visitor gets."""
        await expect(self.page.get_by_text("This is the covered picture.")).to_be_visible()
        approve = self.page.locator("[data-name=approve]")
        await expect(approve).to_have_attribute("aria-disabled", "false")
        revision = (await self.finished())["revision"]
        picture = self.page.get_by_alt_text("a.jpg")
        assert (await picture.get_attribute("src")).endswith(f"/600?v={revision}")
        assert await violations(self.page) == []
        async with self.page.expect_response(f"**/review/{self.id}") as sent:
            await self.page.keyboard.press("a")
        assert (await sent.value).status == 200
        async with self.api.http.get(f"{self.api.url}/photos/{self.id}/600-blurred") as response:
            published = Image.open(io.BytesIO(await response.read()))
        darkest, brightest = published.convert("L").crop(NUMBER).getextrema()
        assert brightest - darkest < 40


@pytest.fixture(scope="module")
async def operator(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Caller]:
    folder = tmp_path_factory.mktemp("cover")
    (presets := folder / "presets.toml").write_text(PRESETS)
    environment = {
        "PHOTO_API_KEYS": f"{KEYS};{key_line('moderator', {Scope.REVIEW}, MODERATOR)}",
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_OCR_MODEL": str(ocr_model_folder()),
    }
    async with Fleet(new_space(servers, folder)) as fleet, http_session() as http:
        api = await fleet.start_api("api,resize,detect", environment=environment)
        yield Caller(http, api.url, OPERATOR)


@pytest.fixture
async def site(operator: Caller, browser: Browser) -> AsyncIterator[Site]:
    options = {"viewport": DESKTOP, "has_touch": True, "reduced_motion": "reduce"}
    async with await browser.new_context(**options) as context:
        site = Site(operator, await context.new_page())
        yield site
    await Client(operator.url, OPERATOR).delete(site.id)


async def test_moderator_covers_a_phone_number_with_the_keyboard_alone(site: Site) -> None:
    page = site.page
    await site.upload(preset="listing")
    await site.open("review", MODERATOR)
    await expect(page.locator(".why")).to_contain_text("The line is outlined in the picture.")
    await page.keyboard.press("Space")
    await expect(page.locator(".text-boxes .box")).to_have_count(1)
    await page.keyboard.press("c")
    await site.until_dialog_is_ready()

    # A new region in the middle is moved and resized. Another one is removed again.
    for key in ("Enter", "ArrowLeft", "ArrowLeft", "Shift+ArrowDown"):
        await page.keyboard.press(key)
        await expect(page.locator(".region")).to_be_focused()
    await page.keyboard.press("Delete")
    await expect(site.button("Add region")).to_be_focused()
    await page.keyboard.press("Control+z")
    await site.tab_to(site.button("Cover outlined line 1"), "Shift+Tab")
    assert await violations(page) == []
    await page.keyboard.press("Enter")
    await expect(page.locator(".region")).to_have_count(2)
    await site.tab_to(site.button("Cover"))

    async with site.paused():
        await page.keyboard.press("Enter")
        progress = page.get_by_text("Creating the covered picture.")
        await expect(progress).to_be_focused()
        assert await violations(page) == []
        await page.reload()
        await expect(progress).to_be_visible()
        await page.keyboard.press("Space")  # lifts the veil of the new page
        await expect(page.locator(".review img")).to_have_count(0)
    region, _ = (await site.finished())["cover"]
    assert region == pytest.approx([0.38, 0.4, 0.2, 0.21])
    await site.approves_without_number()


async def test_moderator_covers_a_phone_number_on_a_phone(site: Site) -> None:
    page = site.page
    await page.set_viewport_size(PHONE_SCREEN)
    await site.upload(preset="listing")
    await site.open("review", MODERATOR)
    await page.get_by_role("button", name="Show the picture").tap()
    await page.locator("[data-name=cover]").tap()
    await site.until_dialog_is_ready()
    await site.button("Cover outlined line 1").tap()

    await pinch(page, await site.point(0.25, 0.25), 60, 120)
    await expect(site.dialog.locator(".enlarged")).to_be_visible()
    await expect(page.locator(".region")).to_have_count(1)
    await swipe(page, await site.point(0.2, 0.2), await site.point(0.4, 0.3))
    await expect(page.locator(".region")).to_have_count(2)
    assert await violations(page) == []
    _, region = (await site.save())["cover"]
    assert region == pytest.approx([0.2, 0.2, 0.2, 0.1], abs=0.01)
    await site.approves_without_number()


async def test_review_says_that_an_original_lacks_the_cover(site: Site) -> None:
    await site.upload(preset="avatar")
    await site.open("review", OPERATOR)
    await site.page.get_by_role("button", name="Show the picture").click()
    await site.page.keyboard.press("c")
    await site.until_dialog_is_ready()
    await site.drag((0.45, 0.6), (1.01, 0.85))
    await site.save()
    await expect(site.page.get_by_text("the original, without its cover")).to_be_visible()
    rendition = site.page.get_by_alt_text("A covered rendition")
    await expect(rendition).to_have_js_property("naturalWidth", 200)
    await expect(site.page.get_by_text("This is the covered picture.")).to_have_count(0)

    await site.change("", "PATCH", edit={"rotate": 180})
    await site.page.reload()
    await site.page.get_by_role("button", name="Show the picture").click()
    await site.page.keyboard.press("c")
    await expect(site.dialog).to_contain_text("you cannot cover it here")


async def test_edited_photo_is_covered_where_the_user_drags_and_is_uncovered(site: Site) -> None:
    await site.upload()
    await site.change("", "PATCH", edit={"flip": True, "rotate": 90, "crop": [0, 0, 1, 0.5]})
    await site.open_dialog()
    await expect(site.dialog.locator("img")).to_have_js_property("naturalHeight", 300)
    await site.drag((0.6, 0.6), (0.9, 0.9))
    await site.button("Undo").click()
    await site.button("Zoom in (+)").click()
    await site.button("Drag to move the picture").click()
    await site.drag((0.4, 0.4), (0.6, 0.6))
    await site.button("Drag to move the picture").click()
    await site.drag((0.3, 0.4), (0.1, 0.2))
    await site.drag((0.2, 0.3), (0.3, 0.3))  # moves the region
    await site.change("", "PATCH", alt_text="another revision with the same picture")
    (region,) = (await site.save())["cover"]
    assert region == pytest.approx([0.2, 0.2, 0.2, 0.2], abs=0.01)

    await site.page.locator("[data-name=cover]").click()
    await site.button("Uncover").click()
    await site.page.locator("dialog.ask").get_by_role("button", name="Uncover").click()
    await expect(site.dialog).to_have_count(0)
    assert (await site.finished())["cover"] is None


async def test_owner_meets_the_limit_and_a_changed_picture(site: Site) -> None:
    owner = await site.api.token("ada")
    await site.upload(owner="ada")
    await site.change("/cover", "POST", regions=[[n / 50, 0, 0.01, 0.1] for n in range(49)])
    await site.open_dialog(owner.secret)
    await expect(site.button("Uncover")).to_have_count(0)
    await site.drag((0.1, 0.5), (0.2, 0.6))
    await site.drag((0.5, 0.5), (0.6, 0.6))
    await expect(site.dialog).to_contain_text("at most 50 covered regions")
    await expect(site.page.locator(".region")).to_have_count(1)

    await site.change("", "PATCH", edit={"rotate": 180})
    await site.button("Cover").click()
    await expect(site.dialog.get_by_role("alert")).to_contain_text("the photo has changed")
    assert len((await site.finished())["cover"]) == 49
