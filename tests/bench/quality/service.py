"""Run a service that blurs, and get the copies that it publishes."""

import io
import os
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any, Final, NamedTuple

import aiohttp
from PIL import Image

from bench import ours
from bench.processes import SOURCE, Role
from photo_pipeline.embedded.servers import EmbeddedServers

MODEL_SETTINGS: Final = ("PHOTO_UNSAFE_MODEL", "PHOTO_MODELS_DIR", "PHOTO_UNDERSTANDING")


class Published(NamedTuple):
    """A photo's only public picture, and ``detection`` of its status document."""

    picture: Image.Image
    detection: Mapping[str, Any]


class Service(NamedTuple):
    """The API, and the process id of the worker that runs ``detect``."""

    api: Role
    detect_pid: int
    http: aiohttp.ClientSession

    async def publish(self, file: Path, preset: str) -> Published:
        (document,) = await ours.processed(self.api, [file], self.http, preset)
        (copy,) = document["renditions"]
        data = await ours.fetch(self.api.url + copy["url"], self.http)
        return Published(Image.open(io.BytesIO(data)), document["detection"])


@asynccontextmanager
async def blurring_service(
    servers: EmbeddedServers, folder: Path, presets: str, source: Path = SOURCE
) -> AsyncIterator[Service]:
    """Run the package in *source* with *presets*. *folder* must be new, and names its queues."""
    environment = ours.in_space(servers, folder.parent, folder.name)
    environment |= {"PHOTO_CONCURRENCY": "1", "PYTHONPATH": str(source)}
    environment |= {name: os.environ[name] for name in MODEL_SETTINGS if name in os.environ}
    Path(environment["PHOTO_PRESETS_FILE"]).write_text(presets)
    async with (
        aiohttp.ClientSession() as http,
        ours.pipeline(["resize", "detect"], environment, servers, http) as pipeline,
    ):
        _, detect_pid = pipeline.workers.pids
        yield Service(pipeline.api, detect_pid, http)
