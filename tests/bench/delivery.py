"""Compare the CPU time of serving a picture with nginx and thumbor.

The API runs with its default log, and MongoDB's CPU time counts too. In each round every server
gets one turn, and every response is checked. All serve the same few pictures; in a further turn,
each request to the API is for another photo of its large library. Beside another checkout:

    python tests/bench/delivery.py --peers "" --before ../before/src

Run by ``make bench``.
"""

import argparse
import asyncio
import json
import random
import statistics
import sys
import tempfile
from collections.abc import Mapping, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import aiohttp
import bson
import uvloop
from bson.raw_bson import RawBSONDocument

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.load import Cost, Load, View
from bench.nsfw_model import write_nsfw_model
from bench.ours import create_indexes, in_space, processed
from bench.peers.picture_servers import picture_server
from bench.photos import photo_files
from bench.processes import SOURCE, Role, running
from bench.report import ratio_in_rounds
from bench.turns import Database, open_database
from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.embedded.servers import embedded_servers

PHOTOS: Final = 24
LIBRARY: Final = 100_000
RENDITION: Final = "1280-watermarked"
REQUESTS: Final = 2000  # per turn
WARM_UP: Final = 200  # requests
ROUNDS: Final = 7
BATCH_SIZE: Final = 1000

Document = Mapping[str, Any]


@dataclass(frozen=True, slots=True, kw_only=True)
class Library:
    """The status documents of processed photos, and where the photos are stored."""

    photos: Sequence[Document]
    database: Database
    storage: Path

    def views(self, api: Role) -> list[View]:
        """Return the requests for the photos at *api*, with the expected responses."""
        return [self._view(photo, api) for photo in self.photos]

    def _view(self, document: Document, api: Role) -> View:
        (url,) = (each["url"] for each in document["renditions"] if each["name"] == RENDITION)
        return View(f"{api.url}{url}", self._file(document["id"]).read_bytes())

    def _file(self, photo_id: str) -> Path:
        (path,) = self.storage.glob(f"renditions/**/{photo_id}/*/{RENDITION}.jpg")
        return path

    async def multiply(self, count: int, viewed: int) -> list[tuple[str, bytes]]:
        """Copy the photos until there are *count*; return path and picture of *viewed* of them.

        The copies have whole status documents. Only those that are viewed get a file.
        """
        collection = self.database["photos"]
        ids = [each["id"] for each in self.photos]
        stored = {each: bson.encode(await collection.find_one(each) or {}) for each in ids}
        copies = [(ids[number % len(ids)], new_photo_id()) for number in range(count)]
        for first in range(0, count, BATCH_SIZE):
            await collection.insert_many(
                RawBSONDocument(stored[old].replace(old.encode(), new.encode()))
                for old, new in copies[first : first + BATCH_SIZE]
            )
        files = {each: self._file(each) for each in ids}
        pictures = {each: path.read_bytes() for each, path in files.items()}
        chosen = random.Random(1).sample(copies, min(viewed, count))  # noqa: S311
        for old, new in chosen:
            link = Path(str(files[old]).replace(old, new))
            link.parent.mkdir(parents=True)
            link.hardlink_to(files[old])
        return [(f"/photos/{new}/{RENDITION}", pictures[old]) for old, new in chosen]


async def compare(loads: Mapping[str, Load], requests: int, rounds: int) -> Document:
    """Give each server one turn per round; return its medians, and our CPU time relative to its."""
    for load in loads.values():
        await load.turn(WARM_UP)
    costs: dict[str, list[Cost]] = {name: [] for name in loads}
    for _ in range(rounds):
        for name, load in loads.items():
            costs[name].append(await load.turn(requests))
    our_times = [turn.cpu_ms for turn in costs["ours"]]
    found = {}
    for name, turns in costs.items():
        found[name] = {
            figure: round(statistics.median(getattr(turn, figure) for turn in turns), 3)
            for figure in ("server_ms", "database_ms", "cpu_ms")
        }
        found[name]["ours_to_it"] = ratio_in_rounds(our_times, [turn.cpu_ms for turn in turns])
        print(f"{name:18}{found[name]}", flush=True)
    return found


async def measure(arguments: argparse.Namespace, folder: Path) -> Document:
    """Measure the popular pictures, and then those of a large library."""
    sources = {"ours": SOURCE}
    if arguments.before:
        sources["before"] = arguments.before.resolve()
    async with AsyncExitStack() as stack:
        enter = stack.enter_async_context
        servers = await enter(embedded_servers(folder / "servers"))
        http = await enter(aiohttp.ClientSession())
        space = in_space(servers, folder, "delivery")
        space |= {"PHOTO_PRESETS_FILE": "", "PHOTO_LOG_LEVEL": "info"}
        space["PHOTO_UNSAFE_MODEL"] = write_nsfw_model(folder)
        apis = {
            name: await enter(running("api", space | {"PYTHONPATH": str(source)}, http))
            for name, source in sources.items()
        }
        files = await asyncio.to_thread(photo_files, "S", PHOTOS, folder)
        async with running("workers", space, http):
            library = Library(
                photos=await processed(apis["ours"], files, http),
                database=open_database(space["PHOTO_MONGO_URL"]),
                storage=folder / "delivery" / "photos",
            )
        viewed = WARM_UP + arguments.requests * arguments.rounds
        paths = await library.multiply(arguments.library, viewed)
        # Index last, because inserts are very slow once the indexes outgrow MongoDB's cache.
        await create_indexes(space)
        await library.database.client.admin.command("fsync")  # no checkpoint during a turn
        loads = {}
        for name, api in apis.items():
            any_photo = [View(f"{api.url}{path}", body) for path, body in paths]
            loads[name] = Load([api.process.pid], library.views(api), [servers.mongod.pid])
            loads[f"{name}, any photo"] = Load([api.process.pid], any_photo, [servers.mongod.pid])
        pictures = [view.body for view in library.views(apis["ours"])]
        for name in filter(None, arguments.peers.split(",")):
            loads[name] = await enter(picture_server(name, pictures, folder, http))
        costs = await compare(loads, arguments.requests, arguments.rounds)
    return {"servers": costs, "library": arguments.library}


def main() -> None:
    """Measure, print, and write JSON if requested."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--peers", default="nginx,thumbor", help="default: %(default)s")
    parser.add_argument("--before", type=Path, help="src of another checkout, measured too")
    parser.add_argument("--requests", type=int, default=REQUESTS, help="per turn")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--library", type=int, default=LIBRARY, help="photos in the library")
    parser.add_argument("--json", type=Path, help="write the results to this file")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="photo-bench-") as folder:
        found = uvloop.run(measure(arguments, Path(folder)))
    if arguments.json:
        arguments.json.write_text(json.dumps(found, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
