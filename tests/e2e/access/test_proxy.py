"""Behind a real nginx with the lines of docs/operations/proxy.md: below a path, over TLS."""

import io
import json
import re
import ssl
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

import aiohttp
import pytest
from PIL import Image
from playwright.async_api import Browser, Page, expect

from support.browser import show_only, watch
from support.owners import Caller
from support.paths import ROOT, SAMPLES
from support.servers.nginx import running_nginx
from support.servers.ports import own_ports
from support.servers.processes import Fleet, RoleProcess
from support.tus import TusClient

PAGE = (ROOT / "docs" / "operations/proxy.md").read_text()
LOCATION, ZONES, LIMITS = re.findall(r"```nginx\n(.*?)```", PAGE, flags=re.DOTALL)
BACK_END = "http://127.0.0.1:8000"
MEGABYTE = 1_000_000


@dataclass(frozen=True, slots=True)
class Site:
    """The API at its public URL."""

    url: str
    api: RoleProcess


def _location(api: RoleProcess, *, slash: str = "") -> str:
    """Return the documented lines for *api*; a *slash* after its URL removes the path."""
    assert BACK_END in LOCATION
    return LOCATION.replace(BACK_END, api.url + slash).replace("}", f"{LIMITS}}}")


@pytest.fixture(params=["", "/"], ids=["path-kept", "path-removed"])
async def site(request: pytest.FixtureRequest, fleet: Fleet, tmp_path: Path) -> AsyncIterator[Site]:
    port = next(own_ports())
    url = f"https://localhost:{port}/photos-api"
    api = await fleet.start_api(environment={"PHOTO_PUBLIC_URL": url})
    async with running_nginx(tmp_path / "nginx", port, _location(api, slash=request.param), ZONES):
        yield Site(url, api)


@pytest.fixture
async def page(browser: Browser) -> AsyncIterator[Page]:
    async with await browser.new_page(ignore_https_errors=True, reduced_motion="reduce") as page:
        yield page


@pytest.fixture
async def http() -> AsyncIterator[aiohttp.ClientSession]:
    trusting = ssl.create_default_context()
    trusting.check_hostname = False
    trusting.verify_mode = ssl.CERT_NONE  # the certificate was made for this test
    async with aiohttp.ClientSession(connector=aiohttp.TCPConnector(ssl=trusting)) as http:
        yield http


def _large_photo() -> io.BytesIO:
    """Return a photo of more than 20 MB."""
    photo = io.BytesIO()
    with Image.open(SAMPLES / "astronaut.jpg") as image:
        image.convert("RGB").resize((3200, 2200)).save(photo, "BMP")
    assert len(photo.getvalue()) > 20 * MEGABYTE
    photo.seek(0)
    return photo


async def test_upload_is_followed_and_shown_by_the_returned_urls(
    site: Site, fleet: Fleet, http: aiohttp.ClientSession, page: Page
) -> None:
    form = aiohttp.FormData()
    form.add_field("file", _large_photo(), filename="large.bmp")
    async with http.post(f"{site.url}/upload/", data=form) as response:
        accepted = await response.json()
        assert response.status == 202, accepted
        assert response.headers["Location"] == accepted["links"]["self"]
    async with (
        http.ws_connect(accepted["links"]["stream"]) as stream,
        http.get(f"{site.url}/events/{accepted['id']}") as events,
    ):
        # The streams are open and the photo waits, so nothing may hold these back.
        snapshot = await stream.receive_json(timeout=30)
        assert snapshot["photo"]["links"] == accepted["links"]
        assert (await events.content.readuntil(b"\n\n")).count(b"snapshot") == 1
        await fleet.start("workers")
        frames = [json.loads(frame.data)["type"] async for frame in stream]
        assert frames[-1] == "photo.done"
        assert b"photo.done" in await events.read()
    async with http.get(accepted["links"]["self"]) as response:
        document = await response.json()
    await page.goto(f"{site.url}/healthz")
    for srcset in document["srcset"].values():
        shown = await page.evaluate(
            """async srcset => {
              const image = new Image();
              Object.assign(image, {sizes: "640px", srcset});
              await image.decode();
              return [image.currentSrc, image.naturalWidth];
            }""",
            srcset,
        )
        assert shown[0].startswith(f"{site.url}/photos/{document['id']}/")
        assert shown[1] > 0


async def test_interrupted_upload_resumes(site: Site, http: aiohttp.ClientSession) -> None:
    await TusClient(Caller(http, site.url)).resume_after_a_cut()


async def test_the_documentation_page_works(site: Site, page: Page) -> None:
    paths: set[str] = set()
    page.on("request", lambda request: paths.add(urlsplit(request.url).path))
    seen = watch(page)
    await show_only(page, "/presets")
    await page.goto(f"{site.url}/docs")
    presets = page.locator(".opblock", has_text="/presets")
    await presets.locator(".opblock-summary-control").click()
    await presets.get_by_role("button", name="Try it out").click()
    await presets.get_by_role("button", name="Execute").click()
    status = presets.locator(".live-responses-table tbody .response-col_status")
    await expect(status).to_contain_text("200")
    await expect(presets.locator(".request-url")).to_contain_text(f"{site.url}/presets")
    assert seen.complaints == []
    assert paths >= {"/photos-api/openapi.json", "/photos-api/presets"}
    assert all(path.startswith("/photos-api/") for path in paths)


async def test_web_ui_shows_photos(site: Site, fleet: Fleet, browser: Browser) -> None:
    """This also holds for an operator who opens it without the proxy."""
    await fleet.start("workers")
    photo_id = await fleet.upload(site.api, SAMPLES / "cat-small.jpg")
    assert (await fleet.outcome(site.api, photo_id))["status"] == "done"
    for url in (site.url, site.api.url):
        async with await browser.new_page(
            ignore_https_errors=True, reduced_motion="reduce"
        ) as page:
            seen = watch(page)
            await page.goto(url)
            assert page.url == f"{url}/"
            picture = page.locator(".tile.ready img")
            await expect(picture).to_have_js_property("complete", value=True)
            assert await picture.evaluate("image => image.naturalWidth") > 0
            assert seen.complaints == []
            assert seen.hosts == {urlsplit(url).netloc}


async def test_pages_of_the_api_may_change_photos_without_the_setting(
    fleet: Fleet, page: Page, tmp_path: Path
) -> None:
    """nginx replaces ``Host``, but the browser reports the request as same-origin."""
    port = next(own_ports())
    location = _location(await fleet.start_api()).replace("/photos-api/", "/")
    async with running_nginx(tmp_path / "nginx", port, location, ZONES):
        await page.goto(f"https://localhost:{port}/healthz")
        deletion = "fetch('/photos/nothing', {method: 'DELETE'}).then(response => response.status)"
        assert await page.evaluate(deletion) == 404
