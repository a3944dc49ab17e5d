"""A web server from which photos are imported."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

from aiohttp import hdrs, web
from aiohttp.test_utils import TestServer

from support.fake_service import PICTURE


class OldSite:
    """A web server with photos, and other typical responses."""

    def __init__(self) -> None:
        self.requests: list[web.Request] = []
        self.elsewhere = ""
        self.location = ""
        self.headers: dict[str, str] = {}
        self.now_s = 0.0  # simulated
        self.limited_until_s = 0.0

    async def respond(self, request: web.Request) -> web.Response:
        again = any(each.path == request.path for each in self.requests)
        self.requests.append(request)
        if (left_s := self.limited_until_s - self.now_s) > 0:
            return web.Response(status=429, headers={hdrs.RETRY_AFTER: f"{left_s:.0f}"})
        if request.path.endswith("/redirect"):
            return web.Response(status=302, headers={hdrs.LOCATION: self.location})
        if request.path == "/moved.jpg":
            raise web.HTTPFound(f"{self.elsewhere}/photo?id=1")
        busy = {"status": 503, "headers": {hdrs.RETRY_AFTER: "0"}}
        name = "attachment; filename*=UTF-8''K%C3%BCche.jpg"
        responses: dict[str, dict[str, Any]] = {
            "/gone.jpg": {"status": 404},
            "/page.jpg": {"text": "<html>", "content_type": "text/html"},
            "/nothing.jpg": {},
            "/large.jpg": {"body": bytes(2000)},
            "/busy.jpg": {"body": PICTURE} if again else busy,
            "/named": {"body": PICTURE, "headers": {hdrs.CONTENT_DISPOSITION: name}},
        }
        return web.Response(
            **responses.get(request.path, {"body": PICTURE, "headers": self.headers})
        )


@asynccontextmanager
async def old_site() -> AsyncIterator[tuple[OldSite, str]]:
    site, app = OldSite(), web.Application()
    app.router.add_get("/{path:.*}", site.respond)
    async with TestServer(app) as server:
        yield site, str(server.make_url("")).rstrip("/")
