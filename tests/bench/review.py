"""Measure the review queue and the search for copies by the size of the library.

``python tests/bench/review.py 10000 100000`` fills one database for each size in an embedded
MongoDB. All have the same photos under review, and the same copies. The requests alternate between
the libraries, so that other load on the machine affects them equally.
"""

import asyncio
import logging
import sys
import time
from collections.abc import Sequence
from contextlib import AsyncExitStack
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

import structlog
from aiohttp.test_utils import TestClient, TestServer

sys.path.insert(0, str(Path(__file__).parents[1]))

from photo_pipeline.embedded.mongod import MONGOD, start_mongod
from photo_pipeline.embedded.programs import choose_program
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.many_photos import api_of, fill

PATHS: Final = ("/review", "/review?cause=report", "/photos/{id}/duplicates")
ROUNDS: Final = 51
RARE: Final = 20  # photos for each cause of a review, identical copies, and similar photos


class Library(NamedTuple):
    size: int
    client: TestClient
    copied_id: str


async def open_library(database: Database, size: int, stack: AsyncExitStack) -> Library:
    copied = await fill(database, size, rare=RARE, history=False)
    photos = MongoPhotos(database)
    await photos.ensure_indexes()
    client = await stack.enter_async_context(TestClient(TestServer(api_of(photos))))
    return Library(size, client, copied.id)


async def request_ms(library: Library, path: str) -> float:
    began = time.perf_counter()
    url = path.format(id=library.copied_id)
    async with library.client.get(url, raise_for_status=True) as response:
        await response.read()
    return (time.perf_counter() - began) * 1000


async def compare(libraries: Sequence[Library], path: str) -> None:
    """Print the median time of *path* in each library, and its ratio to that in the first."""
    times: dict[int, list[float]] = {library.size: [] for library in libraries}
    for _ in range(ROUNDS):
        for library in libraries:
            times[library.size].append(await request_ms(library, path))
    base_ms = median(times[libraries[0].size])
    for size, each in times.items():
        print(f"{size:9,} photos  {median(each):6.1f} ms  {median(each) / base_ms:4.2f}x  {path}")


async def main(sizes: Sequence[int]) -> None:
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.WARNING))
    binary = await choose_program(MONGOD)
    assert binary
    async with AsyncExitStack() as stack:
        folder = stack.enter_context(TemporaryDirectory())
        server = await start_mongod(binary, Path(folder))
        stack.push_async_callback(server.kill)
        database = await stack.enter_async_context(open_database(server.url))
        libraries = [
            await open_library(database.client[f"photos-{size}"], size, stack) for size in sizes
        ]
        for path in PATHS:
            await compare(libraries, path)


if __name__ == "__main__":
    asyncio.run(main([int(each) for each in sys.argv[1:]]))
