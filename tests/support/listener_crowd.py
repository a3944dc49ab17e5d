"""Follow photos with many clients of all kinds, which resume after any failure."""

import asyncio
import json
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any

import aiohttp

from photo_pipeline.domain.photo import utc_now
from support.owners import Caller
from support.paths import SAMPLES
from support.waiting import until

KINDS = ("websocket", "events", "owner", "wait")
RESUME_DELAY_S = 2.0
WITHIN_S = 400  # against hangs: the clients share their cores with servers and workers


@dataclass
class Listener:
    """Follows the only photo of its owner, and notes the revisions that it gets."""

    kind: str
    owner: Caller
    photo_id: str
    since: datetime
    revisions: list[int] = field(default_factory=list)
    connections: int = 0
    is_done: bool = False

    async def follow(self) -> None:
        while not self.is_done:
            self.connections += 1
            with suppress(aiohttp.ClientError, ConnectionError):
                await getattr(self, f"_follow_{self.kind}")()
            await asyncio.sleep(RESUME_DELAY_S)

    def _take(self, frame: dict[str, Any]) -> None:
        assert frame["photo_id"] == self.photo_id
        self.revisions.append(frame["revision"])
        self.is_done = frame["type"] == "photo.done"

    async def _frames(self, path: str) -> AsyncIterator[dict[str, Any]]:
        async with self.owner.stream(path) as socket:
            async for message in socket:
                if message.type is aiohttp.WSMsgType.TEXT:
                    yield message.json()

    async def _follow_websocket(self) -> None:
        async for frame in self._frames(f"/ws/{self.photo_id}?since={len(self.revisions)}"):
            self._take(frame)

    async def _follow_owner(self) -> None:
        async for frame in self._frames(f"/ws?since={self.since:%Y-%m-%dT%H:%M:%S.%fZ}"):
            self.since = max(self.since, datetime.fromisoformat(frame["at"]))
            is_replayed = frame["photo_id"] == self.photo_id and frame["revision"] in self.revisions
            if not is_replayed:
                self._take(frame)

    async def _follow_events(self) -> None:
        path = f"/events/{self.photo_id}?since={len(self.revisions)}"
        async with self.owner.request("GET", path, raise_for_status=True) as response:
            async for line in response.content:
                if line.startswith(b"data: "):
                    self._take(json.loads(line.removeprefix(b"data: ")))

    async def _follow_wait(self) -> None:
        path = f"/status/{self.photo_id}?wait={45 if self.revisions else 0}"
        async with self.owner.request("GET", path, raise_for_status=True) as response:
            photo = await response.json()
        self.revisions = [entry["revision"] for entry in photo["timeline"]]
        self.is_done = photo["status"] == "done"


@asynccontextmanager
async def crowd(urls: Sequence[str], *, owners: int, each: int) -> AsyncIterator[list[Listener]]:
    """Upload a photo for each owner, and follow it with *each* listeners at the APIs *urls*."""
    data = (SAMPLES / "cat-small.jpg").read_bytes()
    connector = aiohttp.TCPConnector(limit=0)
    async with aiohttp.ClientSession(connector=connector, timeout=aiohttp.ClientTimeout()) as http:
        listeners = []
        for number in range(owners):
            owner = await Caller(http, urls[number % len(urls)]).token(f"owner-{number}")
            since = utc_now()
            _, accepted = await owner.upload(data)
            for turn in range(each):
                lap, kind = divmod(turn, len(KINDS))
                client = replace(owner, url=urls[lap % len(urls)])
                listeners.append(Listener(KINDS[kind], client, accepted["id"], since))
        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(listener.follow()) for listener in listeners]
            await until(lambda: all(one.revisions for one in listeners), within_s=WITHIN_S)
            yield listeners
            for task in tasks:
                task.cancel()


async def assert_complete(listeners: Sequence[Listener], photos: Sequence[dict[str, Any]]) -> None:
    """Wait until each listener has all revisions of its finished photo, once and in order."""
    assert {photo["status"] for photo in photos} == {"done"}
    last = {photo["id"]: photo["revision"] for photo in photos}

    def have_ended() -> bool:
        return all(last[one.photo_id] in one.revisions for one in listeners)

    await until(have_ended, within_s=WITHIN_S)
    for one in listeners:
        assert one.revisions == list(range(1, last[one.photo_id] + 1)), one.kind
