"""How the web UI is served."""

import gzip
import re

from aiohttp import web
from aiohttp.test_utils import TestClient
from pytest_aiohttp import AiohttpClient

from photo_pipeline.api.endpoints import web_ui
from photo_pipeline.api.server.routes import routes
from support.api import partial_app

HTML = {"Accept": "text/html,application/xhtml+xml,*/*;q=0.8"}
MAX_FILES = 3  # script, style and icon: each further one is another request before the page works
MAX_PAGE_BYTES = 180_000
"""Bytes of all files, compressed, so that the page opens quickly on a slow line."""


async def _client(aiohttp_client: AiohttpClient) -> TestClient[web.Request, web.Application]:
    app = partial_app(picture_links=None)
    app.add_routes(routes([web_ui.get_page, web_ui.get_page_file]))
    return await aiohttp_client(app)


async def test_browsers_get_the_web_ui_and_other_clients_the_documentation(
    aiohttp_client: AiohttpClient,
) -> None:
    client = await _client(aiohttp_client)
    page = await client.get("/", headers=HTML)
    assert page.content_type == "text/html"
    policy = page.headers["Content-Security-Policy"]
    assert "img-src 'self' blob: data:;" in policy
    assert "unsafe" not in policy
    again = await client.get("/", headers=HTML | {"If-None-Match": page.headers["ETag"]})
    assert again.status == 304
    program = await client.get("/", allow_redirects=False)
    assert (program.status, program.headers["Location"]) == (302, "/docs")
    assert "Accept" in program.headers["Vary"]


async def test_files_are_few_small_and_cached_forever(aiohttp_client: AiohttpClient) -> None:
    client = await _client(aiohttp_client)
    page = await (await client.get("/", headers=HTML)).text()
    assert not re.search(r'(?:href|src)="(?:/|https?:)', page)
    paths = re.findall(r'(?:href|src)="(page/[^"]+)"', page)
    assert len(paths) == MAX_FILES
    total = 0
    for path in paths:
        response = await client.get(f"/{path}", headers={"Accept-Encoding": "gzip"})
        assert response.status == 200, path
        assert response.headers["Cache-Control"].endswith("immutable")
        total += len(gzip.compress(await response.read()))
    assert total < MAX_PAGE_BYTES


async def test_file_of_another_version_is_not_cached(aiohttp_client: AiohttpClient) -> None:
    client = await _client(aiohttp_client)
    old = await client.get("/page/0123/app.js")
    assert (old.status, old.headers["Cache-Control"]) == (200, "no-cache, max-age=0")
    for missing in ("index.html", "unknown.js", "../../settings.py", "%2e%2e/docs/init.js"):
        assert (await client.get(f"/page/0123/{missing}")).status == 404
