"""Compare the CPU time of serving a picture with bare aiohttp, nginx and thumbor.

The API runs with its default log, and MongoDB's CPU time counts too. In each round every server
gets one turn, and every response is checked. A short run of one case, beside another checkout:

    python tests/bench/delivery.py --cases rendition --peers "" --before ../before/src

Run by ``make bench``.
"""

import argparse
import asyncio
import hashlib
import io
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
from PIL import Image

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.load import CONNECTIONS, Cost, Load, View
from bench.ours import BROWSER, create_indexes, fetch, in_space, outcome, processed
from bench.peers.picture_servers import BARE, picture_server
from bench.photos import photo_files
from bench.processes import SOURCE, Role, running
from bench.turns import Database, open_database
from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.embedded.servers import embedded_servers
from photo_pipeline.storage.mongo.queries.summaries import MAX_KEPT

CASES: Final = ("rendition", "304", "size", "signed", "open", "guest", "list", "pages", "library")
"""``list`` repeats one page, and ``pages`` lists more photos than the API keeps summaries of.
``pages`` also measures a second API, which gets an owner's token. Both also measure an API that
is asked for ``public=true``; ``feed.py`` has visitors. The last two cases add photos to the
database. ``guest`` measures the same pictures with signed URLs, and with those of a share."""

COMPARED: Final = (
    ("ours", "before"),
    ("token", "before"),
    ("public", "ours"),
    ("guest", "ours"),
)

PHOTOS: Final = 24
LISTED: Final = 50
PAGED: Final = 2 * MAX_KEPT
LIBRARY: Final = 100_000
RENDITION: Final = "1280-watermarked"
WIDTH: Final = 800
REQUESTS: Final = 2000  # per turn
LIST_SHARE: Final = 20  # a list costs about as much as this many pictures
WARM_UP: Final = 200  # requests
ROUNDS: Final = 5
BATCH_SIZE: Final = 1000
OWNER: Final = "ada"
PRESETS: Final = """
[signed]
serve = "signed"
[guest]
serve = "signed"
[open]
gate = "off"
"""

Document = Mapping[str, Any]


