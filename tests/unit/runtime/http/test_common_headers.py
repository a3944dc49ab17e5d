"""Headers that every response gets."""

import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.runtime.http.middleware import set_common_headers


@pytest.mark.parametrize(
    ("own", "sent"),
    [
        ({}, "private, no-store"),
        ({"Cache-Control": "no-cache"}, "private, no-cache"),
        ({"Cache-Control": "public, max-age=60"}, "private, no-store"),
    ],
)
async def test_response_without_a_policy_is_private(own: dict[str, str], sent: str) -> None:
    async def handler(_: web.Request) -> web.Response:
        return web.Response(headers=own)

    app = web.Application()
    app.router.add_get("/", handler)
    app.on_response_prepare.append(set_common_headers)
    async with TestClient(TestServer(app)) as client, client.get("/") as response:
        assert response.headers.getall("Cache-Control") == [sent]
