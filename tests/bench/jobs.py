"""Measure how long new uploads take while a job reprocesses very many photos.

    python tests/bench/jobs.py [--photos 100000] [--models] [--erase] [--rabbitmq SCRIPTS_FOLDER]

Prints the time from the upload to the outcome, first on the idle pipeline, then during the job:
with two processes that have all stages, and with a process for each stage. With ``--erase``,
the job erases the owner of the photos instead, which is measured in the first way only.
"""

import argparse
import asyncio
import statistics
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import AsyncExitStack
from datetime import datetime
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

import aiohttp

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.backlog import BATCH_SIZE
from bench.nsfw_model import write_nsfw_model
from bench.ours import in_space, outcome, upload
from bench.photos import make_photos
from bench.processes import Role, running
from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.embedded import rabbitmq, servers
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.blobs import original_key
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos

WAYS: Final = {"fused": ("workers",) * 2, "separate": PIPELINE}
OWN_FILES: Final = 3000
"""This many photos have an original of their own; the others share one."""
WARM_UP_S: Final = 10.0
OWNER: Final = "bench"


def presets(*, models: bool) -> str:
    """Return a preset for each mode, with another quality, so that no result is reused."""
    rest = "" if models else 'gate = "off"\ndetect.detectors = []\n'
    tables = [f"[{way}]\nresize.quality = {n}\n{rest}" for n, way in enumerate(WAYS, 70)]
    return "".join([f"[default]\n{rest}", *tables])


async def one_after_another(
    api: Role, photos: Sequence[Path], seconds: float, http: aiohttp.ClientSession
) -> list[tuple[float, Mapping[str, Any]]]:
    """Upload single photos for some time; return how long each took, and its document."""
    found, end = [], time.monotonic() + seconds
    while time.monotonic() < end:
        photo, begin = photos[len(found) % len(photos)], time.monotonic()
        document = await outcome(api, await upload(api, photo, http), http)
        found.append((time.monotonic() - begin, document))
        await asyncio.sleep(1 - time.monotonic() % 1)
    return found


async def multiply(database: Database, photo_id: str, many: int, storage: str) -> None:
    """Store *many* copies of a finished photo; the newest have files of their own."""
    store, blobs = MongoPhotos(database), open_blobs(storage)
    photo = await store.get(photo_id)
    original = await blobs.read(photo.original)
    example = photo.model_dump(mode="python", by_alias=True, exclude={"owed_since"}) | {
        "owner": OWNER
    }
    for start in range(0, many, BATCH_SIZE):
        some = [{**example, "_id": new_photo_id()} for _ in range(min(BATCH_SIZE, many - start))]
        for number, each in enumerate(some, start):
            if number >= many - OWN_FILES:
                each["original"] = original_key(each["_id"], photo.filename, photo.format)
                await blobs.write(each["original"], original)
        await database["photos"].insert_many(some, ordered=False)


def report(name: str, found: Sequence[tuple[float, Mapping[str, Any]]]) -> None:
    """Print median and worst time, and where the photo of the worst one waited."""
    took = [seconds for seconds, _ in found]
    worst, document = max(found, key=lambda each: each[0])
    median = statistics.median(took)
    print(f"{name:12} {len(took):3} uploads: median {median:5.2f} s, worst {worst:5.2f} s")
    begin = datetime.fromisoformat(document["timeline"][0]["at"])
    steps = (
        f"{(datetime.fromisoformat(each['at']) - begin).total_seconds():.2f} {each['type']}"
        f"{' ' + each['stage'] if each.get('stage') else ''}"
        for each in document["timeline"][1:]
    )
    print(f"{'':12} the worst: {', '.join(steps)}", flush=True)


async def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--photos", type=int, default=100_000)
    parser.add_argument("--size", choices="SML", default="S", help="1.5, 12 or 24 megapixels")
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--rabbitmq", type=Path)
    parser.add_argument("--models", action="store_true", help="detect with all models")
    parser.add_argument("--erase", action="store_true", help="erase instead of reprocessing")
    arguments = parser.parse_args()
    if arguments.rabbitmq:
        rabbitmq.PACKAGE_FOLDER = arguments.rabbitmq
    async with AsyncExitStack() as stack:
        folder = Path(stack.enter_context(TemporaryDirectory()))
        photos = [folder / f"{number}.jpg" for number in range(4)]
        for path, data in zip(photos, make_photos(arguments.size, len(photos)), strict=True):
            path.write_bytes(data)
        both = await stack.enter_async_context(servers.embedded_servers(folder / "servers"))
        http = await stack.enter_async_context(aiohttp.ClientSession())
        environment = in_space(both, folder, "jobs")
        environment["PHOTO_UNSAFE_MODEL"] = write_nsfw_model(folder)
        Path(environment["PHOTO_PRESETS_FILE"]).write_text(presets(models=arguments.models))
        api = await stack.enter_async_context(running("api", environment, http))
        await stack.enter_async_context(running("reconcile", environment, http))
        version = (await both.rabbitmq.rabbitmqctl("version")).split()[-1]
        print(f"RabbitMQ {version}, photos {arguments.size}", flush=True)
        first = await upload(api, photos[0], http)
        async with running("workers", environment, http):
            await outcome(api, first, http)
        async with open_database(environment["PHOTO_MONGO_URL"]) as database:
            await multiply(database, first, arguments.photos, environment["PHOTO_STORAGE_URL"])
        for way, roles in list(WAYS.items())[: 1 if arguments.erase else None]:
            async with AsyncExitStack() as workers:
                for role in roles:
                    await workers.enter_async_context(running(role, environment, http))
                print(f"{way}: {' + '.join(roles)}", flush=True)
                await measure(
                    None if arguments.erase else way, api, photos, arguments.seconds, http
                )


async def measure(
    preset: str | None,
    api: Role,
    photos: Sequence[Path],
    seconds: float,
    http: aiohttp.ClientSession,
) -> None:
    """Compare uploads to the idle pipeline with those during a job; no *preset*: an erasure."""
    await one_after_another(api, photos, WARM_UP_S, http)
    report("idle", await one_after_another(api, photos, seconds / 2, http))
    begin = time.monotonic()
    body = {"action": "reprocess", "photos": {}, "to": preset, "state": "paused"}
    request = (
        http.post(f"{api.url}/jobs", json=body)
        if preset
        else http.delete(f"{api.url}/owners/{OWNER}")
    )
    async with request as response:
        response.raise_for_status()
        job = await response.json()
    if preset:
        path = f"{api.url}/jobs/{job['id']}"
        await http.post(path, json={"state": "running"}, raise_for_status=True)
    print(f"job over {job['total']} photos, accepted in {time.monotonic() - begin:.2f} s")
    url = f"{api.url}/jobs/{job['id']}"
    await asyncio.sleep(WARM_UP_S)
    before, begin = await progress(url, http), time.monotonic()
    report("during it", await one_after_another(api, photos, seconds, http))
    rate = (await progress(url, http) - before) / (time.monotonic() - begin)
    print(f"{'the job':12} {rate:.1f} photos/s", flush=True)
    async with http.post(url, json={"state": "stopped"}) as response:
        assert response.ok, "the job has ended during the measurement: use more --photos"


async def progress(url: str, http: aiohttp.ClientSession) -> int:
    """Return how many photos of the job are done."""
    async with http.get(url) as response:
        job = await response.json()
    assert job["total"] == sum(job[name] for name in ("done", "failed", "skipped", "left"))
    assert not job["failed"], job
    return int(job["done"])


if __name__ == "__main__":
    asyncio.run(main())
