"""Measure the first view of new photos, whose on-demand sizes do not exist yet.

One API and one worker process run without detection models, and get only HTTP requests. Another
checkout is measured afterwards in the same way:

    python tests/bench/first_view.py --before ../before/src [--folder JPEGS] [--cases sizes,chart]

Run by ``make bench``.
"""

import argparse
import asyncio
import itertools
import json
import random
import statistics
import sys
import time
from collections import Counter
from collections.abc import AsyncIterator, Iterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any, Final

import aiohttp

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import cold_sizes
from bench.command import run_command
from bench.ours import BROWSER, create_indexes, fetch, in_space, is_substitute, processed
from bench.peers.picture_servers import download
from bench.photos import make_chart, make_mosaic
from bench.processes import SOURCE, Role, running
from bench.servers import bench_servers
from photo_pipeline.embedded.servers import EmbeddedServers

CASES: Final = ("sizes", "chart", "gallery", "flood")
"""The flood is last, because it leaves a backlog."""
WALLPAPERS: Final = Path("/usr/share/backgrounds")
PHOTOS: Final = (
    "mate/nature/Garden.jpg",
    "mate/nature/LadyBird.jpg",
    "mate/nature/Wood.jpg",
    "aitzgorri_by_Aitzol_Berasategi.jpg",
    "Bridge_by_Sander_Klootwijk.jpg",
    "sunset_by_Aitzol_Berasategi.jpg",
)
"""``make bench`` installs them. The samples would flatter the encoder, which was tuned on them."""
PRESETS: Final = f"""
[default]
gate = "off"
detect.detectors = []
[{cold_sizes.UNWATERMARKED}]
watermark = false
detect.detectors = []
"""

GALLERY: Final = 24  # photos
GALLERY_WIDTH: Final = 1080
SECOND_VIEW_AFTER_S: Final = 10
CHART_SIZE: Final = (1280, 720)
UPLOADS: Final = 15
UPLOAD_PAUSE_S: Final = 0.3
MAX_UPLOADING_S: Final = 30  # slow uploads are measured fewer times
FLOOD_WIDTHS: Final = (256, 384, 480, 640, 750, 800, 828, 960, 1200, 1280, 1600, 1920)
FLOOD_CLIENTS: Final = 64  # they ask for several times as many sizes as a worker makes
FLOOD_INTERVAL_S: Final = 1  # the least time between two requests of a client
FLOOD_LEAD_S: Final = 3  # before the first upload, so that a backlog forms


async def chart(api: Role, folder: Path, http: aiohttp.ClientSession) -> dict[str, Any]:
    """Compare a browser's picture of a chart with the lossless rendition of the same width."""
    file, width = folder / "chart.png", CHART_SIZE[0]
    file.write_bytes(make_chart(CHART_SIZE))
    (photo,) = await processed(api, [file], http)
    url = f"{api.url}/photos/{photo['id']}"
    stored = await download(f"{url}/{width}-watermarked", http)
    assert b"VP8L" in stored or stored.startswith(b"\x89PNG"), "the rendition is lossy"
    served = await fetch(f"{url}/w{width}", http, BROWSER["Accept"])
    return {"bytes": len(served), "times_stored": round(len(served) / len(stored), 2)}


async def _view(url: str, http: aiohttp.ClientSession) -> str:
    """Request a size once; return ``ready``, ``substitute`` or ``error``."""
    try:
        async with http.get(url, headers=BROWSER, raise_for_status=True) as response:
            await response.read()
    except aiohttp.ClientError:
        return "error"
    return "substitute" if is_substitute(response) else "ready"


async def gallery(urls: Sequence[str], http: aiohttp.ClientSession) -> dict[str, Any]:
    """Request a size of all photos at once, twice; count the sizes that are ready."""
    ready = []
    for pause_s in (0, SECOND_VIEW_AFTER_S):
        await asyncio.sleep(pause_s)
        views = await asyncio.gather(*(_view(f"{url}/w{GALLERY_WIDTH}", http) for url in urls))
        ready.append(views.count("ready"))
    return {"sizes": len(urls), "width": GALLERY_WIDTH, "pause_s": pause_s, "ready": ready}