@dataclass(frozen=True, slots=True, kw_only=True)
class Library:
    """The status documents of processed photos by preset, and where the photos are stored."""

    photos: Mapping[str, Sequence[Document]]
    database: Database
    storage: Path
    http: aiohttp.ClientSession

    async def views(self, case: str, api: Role) -> list[View]:
        """Return the requests of *case* at *api*, with the expected responses."""
        photos = self.photos.get(case, self.photos["default"])[:PHOTOS]
        if case == "list":
            return await self.pages(api, 1)
        if case == "size":
            return [await self._size(f"{api.url}/photos/{each['id']}/w{WIDTH}") for each in photos]
        views = [await self._rendition(each["id"], api) for each in photos]
        if case == "304":
            return [View(v.url, b"", {"If-None-Match": f'"{_sha256(v.body)}"'}, 304) for v in views]
        return views

    async def pages(self, api: Role, count: int, token: str = "", terms: str = "") -> list[View]:
        """Return the first *count* pages of the list of photos, or of those of a *token*."""
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        views, cursor = [], ""
        for _ in range(count):
            url = f"{api.url}/photos?limit={LISTED}{terms}{cursor}"
            async with self.http.get(url, headers=headers, raise_for_status=True) as response:
                views.append(View(url, await response.read(), headers))
            page = json.loads(views[-1].body)
            assert len(page["items"]) == LISTED
            cursor = f"&cursor={page['next_cursor']}"
        return views

    async def token_for_all(self, api: Role) -> str:
        """Give all photos to one owner, and return that owner's token."""
        await self.database["photos"].update_many({}, {"$set": {"owner": OWNER}})
        body = {"owner": OWNER, "scopes": ["read"]}
        async with self.http.post(f"{api.url}/tokens", json=body, raise_for_status=True) as created:
            return str((await created.json())["token"])

    async def guest_views(self, api: Role) -> list[View]:
        """Share the photos of the preset ``guest``, and return the requests of a guest."""
        shoot = {"owner": OWNER, "folder": "shoot"}
        await self.database["photos"].update_many({"preset.name": "guest"}, {"$set": shoot})
        body = shoot | {"view": "guest"}
        async with self.http.post(f"{api.url}/shares", json=body, raise_for_status=True) as created:
            token = (await created.json())["token"]
        async with self.http.get(f"{api.url}/photos?token={token}", raise_for_status=True) as page:
            photos = (await page.json())["items"]
        assert len(photos) == PHOTOS
        return [self._view(photo, api) for photo in photos]

    async def _rendition(self, photo_id: str, api: Role) -> View:
        return self._view(await outcome(api, photo_id, self.http), api)

    def _view(self, document: Document, api: Role) -> View:
        (url,) = (each["url"] for each in document["renditions"] if each["name"] == RENDITION)
        return View(f"{api.url}{url}", self._file(document["id"]).read_bytes())

    def _file(self, photo_id: str) -> Path:
        (path,) = self.storage.glob(f"renditions/**/{photo_id}/*/{RENDITION}.jpg")
        return path

    async def _size(self, url: str) -> View:
        body = await fetch(url, self.http, BROWSER["Accept"])
        assert Image.open(io.BytesIO(body)).width == WIDTH
        return View(url, body, BROWSER)

    async def multiply(self, count: int, viewed: int) -> list[tuple[str, bytes]]:
        """Copy the photos until there are *count*; return path and picture of *viewed* of them.

        The copies have whole status documents. Only those that are viewed get a file.
        """
        collection = self.database["photos"]
        ids = [each["id"] for each in self.photos["default"][:PHOTOS]]
        stored = {each: bson.encode(await collection.find_one(each) or {}) for each in ids}
        copies = [(ids[number % len(ids)], new_photo_id()) for number in range(count)]
        for first in range(0, count, BATCH_SIZE):
            await collection.insert_many(
                RawBSONDocument(stored[old].replace(old.encode(), new.encode()))
                for old, new in copies[first : first + BATCH_SIZE]
            )
        await self.database.client.admin.command("fsync")  # no checkpoint during a turn
        files = {each: self._file(each) for each in ids}
        pictures = {each: path.read_bytes() for each, path in files.items()}
        chosen = random.Random(1).sample(copies, min(viewed, count))  # noqa: S311
        for old, new in chosen:
            link = Path(str(files[old]).replace(old, new))
            link.parent.mkdir(parents=True)
            link.hardlink_to(files[old])
        return [(f"/photos/{new}/{RENDITION}", pictures[old]) for old, new in chosen]


