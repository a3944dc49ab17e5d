"""Measure the time and the memory of ``photo-pipeline holds`` by the number of decisions.

``python tests/bench/holds.py 1000 10000`` fills one database for each number in an embedded
MongoDB. The command runs in a process of its own, alternately on each database.
"""

import asyncio
import json
import logging
import random
import sys
import time
from collections.abc import Sequence
from contextlib import AsyncExitStack
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

import structlog
from aiohttp.test_utils import TestServer
from pymongo import UpdateOne

sys.path.insert(0, str(Path(__file__).parents[1]))

from photo_pipeline.domain.values.moderation import BY_A_PERSON, Flag, Gate, Moderation
from photo_pipeline.embedded.mongod import MONGOD, start_mongod
from photo_pipeline.embedded.programs import choose_program
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.many_photos import api_of, fill

ROUNDS: Final = 3
RULES: Final = ("gun", "blade", "smoking", "alcohol", "gambling", "drugs")
COMMAND: Final = """
import re, sys
from photo_pipeline.cli.commands import holds
holds(url=sys.argv[1], json=True)
print(re.search(r"VmHWM:\\s*(\\d+)", open("/proc/self/status").read())[1], file=sys.stderr)
"""


class Cost(NamedTuple):
    seconds: float
    peak_mib: float


async def decide_all(database: Database, size: int) -> None:
    """Store *size* photos, each with a decision, a rule and a score."""
    await fill(database, size, rare=1, history=False)
    photos = database["photos"]
    await photos.delete_many({"found.tags": {"$not": {"$size": 3}}})
    await photos.delete_many({"moderation": {"$ne": None}})
    chance = random.Random(7)  # noqa: S311  # not for secrets
    updates = []
    async for photo in photos.find({}, ["created_at"]).sort("_id", -1).limit(size):
        rule = {"name": chance.choice(RULES), "score": round(chance.uniform(0.18, 1), 3)}
        moderation = Moderation(
            gate=Gate.HOLD,
            verdict=chance.choice(BY_A_PERSON),
            by="ada",
            at=photo["created_at"],
            flags=(Flag(kind="rule", name=rule["name"]),),
        )
        fields = {"moderation": moderation.model_dump(), "stages.detect.facts.rules": [rule]}
        updates.append(UpdateOne({"_id": photo["_id"]}, {"$set": fields}))
    await photos.bulk_write(updates)


async def run_command(url: str, size: int) -> Cost:
    began = time.perf_counter()
    pipe = asyncio.subprocess.PIPE
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-c", COMMAND, url, stdout=pipe, stderr=pipe
    )
    out, err = await process.communicate()
    seconds = time.perf_counter() - began
    items = json.loads(out)["items"]
    assert sum(item["rejected"] + item["approved"] for item in items) == size
    assert all(item["thresholds"] for item in items)
    return Cost(seconds, int(err.split()[-1]) / 1024)


async def main(sizes: Sequence[int]) -> None:
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.WARNING))
    binary = await choose_program(MONGOD)
    assert binary
    async with AsyncExitStack() as stack:
        folder = stack.enter_context(TemporaryDirectory())
        server = await start_mongod(binary, Path(folder))
        stack.push_async_callback(server.kill)
        client = (await stack.enter_async_context(open_database(server.url))).client
        urls = {}
        for size in sizes:
            database = client[f"photos-{size}"]
            await decide_all(database, size)
            photos = MongoPhotos(database)
            await photos.ensure_indexes()
            api = await stack.enter_async_context(TestServer(api_of(photos)))
            urls[size] = str(api.make_url("/"))
        costs: dict[int, list[Cost]] = {size: [] for size in sizes}
        for _ in range(ROUNDS):
            for size in sizes:
                costs[size].append(await run_command(urls[size], size))
    base_s = median(cost.seconds for cost in costs[sizes[0]])
    for size, each in costs.items():
        seconds = median(cost.seconds for cost in each)
        peak_mib = max(cost.peak_mib for cost in each)
        print(
            f"{size:7,} decisions  {seconds:6.1f} s  {seconds / base_s:5.2f}x  {peak_mib:.1f} MiB"
        )


if __name__ == "__main__":
    asyncio.run(main([int(each) for each in sys.argv[1:]]))
