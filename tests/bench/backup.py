"""Measure time and peak memory of a first backup, a second one, and both kinds of restore.

The library has copies of one processed photo: its status document, and files of the same sizes with
random bytes, so that restic can neither compress nor share them. The second backup follows 1 % of
new photos. The repository is a folder on the same disk. Memory is the sum of the resident sizes of
the command and its programs, sampled ten times a second.

It also compares the CPU time of writing ``upload.json`` with that of the whole default job.
"""

import argparse
import asyncio
import os
import sys
import tempfile
import time
from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from typing import Any, Final

import aiohttp
import bson
import psutil

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.photos import make_photos
from bench.processes import family_cpu_ms, running, started
from photo_pipeline.client import Client
from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.embedded.servers import EmbeddedServers, embedded_servers
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.blobs import shard_of
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.upload_records import write_upload_record

SAMPLE_S: Final = 0.1
JOBS: Final = 10
RECORDS: Final = 500
MODELS: Final = {"PHOTO_UNSAFE_MODEL": "open-nsfw", "PHOTO_UNDERSTANDING": "off"}
SMALL_PHOTO: Final = Path(__file__).parents[2] / "samples" / "cat-small.jpg"


def settings(servers: EmbeddedServers, folder: Path, name: str) -> dict[str, str]:
    return MODELS | {
        "PHOTO_AMQP_URL": servers.amqp_url,
        "PHOTO_MONGO_URL": servers.mongo_url.replace("/photo_pipeline?", f"/{name}?"),
        "PHOTO_STORAGE_URL": (folder / name).as_uri(),
        "PHOTO_TOPOLOGY_PREFIX": f"{name}.",
        "RESTIC_REPOSITORY": str(folder / "repository"),
        "RESTIC_PASSWORD": "a-word",
        "RESTIC_CACHE_DIR": str(folder / f"{name}-cache"),
    }


async def process(environment: dict[str, str], photos: list[bytes]) -> tuple[str, float]:
    """Return the id of the last photo, and the CPU time of a photo after the first, in ms."""
    async with aiohttp.ClientSession() as http, running("all", environment, http) as service:
        client = Client(service.url)
        cpu_ms = []
        for data in photos:
            photo = await client.upload(data, name="photo.jpg")
            await client.wait(photo.id)
            cpu_ms.append(family_cpu_ms([service.process.pid]))
    return photo.id, (cpu_ms[-1] - cpu_ms[0]) / max(1, len(photos) - 1)


def with_id(value: Any, old: str, new: str) -> Any:
    """Return a copy of a document or a path, for the photo with the id *new*."""
    data = bson.encode({"value": value})
    data = data.replace(f"{shard_of(old)}/{old}".encode(), f"{shard_of(new)}/{new}".encode())
    return bson.decode(data.replace(old.encode(), new.encode()))["value"]


async def add_copies(database: Database, storage: Path, photo_id: str, count: int) -> None:
    document = await database["photos"].find_one({"_id": photo_id})
    files = [path for path in storage.glob(f"*/*/{photo_id}/**/*") if path.is_file()]
    for _ in range(count):
        copy_id = new_photo_id()
        for file in files:
            copy = Path(with_id(str(file), photo_id, copy_id))
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(os.urandom(file.stat().st_size))
        renamed = with_id(document, photo_id, copy_id)
        renamed["sha256"] = sha256((storage / renamed["original"]).read_bytes()).hexdigest()
        await database["photos"].insert_one(renamed)


async def timed(title: str, arguments: str, environment: dict[str, str], log: Path) -> None:
    peak_bytes, start = 0, time.monotonic()
    async with started(("-m", "photo_pipeline", *arguments.split()), environment, log) as command:
        while command.returncode is None:
            with suppress(psutil.Error):
                parent = psutil.Process(command.pid)
                sizes = [each.memory_info().rss for each in (parent, *parent.children())]
                peak_bytes = max(peak_bytes, sum(sizes))
            await asyncio.sleep(SAMPLE_S)
    last_lines = log.read_text().splitlines()
    assert command.returncode == 0, last_lines[-20:]
    seconds = time.monotonic() - start
    result = next(line for line in reversed(last_lines) if "snapshot " in line)
    print(f"  {title:14} {seconds:6.1f} s {peak_bytes / 2**20:5.0f} MiB  {result}")


async def measure_commands(servers: EmbeddedServers, folder: Path, count: int) -> None:
    folder.mkdir()
    old, new = (settings(servers, folder, f"{name}{count}") for name in ("old", "new"))
    storage, log = folder / f"old{count}", folder / "commands.log"
    photo_id, _ = await process(old, [SMALL_PHOTO.read_bytes()])
    print(f"{count:,} photos")
    async with open_database(old["PHOTO_MONGO_URL"]) as database:
        await add_copies(database, storage, photo_id, count - 1)
        await timed("first backup", "backup", old, log)
        await add_copies(database, storage, photo_id, count // 100)
        await timed("second backup", "backup", old, log)
    await timed("restore", "recover --from-backup latest", new, log)
    without_database = new | {"PHOTO_MONGO_URL": new["PHOTO_MONGO_URL"].replace("/new", "/empty")}
    only_database = "recover --from-backup latest --database-only"
    await timed("database only", only_database, without_database, log)


async def measure_record(servers: EmbeddedServers, folder: Path) -> None:
    environment = settings(servers, folder, "record")
    photo_id, job_ms = await process(environment, list(make_photos("M", JOBS + 1)))
    async with open_database(environment["PHOTO_MONGO_URL"]) as database:
        photo = await MongoPhotos(database).get(photo_id)
    blobs = open_blobs(environment["PHOTO_STORAGE_URL"])
    copies = [photo.model_copy(update={"id": new_photo_id()}) for _ in range(RECORDS)]
    start = time.process_time()
    for copy in copies:
        await write_upload_record(copy, blobs)
    record_ms = (time.process_time() - start) * 1000 / RECORDS
    print(f"upload.json: {record_ms:.2f} ms of CPU, {record_ms / job_ms:.2%} of {job_ms:.0f} ms")


async def measure(counts: list[int], folder: Path) -> None:
    async with embedded_servers(folder / "servers") as servers:
        await measure_record(servers, folder)
        for count in counts:
            await measure_commands(servers, folder / str(count), count)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("photos", type=int, nargs="*", default=[2000, 20_000])
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="photo-bench-") as folder:
        asyncio.run(measure(arguments.photos, Path(folder)))


if __name__ == "__main__":
    main()
