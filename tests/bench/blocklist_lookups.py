"""Measure the duration of a blocklist lookup by the size of the blocklist.

``python tests/bench/blocklist_lookups.py 100000 1000000`` starts an embedded MongoDB.
"""

import asyncio
import random
import sys
import time
from collections.abc import Sequence
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.removal.blocklist import BasicHashes, listed_picture
from photo_pipeline.domain.values.search.terms import HASH_BITS
from photo_pipeline.embedded.mongod import MONGOD, start_mongod
from photo_pipeline.embedded.programs import choose_program
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.mongo.client import open_database

PHOTOS = 300


def _random_hash() -> str:
    """Return a hash: half of its bits are set, because each compares a value with the median."""
    bits = random.sample(range(HASH_BITS), HASH_BITS // 2)
    return f"{sum(1 << bit for bit in bits):016x}"


async def main(sizes: Sequence[int]) -> None:
    """Fill the list up to each of *sizes*, and print the times in milliseconds."""
    binary, now, size = await choose_program(MONGOD), utc_now(), 0
    assert binary
    with TemporaryDirectory() as folder:
        server = await start_mongod(binary, Path(folder))
        try:
            async with open_database(server.url) as database:
                blocklist = MongoBlocklist(database)
                await blocklist.ensure_indexes()
                for wanted in sizes:
                    while size < wanted:
                        hashes = (_random_hash() for _ in range(min(5000, wanted - size)))
                        size += await blocklist.put(
                            [listed_picture(None, h, label="a", by=None, at=now) for h in hashes]
                        )
                    times = []
                    for _ in range(PHOTOS):
                        basic_hashes, began = (
                            BasicHashes("0f" * 32, _random_hash()),
                            time.perf_counter(),
                        )
                        await blocklist.label_of(basic_hashes)
                        times.append((time.perf_counter() - began) * 1000)
                    print(f"{size:9,} blocklist entries: {median(times):.1f} ms", flush=True)
        finally:
            await server.kill()


if __name__ == "__main__":
    asyncio.run(main([int(each) for each in sys.argv[1:]]))
