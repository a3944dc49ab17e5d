"""Measure the role ``search`` with both indexes: CPU time, recall, memory, and time to load.

    python tests/bench/search.py PHOTOS 100000 1000000 [--against SRC]

PHOTOS is a folder of a few hundred everyday JPEG photos, from which the synthetic vectors are
mixed. SRC is the folder ``src`` of another version, whose index in memory is measured too. A
million vectors take 8 GB of disk and of memory, and half an hour.
"""

import argparse
import asyncio
import math
import sys
from contextlib import AsyncExitStack, suppress
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from tempfile import TemporaryDirectory

import aiohttp
import numpy as np
import psutil

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.vector_library import TEXTS, embed_photos, synthetic_batches
from photo_pipeline.api.services.search.best_matches import SPARE_HITS
from photo_pipeline.detectors.inference.siglip import text_vector
from photo_pipeline.domain.messages.search import SearchRequest
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.vectors import MODEL
from photo_pipeline.embedded.servers import embedded_servers
from photo_pipeline.pipeline.broker.search_client import SearchClient, open_search_client
from photo_pipeline.pipeline.broker.topology import Names, build_topology
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.vectors import MongoVectors
from support.servers.postgres import Postgres, postgres_servers
from support.servers.processes import Fleet, RoleProcess, Space, new_space

PAGE = 50
FIRST_HITS = PAGE + 1 + SPARE_HITS  # what the API requests for a page
OWNER_PHOTOS = 1000
POSTGRES_SETTINGS = (
    "shared_buffers=4GB",
    "maintenance_work_mem=4GB",
    "max_parallel_maintenance_workers=0",
    "max_wal_size=4GB",
)


@dataclass(frozen=True)
class Library:
    space: Space
    size: int
    best_ids: list[set[str]]  # for each text, by exact search


def photo_id(number: int) -> str:
    return f"00000000-0000-7000-8000-{number:012x}"


async def fill(database: Database, real: np.ndarray, texts: np.ndarray, size: int):
    """Store *size* vectors; return the ids of the best for each of *texts*."""
    await MongoVectors(database).ensure_indexes()
    begin = utc_now() - timedelta(days=30)
    scores = []
    stored = 0
    for batch in synthetic_batches(real, size):
        await database["vectors"].insert_many(
            {
                "_id": photo_id(number),
                "run": 1,
                "at": begin + timedelta(seconds=number),
                "model": MODEL,
                "recipe": "0" * 32,
                "vector": row.tobytes(),
            }
            for number, row in enumerate(batch, stored)
        )
        stored += len(batch)
        scores.append(texts @ batch.astype(np.float32).T)
    return [set(map(photo_id, np.argpartition(row, -PAGE)[-PAGE:])) for row in np.hstack(scores)]


def cpu_s(pid: int) -> float:
    """Return the CPU time of a process, with its living and its ended children."""
    first = psutil.Process(pid)
    total = 0.0
    for process in (first, *first.children()):
        with suppress(psutil.NoSuchProcess):
            total += sum(process.cpu_times()[:4])
    return total


async def until_complete(fleet: Fleet, role: RoleProcess) -> None:
    """Wait until all checks of *role* pass, which may take long."""
    while True:
        assert role.process.returncode is None, role.log.read_text()
        with suppress(aiohttp.ClientError):
            async with fleet.http.get(f"{role.url}/readyz") as response:
                checks = (await response.json())["checks"]
            if set(checks.values()) == {"ok"}:
                return
        await asyncio.sleep(5)


async def measure_queries(client: SearchClient, library: Library, pids: list[int]) -> None:
    of_owner = tuple(map(photo_id, range(0, library.size, library.size // OWNER_PHOTOS)))
    kinds = {
        f"{FIRST_HITS} hits": {"limit": FIRST_HITS},
        "1,000 hits": {"limit": 1000},
        f"an owner of {OWNER_PHOTOS:,}": {"limit": FIRST_HITS, "among": of_owner},
    }
    recalls = []
    for text, best in zip(TEXTS, library.best_ids, strict=True):  # also caches the texts' vectors
        response = await client.ask(SearchRequest(about=text, any_score=True, limit=FIRST_HITS))
        recalls.append(len(best & {each for _, each in response.hits[:PAGE]}) / PAGE)
    print(
        f"    recall@{PAGE}: {math.fsum(recalls) / len(recalls):.3f}, at worst {min(recalls):.2f}"
    )
    for kind, fields in kinds.items():
        before = [cpu_s(pid) for pid in pids]
        for text in TEXTS:
            await client.ask(SearchRequest(about=text, any_score=True, **fields))
        spent_s = [cpu_s(pid) - seconds for pid, seconds in zip(pids, before, strict=True)]
        parts = " + ".join(f"{seconds / len(TEXTS) * 1000:.1f}" for seconds in spent_s)
        print(f"    {kind}: {parts} ms of CPU")


async def measure(library: Library, settings: dict[str, str], postgres: Postgres | None = None):
    """Start the role with *settings*. CPU times are those of the role, plus those of *postgres*."""
    names = Names(library.space.prefix)
    topology = build_topology(names, retry_delays_s=())
    amqp_url = library.space.environment["PHOTO_AMQP_URL"]
    environment = {
        "PHOTO_UNDERSTANDING": "search",
        "PHOTO_SEARCH_MAX_PHOTOS": str(library.size),
        **settings,
    }
    server_pids = [postgres.process.pid] if postgres else []
    server_before_s = sum(map(cpu_s, server_pids))
    async with (
        Fleet(library.space) as fleet,
        open_search_client(amqp_url, name="bench", names=names, topology=topology) as client,
    ):
        role = await fleet.start("search", environment=environment, forked=False, ready=False)
        await until_complete(fleet, role)
        server_s = sum(map(cpu_s, server_pids)) - server_before_s
        print(f"    loading: {cpu_s(role.pid):.0f} + {server_s:.0f} s of CPU")
        await measure_queries(client, library, [role.pid, *server_pids])
        resident_mb = psutil.Process(role.pid).memory_info().rss / 1e6
        print(f"    memory of the role, without the text model: {resident_mb:.0f} MB", flush=True)


async def main(real: np.ndarray, sizes: list[int], against: Path | None) -> None:
    texts = np.array([text_vector(text) for text in TEXTS])
    async with AsyncExitStack() as stack:
        folder = Path(stack.enter_context(TemporaryDirectory()))
        servers = await stack.enter_async_context(embedded_servers(folder / "servers"))
        starter = await stack.enter_async_context(postgres_servers())
        postgres = await starter.start(*POSTGRES_SETTINGS)
        for size in sizes:
            space = new_space(servers, folder / str(size))
            async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
                library = Library(space, size, await fill(database, real, texts, size))
            print(f"{size:,} vectors")
            if against:
                print(f"  in memory, {against}")
                await measure(library, {"PYTHONPATH": str(against)})
            print("  in memory")
            await measure(library, {})
            print("  pgvector")
            await measure(library, {"PHOTO_SEARCH_URL": await postgres.new_database()}, postgres)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("photos", type=Path)
    parser.add_argument("sizes", type=int, nargs="+")
    parser.add_argument("--against", type=Path)
    arguments = parser.parse_args()
    asyncio.run(main(embed_photos(arguments.photos), arguments.sizes, arguments.against))
