"""Measure the CPU time of a page of the public feed, in the API and in MongoDB.

A key with the view for visitors asks for pages of 50 photos, with gzip. Every response is checked.
``--before`` measures another checkout in the same turns, with a database of its own.

Run by ``make bench``.
"""

import argparse
import asyncio
import json
import random
import statistics
import sys
from collections.abc import Mapping, Sequence
from contextlib import AsyncExitStack
from datetime import timedelta
from itertools import batched
from pathlib import Path
from typing import Any, Final

import aiohttp
import bson

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.command import run_command
from bench.load import CONNECTIONS, Cost, Load, View
from bench.nsfw_model import write_nsfw_model
from bench.ours import in_space, processed
from bench.photos import photo_files
from bench.processes import SOURCE, Role, running, started
from bench.turns import open_database
from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import key_line, make_key
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.domain.photo import first_id, utc_now
from photo_pipeline.embedded.servers import EmbeddedServers, embedded_servers
from photo_pipeline.storage.mongo.photo_changes import search_fields
from photo_pipeline.storage.mongo.queries.summaries import MAX_KEPT_FOR_VISITORS

PAGE_SIZE: Final = 50
PROCESSED: Final = 4  # the other photos are copies of their status documents
LIBRARY: Final = (
    MAX_KEPT_FOR_VISITORS + 5 * PAGE_SIZE
)  # so the API has forgotten a page by its turn
POPULAR_PAGES: Final = 16
BATCH_SIZE: Final = 500
CASES: Final = {"crowd": CONNECTIONS, "popular": CONNECTIONS, "new": 1}
"""The connections of each case. ``crowd`` repeats one page. ``popular`` has 16 pages, and asks for
the n-th an n-th as often as for the first. ``new`` has pages whose items the API must build."""

KEY: Final = make_key()
KEY_LINE: Final = key_line("site", [Scope.READ], KEY, KeyLimits(view="visitor"))
HEADERS: Final = {"Authorization": f"Bearer {KEY}"}
_CREATE_INDEXES: Final = """
import asyncio, os
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos

async def main():
    async with open_database(os.environ["PHOTO_MONGO_URL"]) as database:
        await MongoPhotos(database).ensure_indexes()

asyncio.run(main())
"""

type Document = dict[str, Any]


async def processed_documents(
    servers: EmbeddedServers, folder: Path, http: aiohttp.ClientSession
) -> list[Document]:
    """Process some photos with the default preset, and return their stored documents."""
    space = in_space(servers, folder, "processed")
    space["PHOTO_UNSAFE_MODEL"] = write_nsfw_model(folder)
    await asyncio.to_thread(Path(space["PHOTO_PRESETS_FILE"]).write_text, "")
    files = await asyncio.to_thread(photo_files, "S", PROCESSED, folder)
    async with running("api", space, http) as api, running("workers", space, http):
        await processed(api, files, http)
    return await open_database(space["PHOTO_MONGO_URL"])["photos"].find().to_list()


def copies(documents: Sequence[Document], count: int) -> list[Document]:
    """Return *count* photos that were uploaded and published a minute apart, until an hour ago."""
    latest = utc_now() - timedelta(hours=1)
    photos = []
    for number in range(count):
        original = documents[number % len(documents)]
        at = latest - timedelta(minutes=number)
        encoded = bson.encode(original).replace(original["_id"].encode(), first_id(at).encode())
        photo = bson.decode(encoded)
        photo |= dict.fromkeys(("created_at", "updated_at", "published_at"), at)
        del photo["decoder_version"]  # an older checkout may not know it, and no list needs it
        photos.append(photo | search_fields(photo))
    return photos


async def fill(space: Mapping[str, str], photos: Sequence[Document], log: Path) -> None:
    """Store *photos*, with the indexes of the checkout in *space*."""
    async with started(("-c", _CREATE_INDEXES), space, log) as process:
        assert await process.wait() == 0, log.read_text()
    database = open_database(space["PHOTO_MONGO_URL"])
    for batch in batched(photos, BATCH_SIZE, strict=False):
        await database["photos"].insert_many(batch)
    await database.client.admin.command("fsync")  # no checkpoint during a turn


