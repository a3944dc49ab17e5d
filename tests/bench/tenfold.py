"""Measure each kind of work with a small input, and with one ten times as large.

The costs are CPU times of the roles, the servers and the client. Files are padded JPEGs, which no
worker processes. The library has copies of one small photo, each with a random vector.
"""

import argparse
import asyncio
import statistics
import sys
from collections.abc import Awaitable, Callable, Mapping
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from functools import cache, partial
from pathlib import Path
from typing import Any, Final

import aiohttp
import numpy as np

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import ours
from bench.command import run_command
from bench.cpu_meter import CpuMeter
from bench.processes import running
from bench.servers import bench_servers
from photo_pipeline.client import Client, SyncClient
from photo_pipeline.domain.photo import new_photo_id, utc_now
from photo_pipeline.domain.rules.vectors import DIMENSIONS, MODEL
from photo_pipeline.search.vector_math import mean_vector
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photo_changes import search_fields
from support.owners import Caller
from support.servers.s3 import s3_server
from support.tus import CAT, TusClient, padded_photo

SCALES: Final = (1, 10)
MB: Final = 1_000_000
FILE_MB: Final = 3
SHOOT_PHOTOS: Final = 100
OWNER_PHOTOS: Final = 1000
JOB_PHOTOS: Final = 5
PRESET: Final = 'gate = "off"\nresize.delivery = true\ndetect.detectors = []\n'
PRESETS: Final = f"[default]\n{PRESET}[finer]\n{PRESET}resize.quality = 90\n"
SEARCHING: Final = {"PHOTO_UNDERSTANDING": "search", "PHOTO_MIN_MATCH": "-16"}

file_of = cache(lambda megabytes: padded_photo(megabytes * MB))


@dataclass(frozen=True, slots=True)
class Site:
    """Clients of one API. A method may use what an earlier one has left for the same size."""

    caller: Caller
    client: Client
    sync_client: SyncClient
    photo_ids: dict[int, str] = field(default_factory=dict)
    links: dict[int, str] = field(default_factory=dict)
    batches: dict[int, list[str]] = field(default_factory=dict)

    async def upload(self, megabytes: int) -> None:
        _, accepted = await self.caller.upload(file_of(megabytes))
        self.photo_ids[megabytes] = accepted["id"]

    async def upload_with_tus(self, megabytes: int) -> None:
        tus = TusClient(self.caller)
        file = file_of(megabytes)
        path = await tus.create(len(file))
        for offset in range(0, len(file), MB):
            response = await tus.patch(path, offset, file[offset : offset + MB])
        assert "Photo-Id" in response.headers

    async def upload_with_client(self, megabytes: int) -> None:
        await self.client.upload(file_of(megabytes))

    async def upload_with_sync_client(self, megabytes: int) -> None:
        await asyncio.to_thread(self.sync_client.upload, file_of(megabytes))

    async def download(self, megabytes: int) -> None:
        path = f"/photos/{self.photo_ids[megabytes]}/original"
        assert await self._read(path) == megabytes * MB

    async def list_photos(self, count: int) -> None:
        path = f"/photos?limit=200&owner={count}&folder=shoot"
        page = await self.caller.json(path)
        while page["next_cursor"]:
            page = await self.caller.json(f"{path}&cursor={page['next_cursor']}")

    async def list_with_client(self, count: int) -> None:
        photos = self.client.photos(owner=count, folder="shoot")
        assert len([photo async for photo in photos]) == count

    async def list_with_sync_client(self, count: int) -> None:
        photos = self.sync_client.photos(owner=count, folder="shoot")
        assert len(await asyncio.to_thread(list, photos)) == count

    async def search(self, count: int) -> None:
        owner = count * SHOOT_PHOTOS // OWNER_PHOTOS
        page = await self.caller.json(f"/photos?about=a+quiet+evening&owner={owner}&limit=10")
        assert page["items"]

    async def process(self, count: int) -> None:
        self.batches[count] = [(await self.client.upload(CAT)).id for _ in range(count)]
        for photo_id in self.batches[count]:
            assert (await self.client.wait(photo_id)).status == "done"

    async def reprocess(self, count: int) -> None:
        photos = {"ids": self.batches[count]}
        job = await self.caller.start_job("reprocess", photos, to="finer")
        assert (await self.client.wait_for_job(job["id"])).done == count

    async def create_link(self, count: int) -> None:
        share = await self.client.create_share(count, "shoot", view="guest")
        link = await self.client.create_download_link(share.id, confirm=True)
        self.links[count] = link.url

    async def fetch_link(self, count: int) -> None:
        await self._read(self.links[count])

    async def resume_link(self, count: int) -> None:
        assert await self._read(self.links[count], Range="bytes=-1000") == 1000

    async def _read(self, path: str, **headers: str) -> int:
        """Download *path*, and return the number of bytes."""
        async with self.caller.request("GET", path, headers=headers, raise_for_status=True) as body:
            return sum([len(chunk) async for chunk in body.content.iter_any()])


@dataclass(frozen=True, slots=True)
class Case:
    """Work on an input of *size* units."""

    work: Callable[[int], Awaitable[None]]
    size: int
    unit: str


