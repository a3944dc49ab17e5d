"""The documentation page in a real browser."""

from collections.abc import AsyncIterator
from urllib.parse import urlsplit

import pytest
from aiohttp import BodyPartReader, web
from playwright.async_api import Page, expect

from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import ACCESS, AccessControl
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.api.server.routes import routes
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from photo_pipeline.runtime.urls.public_url import PublicUrl
from support.browser import Seen, intercept, show_only
from support.fakes.stores import FakeSessions
from support.servers.processes import Fleet

KEYS = f"page read {'0' * 64}"
PIXEL = bytes.fromhex(
    "89504e470d0a1a0a0000000d49484452000000010000000108000000003a7e9b55"
    "0000000a49444154789c636000000002000148afa4710000000049454e44ae426082"
)
"""A grey PNG of one pixel."""
RENDER_TIMEOUT_MS = 180_000
"""Swagger UI renders all operations at once, which takes long beside other tests."""


@pytest.fixture
def parts() -> dict[str, bytes]:
    """The parts of the last upload, by name."""
    return {}


@pytest.fixture
async def url(parts: dict[str, bytes]) -> AsyncIterator[str]:
    async def note(request: web.Request) -> web.Response:
        async for part in await request.multipart():
            assert isinstance(part, BodyPartReader)
            parts[part.name or ""] = bytes(await part.read())
        return web.json_response({"id": "1"}, status=202)

    app = web.Application()
    app[ACCESS] = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    app[PUBLIC_URL] = PublicUrl()
    app.add_routes(
        r for r in routes(all_endpoints()) if r.path.startswith(("/docs", "/openapi.json"))
    )
    app.router.add_post("/upload/", note)
    runner = web.AppRunner(app, access_log=None)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    yield f"http://127.0.0.1:{runner.addresses[0][1]}"
    await runner.cleanup()


async def _open(page: Page, url: str) -> None:
    """Open the documentation page, and wait until it shows the upload."""
    response = await page.goto(url)
    assert response is not None
    assert "script-src 'self';" in response.headers["content-security-policy"]
    upload = page.locator(".opblock-post", has_text="/upload/")
    method = upload.locator(".opblock-summary-method")
    await expect(method).to_have_text("POST", timeout=RENDER_TIMEOUT_MS)
    await expect(upload.locator(".opblock-summary-path")).to_have_text("/upload/")


async def test_shows_every_operation_and_contacts_no_other_host(
    url: str, page: Page, seen: Seen
) -> None:
    await _open(page, url + "/docs")
    contract = await (await page.request.get(f"{url}/openapi.json")).json()
    paths = (*contract["paths"].values(), *contract["webhooks"].values())
    operations = [path[method] for path in paths for method in path]
    assert len(operations) > 30
    await expect(page.locator(".opblock")).to_have_count(len(operations))
    assert seen == Seen(hosts={urlsplit(url).netloc})


async def test_works_with_a_trailing_slash(url: str, page: Page, seen: Seen) -> None:
    await show_only(page, "/upload/")
    await _open(page, url + "/docs/")
    assert seen == Seen(hosts={urlsplit(url).netloc})


async def test_try_it_out_sends_an_upload(
    url: str, page: Page, seen: Seen, parts: dict[str, bytes]
) -> None:
    await show_only(page, "/upload/")
    await page.goto(url + "/docs")
    upload = page.locator(".opblock-post", has_text="/upload/")
    await upload.locator(".opblock-summary-control").click()
    chooser = upload.locator("input[type=file]")
    await expect(chooser).to_have_count(0)
    await upload.get_by_role("button", name="Try it out").click()
    await expect(chooser).to_be_visible()
    await chooser.set_input_files({"name": "a.png", "mimeType": "image/png", "buffer": PIXEL})
    await upload.get_by_role("button", name="Execute").click()
    response = upload.locator(".live-responses-table tbody .response-col_status")
    await expect(response).to_contain_text("202")
    # The form's prefilled values must be equivalent to empty ones.
    assert parts.pop("file") == PIXEL
    filled = {name: value for name, value in parts.items() if value}
    switches = {"private": b"false", "background": b"false"}
    assert filled == {"metadata": b"{}", "sidecar": b"{}", **switches}
    assert seen.complaints == []


async def test_shows_a_picture_that_was_fetched(url: str, page: Page, seen: Seen) -> None:
    await intercept(
        page,
        "**/photos/*/original",
        lambda route: route.fulfill(body=PIXEL, content_type="image/png"),
    )
    await show_only(page, "/photos/{id}/original")
    await page.goto(url + "/docs")
    original = page.locator(".opblock-get", has_text="/photos/{id}/original")
    await original.locator(".opblock-summary-control").click()
    await original.get_by_role("button", name="Try it out").click()
    await original.get_by_role("button", name="Execute").click()
    picture = original.locator(".live-responses-table img")
    await expect(picture).to_have_js_property("naturalWidth", 1)
    assert seen.complaints == []


async def test_authorize_sends_the_key(fleet: Fleet, page: Page) -> None:
    key = make_key()
    environment = {"PHOTO_API_KEYS": key_line("page", [Scope.READ], key)}
    api = await fleet.start_api(environment=environment)
    await show_only(page, "/photos")
    await page.goto(f"{api.url}/docs")
    listing = page.locator("#operations-photos-listPhotos")
    await listing.locator(".opblock-summary-control").click()
    await listing.get_by_role("button", name="Try it out").click()
    response = listing.locator(".live-responses-table tbody .response-col_status")
    await listing.get_by_role("button", name="Execute").click()
    await expect(response).to_contain_text("401")
    await page.locator(".auth-wrapper .btn.authorize").click()
    dialog = page.locator(".dialog-ux")
    await dialog.get_by_label("auth-bearer-value").fill(key)
    await dialog.get_by_role("button", name="Apply credentials").first.click()
    await dialog.get_by_role("button", name="Close").first.click()
    await listing.get_by_role("button", name="Execute").click()
    await expect(response).to_contain_text("200")
