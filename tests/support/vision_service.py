"""A mock of an OpenAI-compatible vision service on the loopback network."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Any, Final

from aiohttp import web
from aiohttp.test_utils import TestServer

KEY: Final = "your-key"


def completion(answer: object) -> str:
    """Return the body of a response with this answer of the model."""
    return json.dumps({"choices": [{"message": {"role": "assistant", "content": answer}}]})


@dataclass(slots=True, kw_only=True)
class VisionService:
    """The next response of the mock, and the bodies of the requests that it has received."""

    url: str = ""
    key: str = KEY
    status: int = 200
    headers: dict[str, str] = field(default_factory=dict)
    body: str = completion(" Yes.")
    hangs: bool = False
    requests: list[Any] = field(default_factory=list)

    async def respond(self, request: web.Request) -> web.Response:
        self.requests.append(await request.json())
        authorization = request.headers["Authorization"]
        if authorization != f"Bearer {self.key}":
            return web.Response(status=401, text=f"Incorrect API key: {authorization}")
        # Large providers refuse these two.
        if request.headers["User-Agent"].startswith("Python-urllib"):
            return web.Response(status=403)
        if "temperature" in await request.json():
            return web.Response(status=400)
        if self.hangs:
            await asyncio.Event().wait()  # until the client disconnects
        return web.Response(status=self.status, headers=self.headers, text=self.body)


@asynccontextmanager
async def serving_vision() -> AsyncIterator[VisionService]:
    """Run the mock on a free port."""
    service = VisionService()
    app = web.Application()
    app.router.add_post("/v1/chat/completions", service.respond)
    async with TestServer(app, host="127.0.0.1") as server:
        service.url = str(server.make_url("/v1"))
        yield service