def cases(library: Site, files: Site, s3: Site) -> dict[str, Case]:
    of_file = partial(Case, size=FILE_MB, unit="MB")
    of_shoot = partial(Case, size=SHOOT_PHOTOS, unit="photos")
    return {
        "Upload a form": of_file(files.upload),
        "Upload with `Client`": of_file(files.upload_with_client),
        "Upload with `SyncClient`": of_file(files.upload_with_sync_client),
        "Upload with tus, in chunks of 1 MB": of_file(files.upload_with_tus),
        "Download an original": of_file(files.download),
        "S3: upload a form": of_file(s3.upload),
        "S3: upload with tus": of_file(s3.upload_with_tus),
        "S3: download an original": of_file(s3.download),
        "List a folder as JSON": of_shoot(library.list_photos),
        "List it with `Client`": of_shoot(library.list_with_client),
        "List it with `SyncClient`": of_shoot(library.list_with_sync_client),
        "Create a share with a download link": of_shoot(library.create_link),
        "Fetch that link": of_shoot(library.fetch_link),
        "Resume it for its last bytes": of_shoot(library.resume_link),
        "Search an owner's photos by description": Case(library.search, OWNER_PHOTOS, "photos"),
        "Upload and process small photos": Case(library.process, JOB_PHOTOS, "photos"),
        "Run a `reprocess` job on them": Case(library.reprocess, JOB_PHOTOS, "photos"),
    }


async def store_copies(database: Database, example: Mapping[str, Any], scale: int) -> None:
    """Store the photos of an owner, whose name is the number of photos in the folder ``shoot``."""
    shoot_size = scale * SHOOT_PHOTOS
    photos = []
    for number in range(scale * OWNER_PHOTOS):
        folder = "shoot" if number < shoot_size else "other"
        photo = {**example, "_id": new_photo_id(), "owner": str(shoot_size), "folder": folder}
        photos.append(photo | search_fields(photo))
    noise = np.random.default_rng(scale).standard_normal((len(photos), DIMENSIONS))
    vectors = mean_vector() + noise / DIMENSIONS**0.5
    vectors /= np.linalg.norm(vectors, axis=1, keepdims=True)
    await database["photos"].insert_many(photos)
    await database["vectors"].insert_many(
        {"_id": photo["_id"], "run": 1, "at": utc_now(), "model": MODEL, "vector": row.tobytes()}
        for photo, row in zip(photos, vectors.astype("<f2"), strict=True)
    )


async def fill_library(site: Site, mongo_url: str) -> None:
    photo = await site.client.wait((await site.client.upload(CAT)).id)
    async with open_database(mongo_url) as database:
        example = await database["photos"].find_one({"_id": photo.id}, {"owed_since": False})
        assert example is not None
        example["stages"]["detect"]["facts"]["detectors"] = {"tags": {"status": "run"}}
        for scale in SCALES:
            await store_copies(database, example, scale)


async def start_cases(stack: AsyncExitStack, folder: Path) -> dict[str, Case]:
    """Start three sites. Only that of the library has workers."""
    enter = stack.enter_async_context
    servers, s3 = await asyncio.gather(
        enter(bench_servers(folder / "servers")), enter(s3_server(folder / "seaweedfs"))
    )
    http = await enter(aiohttp.ClientSession())

    def space(name: str) -> dict[str, str]:
        environment = ours.in_space(servers, folder, name) | SEARCHING
        Path(environment["PHOTO_PRESETS_FILE"]).write_text(PRESETS, encoding="utf-8")
        return environment

    async def start(environment: Mapping[str, str]) -> Site:
        url = (await enter(ours.pipeline((), environment, servers, http))).api.url
        sync_client = stack.enter_context(SyncClient(url))
        return Site(Caller(http, url), await enter(Client(url)), sync_client)

    environment = space("library")
    library = await start(environment)
    await enter(running("workers,reconcile", environment | {"PHOTO_UNDERSTANDING": "off"}, http))
    await fill_library(library, environment["PHOTO_MONGO_URL"])
    await enter(running("search", environment, http))
    files = await start(space("files"))
    in_s3 = await start(space("s3") | s3.environment | {"PHOTO_STORAGE_URL": s3.url("photos")})
    return cases(library, files, in_s3)


async def measure_case(case: Case, meter: CpuMeter, rounds: int) -> dict[str, Any]:
    sizes = [scale * case.size for scale in SCALES]
    costs = [[await meter.cost_ms(case.work(size)) for size in sizes] for _ in range(rounds)]
    medians = [statistics.median(of_size) for of_size in zip(*costs, strict=True)]
    return {"sizes": sizes, "unit": case.unit, "cpu_ms": medians}


async def measure(arguments: argparse.Namespace, folder: Path) -> dict[str, Any]:
    found = {}
    async with AsyncExitStack() as stack:
        all_cases = await start_cases(stack, folder)
        for scale in SCALES:
            file_of(scale * FILE_MB)
        meter = await CpuMeter.calibrated()
        for name, case in all_cases.items():
            found[name] = await measure_case(case, meter, arguments.rounds)
            print(name, found[name], flush=True)
    return {"cases": found}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    run_command(parser, measure)
