"""Measure how fast one ``archive`` process empties a backlog, and its peak memory.

The photos and the archive are on an S3 server behind a proxy, which delays each response by 30 ms.
The clock runs from the first file in the archive to the last ``status.json``.
"""

import argparse
import asyncio
import re
import sys
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import aiohttp
import obstore
from obstore.store import S3Store

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import ours
from bench.command import run_command
from bench.processes import SOURCE, cpu_ms, running
from photo_pipeline.embedded.servers import embedded_servers
from photo_pipeline.runtime.settings import MIB
from support.models import USUAL_NSFW_MODEL
from support.paths import SAMPLES
from support.servers.delay import delaying
from support.servers.s3 import s3_server

DELAY_S: Final = 0.03
POLL_INTERVAL_S: Final = 0.25
END_WITHIN_S: Final = 600.0


async def _seconds_to_fill(archive: S3Store, photos: int) -> float:
    begin = time.monotonic()
    async with asyncio.timeout(END_WITHIN_S):
        while True:
            keys = [each["path"] for each in await obstore.list(archive).collect_async()]
            if not any("/original/" in key for key in keys):
                begin = time.monotonic()
            if sum(key.endswith("/status.json") for key in keys) == photos:
                return time.monotonic() - begin
            await asyncio.sleep(POLL_INTERVAL_S)


async def _archive(
    environment: Mapping[str, str], archive: S3Store, photos: int, http: aiohttp.ClientSession
) -> dict[str, float]:
    filling = asyncio.create_task(_seconds_to_fill(archive, photos))
    async with running("archive", environment, http) as role:
        before_ms = cpu_ms(role.pids)
        seconds = await filling
        photo_ms = (cpu_ms(role.pids) - before_ms) / photos
        status = Path(f"/proc/{role.process.pid}/status").read_text(encoding="utf-8")
    (peak_kib,) = re.findall(r"VmHWM:\s*(\d+)", status)
    return {
        "seconds": round(seconds, 1),
        "cpu_ms": round(photo_ms),
        "peak_mib": int(peak_kib) // 1024,
    }


async def measure(arguments: argparse.Namespace, folder: Path) -> dict[str, Any]:
    """Give each checkout a backlog of its own."""
    photo = folder / "photo.jpg"
    photo.write_bytes((SAMPLES / "astronaut.jpg").read_bytes().ljust(arguments.mib * MIB, b"\0"))
    sources = {"ours": SOURCE} | ({"before": arguments.before} if arguments.before else {})
    found = {}
    async with (
        embedded_servers(folder / "servers") as servers,
        s3_server(folder / "s3") as s3,
        aiohttp.ClientSession() as http,
    ):
        for name, source in sources.items():
            environment = ours.in_space(servers, folder, name) | s3.environment | USUAL_NSFW_MODEL
            environment |= {"PHOTO_STORAGE_URL": s3.url(name), "PHOTO_UNDERSTANDING": "off"}
            async with ours.pipeline(["workers"], environment, servers, http) as pipeline:
                await ours.processed(pipeline.api, [photo] * arguments.photos, http)
            async with (
                delaying(s3.url(name), DELAY_S) as storage,
                delaying(s3.url(f"archive-{name}"), DELAY_S) as archive,
            ):
                environment |= {
                    "PHOTO_STORAGE_URL": storage.url,
                    "PHOTO_ARCHIVE_URL": archive.url,
                    "PYTHONPATH": str(source),
                }
                store = s3.store(f"archive-{name}")
                found[name] = await _archive(environment, store, arguments.photos, http)
            print(name, found[name], flush=True)
    return found


def main() -> None:
    """Measure, print, and write JSON if requested."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--photos", type=int, default=32)
    parser.add_argument("--mib", type=int, default=3, help="each original is padded to this size")
    parser.add_argument("--before", type=Path, help="src of another checkout, to compare with")
    run_command(parser, measure)


if __name__ == "__main__":
    main()
