"""Kill the API under many streams, and measure how they resume and how long others wait."""

import asyncio
import json
import os
import random
import time
from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, Never
from urllib.parse import urlsplit

import aiohttp
import psutil
import pymongo
from pymongo import ReturnDocument

from bench.processes import cpu_ms, started
from bench.stream_site import FILL_WITHIN_S, PATHS, PHOTO, SETTLE_S, STREAMS, Site
from photo_pipeline.domain.messages.bodies import StatusEvent
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.status import EventType
from support.owners import OPERATOR
from support.waiting import until

PROBE: Final = Path(__file__).with_name("request_probe.py")
PROBED_REQUESTS: Final = ("status", "picture", "stream", "upload")
MEMORY_LIMIT_MB: Final = 2**30 / 1e6  # that of the manifests
CHANGES_PER_S: Final = 20
RETRY_DELAY_S: Final = 1.0
WITHIN_S: Final = 900


@dataclass(slots=True)
class Follower:
    """A stream of an owner's only photo, which resumes as the manual says."""

    kind: str
    number: int
    revision: int = 0
    latest_at: str = ""
    connections: int = 0

    async def follow(self, site: Site, is_up: asyncio.Event) -> Never:
        while True:
            await is_up.wait()
            self.connections += 1
            with suppress(aiohttp.ClientError, ConnectionError):
                async for frame in self._frames(site):
                    self._take(frame)
            await asyncio.sleep(RETRY_DELAY_S)

    async def _frames(self, site: Site) -> AsyncIterator[dict[str, Any]]:
        owner = site.owner(self.number)
        path = PATHS[self.kind].format(id=site.photo_ids[self.number])
        if self.revision:
            path += (
                f"&since={self.latest_at}" if self.kind == "owner" else f"?since={self.revision}"
            )
        if self.kind == "events":
            async with owner.request("GET", path, raise_for_status=True) as response:
                async for line in response.content:
                    if line.startswith(b"data: "):
                        yield json.loads(line.removeprefix(b"data: "))
            return
        async with owner.stream(path) as socket:
            async for message in socket:
                if message.type is aiohttp.WSMsgType.TEXT:
                    yield message.json()

    def _take(self, frame: dict[str, Any]) -> None:
        """Raise if a revision is missing, or if the stream of one photo repeats one."""
        self.latest_at = max(self.latest_at, frame.get("at", ""))
        if frame["type"] == "snapshot" and not self.revision:
            (photo,) = frame.get("photos", [frame])
            self.revision = photo["revision"]
            return
        is_replayed = self.kind == "owner" and frame["revision"] <= self.revision
        if is_replayed:
            return
        if frame["revision"] != self.revision + 1:
            raise RuntimeError(f"{self} got {frame}")
        self.revision += 1


@asynccontextmanager
async def _following(
    site: Site, followers: Sequence[Follower], is_up: asyncio.Event
) -> AsyncIterator[None]:
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(each.follow(site, is_up)) for each in followers]
        yield
        for task in tasks:
            task.cancel()


async def _until_all_have(followers: Sequence[Follower], revisions: Sequence[int]) -> None:
    async with asyncio.timeout(WITHIN_S):
        for follower, revision in zip(followers, revisions, strict=True):
            while follower.revision < revision:  # no event for each follower
                await asyncio.sleep(0.1)


async def _release(
    site: Site, followers: Sequence[Follower], is_up: asyncio.Event, revisions: Sequence[int]
) -> dict[str, Any]:
    """Let all *followers* connect; return the figures until they have these *revisions*."""
    log = site.folder / f"probe-{site.api.process.pid}.log"

    def responses() -> list[dict[str, Any]]:
        return [json.loads(line) for line in log.read_text().splitlines()]

    def has_all_after(moment: float) -> bool:
        names = {each["name"] for each in responses() if each["start"] > moment}
        return names == set(PROBED_REQUESTS)

    command = (str(PROBE), site.api.url, OPERATOR, site.example_id, str(PHOTO))
    async with started(command, {}, log):
        await until(lambda: has_all_after(0))
        await asyncio.sleep(SETTLE_S)
        broker_connections = _broker_connections(site)
        memory_before_mb = site.memory_mb()
        cpu_before = cpu_ms(site.api.pids)
        connections_before = sum(each.connections for each in followers)
        start = time.monotonic()
        is_up.set()
        await _until_all_have(followers, revisions)
        end = time.monotonic()
        cpu_s = (cpu_ms(site.api.pids) - cpu_before) / 1000
        await until(lambda: has_all_after(end), within_s=WITHIN_S)
    probed = [each for each in responses() if each["end"] > start and each["start"] < end]
    longest_waits = dict.fromkeys(PROBED_REQUESTS, 0.0)
    for each in probed:
        wait_s = round(each["end"] - each["start"], 2)
        longest_waits[each["name"]] = max(wait_s, longest_waits[each["name"]])
    connections = sum(each.connections for each in followers) - connections_before
    return {
        "clients": len(followers),
        "seconds": round(end - start, 1),
        "cpu_s": round(cpu_s, 1),
        "idle_mb": round(memory_before_mb),
        "peak_growth_mb": round(site.peak_memory_mb() - memory_before_mb),
        "longest_wait_s": longest_waits,
        "uploads": sum(each["status"] == 202 for each in probed),
        "failed_requests": sum(each["status"] not in (200, 202) for each in probed),
        "failed_openings": connections - len(followers),
        "kept_broker": broker_connections <= _broker_connections(site),
        "load_average": round(os.getloadavg()[0], 1),
    }


