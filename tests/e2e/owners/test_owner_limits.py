"""One token repeats each request that it may make 1,000 times, with real processes and servers.

A new endpoint for owners fails here until it is listed in REQUESTS. ``-s`` shows the figures.
"""

# ruff: noqa: T201

import asyncio
import json
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping
from contextlib import AsyncExitStack
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import key_line
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.end_users.owner_slots import FEEDS
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.api.services.owner_limits import MAX_CHANGES_PER_PHOTO, MAX_RUNS_PER_PHOTO
from photo_pipeline.storage.blobs import is_size
from photo_pipeline.storage.mongo.access.credentials import (
    MAX_DOWNLOADS_PER_OWNER,
    MAX_SESSIONS_PER_TOKEN,
)
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.sizes import MAX_CUSTOM_SIZES
from support.owners import OPERATOR, Caller
from support.paths import SAMPLES
from support.servers.processes import Fleet, Space
from support.servers.stored_files import files_in
from support.tus import BYTES, TusClient
from support.waiting import until

REPEATS = 1000
CONCURRENCY = 4
UPLOADS = 20
MAX_PER_DAY = MAX_RUNS_PER_PHOTO + UPLOADS
ENTRIES_PER_RUN = 8  # queued, done, and two for each stage
RECORDS_PER_EDIT = 2  # the recovery records `edited` and `restricted`
CAT = (SAMPLES / "cat-small.jpg").read_bytes()
PRESETS = """
[default]
gate = "off"
resize = { sizes = [160] }
watermark = { renditions = ["160"] }
detect = { rendition = "160" }
"""


@dataclass
class User:
    """An owner with two photos, one to edit and one to keep. Methods get the repetition."""

    caller: Caller
    kept: str = ""
    edited: str = ""
    uploaded: list[str] = field(default_factory=list)
    download: str = ""
    resumable: str = ""
    open_streams: AsyncExitStack = field(default_factory=AsyncExitStack)

    async def send(self, method: str, path: str, body: Any = None) -> int:
        async with self.caller.request(method, path.format(id=self.kept), json=body) as response:
            await response.read()
            return int(response.status)

    async def upload(self, n: int) -> int:
        status, body = await self.caller.upload(CAT, key=f"key-{n}", batch=f"batch-{n}")
        if status == 202:
            await self.finished(body["id"])
            self.uploaded.append(body["id"])
        return status

    async def begin_upload(self, _: int) -> int:
        response = await TusClient(self.caller).post(len(CAT))
        self.resumable = response.headers.get("Location", self.resumable)
        return response.status

    async def send_byte(self, n: int, method: str) -> int:
        headers = {"Upload-Offset": str(n), "X-HTTP-Method-Override": "PATCH", **BYTES}
        tus = TusClient(self.caller)
        return (await tus.send(method, self.resumable, headers, CAT[n : n + 1])).status

    async def ask_tus(self, _: int, method: str) -> int:
        return (await TusClient(self.caller).send(method, self.resumable)).status

    async def finished(self, photo_id: str) -> None:
        async def is_done() -> bool:
            return bool((await self.caller.json(f"/status/{photo_id}?wait=30"))["status"] == "done")

        await until(is_done)

    async def rotate(self, n: int) -> int:
        body = {"edit": {"rotate": n % 4 * 90, "crop": [0, 0, 1 - n / REPEATS / 2, 1]}}
        status = await self.send("PATCH", f"/photos/{self.edited}", body)
        if status != 403:
            await self.finished(self.edited)
        return status

    async def cover(self, _: int) -> int:
        body = {"regions": [[0, 0, 0.1, 0.1]]}
        return await self.send("POST", f"/photos/{self.edited}/cover", body)

    async def replace_file(self, _: int) -> int:
        return await self.caller.replace_file(self.edited, CAT)

    async def rename(self, n: int) -> int:
        return await self.send("PATCH", f"/photos/{self.edited}", {"title": str(n)})

    async def download_box(self, n: int) -> int:
        body = {"photos": {"ids": [self.kept]}, "picture": f"90x{n + 1}"}
        return await self.send("POST", "/photos/download", body)

    async def prepare_download(self, _: int) -> int:
        body = {"photos": {"ids": [self.kept]}}
        url = (await self.caller.json("/downloads", "POST", 201, json=body))["url"]
        self.download = url[url.index("/downloads/") :]
        return 201

    async def stream(self, path: str) -> int:
        """Open a WebSocket, and leave it open."""
        try:
            await self.open_streams.enter_async_context(self.caller.stream(path))
        except aiohttp.WSServerHandshakeError as error:
            return error.status
        return 101


