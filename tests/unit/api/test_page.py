"""How the page for people is served."""

import gzip
import re

from aiohttp import web
from aiohttp.test_utils import TestClient
from pytest_aiohttp import AiohttpClient

from photo_pipeline.api.endpoints import web_ui as page
from photo_pipeline.api.serving.routes import routes
from support.api import partial_app

HTML = {"Accept": "text/html,application/xhtml+xml,*/*;q=0.8"}
MAX_FILES = 3  # script, style and icon: each further one is another request before the page works
LARGEST_PAGE = 130_000
"""Bytes of all files, compressed, so that the page opens quickly on a slow line."""


async def _client(aiohttp_client: AiohttpClient) -> TestClient[web.Request, web.Application]:
    app = partial_app(picture_links=None)
    app.add_routes(routes([page.get_page, page.get_page_file]))
    return await aiohttp_client(app)


async def test_browsers_get_the_page_and_programs_the_documentation(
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
        answer = await client.get(f"/{path}", headers={"Accept-Encoding": "gzip"})
        assert answer.status == 200, path
        assert answer.headers["Cache-Control"].endswith("immutable")
        total += len(gzip.compress(await answer.read()))
    assert total < LARGEST_PAGE


async def test_a_file_of_another_version_is_not_kept(aiohttp_client: AiohttpClient) -> None:
    client = await _client(aiohttp_client)
    old = await client.get("/page/0123/app.js")
    assert (old.status, old.headers["Cache-Control"]) == (200, "no-cache")
    for missing in ("index.html", "unknown.js", "../../settings.py", "%2e%2e/docs/init.js"):
        assert (await client.get(f"/page/0123/{missing}")).status == 404