async def pages_of(api: Role, order: str, http: aiohttp.ClientSession) -> list[View]:
    """Return the requests for all pages."""
    first_url = f"{api.url}/photos?limit={PAGE_SIZE}&order={order}"
    url = first_url
    views = []
    while True:
        async with http.get(url, headers=HEADERS, raise_for_status=True) as response:
            views.append(View(url, await response.read(), HEADERS))
        page = json.loads(views[-1].body)
        assert len(page["items"]) == PAGE_SIZE
        if page["next_cursor"] is None:
            return views
        url = f"{first_url}&cursor={page['next_cursor']}"


def views_of(case: str, pages: Sequence[View], requests: int) -> Sequence[View]:
    if case == "crowd":
        return pages[:1]
    if case == "popular":
        weights = [1 / number for number in range(1, POPULAR_PAGES + 1)]
        return random.Random(1).choices(pages[:POPULAR_PAGES], weights, k=requests)  # noqa: S311
    return [*pages[POPULAR_PAGES:], *pages[:POPULAR_PAGES]]


async def compare(case: str, loads: Mapping[str, Load], requests: int, rounds: int) -> Document:
    """Give each server one turn per round, after a warm-up; return the medians of its costs."""
    costs: dict[str, list[Cost]] = {name: [] for name in loads}
    for _ in range(1 + rounds):
        for name, load in loads.items():
            costs[name].append(await load.turn(requests, CASES[case]))
    found = {}
    for name, (_, *turns) in costs.items():
        found[name] = each = {
            figure: round(statistics.median(getattr(turn, figure) for turn in turns), 2)
            for figure in ("server_ms", "database_ms", "cpu_ms")
        }
        line = f"{case:9}{name:10}{each['server_ms']:6.1f} ms + MongoDB {each['database_ms']:5.1f}"
        if "before" in costs:
            pairs = zip(turns, costs["before"][1:], strict=True)
            ratio = statistics.median(turn.cpu_ms / other.cpu_ms for turn, other in pairs)
            line += f"{ratio:7.2f} x before"
        print(line, flush=True)
    return found


async def measure(arguments: argparse.Namespace, folder: Path) -> Document:
    sources = {"ours": SOURCE}
    if arguments.before:
        sources["before"] = arguments.before.resolve()
    async with AsyncExitStack() as stack:
        enter = stack.enter_async_context
        servers = await enter(embedded_servers(folder / "servers"))
        http = await enter(aiohttp.ClientSession())
        photos = copies(await processed_documents(servers, folder, http), LIBRARY)
        apis = {}
        pages = {}
        for name, source in sources.items():
            space = in_space(servers, folder, name)
            space |= {
                "PYTHONPATH": str(source),
                "PHOTO_API_KEYS": KEY_LINE,
                "PHOTO_LOG_LEVEL": "info",
            }
            # Start it first, because it would refuse a database whose photos have no files.
            apis[name] = await enter(running("api", space, http))
            await fill(space, photos, folder / name / "indexes.log")
            pages[name] = await pages_of(apis[name], arguments.order, http)
        found = {}
        for case, connections in CASES.items():
            requests = arguments.requests * (3 if connections > 1 else 1)
            loads = {
                name: Load(
                    [api.process.pid], views_of(case, pages[name], requests), [servers.mongod.pid]
                )
                for name, api in apis.items()
            }
            found[case] = await compare(case, loads, requests, arguments.rounds)
    return {"cases": found, "library": LIBRARY}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--before", type=Path, help="src of another checkout, measured too")
    parser.add_argument("--order", default="published")
    parser.add_argument("--requests", type=int, default=32, help="for each turn with new pages")
    parser.add_argument("--rounds", type=int, default=7)
    run_command(parser, measure)