Request = Callable[[User, int], Awaitable[int]]


def get(*paths: str) -> Request:
    return lambda user, n: user.send("GET", paths[n % len(paths)].replace("{n}", str(n + 1)))


def patch(path: str, caption: str) -> Request:
    return lambda user, n: user.send("PATCH", path, {"caption": caption.format(n=n)})


def delete(query: str) -> Request:
    return lambda user, n: user.send("DELETE", f"/photos/{user.uploaded[n % UPLOADS]}{query}")


def restore(user: User, _: int) -> Awaitable[int]:
    return user.send("POST", "/photos/{id}/restore")


REQUESTS: Mapping[str, list[tuple[Request, set[int]]]] = {
    "PATCH /photos/{id}": [
        (patch("/photos/{id}", "the same"), {200}),
        (User.rotate, {200, 403, 409}),
        (User.rename, {200, 403}),
    ],
    "PUT /photos/{id}/original": [(User.replace_file, {403})],  # the edits have used up its runs
    "POST /photos/{id}/cover": [(User.cover, {403})],
    "PATCH /photos/{id}/upload": [(patch("/photos/{id}/upload", "{n}"), {200, 403})],
    "POST /tus/": [(User.begin_upload, {201, 429})],
    "PATCH /tus/{id}": [(partial(User.send_byte, method="PATCH"), {204, 409})],
    "POST /tus/{id}": [(partial(User.send_byte, method="POST"), {204, 409})],
    "HEAD /tus/{id}": [(partial(User.ask_tus, method="HEAD"), {200})],
    "GET /tus/{id}": [(partial(User.ask_tus, method="GET"), {200})],
    "DELETE /tus/{id}": [(partial(User.ask_tus, method="DELETE"), {204, 404})],
    "POST /upload/": [(User.upload, {202, 429})],
    "POST /photos/{id}/restore": [(restore, {202})],
    "DELETE /photos/{id}": [(delete(""), {202}), (delete("?erase=true"), {202, 404})],
    "GET /photos/{id}/{rendition}": [(get("/photos/{id}/{n}x90.png", "/photos/{id}/h{n}"), {200})],
    "GET /photos/{id}/original": [(get("/photos/{id}/original"), {200})],
    "GET /trash/{id}/thumbnail": [(get("/trash/{id}/thumbnail"), {404})],
    "GET /photos/{id}": [(get("/photos/{id}"), {200})],
    "GET /status/{id}": [(get("/status/{id}?wait=1"), {200})],
    "GET /photos": [(get("/photos?q={n}&count=true", "/photos?about=cat {n}"), {200})],
    "GET /photos/{id}/similar": [(get("/photos/{id}/similar"), {200})],
    "GET /photos/{id}/duplicates": [(get("/photos/{id}/duplicates"), {200})],
    "GET /days": [(get("/days?q={n}"), {200})],
    "GET /labels": [(get("/labels?prefix=c{n}"), {200})],
    "GET /batches": [(get("/batches"), {200})],
    "GET /counts": [(get("/counts"), {200})],
    "GET /presets": [(get("/presets"), {200})],
    "POST /photos/download": [(User.download_box, {200})],
    "POST /downloads": [(User.prepare_download, {201})],
    "GET /downloads/{id}": [(lambda user, _: user.send("GET", user.download), {200})],
    "POST /session": [(lambda user, _: user.send("POST", "/session"), {200})],
    "GET /session": [(get("/session"), {200})],
    "DELETE /session": [(lambda user, _: user.send("DELETE", "/session"), {204})],
    "GET /events/{id}": [(get("/events/{id}"), {200})],
    "GET /ws/{id}": [(lambda user, _: user.stream(f"/ws/{user.kept}"), {101, 503})],
    "GET /ws": [(lambda user, _: user.stream("/ws"), {101, 503})],
}
"""The requests for each endpoint, in the order in which they are sent, and their statuses."""


def test_every_endpoint_for_owners_is_repeated() -> None:
    allowed = {e.call for e in all_endpoints() if e.access.for_owners or e.path == "/session"}
    assert REQUESTS.keys() == allowed


async def repeat(request: Callable[[int], Awaitable[int]]) -> Counter[int]:
    numbers, statuses = iter(range(REPEATS)), Counter[int]()

    async def send() -> None:
        for n in numbers:
            statuses.update([await request(n)])

    await asyncio.gather(*(send() for _ in range(CONCURRENCY)))
    return statuses


