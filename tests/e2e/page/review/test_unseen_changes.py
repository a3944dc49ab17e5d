"""The web UI publishes and destroys only the picture that its user saw."""

import asyncio
import re
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from PIL import Image
from playwright.async_api import Locator, Page, Route, expect

from photo_pipeline.client import Client
from photo_pipeline.embedded.servers import EmbeddedServers
from support.browser import intercept, violations
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.pictures import save
from support.servers.processes import Fleet, new_space
from support.waiting import until

PRESETS = """\
[default]
resize.sizes = [600]
watermark = false
detect = false

[held]
gate = "hold"
resize.sizes = [600]
watermark = false
detect = { detectors = ["unsafe"], review = 0.0 }

[smaller]
gate = "hold"
resize.sizes = [300]
watermark = false
detect = { detectors = ["unsafe"], review = 0.0 }
"""
LEFT_HALF = {"crop": [0, 0, 0.5, 1]}
CHANGED = "the photo has changed in the meantime"
VIEWS = ["review", "review/several"]


def _picture(width: int = 600) -> bytes:
    """Return a picture whose right half differs from its left half."""
    image = Image.new("RGB", (width, 400), "teal")
    image.paste("red", (width // 2, 0, width, 400))
    return save(image, "JPEG")


@dataclass
class Site:
    """The API with an operator's key, one photo, and the web UI in a browser."""

    api: Caller
    page: Page
    id: str = ""

    @property
    def client(self) -> Client:
        return Client(self.api.url, self.api.secret)

    @property
    def approve(self) -> Locator:
        return self.page.locator("[data-name=approve]")

    def button(self, name: str) -> Locator:
        return self.page.get_by_role("button", name=name, exact=True)

    async def upload_cropped(self, **fields: str) -> None:
        _, accepted = await self.api.upload(_picture(), filename="a.jpg", **fields)
        self.id = accepted["id"]
        await self.client.wait(self.id)
        await self.edit(edit=LEFT_HALF)

    async def edit(self, **body: Any) -> None:
        await self.api.json(f"/photos/{self.id}", "PATCH", json=body)
        await self.client.wait(self.id)

    async def replace(self) -> None:
        await self.client.replace(self.id, _picture(500), name="a.jpg")
        await self.client.wait(self.id)

    async def status(self) -> Any:
        return await self.api.json(f"/status/{self.id}")

    async def has_verdict(self, verdict: str) -> bool:
        return bool((await self.status())["moderation"]["verdict"] == verdict)

    async def open(self, route: str, *, live: bool = True) -> None:
        """Load the web UI at *route*. Unless it is *live*, it gets no events."""
        key = {"key": self.api.secret}
        assert (await self.page.request.post(f"{self.api.url}/session", data=key)).ok
        connected = asyncio.Event()
        if live:
            self.page.once(
                "websocket", lambda ws: ws.once("framereceived", lambda _: connected.set())
            )
        else:
            await self.page.route_web_socket("**/ws*", lambda _: connected.set())
        await self.page.goto(f"{self.api.url}/#/{route}")
        await until(connected.is_set)

    async def review(self, view: str, *, live: bool = True) -> None:
        """Let a moderator look at a held photo that is cropped."""
        await self.upload_cropped(preset="held")
        await self.open(view, live=live)
        await self.approve.click()  # reveals the picture
        await expect(self.page.get_by_alt_text("a.jpg")).to_have_js_property("naturalWidth", 300)
        await self.until_approvable()

    async def shows(self, width: int) -> None:
        """Wait until Review has the latest revision, and a picture of this *width*."""
        image = self.page.get_by_alt_text("a.jpg")
        await expect(image).to_have_js_property("naturalWidth", width)
        revision = (await self.status())["revision"]
        await expect(image).to_have_attribute("src", re.compile(f"v={revision}$"))

    async def until_approvable(self) -> None:
        await expect(self.approve).to_have_attribute("aria-disabled", "false")

    async def look_again(self, view: str) -> None:
        """Follow the notice of a change."""
        await expect(self.page.locator(".changed")).to_be_visible()
        if view == "review/several":
            await expect(self.page.locator(".seen")).to_have_count(1)
            await expect(self.approve).to_have_attribute("aria-disabled", "true")
            await self.button("Set aside a.jpg").click()
        await self.until_approvable()

    async def press(self, key: str) -> int:
        """Press *key*, and return the status of the verdict that it sends."""
        async with self.page.expect_response(f"**/review/{self.id}") as sent:
            await self.page.keyboard.press(key)
        return (await sent.value).status


def _settings(folder: Path) -> dict[str, str]:
    (presets := folder / "presets.toml").write_text(PRESETS)
    return {"PHOTO_API_KEYS": KEYS, "PHOTO_PRESETS_FILE": str(presets)}


@pytest.fixture(scope="module")
async def operator(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Caller]:
    folder = tmp_path_factory.mktemp("unseen")
    async with Fleet(new_space(servers, folder)) as fleet, http_session() as http:
        api = await fleet.start_api("api,resize,detect", environment=_settings(folder))
        yield Caller(http, api.url, OPERATOR)


@pytest.fixture
async def site(operator: Caller, page: Page) -> AsyncIterator[Site]:
    site = Site(operator, page)
    yield site
    await site.client.delete(site.id)


@pytest.mark.parametrize("view", VIEWS)
async def test_review_shows_each_new_picture_before_its_approval(site: Site, view: str) -> None:
    await site.review(view)
    await site.edit(edit=None)
    await site.shows(600)
    assert await violations(site.page) == []
    await site.look_again(view)

    await site.replace()
    await site.shows(500)
    await site.look_again(view)

    await site.client.reprocess(site.id, preset="smaller")
    await site.client.wait(site.id)
    await site.shows(300)
    await site.look_again(view)
    assert await site.press("a") == 200
    assert await site.has_verdict("approved")


@pytest.mark.parametrize("view", VIEWS)
async def test_nothing_is_approved_while_the_new_picture_loads(site: Site, view: str) -> None:
    await site.review(view)
    may_load = asyncio.Event()

    async def delay(route: Route) -> None:
        await may_load.wait()
        await route.continue_()

    await intercept(site.page, f"**/review/{site.id}/*", delay)
    await site.edit(edit=None)
    await site.shows(0)
    if view == "review/several":
        await site.button("Set aside a.jpg").click()
    await expect(site.approve).to_have_attribute("aria-disabled", "true")
    await site.page.keyboard.press("a")
    await site.shows(0)
    may_load.set()
    await site.shows(600)
    assert await site.has_verdict("review")


@pytest.mark.long
@pytest.mark.parametrize("view", VIEWS)
async def test_nothing_is_approved_before_the_run_has_made_the_picture(
    fleet: Fleet, page: Page, tmp_path: Path, view: str
) -> None:
    settings = _settings(tmp_path)
    api = await fleet.start_api("api,detect", environment=settings)
    worker = await fleet.start("resize", environment=settings)
    async with http_session() as http:
        site = Site(Caller(http, api.url, OPERATOR), page)
        await site.review(view)
        assert await worker.terminate() == 0
        await site.api.json(f"/photos/{site.id}", "PATCH", json={"edit": None})
        await site.shows(600)  # the original
        await site.look_again(view)
        assert await site.press("a") == 409

        await fleet.start("resize", environment=settings)
        await site.client.wait(site.id)
        await site.shows(600)
        assert await site.has_verdict("review")


async def test_undone_rejection_does_not_cover_an_unseen_edit(site: Site, page: Page) -> None:
    await site.review("review", live=False)
    await site.edit(edit=None)
    await page.keyboard.press("r")
    assert await site.press("1") == 200  # an edit does not stop a rejection
    await expect(page.get_by_role("heading", name="No photos to review")).to_be_visible()
    await intercept(page, "**/review?*", lambda _: None)  # Review does not learn of the edit
    assert await site.press("z") == 200
    await site.until_approvable()
    assert await site.press("a") == 412
    assert await site.has_verdict("review")


async def test_undo_of_a_rejection_does_not_publish_a_later_edit(site: Site, page: Page) -> None:
    await site.upload_cropped()
    await site.api.json(f"/review/{site.id}", "POST", json={"verdict": "reject"})
    await site.open(f"review/decisions?id={site.id}")
    undo = site.button("Undo the decision on a.jpg")
    await expect(undo).to_be_visible()
    await site.edit(edit=None)
    await undo.click()
    await expect(page.locator("#toast")).to_contain_text(CHANGED)
    assert await site.has_verdict("rejected")


async def test_editor_does_not_undo_an_unseen_crop(site: Site, page: Page) -> None:
    await site.upload_cropped()
    await site.open(f"photos/{site.id}")
    await site.button("Edit").click()
    await site.button("Flip").click()
    narrower = {"crop": [0, 0, 0.25, 1]}
    await site.edit(edit=narrower)
    await site.button("Save").click()
    await expect(page.locator(".refusal")).to_contain_text(CHANGED)
    assert (await site.status())["edit"] == narrower


async def test_replacement_does_not_destroy_an_unseen_file(site: Site, page: Page) -> None:
    await site.upload_cropped()
    await site.open(f"photos/{site.id}")
    async with page.expect_file_chooser() as chooser:
        await site.button("Replace").click()
    file = {"name": "b.jpg", "mimeType": "image/jpeg", "buffer": _picture(700)}
    await (await chooser.value).set_files(file)
    await site.replace()
    await page.get_by_role("dialog").get_by_role("button", name="Replace").click()
    await expect(page.locator("#toast")).to_contain_text(CHANGED)
    assert (await site.status())["width"] == 500


async def test_only_the_seen_picture_is_published(site: Site, page: Page) -> None:
    await site.upload_cropped(private="true")
    await site.open("photos")
    await page.get_by_role("link", name="a.jpg").focus()

    async def publish_after(**change: Any) -> None:
        await page.keyboard.press("v")
        await expect(site.button("Publish")).to_be_visible()
        await site.edit(**change)
        await site.button("Publish").click()

    await publish_after(edit=None)
    await expect(page.locator("#toast")).to_contain_text(CHANGED)
    assert (await site.status())["private"]
    await publish_after(caption="The picture stays the same.")
    await expect(page.locator("#toast")).to_contain_text("1 photo is public.")
    assert not (await site.status())["private"]
