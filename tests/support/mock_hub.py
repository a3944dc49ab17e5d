"""A stand-in for Hugging Face on 127.0.0.1, which may refuse, stall, trickle or disconnect."""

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

from photo_pipeline.detectors.inference.hub_models import HubModel
from photo_pipeline.detectors.models import FACE_MODEL, LABEL_MODEL
from support.face_model import hub_face_file

CHUNK_INTERVAL_S: Final = 0.05

Fault = Literal["429", "no response", "no body", "trickle", "no ranges", "cut", "subset", "reset"]


def hub_path(model: HubModel) -> str:
    return f"/{model.repository}/resolve/{model.revision}/{model.file}"


LABELS, FACES = hub_path(LABEL_MODEL), hub_path(FACE_MODEL)


@dataclass
class MockHub:
    """Serve *files* by path, *chunk_bytes* at a time; ``released`` ends a stall.

    With the fault ``cut``, each connection ends after one chunk. With ``subset``, each response is
    complete, but has only one chunk. ``reset`` closes one connection without a response.
    """

    files: dict[str, bytes] = field(repr=False)  # asyncio formats the objects of tasks
    fault: Fault | None = None
    chunk_bytes: int = 2**30
    reset_s: int = 3600  # when the rate limit of the fault ``429`` ends
    url: str = ""
    requested: set[str] = field(default_factory=set)
    ranges: list[str] = field(default_factory=list)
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
        self.requested.add(request.path)
        if self.fault == "429":
            limit = {"RateLimit": f'"resolvers";r=0;t={self.reset_s}'}
            return web.Response(status=429, headers=limit)
        if self.fault == "reset" and request.transport:
            self.fault = None
            request.transport.abort()
            return web.Response()
        if self.fault == "no response":
            await self.released.wait()
        if (data := self.files.get(request.path)) is None:
            return web.Response(status=404)
        etag, commit = f'"{hashlib.sha256(data).hexdigest()}"', request.match_info["revision"]
        response = web.StreamResponse(headers={"ETag": etag, "X-Repo-Commit": commit})
        self.ranges.append(request.headers.get("Range", ""))
        if self.ranges[-1] and self.fault != "no ranges":
            response.set_status(206)
            data = data[request.http_range][: self.chunk_bytes if self.fault == "subset" else None]
        response.content_length = len(data)
        if request.method == "HEAD":
            return response
        with suppress(ConnectionError):  # the client has given up
            await response.prepare(request)
            if self.fault == "cut" and len(data) > self.chunk_bytes and request.transport:
                await response.write(data[: self.chunk_bytes])
                request.transport.close()
            else:
                await self._send(response, data)
        return response

    async def _send(self, response: web.StreamResponse, data: bytes) -> None:
        if self.fault == "no body":
            await self.released.wait()
        size = 100 if self.fault == "trickle" else self.chunk_bytes
        for start in range(0, len(data), size):
            await response.write(data[start : start + size])
            await asyncio.sleep(CHUNK_INTERVAL_S)


@asynccontextmanager
async def mock_hub(fault: Fault | None = None) -> AsyncIterator[MockHub]:
    """Run a hub that has the models of labels and faces."""
    model = LABEL_MODEL
    path = await asyncio.to_thread(
        hf_hub_download, model.repository, model.file, revision=model.revision
    )
    files = {LABELS: await asyncio.to_thread(Path(path).read_bytes), FACES: hub_face_file()}
    hub = MockHub(files, fault)
    app = web.Application()
    app.router.add_get("/{owner}/{name}/resolve/{revision}/{file:.+}", hub.handle)
    async with TestServer(app, host="127.0.0.1") as server:
        hub.url = str(server.make_url("")).rstrip("/")
        try:
            yield hub
        finally:
            hub.released.set()