@pytest.mark.long  # over 30,000 requests
@pytest.mark.timeout(7200)
@pytest.mark.usefixtures("same_utc_day")
async def test_repeated_requests_stay_within_the_limits(space: Space, tmp_path: Path) -> None:
    presets, archive = tmp_path / "presets.toml", tmp_path / "archive"
    presets.write_text(PRESETS)
    key_limits = KeyLimits(max_per_day=UPLOADS + 3)  # the owner's, two to begin with, another's
    environment = {
        "PHOTO_API_KEYS": key_line("site", Scope, OPERATOR, key_limits),
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_ARCHIVE_URL": archive.as_uri(),
        "PHOTO_OWNER_MAX_PER_DAY": str(MAX_PER_DAY),
        "PHOTO_UNDERSTANDING": "search",
    }
    connector, jar = aiohttp.TCPConnector(limit=0), aiohttp.DummyCookieJar()
    async with (
        Fleet(replace(space, environment={**space.environment, **environment})) as fleet,
        aiohttp.ClientSession(connector=connector, cookie_jar=jar) as http,
        open_database(space.environment["PHOTO_MONGO_URL"]) as database,
        AsyncExitStack() as streams,
    ):
        api = await fleet.start_api("api,workers,search,reconcile,archive", environment=environment)
        back_end = Caller(http, api.url, OPERATOR)
        ada = User(await back_end.token("ada"), open_streams=streams)
        ada.kept, ada.edited = [(await back_end.upload(CAT, owner="ada"))[1]["id"] for _ in "12"]
        await asyncio.gather(ada.finished(ada.kept), ada.finished(ada.edited))

        async def can_search() -> bool:
            return await back_end.status("/photos?about=cat") == 200

        await until(can_search, within_s=300)
        for call, requests in REQUESTS.items():
            for request, expected in requests:
                statuses = await repeat(partial(request, ada))
                print(call, dict(statuses))
                assert statuses.keys() <= expected, call
        assert (statuses[101], len(ada.uploaded)) == (FEEDS.running, UPLOADS)

        async def is_erased() -> bool:
            return not await database["jobs"].count_documents({"needs_work": True})

        await until(is_erased)
        for name, limit in {
            "sessions": MAX_SESSIONS_PER_TOKEN,
            "downloads": MAX_DOWNLOADS_PER_OWNER,
            **dict.fromkeys(("idempotency_keys", "batches", "jobs"), UPLOADS),
            "resumable_uploads": UPLOADS + 3 + CONCURRENCY,
            "size_uses": MAX_CUSTOM_SIZES,
            "photos": UPLOADS + 2,
        }.items():
            assert await database[name].count_documents({}) <= limit, name
        names = await database.list_collection_names()
        counts = {name: await database[name].count_documents({}) for name in names}
        print("documents", counts)
        assert max(counts.values()) < REPEATS / 2  # also collections that are added later

        for photo_id, runs in ((ada.kept, 0), (ada.edited, MAX_RUNS_PER_PHOTO)):
            document = await back_end.json(f"/status/{photo_id}")
            stored = [file for file in space.pictures() if photo_id in str(file)]
            archived = [file for file in files_in(archive) if photo_id in file.parts]
            sizes = sum(is_size(file.relative_to(space.storage).as_posix()) for file in stored)
            outcomes = sum(file.name == "status.json" for file in archived)
            entries = len(document["timeline"])
            print(
                f"{entries} entries in {len(json.dumps(document))} bytes; {len(stored)} files with "
                f"{_bytes(stored)} bytes, {sizes} sizes; {outcomes} outcomes in {_bytes(archived)}"
            )
            assert entries == document["revision"]
            assert entries <= MAX_CHANGES_PER_PHOTO + (runs + 1) * ENTRIES_PER_RUN
            assert sizes == (0 if runs else MAX_CUSTOM_SIZES)
            assert len(stored) - sizes <= 4  # the original, two renditions and the edit
            records = sum(photo_id in file.name for file in space.recovery_records())
            assert records == runs * RECORDS_PER_EDIT
            assert 1 <= outcomes <= runs + 1
        print("storage", _bytes(space.files()), "archive", _bytes(files_in(archive)))

        grace = User(await back_end.token("grace"), open_streams=streams)
        assert (await grace.upload(0), await grace.stream("/ws")) == (202, 101)
        await back_end.json(f"/photos/{ada.edited}", "PATCH", json={"edit": None})
        await back_end.json(f"/review/{ada.kept}", "POST", json={"verdict": "reject"})
        assert await ada.send("DELETE", "/photos/{id}?erase=true") == 202


def _bytes(files: list[Any]) -> int:
    return sum(len(file.read_bytes()) for file in files)
