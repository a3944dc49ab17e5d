"""Measure requests, time and memory of the backups of a bucket, on the embedded S3 server.

The library is that of ``backup.py``. The second backup finds the bucket unchanged. A relay in this
process counts the requests. CPU time and "own" memory are those of the command without its
programs, which is where the copy runs.
"""

import argparse
import asyncio
import os
import re
import sys
import tempfile
import time
from collections import Counter
from contextlib import suppress
from functools import partial
from hashlib import sha256
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

import psutil

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.backup import SAMPLE_S, SMALL_PHOTO, process, settings, with_id
from bench.processes import started
from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.embedded.servers import EmbeddedServers, embedded_servers
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.blobs import photo_prefixes
from photo_pipeline.storage.mongo.client import open_database
from support.servers.s3 import S3Server, s3_server

REQUEST: Final = re.compile(rb"(?P<method>GET|HEAD|PUT|DELETE) (?P<target>\S+) HTTP/1")


def kind_of(method: bytes, target: bytes) -> str:
    if b"list-type" in target:
        return "listings"
    is_photo = b"/originals/" in target or b"/renditions/" in target
    return "files of photos" if is_photo and method == b"GET" else "other requests"


async def relay(
    port: int, requests: Counter[str], reader: asyncio.StreamReader, writer: asyncio.StreamWriter
) -> None:
    async def forward(source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
        with suppress(ConnectionError):
            while data := await source.read(2**20):
                if found := REQUEST.match(data):
                    requests[kind_of(*found.groups())] += 1
                target.write(data)
                await target.drain()
        target.close()

    responses, server = await asyncio.open_connection("127.0.0.1", port)
    await asyncio.gather(forward(reader, server), forward(responses, writer))


async def add_copies(environment: dict[str, str], photo_id: str, count: int) -> None:
    bucket = open_blobs(environment["PHOTO_STORAGE_URL"])
    sizes: dict[str, int] = {}
    for prefix in photo_prefixes(photo_id):
        sizes |= await bucket.bytes_under(prefix)
    async with open_database(environment["PHOTO_MONGO_URL"]) as database:
        document = await database["photos"].find_one({"_id": photo_id})
        for _ in range(count):
            renamed = partial(with_id, old=photo_id, new=new_photo_id())
            files = {renamed(key): os.urandom(size) for key, size in sizes.items()}
            await bucket.write_all(files)
            copy = renamed(document)
            copy["sha256"] = sha256(files[copy["original"]]).hexdigest()
            await database["photos"].insert_one(copy)


async def back_up(environment: dict[str, str], log: Path) -> str:
    own_bytes = all_bytes = 0
    cpu_s = 0.0
    start = time.monotonic()
    async with started(("-m", "photo_pipeline", "backup"), environment, log) as command:
        while command.returncode is None:
            with suppress(psutil.Error):
                parent = psutil.Process(command.pid)
                sizes = [each.memory_info().rss for each in (parent, *parent.children())]
                own_bytes = max(own_bytes, sizes[0])
                all_bytes = max(all_bytes, sum(sizes))
                cpu_s = sum(parent.cpu_times()[:2])
            await asyncio.sleep(SAMPLE_S)
    assert command.returncode == 0, log.read_text()
    memory = f"{own_bytes / 2**20:.0f} MiB own, {all_bytes / 2**20:.0f} MiB in all"
    return f"{time.monotonic() - start:.0f} s, {cpu_s:.1f} s of CPU, {memory}"


async def measure_library(servers: EmbeddedServers, s3: S3Server, folder: Path, count: int) -> None:
    (folder / "copy").mkdir(parents=True)
    url = s3.new_url()
    environment = settings(servers, folder, f"site{count}") | s3.environment
    environment |= {"PHOTO_STORAGE_URL": url, "BACKUP_PHOTOS": str(folder / "copy")}
    (folder / "presets.toml").touch()  # the service's log is written beside this file
    environment["PHOTO_PRESETS_FILE"] = str(folder / "presets.toml")
    photo_id, _ = await process(environment, [SMALL_PHOTO.read_bytes()])
    await add_copies(environment, photo_id, count - 1)
    print(f"{count:,} photos", flush=True)
    requests: Counter[str] = Counter()
    port = urlsplit(s3.endpoint).port
    counter = await asyncio.start_server(partial(relay, port, requests), "127.0.0.1")
    _, counting_port = counter.sockets[0].getsockname()
    environment["PHOTO_STORAGE_URL"] = url.replace(f"%3A{port}", f"%3A{counting_port}")
    for title in ("first backup", "second backup"):
        requests.clear()
        result = await back_up(environment, folder / "commands.log")
        print(f"  {title}: {result}, {dict(requests)}", flush=True)
    counter.close()


async def measure(counts: list[int], folder: Path) -> None:
    async with embedded_servers(folder / "servers") as servers, s3_server(folder / "s3") as s3:
        os.environ.update(s3.environment)
        for count in counts:
            await measure_library(servers, s3, folder / str(count), count)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("photos", type=int, nargs="*", default=[1000, 10_000])
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="photo-bench-") as folder:
        asyncio.run(measure(arguments.photos, Path(folder)))


if __name__ == "__main__":
    main()