def _broker_connections(site: Site) -> set[int]:
    """Return the local ports of the API's connections to RabbitMQ."""
    port = urlsplit(site.environment["PHOTO_AMQP_URL"]).port
    connections = psutil.Process(site.api.process.pid).net_connections("tcp")
    return {each.laddr.port for each in connections if each.raddr and each.raddr.port == port}


async def restart(site: Site, count: int) -> dict[str, Any]:
    """Kill the API under *count* streams, and return the figures of the next API.

    Every photo changes while no API runs, and some change all the time. Raises unless each stream
    gets all revisions, and the new API stays within its memory, keeps RabbitMQ and responds.
    """
    followers = [Follower(STREAMS[n % len(STREAMS)], n) for n in range(1, count + 1)]
    is_up = asyncio.Event()
    async with AsyncExitStack() as stack:
        await stack.enter_async_context(site.new_api())
        await stack.enter_async_context(_following(site, followers, is_up))
        is_up.set()
        await _until_all_have(followers, [1] * count)
        async with asyncio.TaskGroup() as group:
            changing = group.create_task(_keep_changing(site, followers))
            await asyncio.sleep(SETTLE_S)
            is_up.clear()
            site.api.process.kill()
            await site.api.process.wait()
            ids = [site.photo_ids[each.number] for each in followers]
            with pymongo.timeout(FILL_WITHIN_S):
                await site.database["photos"].update_many({"_id": {"$in": ids}}, _edit())
            missed_revisions = await _revisions(site, ids)
            await stack.enter_async_context(site.new_api())
            limiting = group.create_task(_limit_memory(site))
            found = await _release(site, followers, is_up, missed_revisions)
            changing.cancel()
            await _until_all_have(followers, await _revisions(site, ids))
            limiting.cancel()
        is_up.clear()
    if found["failed_requests"] or not found["kept_broker"]:
        raise RuntimeError(f"the API did not serve others meanwhile: {found}")
    return found


def _edit() -> dict[str, Any]:
    """Return an update that adds a revision to a status document."""
    at = utc_now()
    entry = {"type": EventType.PHOTO_EDITED, "at": at}
    return {"$push": {"timeline": entry}, "$inc": {"revision": 1}, "$set": {"updated_at": at}}


async def _keep_changing(site: Site, followers: Sequence[Follower]) -> Never:
    chance = random.Random(1)  # noqa: S311  # reproducible
    while True:
        await asyncio.sleep(1 / CHANGES_PER_S)
        photo_id = site.photo_ids[chance.choice(followers).number]
        with pymongo.timeout(FILL_WITHIN_S):
            photo = await site.database["photos"].find_one_and_update(
                {"_id": photo_id}, _edit(), return_document=ReturnDocument.AFTER
            )
        state = {"photo_id": photo_id, "revision": photo["revision"], "owner": photo["owner"]}
        await site.publish(StatusEvent(**state, **photo["timeline"][-1]))


async def _revisions(site: Site, photo_ids: Sequence[str]) -> list[int]:
    with pymongo.timeout(FILL_WITHIN_S):
        photos = await site.database["photos"].find({}, ["revision"]).to_list(None)
    revisions = {photo["_id"]: photo["revision"] for photo in photos}
    return [revisions[photo_id] for photo_id in photo_ids]


async def _limit_memory(site: Site) -> Never:
    """Kill the API above MEMORY_LIMIT_MB, as a container's limit would; that needs no root."""
    while site.peak_memory_mb() <= MEMORY_LIMIT_MB:  # the kernel has no event
        await asyncio.sleep(0.1)
    site.api.process.kill()
    raise RuntimeError("the API has exceeded its memory limit")
