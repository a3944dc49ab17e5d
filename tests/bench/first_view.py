"""Measure the first view of new photos, whose on-demand sizes do not exist yet.

One API and one worker process run without detection models, and get only HTTP requests. Another
checkout is measured afterwards in the same way:

    python tests/bench/first_view.py --before ../before/src [--folder JPEGS] [--cases sizes]

Run by ``make bench``.
"""

import argparse
import asyncio
import itertools
import json
import sys
from collections.abc import Sequence
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any, Final

import aiohttp

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import cold_sizes
from bench.command import run_command
from bench.ours import BROWSER, create_indexes, in_space, is_substitute, processed
from bench.photos import WALLPAPERS
from bench.processes import SOURCE, running
from bench.servers import bench_servers
from photo_pipeline.embedded.servers import EmbeddedServers

CASES: Final = ("sizes", "gallery")
PHOTOS: Final = 6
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


async def measure_tree(
    tree: str, source: Path, arguments: argparse.Namespace, servers: EmbeddedServers, folder: Path
) -> dict[str, Any]:
    """Run the selected cases with the code in *source*."""
    space = in_space(servers, folder, tree) | {"PYTHONPATH": str(source)}
    Path(space["PHOTO_PRESETS_FILE"]).write_text(PRESETS)
    await create_indexes(space)
    photos = list(WALLPAPERS)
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
        if "gallery" in cases:
            files = itertools.islice(itertools.cycle(photos), GALLERY)
            urls = [f"{api.url}/photos/{each['id']}" for each in await processed(api, files, http)]
            record("gallery", await gallery(urls, http))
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
    parser.add_argument("--photos", type=int, default=PHOTOS, help="use only this many photos")
    parser.add_argument("--widths", default="640,1080", help="of the case sizes: %(default)s")
    parser.add_argument("--rounds", type=int, default=cold_sizes.ROUNDS)
    run_command(parser, measure)


if __name__ == "__main__":
    main()
