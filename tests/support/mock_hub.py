"""A stand-in for Hugging Face on 127.0.0.1, which may refuse, stall or trickle."""

import asyncio
import hashlib
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, Literal

from aiohttp import web
from aiohttp.test_utils import TestServer
from huggingface_hub import hf_hub_download

from photo_pipeline.detectors.models import LABEL_MODEL

CHUNK_INTERVAL_S: Final = 0.05

Fault = Literal["429", "no response", "no body", "trickle"]


@dataclass
class MockHub:
    """Serve *data* as every file, *chunk_bytes* at a time; ``released`` ends a stall."""

    data: bytes
    fault: Fault | None = None
    chunk_bytes: int = 2**30
    url: str = ""
    released: asyncio.Event = field(default_factory=asyncio.Event)

    def environment(self, folder: Path) -> dict[str, str]:
        """Return the variables for a process that uses this hub, with empty caches in *folder*."""
        return {
            "HF_ENDPOINT": self.url,
            "HF_HUB_OFFLINE": "0",
            "HF_HUB_DOWNLOAD_TIMEOUT": "10",
            "HF_HOME": str(folder / "huggingface"),
            "HF_HUB_CACHE": str(folder / "huggingface/hub"),
            "XDG_CACHE_HOME": str(folder / "cache"),
            "no_proxy": "127.0.0.1",
        }

    async def handle(self, request: web.Request) -> web.StreamResponse:
        if self.fault == "429":
            limit = {"Retry-After": "240", "RateLimit": '"resolvers";r=0;t=240'}
            return web.Response(status=429, headers=limit)
        if self.fault == "no response":
            await self.released.wait()
        etag = f'"{hashlib.sha256(self.data).hexdigest()}"'
        response = web.StreamResponse(headers={"ETag": etag, "X-Repo-Commit": LABEL_MODEL.revision})
        response.content_length = len(self.data)
        with suppress(ConnectionError):  # the client has given up
            await response.prepare(request)
            if request.method == "GET":
                await self._send(response)
        return response

    async def _send(self, response: web.StreamResponse) -> None:
        if self.fault == "no body":
            await self.released.wait()
        size = 100 if self.fault == "trickle" else self.chunk_bytes
        for start in range(0, len(self.data), size):
            await response.write(self.data[start : start + size])
            await asyncio.sleep(CHUNK_INTERVAL_S)


@asynccontextmanager
async def mock_hub(fault: Fault | None = None) -> AsyncIterator[MockHub]:
    """Run a hub that has the model of labels."""
    model = LABEL_MODEL
    path = await asyncio.to_thread(
        hf_hub_download, model.repository, model.file, revision=model.revision
    )
    hub = MockHub(await asyncio.to_thread(Path(path).read_bytes), fault)
    app = web.Application()
    app.router.add_get("/{owner}/{name}/resolve/{path:.*}", hub.handle)
    async with TestServer(app, host="127.0.0.1") as server:
        hub.url = str(server.make_url("")).rstrip("/")
        try:
            yield hub
        finally:
            hub.released.set()
