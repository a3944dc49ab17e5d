"""A purge API on this machine, with Cloudflare's limits."""

import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

from aiohttp import web
from aiohttp.test_utils import TestServer

MAX_TAGS = 100


@dataclass
class PurgeApi:
    """Accepts a request for each token in its bucket; the defaults are those of the free plan."""

    url: str = ""
    tokens: float = 25
    tokens_per_s: float = 5 / 60
    down: bool = False
    accepted: list[list[str]] = field(default_factory=list)
    refused: int = 0
    _filled_at: float = field(default_factory=time.monotonic)

    @property
    def purged(self) -> set[str]:
        return {tag for tags in self.accepted for tag in tags}

    async def handle(self, request: web.Request) -> web.Response:
        tags, now = (await request.json())["tags"], time.monotonic()
        self.tokens = min(25, self.tokens + (now - self._filled_at) * self.tokens_per_s)
        self._filled_at = now
        if len(tags) > MAX_TAGS:
            return web.Response(status=400)
        if self.down or self.tokens < 1:
            self.refused += 1
            return web.Response(status=500 if self.down else 429)
        self.tokens -= 1
        self.accepted.append(tags)
        return web.json_response({"success": True})


@asynccontextmanager
async def purge_api() -> AsyncIterator[PurgeApi]:
    api, app = PurgeApi(), web.Application()
    app.router.add_post("/purge", api.handle)
    async with TestServer(app, host="127.0.0.1") as server:
        api.url = str(server.make_url("/purge"))
        yield api