def _sha256(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


async def process_photos(
    cases: Sequence[str], api: Role, folder: Path, http: aiohttp.ClientSession
) -> dict[str, list[Document]]:
    """Upload the photos that *cases* need, and return their status documents by preset."""
    counts = {preset: PHOTOS for preset in ("signed", "open", "guest") if preset in cases}
    counts["default"] = LISTED if "list" in cases else PHOTOS
    files = await asyncio.to_thread(photo_files, "S", LISTED, folder)
    return {preset: await processed(api, files[:n], http, preset) for preset, n in counts.items()}


async def compare(case: str, loads: Mapping[str, Load], requests: int, rounds: int) -> Document:
    """Give each server one turn per round; return medians of its cost and its ratio to bare."""
    costs: dict[str, list[Cost]] = {name: [] for name in loads}
    for count in (WARM_UP, *[requests] * rounds):
        for name, load in loads.items():
            lists = case in ("list", "pages") and name != BARE
            turn = load.turn(count // LIST_SHARE, 2) if lists else load.turn(count)
            costs[name].append(await turn)
    found = {}
    for name, (_, *turns) in costs.items():
        ratios = [a.cpu_ms / b.cpu_ms for a, b in zip(turns, costs[BARE][1:], strict=True)]
        found[name] = each = {
            figure: round(statistics.median(getattr(turn, figure) for turn in turns), 3)
            for figure in ("server_ms", "database_ms", "cpu_ms")
        } | {"times_bare": round(statistics.median(ratios), 2)}
        print(
            f"{case:10}{name:14}{each['server_ms']:7.2f} ms + MongoDB {each['database_ms']:5.2f} ms"
            f"{each['times_bare']:8.2f} x bare ({min(ratios):.2f} to {max(ratios):.2f})",
            flush=True,
        )
    for name, base in COMPARED:
        if name in costs and base in costs:  # neighbouring turns suffer alike from other load
            pairs = zip(costs[name][1:], costs[base][1:], strict=True)
            ratio = statistics.median(turn.cpu_ms / other.cpu_ms for turn, other in pairs)
            print(f"{case:10}{name} / {base} {ratio:7.3f}", flush=True)
    return found


async def measure(arguments: argparse.Namespace, folder: Path) -> Document:
    """Run the selected cases."""
    cases = [case for case in CASES if case in arguments.cases.split(",")]
    sources = {"ours": SOURCE} | (
        {"before": arguments.before.resolve()} if arguments.before else {}
    )
    async with AsyncExitStack() as stack:
        enter = stack.enter_async_context
        servers = await enter(embedded_servers(folder / "servers"))
        http = await enter(aiohttp.ClientSession())
        space = in_space(servers, folder, "delivery")
        space |= {"PHOTO_SIGNING_SECRETS": "5" * 64, "PHOTO_LOG_LEVEL": "info"}
        Path(space["PHOTO_PRESETS_FILE"]).write_text(PRESETS)
        await create_indexes(space)
        apis = {
            name: await enter(running("api", space | {"PYTHONPATH": str(source)}, http))
            for name, source in sources.items()
        }
        async with running("workers", space, http):
            library = Library(
                photos=await process_photos(cases, apis["ours"], folder, http),
                database=open_database(space["PHOTO_MONGO_URL"]),
                storage=folder / "delivery" / "photos",
                http=http,
            )
            views = {
                (case, name): await library.views(case, api)
                for case in cases
                for name, api in apis.items()
            }
        pictures = [view.body for view in await library.views("rendition", apis["ours"])]
        peers = {
            name: await enter(picture_server(name, pictures, folder, http))
            for name in (BARE, *filter(None, arguments.peers.split(",")))
        }
        found = {}
        for case in cases:
            if case == "pages":
                await library.multiply(PAGED, 0)
                token = await library.token_for_all(apis["ours"])
                for name, api in apis.items():
                    views[case, name] = await library.pages(api, PAGED // LISTED)
            if case == "library":
                viewed = WARM_UP + arguments.requests * arguments.rounds
                paths = await library.multiply(arguments.library, viewed)
                for name, api in apis.items():
                    views[case, name] = [View(f"{api.url}{path}", body) for path, body in paths]
            loads = peers if case == "rendition" else {BARE: peers[BARE]}
            loads = loads | {
                name: Load([api.process.pid], views[case, name], [servers.mongod.pid])
                for name, api in apis.items()
            }
            if case == "guest":
                guest_views = await library.guest_views(apis["ours"])
                loads["guest"] = Load([apis["ours"].process.pid], guest_views, [servers.mongod.pid])
            if case in ("list", "pages"):
                other = await enter(running("api", space, http))  # as for the token below
                pages = await library.pages(other, len(views[case, "ours"]), terms="&public=true")
                loads["public"] = Load([other.process.pid], pages, [servers.mongod.pid])
            if case == "pages":  # another process, so that it reuses no summaries of "ours"
                other = await enter(running("api", space, http))
                pages = await library.pages(other, PAGED // LISTED, token)
                loads["token"] = Load([other.process.pid], pages, [servers.mongod.pid])
            found[case] = await compare(case, loads, arguments.requests, arguments.rounds)
    return {
        "cases": found,
        "photos": PHOTOS,
        "library": arguments.library,
        "connections": CONNECTIONS,
        "picture_bytes": round(statistics.mean(map(len, pictures))),
        "rounds": arguments.rounds,
    }


def main() -> None:
    """Measure, print, and write JSON if requested."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cases", default=",".join(CASES), help="default: %(default)s")
    parser.add_argument("--peers", default="nginx,thumbor", help="default: %(default)s")
    parser.add_argument("--before", type=Path, help="src of another checkout, measured too")
    parser.add_argument("--requests", type=int, default=REQUESTS, help="per turn")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--library", type=int, default=LIBRARY, help="photos in the case library")
    parser.add_argument("--json", type=Path, help="write the results to this file")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="photo-bench-") as folder:
        found = uvloop.run(measure(arguments, Path(folder)))
    if arguments.json:
        arguments.json.write_text(json.dumps(found, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
