"""Measure whether requests and the sweep cost more in a larger library.

``python tests/bench/library.py --data FOLDER`` stores 100,000 and 1,000,000 synthetic status
documents, which takes about five minutes; the next run with the same folder reuses them. A request
costs the CPU time of MongoDB and of the API in this process, without the cache of responses. The
sweep's memory is Python's peak during one round over real files.
"""

import argparse
import asyncio
import json
import os
import statistics
import sys
import tempfile
import time
import tracemalloc
from pathlib import Path
from typing import Final

import pymongo
import structlog
from aiohttp.test_utils import TestClient, TestServer

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.processes import cpu_ms
from photo_pipeline.embedded.mongod import DATABASE, MONGOD, start_mongod
from photo_pipeline.embedded.programs import choose_program
from photo_pipeline.reconcile.orphaned_files import AGE, sweep_task
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.blobs import SHARDS, original_key, rendition_key
from photo_pipeline.storage.local.files import FileBlobs
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.size_uses import MongoSizeUses
from support.fakes.bookmarks import FakeBookmark
from support.many_photos import FILLED_WITHIN_S, api_of, fill

ROUNDS: Final = 5
NO_HIT: Final = (
    "match=all&color=red&color=green&color=blue&partial=true"  # each photo has two colours
)
REQUESTS: Final = {
    "/counts": "/counts",
    "search without a hit": f"/photos?{NO_HIT}",
    "the same with a word": f"/photos?{NO_HIT}&q=jpg",
    "the same by date taken": f"/photos?{NO_HIT}&order=taken",
    "/days of that search": f"/days?{NO_HIT}",
    "search with hits": "/photos?match=all&color=red&color=green",
    "/labels": "/labels?prefix=t",
}


async def request_ms(database: Database, mongod: int) -> dict[str, float]:
    """Return the median CPU time of each request."""
    found = {}
    async with TestClient(TestServer(api_of(MongoPhotos(database)))) as client:
        for name, url in REQUESTS.items():
            used = []
            for _ in range(ROUNDS):
                before = cpu_ms([mongod, os.getpid()])
                async with client.get(url) as response:
                    await response.read()
                used.append(cpu_ms([mongod, os.getpid()]) - before)
                assert response.ok, (url, response.status)
            found[f"{name}, ms"] = statistics.median(used)
    return found


async def sweep_kb(database: Database) -> float:
    """Give the photos of the first shard their files, and return the peak of a round."""
    photos, old = database["photos"], time.time() - 2 * AGE.total_seconds()
    with pymongo.timeout(FILLED_WITHIN_S):
        ids = await photos.distinct("_id", {"_id": {"$regex": f"{SHARDS[0]}$"}})
    with tempfile.TemporaryDirectory() as folder:
        for photo_id in ids:
            keys = {"original": original_key(photo_id, "a.jpg")}
            for stage, number in (("resize", 0), ("resize", 1), ("watermark", 0)):
                key = rendition_key(photo_id, stage, str(number), "jpg")
                keys[f"stages.{stage}.renditions.{number}.key"] = key
            await photos.update_one({"_id": photo_id, "status": "done"}, {"$set": keys})
            for path in (Path(folder, key) for key in keys.values()):
                path.parent.mkdir(parents=True, exist_ok=True)
                path.touch()
                os.utime(path, (old, old))
        sweep = sweep_task(
            MongoPhotos(database),
            FileBlobs(Path(folder)),
            Metrics(),
            FakeBookmark(),
            MongoSizeUses(database),
        )
        tracemalloc.start()
        await sweep(asyncio.Event())
        _, peak = tracemalloc.get_traced_memory()
        tracemalloc.stop()
    return peak / 1000


async def measure(folder: Path, sizes: list[int]) -> dict[int, dict[str, float]]:
    """Return the figures for each size of the library."""
    binary = await choose_program(MONGOD)
    assert binary, "mongod is not installed"
    server, found = await start_mongod(binary, folder / "mongod"), {}
    try:
        for size in sizes:
            url = server.url.replace(f"/{DATABASE}?", f"/library_{size}?")
            async with open_database(url) as database:
                if not await database["photos"].estimated_document_count():
                    await fill(database, size, rare=20, history=False)
                await MongoPhotos(database).ensure_indexes()
                print(f"measuring {size:,} photos", file=sys.stderr)
                found[size] = await request_ms(database, server.pid)
                found[size]["memory of the sweep, kB"] = await sweep_kb(database)
    finally:
        await server.stop()
    return found


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=Path, help="keep the libraries in this folder")
    parser.add_argument("--photos", type=int, nargs=2, default=[100_000, 1_000_000])
    parser.add_argument("--json", type=Path, help="also write the figures to this file")
    arguments = parser.parse_args()
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger("warning"))
    with tempfile.TemporaryDirectory() as temporary:
        found = asyncio.run(measure(arguments.data or Path(temporary), arguments.photos))
    small, large = found.values()
    print(*(f"{size:>10,}" for size in found), " ratio")
    for name in small:
        print(f"{small[name]:10.0f} {large[name]:10.0f} {large[name] / small[name]:6.2f}  {name}")
    if arguments.json:
        arguments.json.write_text(json.dumps(found, indent=2))


if __name__ == "__main__":
    main()
