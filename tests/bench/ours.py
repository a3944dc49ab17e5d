"""Run and measure this project's own roles, separate and fused."""

import asyncio
import statistics
import time
from collections.abc import AsyncIterator, Iterable, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

import aiohttp

from bench.processes import Role, running
from bench.turns import WORKERS, Workers, database_url, open_database
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.mongo.photos import MongoPhotos

WAYS: Final[Mapping[str, Sequence[str]]] = {
    "separate": PIPELINE * WORKERS,
    "fused": ("workers",) * WORKERS,
}
"""The role of each process: a single stage, or all stages."""

LANES: Final = 8  # concurrent uploads
WITHOUT_MODELS: Final = '[default]\ngate = "off"\ndetect.detectors = []\n'
OUTCOME_WITHIN_S: Final = 120
BROWSER: Final = {"Accept": "image/avif,image/webp,image/apng,image/svg+xml,image/*,*/*;q=0.8"}


@dataclass(frozen=True, slots=True, kw_only=True)
class Pipeline:
    """The running API and workers."""

    api: Role
    workers: Workers


def in_space(servers: EmbeddedServers, folder: Path, name: str) -> dict[str, str]:
    """Return settings with queues, database and storage for the pipeline *name* alone."""
    (folder / name).mkdir()
    presets = folder / name / "presets.toml"
    presets.write_text(WITHOUT_MODELS, encoding="utf-8")
    return {
        "PHOTO_AMQP_URL": servers.amqp_url,
        "PHOTO_MONGO_URL": database_url(servers, name),
        "PHOTO_STORAGE_URL": (folder / name / "photos").as_uri(),
        "PHOTO_TOPOLOGY_PREFIX": f"{name}.",
        "PHOTO_PRESETS_FILE": str(presets),
    }


async def create_indexes(environment: Mapping[str, str]) -> None:
    """Create the indexes that each photo updates or queries, as ``reconcile`` would."""
    async with client.open_database(environment["PHOTO_MONGO_URL"]) as database:
        await MongoPhotos(database).ensure_indexes()
        await MongoBlocklist(database).ensure_indexes()


@asynccontextmanager
async def pipeline(
    roles: Sequence[str],
    environment: Mapping[str, str],
    servers: EmbeddedServers,
    http: aiohttp.ClientSession,
) -> AsyncIterator[Pipeline]:
    """Run an API, and one process for each of *roles*."""
    database = open_database(environment["PHOTO_MONGO_URL"])
    await create_indexes(environment)
    async with AsyncExitStack() as stack:
        api = await stack.enter_async_context(running("api", environment, http))
        async with asyncio.TaskGroup() as group:
            starts = [
                group.create_task(stack.enter_async_context(running(role, environment, http)))
                for role in roles
            ]

        async def fill(photos: Sequence[Path]) -> Sequence[str]:
            lanes = asyncio.Semaphore(LANES)

            async def send(photo: Path) -> str:
                async with lanes:
                    return await upload(api, photo, http)

            ids = await asyncio.gather(*map(send, photos))
            # The API responds to an upload before it publishes the message.
            while await database["photos"].count_documents({"owed_since": {"$exists": True}}):
                await asyncio.sleep(0.01)
            return ids

        pids = [start.result().process.pid for start in starts]
        yield Pipeline(
            api=api, workers=Workers(pids=pids, fill=fill, database=database, servers=servers)
        )


async def upload(api: Role, photo: Path, http: aiohttp.ClientSession, preset: str = "") -> str:
    """Upload a photo and return its id."""
    form = aiohttp.FormData({"preset": preset} if preset else {})
    form.add_field("file", photo.read_bytes(), filename=photo.name)
    async with http.post(f"{api.url}/upload/", data=form, raise_for_status=True) as response:
        return str((await response.json())["id"])


async def outcome(api: Role, photo_id: str, http: aiohttp.ClientSession) -> Mapping[str, Any]:
    """Wait until a photo is done and return its status document; raise if it failed."""
    async with asyncio.timeout(OUTCOME_WITHIN_S):
        while True:
            async with http.get(f"{api.url}/status/{photo_id}", params={"wait": 20}) as response:
                document: Mapping[str, Any] = await response.json()
            if document["status"] == "done":
                return document
            if document["status"] == "failed":
                raise RuntimeError(f"a photo failed: {document['error']}")


async def processed(
    api: Role, photos: Iterable[Path], http: aiohttp.ClientSession, preset: str = ""
) -> list[Mapping[str, Any]]:
    """Upload *photos*, and return their status documents when all are done."""
    ids = [await upload(api, photo, http, preset) for photo in photos]
    return [await outcome(api, each, http) for each in ids]


def is_substitute(response: aiohttp.ClientResponse) -> bool:
    """Return whether the API sent a larger rendition, because no worker has made the size yet."""
    return "no-store" in response.headers["Cache-Control"]


async def fetch(url: str, http: aiohttp.ClientSession, accept: str = "*/*") -> bytes:
    """Return the picture at *url*; ask again while the API sends a substitute."""
    async with asyncio.timeout(OUTCOME_WITHIN_S):
        while True:
            async with http.get(url, headers={"Accept": accept}, raise_for_status=True) as response:
                if not is_substitute(response):
                    return await response.read()


async def latency(
    photos: Sequence[Path], api: Role, http: aiohttp.ClientSession
) -> dict[str, float]:
    """Return the mean milliseconds of single photos: of the upload, and from there to the outcome.

    A median would jump between the times of photos with and without a gain map.
    """
    upload_s = []
    outcome_s = []
    for photo in photos:
        begin = time.monotonic()
        photo_id = await upload(api, photo, http)
        accepted_at = datetime.now(UTC)
        upload_s.append(time.monotonic() - begin)
        document = await outcome(api, photo_id, http)
        finished_at = datetime.fromisoformat(document["finished_at"])
        outcome_s.append((finished_at - accepted_at).total_seconds())
    return {
        "upload_ms": statistics.mean(upload_s) * 1000,
        "outcome_ms": statistics.mean(outcome_s) * 1000,
    }
