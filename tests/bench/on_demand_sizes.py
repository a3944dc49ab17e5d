"""Measure on-demand sizes: what one costs, and what a crawler does to new uploads.

    python tests/bench/on_demand_sizes.py [--photos 500] [--seconds 60]

The crawler asks for all widths of all photos, eight at a time, while new photos are uploaded one
after another.
"""

import argparse
import asyncio
import itertools
import sys
import time
from collections import Counter
from contextlib import AsyncExitStack, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import aiohttp

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.jobs import WARM_UP_S, one_after_another, report
from bench.ours import in_space, outcome, upload
from bench.photos import make_photos
from bench.processes import Role, cpu_ms, running
from photo_pipeline.domain.pictures.on_demand import WIDTHS
from photo_pipeline.tools.embedded import servers

CONCURRENCY: Final = 8
PRESETS: Final = "[default]\ndetect.detectors = []\n"


async def crawl(api: Role, ids: list[str], http: aiohttp.ClientSession) -> Counter[str]:
    """Request every width of every photo until cancelled; count the responses."""
    urls = iter([f"{api.url}/photos/{each}/w{width}" for each in ids for width in WIDTHS])
    responses: Counter[str] = Counter()

    async def ask() -> None:
        for url in urls:
            async with http.get(url) as response:
                await response.read()
                late = response.headers["Cache-Control"] == "no-store"
                responses["larger" if late else "right"] += 1

    with suppress(asyncio.CancelledError):
        await asyncio.gather(*(ask() for _ in range(CONCURRENCY)))
    return responses


async def measure_one(api: Role, worker: Role, ids: list[str], http: aiohttp.ClientSession) -> None:
    """Print what a picture costs at the first request and at the second."""
    urls = [f"{api.url}/photos/{each}/{size}" for each in ids for size in ("w800", "w480")]
    for name in ("new", "again"):
        cpu, begin = cpu_ms([*api.pids, *worker.pids]), time.monotonic()
        for url in urls:
            async with http.get(url) as response:
                assert response.headers["Cache-Control"] != "no-store"
                await response.read()
        spent, took = cpu_ms([*api.pids, *worker.pids]) - cpu, time.monotonic() - begin
        print(
            f"{name:6} {spent / len(urls):5.1f} ms of CPU, "
            f"{1000 * took / len(urls):5.1f} ms a picture",
            flush=True,
        )


async def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--photos", type=int, default=500)
    parser.add_argument("--seconds", type=float, default=60)
    arguments = parser.parse_args()
    async with AsyncExitStack() as stack:
        folder = Path(stack.enter_context(TemporaryDirectory()))
        photos = [folder / f"{number}.jpg" for number in range(4)]
        for path, data in zip(photos, make_photos("S", len(photos)), strict=True):
            path.write_bytes(data)
        both = await stack.enter_async_context(servers.embedded_servers(folder / "servers"))
        http = await stack.enter_async_context(aiohttp.ClientSession())
        environment = in_space(both, folder, "sizes")
        Path(environment["PHOTO_PRESETS_FILE"]).write_text(PRESETS)
        api = await stack.enter_async_context(running("api", environment, http))
        worker = await stack.enter_async_context(running("workers", environment, http))
        some = itertools.islice(itertools.cycle(photos), arguments.photos)
        ids = [await upload(api, photo, http) for photo in some]
        for each in ids:
            await outcome(api, each, http)
        await measure_one(api, worker, ids[-20:], http)
        await one_after_another(api, photos, WARM_UP_S, http)
        report("idle", await one_after_another(api, photos, arguments.seconds, http))
        crawler = asyncio.create_task(crawl(api, ids[:-20], http))
        report("crawled", await one_after_another(api, photos, arguments.seconds, http))
        crawler.cancel()
        print(f"{'':12} the crawler got {dict(await crawler)}")


if __name__ == "__main__":
    asyncio.run(main())
