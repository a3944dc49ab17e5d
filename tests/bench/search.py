"""Measure the role ``search`` by the number of vectors: CPU time, memory, and time to load.

``python tests/bench/search.py 100000 1000000`` starts embedded servers; a million vectors take 2 GB
of disk. The vectors are synthetic, and one in 40 matches each text.
"""

import asyncio
import os
import re
import sys
import time
from collections.abc import Sequence
from datetime import timedelta
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from uuid import uuid4

import numpy as np

sys.path.insert(0, str(Path(__file__).parents[1]))

from photo_pipeline.broker.search_client import open_search_client
from photo_pipeline.broker.topology import Names, build_topology
from photo_pipeline.detectors.inference.siglip import text_vector
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.search.messages import SearchRequest
from photo_pipeline.domain.search.vectors import DIMENSIONS, MODEL
from photo_pipeline.search.index import mean_vector
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.vectors import MongoVectors
from photo_pipeline.tools.embedded.servers import embedded_servers
from support.servers.processes import Fleet, Space, new_space

BATCH = 5000
TEXTS = [
    f"a {thing} {place}"
    for thing in ("dog", "red bus", "child", "cake")
    for place in ("on a beach", "at night", "in the snow")
]


async def _fill(database: Database, start: int, end: int) -> list[str]:
    """Add vectors up to the number *end*; return some ids."""
    chance, texts = np.random.default_rng(start), np.array([text_vector(text) for text in TEXTS])
    begin, ids = utc_now() - timedelta(days=30), list[str]()
    for first in range(start, end, BATCH):
        values = mean_vector() + (chance.random((BATCH, DIMENSIONS), np.float32) - 0.5) * 0.085
        matching = BATCH * len(TEXTS) // 40
        values[:matching] += 0.12 * texts[np.arange(matching) % len(TEXTS)]
        values /= np.linalg.norm(values, axis=1, keepdims=True)
        ids = [str(uuid4()) for _ in values]
        await database["vectors"].insert_many(
            {"_id": id_, "run": 1, "at": begin + timedelta(seconds=first + n), "model": MODEL}
            | {"recipe": "0" * 32, "vector": row.tobytes()}
            for n, (id_, row) in enumerate(zip(ids, values.astype("<f2"), strict=True))
        )
    return ids


def _usage(pid: int) -> tuple[float, float]:
    """Return the CPU seconds and the peak resident megabytes of a process and its children."""
    process = Path(f"/proc/{pid}")
    ticks = process.joinpath("stat").read_text().rpartition(")")[2].split()[11:13]
    (kilobytes,) = re.findall(r"VmHWM:\s*(\d+)", process.joinpath("status").read_text())
    children = (
        each for task in process.glob("task/*/children") for each in task.read_text().split()
    )
    usages = [(sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK"), int(kilobytes) * 1024 / 1e6)]
    usages += [_usage(int(child)) for child in children]
    return sum(seconds for seconds, _ in usages), sum(megabytes for _, megabytes in usages)


async def _measure(space: Space, size: int, ids: Sequence[str]) -> None:
    names = Names(space.prefix)
    topology = build_topology(names, retry_delays_s=())
    url = space.environment["PHOTO_AMQP_URL"]
    async with (
        Fleet(space) as fleet,
        open_search_client(url, name="bench", names=names, topology=topology) as client,
    ):
        environment = {"PHOTO_UNDERSTANDING": "search", "PHOTO_SEARCH_MAX_PHOTOS": str(size)}
        role = await fleet.start("search", environment=environment, forked=False, ready=False)
        while "search.index_loaded" not in role.log.read_text():
            await asyncio.sleep(0.5)
        await fleet.until_connected(role)
        await client.ask(SearchRequest(about="the first text takes longer"))
        print(f"{size:,} vectors: the start takes {_usage(role.pid)[0]:.1f} s of CPU")
        kinds = {
            "about": [SearchRequest(about=text, limit=1000) for text in TEXTS],
            "about, among 100": [
                SearchRequest(about=f"{text}.", among=tuple(ids[:100]), limit=1000)
                for text in TEXTS
            ],
            "similar": [SearchRequest(similar_to=each, limit=1000) for each in ids[: len(TEXTS)]],
        }
        for kind, requests in kinds.items():
            before, hits, waits = _usage(role.pid)[0], 0, []
            for request in requests:
                began = time.perf_counter()
                hits += len((await client.ask(request)).hits)
                waits.append(time.perf_counter() - began)
            cpu_ms = (_usage(role.pid)[0] - before) / len(requests) * 1000
            wait_ms, hits = median(waits) * 1000, hits // len(requests)
            print(f"  {kind}: CPU {cpu_ms:.0f} ms, wait {wait_ms:.0f} ms, {hits} hits")
        print(f"  peak memory with the text model: {_usage(role.pid)[1]:.0f} MB", flush=True)


async def main(sizes: Sequence[int]) -> None:
    """Fill the collection up to each of *sizes*, and measure a new process."""
    with TemporaryDirectory() as folder:
        async with embedded_servers(Path(folder) / "servers") as servers:
            space = new_space(servers, Path(folder))
            async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
                await MongoVectors(database).ensure_indexes()
                for start, size in zip([0, *sizes], sizes, strict=False):
                    await _measure(space, size, await _fill(database, start, size))


if __name__ == "__main__":
    asyncio.run(main([int(size) for size in sys.argv[1:]] or [100_000]))