async def flood(
    api: Role, urls: Sequence[str], photo: Path, uploads: int, http: aiohttp.ClientSession
) -> dict[str, Any]:
    """Time uploads of *photo*, first alone and then while sizes of *urls* are requested."""

    async def median_ms() -> int:
        took, end = [], time.monotonic() + MAX_UPLOADING_S
        while len(took) < uploads and time.monotonic() < end:
            await asyncio.sleep(UPLOAD_PAUSE_S)
            begin = time.monotonic()
            await processed(api, [photo], http)
            took.append(time.monotonic() - begin)
        return round(1000 * statistics.median(took))

    sizes = [f"{url}/w{width}" for url in urls for width in FLOOD_WIDTHS]
    random.Random(1).shuffle(sizes)  # noqa: S311
    idle_ms = await median_ms()
    async with _flooding(itertools.cycle(sizes)) as responses:
        await asyncio.sleep(FLOOD_LEAD_S)
        flooded_ms = await median_ms()
    return {
        "idle_ms": idle_ms,
        "flooded_ms": flooded_ms,
        "times_idle": round(flooded_ms / idle_ms, 2),
        "clients": FLOOD_CLIENTS,
        "responses": dict(responses),
    }


@asynccontextmanager
async def _flooding(urls: Iterator[str]) -> AsyncIterator[Counter[str]]:
    """Let many clients request *urls* while the block runs; yield the count of the responses."""
    responses: Counter[str] = Counter()

    async def request(delay_s: float) -> None:
        await asyncio.sleep(delay_s)
        for url in urls:
            view, _ = await asyncio.gather(_view(url, http), asyncio.sleep(FLOOD_INTERVAL_S))
            responses[view] += 1

    async with aiohttp.ClientSession() as http, asyncio.TaskGroup() as group:
        delays = (FLOOD_INTERVAL_S * n / FLOOD_CLIENTS for n in range(FLOOD_CLIENTS))
        clients = [group.create_task(request(delay_s)) for delay_s in delays]
        yield responses
        for client in clients:
            client.cancel()


async def measure_tree(
    tree: str, source: Path, arguments: argparse.Namespace, servers: EmbeddedServers, folder: Path
) -> dict[str, Any]:
    """Run the selected cases with the code in *source*."""
    space = in_space(servers, folder, tree) | {"PYTHONPATH": str(source)}
    Path(space["PHOTO_PRESETS_FILE"]).write_text(PRESETS)
    await create_indexes(space)
    mosaic = folder / "mosaic-12mp.jpg"
    mosaic.write_bytes(make_mosaic())
    photos = [WALLPAPERS / name for name in PHOTOS]
    if arguments.folder:
        photos = sorted(arguments.folder.resolve().glob("*.[jJ][pP]*[gG]"))
    photos, cases = photos[: arguments.photos], arguments.cases.split(",")
    found: dict[str, Any] = {}

    def record(case: str, figures: dict[str, Any]) -> None:
        found[case] = figures
        print(f"{tree:8}{case:8}{json.dumps(figures)}", flush=True)

    async with AsyncExitStack() as stack:
        http = await stack.enter_async_context(aiohttp.ClientSession())
        api = await stack.enter_async_context(running("api", space, http))
        worker = await stack.enter_async_context(running("workers", space, http))
        if "sizes" in cases:
            roots = (api.process.pid, worker.process.pid, servers.rabbitmq.pid, servers.mongod.pid)
            widths = [int(each) for each in arguments.widths.split(",")]
            comparison = cold_sizes.Comparison(api=api, roots=roots, http=http, photos=photos)
            record("sizes", await comparison.run(widths, arguments.rounds, folder / tree))
        if "chart" in cases:
            record("chart", await chart(api, folder, http))
        if "gallery" in cases or "flood" in cases:
            files = itertools.islice(itertools.cycle(photos), GALLERY)
            urls = [f"{api.url}/photos/{each['id']}" for each in await processed(api, files, http)]
        if "gallery" in cases:
            record("gallery", await gallery(urls, http))
        if "flood" in cases:
            record("flood", await flood(api, urls, mosaic, arguments.uploads, http))
    return found


async def measure(arguments: argparse.Namespace, folder: Path) -> dict[str, Any]:
    """Return the results of each source tree."""
    before: Path | None = arguments.before
    sources = {"ours": SOURCE} | ({"before": before.resolve()} if before else {})
    async with bench_servers(folder / "servers") as servers:
        return {
            tree: await measure_tree(tree, source, arguments, servers, folder)
            for tree, source in sources.items()
        }


def main() -> None:
    """Measure, print, and write JSON if requested."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cases", default=",".join(CASES), help="default: %(default)s")
    parser.add_argument("--before", type=Path, help="src of another checkout, measured too")
    parser.add_argument("--folder", type=Path, help="use the JPEG photos in this folder")
    parser.add_argument("--photos", type=int, help="use only this many photos")
    parser.add_argument("--widths", default="640,1080", help="of the case sizes: %(default)s")
    parser.add_argument("--rounds", type=int, default=cold_sizes.ROUNDS)
    parser.add_argument("--uploads", type=int, default=UPLOADS, help="of the case flood")
    run_command(parser, measure)


if __name__ == "__main__":
    main()
