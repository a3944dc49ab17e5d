"""Measure what listeners and status hints cost one API process. Run by ``make bench``.

Each listener has an owner, a token and a photo that waits for ``detect``. All connect on 127.0.0.1.

- hints: CPU time for hints without a listener, against an aio-pika consumer that drops them. Then
  the CPU time for all hints of a photo, without a listener and with a key's stream of all photos.
- idle: queries and CPU time for each listener of a kind, less those of the API at rest. A long poll
  also costs a new request every 45 s, which is left out. Then the documents that MongoDB examines
  for an owner of 3 photos, while 900 others have just changed. The stream stays open for one sweep.
- opening: the time until the first frame of a single stream.
- memory: the growth of a new process for the smallest crowd, for each kind of listener.
- rush: twice the smallest crowd opens ``/ws`` at once; see ``listener_rush.py``.
- restart: the API is killed under the largest crowd; see ``listener_rush.py``.
- crowds: memory and CPU time with many streams, and the delay from publishing a hint to its frame.
  Then a real upload must reach its listener with every revision, and its picture must be served.

The last two cases leave out the checkout of ``--before``.
"""

import argparse
import asyncio
import resource
import statistics
import sys
import time
from collections import defaultdict
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any, Final

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.command import run_command
from bench.listener_rush import restart, rush
from bench.listener_site import PATHS, PHOTO, SETTLE_S, STREAMS, Site, open_site
from bench.processes import SOURCE, cpu_ms, load_of_others, running, started
from photo_pipeline.api.streaming.change_feed import SWEEP_INTERVAL_S
from photo_pipeline.domain.messages.bodies import StatusEvent
from photo_pipeline.domain.photo import new_photo_id, utc_now
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.embedded.servers import embedded_servers
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.owners import Caller
from support.photo_lifecycle import REVISIONS, PhotoLifecycle
from support.waiting import until

CASES: Final = ("hints", "idle", "opening", "memory", "rush", "restart", "crowds")
CHANGED: Final = 900
PROBED_PHOTOS: Final = 10
HINT_BURST: Final = 10
WORKER: Final = "resize-7d4b9c6f5-x2x7k-7"

HINTS_OF_A_PHOTO: Final = (
    [(EventType.PHOTO_QUEUED, None)],
    [(EventType.STAGE_STARTED, "resize"), (EventType.STAGE_DONE, "resize")],
    [(EventType.STAGE_STARTED, "watermark"), (EventType.STAGE_DONE, "watermark")],
    [(EventType.STAGE_STARTED, "detect")],
    [(EventType.STAGE_DONE, "detect"), (EventType.PHOTO_DONE, None)],
)
"""The changes in each hint of separate stages. Only ``detect`` is slow enough to send two hints."""

DROPPING_CONSUMER: Final = """
import asyncio, sys, aio_pika, uvloop

async def drop(message):
    if message.routing_key == sys.argv[3]:
        print("done", flush=True)

async def main(url, exchange):
    channel = await (await aio_pika.connect(url)).channel()
    queue = await channel.declare_queue(exclusive=True)
    await queue.bind(exchange, "#")
    await queue.consume(drop, no_ack=True)
    print("ready", flush=True)
    await asyncio.Event().wait()

uvloop.run(main(*sys.argv[1:3]))
"""


async def idle(site: Site, count: int, seconds: float) -> dict[str, Any]:
    """Return the cost of one idle listener of each kind."""
    queries_at_rest, cpu_at_rest = await site.usage_at_rest()
    found = {}
    for kind in PATHS:
        async with site.listening([kind], count):
            queries, cpu = await site.usage(seconds)
        found[kind] = {
            "queries_per_s": round((queries - queries_at_rest) / count, 4),
            "cpu_ms_per_s": round((cpu - cpu_at_rest) / count, 4),
        }
    return found


async def examined(site: Site) -> dict[str, int]:
    """Return the documents that MongoDB examines for an owner's stream and list."""
    photos = site.database["photos"]
    owner = site.owner(0)

    async def total() -> int:
        status = await site.database.command("serverStatus")
        return int(status["metrics"]["queryExecutor"]["scannedObjects"])

    async def stream() -> None:
        async with owner.stream("/ws"):
            await asyncio.sleep(SWEEP_INTERVAL_S)

    example = await photos.find_one({"_id": site.photo_ids[0]})
    await photos.insert_many(example | {"_id": new_photo_id()} for _ in range(2))
    others = {"_id": {"$in": site.photo_ids[1 : CHANGED + 1]}}
    found = {}
    for name, read in {"stream": stream, "list": lambda: owner.json("/photos")}.items():
        await photos.update_many(others, {"$set": {"updated_at": utc_now()}})
        before = await total()
        await read()
        found[name] = await total() - before
    await photos.update_many(others, {"$set": {"updated_at": example["updated_at"]}})
    return found


async def hints(site: Site, count: int, log: Path) -> dict[str, float]:
    """Return the API's CPU time for a hint with two changes, also relative to dropping it."""
    command = ("-c", DROPPING_CONSUMER, site.environment["PHOTO_AMQP_URL"], site.exchange.name)
    async with started((*command, site.photo_ids[0]), {}, log) as consumer:
        await until(lambda: "ready" in log.read_text())
        _, cpu_at_rest = await site.usage_at_rest()
        start = time.monotonic()
        api_before = cpu_ms(site.api.pids)
        consumer_before = cpu_ms([consumer.pid])
        for number in range(count):
            fields = {"photo_id": new_photo_id(), "at": utc_now(), "owner": f"other-{number}"}
            fields |= {"stage": "resize", "attempt": 1, "worker": WORKER}
            await site.publish(
                StatusEvent(type=EventType.STAGE_STARTED, revision=2, **fields),
                StatusEvent(type=EventType.STAGE_DONE, revision=3, **fields),
            )
            if number % HINT_BURST == 0:
                await asyncio.sleep(0.01)
        await _until_hints_are_handled(site)
        await until(lambda: "done" in log.read_text())
        api_ms = cpu_ms(site.api.pids) - api_before - cpu_at_rest * (time.monotonic() - start)
        consumer_ms = cpu_ms([consumer.pid]) - consumer_before
    return {"cpu_ms": round(api_ms / count, 4), "times_dropping": round(api_ms / consumer_ms, 2)}


async def hints_per_photo(site: Site, photos: int) -> dict[str, float]:
    """Return the API's CPU milliseconds for the hints of a photo."""

    async def measure_ms() -> float:
        _, cpu_at_rest = await site.usage_at_rest()
        start = time.monotonic()
        before = cpu_ms(site.api.pids)
        for number in range(photos):
            await _publish_hints_of_a_photo(site, f"other-{number}")
            if number * len(HINTS_OF_A_PHOTO) % HINT_BURST == 0:
                await asyncio.sleep(0.01)
        await _until_hints_are_handled(site)
        used_ms = cpu_ms(site.api.pids) - before - cpu_at_rest * (time.monotonic() - start)
        return round(used_ms / photos, 2)

    async def read_all(socket: Any) -> None:
        done = 0
        while done < photos:
            frame = await socket.receive_json()
            done += frame["type"] == EventType.PHOTO_DONE

    unfollowed_ms = await measure_ms()
    async with site.operator.stream("/ws") as socket:
        followed_ms, _ = await asyncio.gather(measure_ms(), read_all(socket))
    return {"unfollowed_ms": unfollowed_ms, "followed_ms": followed_ms}


async def _publish_hints_of_a_photo(site: Site, owner: str) -> None:
    photo = {"photo_id": new_photo_id(), "owner": owner, "at": utc_now()}
    revision = 0
    for hint in HINTS_OF_A_PHOTO:
        changes = []
        for type_, stage in hint:
            revision += 1
            work = {"stage": stage, "attempt": 1, "worker": WORKER} if stage else {}
            changes.append(StatusEvent(type=type_, revision=revision, **photo, **work))
        await site.publish(*changes)


async def _until_hints_are_handled(site: Site) -> None:
    """Publish one more hint, and wait for its frame; hints arrive in order."""
    photo_id = site.photo_ids[0]
    async with site.operator.stream(f"/ws/{photo_id}") as socket:
        snapshot = await socket.receive_json()
        change = StatusEvent(
            type=EventType.STAGE_STARTED,
            photo_id=photo_id,
            revision=snapshot["revision"] + 1,
            at=utc_now(),
            owner="owner-0",
        )
        await site.publish(change)
        await socket.receive_json()


async def openings(sites: Mapping[str, Site], rounds: int) -> dict[str, dict[str, float]]:
    """Return for each site the median milliseconds until a snapshot; the sites take turns."""
    times: dict[str, dict[str, list[float]]] = {name: defaultdict(list) for name in sites}
    for _ in range(rounds):
        for kind in (*STREAMS, "key"):
            for name, site in sites.items():
                caller = site.operator if kind == "key" else site.owner(0)
                path = PATHS.get(kind, "/ws").format(id=site.photo_ids[0])
                times[name][kind].append(await _snapshot_ms(caller, path))
    return {
        name: {kind: round(statistics.median(each), 1) for kind, each in by_kind.items()}
        for name, by_kind in times.items()
    }


async def _snapshot_ms(caller: Caller, path: str) -> float:
    start = time.perf_counter()
    if path.startswith("/ws"):
        async with caller.stream(path) as socket:
            await socket.receive_str()
            return (time.perf_counter() - start) * 1000
    async with caller.request("GET", path, raise_for_status=True) as response:
        await response.content.readuntil(b"data: ")
        return (time.perf_counter() - start) * 1000


async def memory(site: Site, count: int) -> dict[str, float]:
    """Return the megabytes of an API without listeners, and those for 1,000 of each kind."""
    found = {}
    for kind in PATHS:
        async with site.new_api():
            await _snapshot_ms(site.owner(0), "/ws")  # the first request loads more code
            found["at_rest"] = round(site.memory_mb())
            async with site.listening([kind], count):
                growth_mb = site.memory_mb() - found["at_rest"]
        found[kind] = round(growth_mb / count * 1000)
    return found


async def frame_delays_ms(site: Site) -> list[float]:
    """Change photos, and return the times from each hint to its frame."""
    delays = []
    for _ in range(PROBED_PHOTOS):
        photo = await PhotoLifecycle.begin(MongoPhotos(site.database))
        async with site.operator.stream(f"/ws/{photo.id}") as socket:
            await socket.receive_json()
            for _ in range(REVISIONS - 1):
                await asyncio.sleep(0.07)  # so that the hints meet every phase of the polls
                change = await photo.turn()
                start = time.perf_counter()
                await site.publish(change)
                await socket.receive_json()
                delays.append((time.perf_counter() - start) * 1000)
    return delays


async def follow_upload(site: Site) -> None:
    """Raise unless an upload's listener gets every revision, and the picture is served."""
    owner = site.owner(0)
    _, accepted = await owner.upload(PHOTO.read_bytes())
    async with owner.stream(f"/ws/{accepted['id']}?since=0") as socket:
        revisions = [message.json()["revision"] async for message in socket]
    document = await owner.json(f"/status/{accepted['id']}")
    if document["status"] != "done" or revisions != list(range(1, document["revision"] + 1)):
        raise RuntimeError(f"the photo is {document['status']}; its listener got {revisions}")
    if (status := await owner.status(f"/photos/{accepted['id']}/320")) != 200:
        raise RuntimeError(f"the picture has the status {status}")


async def crowd(site: Site, count: int, seconds: float, mongod_pid: int) -> dict[str, float]:
    """Return the figures of an API with *count* streams."""
    async with site.listening(STREAMS, count):
        mongodb_before = cpu_ms([mongod_pid])
        queries, cpu = await site.usage(seconds)
        mongodb_ms = cpu_ms([mongod_pid]) - mongodb_before
        delays = await frame_delays_ms(site)
        await follow_upload(site)
        return {
            "cpu_ms_per_s": round(cpu, 1),
            "mongodb_ms_per_s": round(mongodb_ms / seconds, 1),
            "queries_per_s": round(queries, 1),
            "rss_mb": round(site.memory_mb()),
            "median_delay_ms": round(statistics.median(delays), 1),
            "max_delay_ms": round(max(delays), 1),
        }


@asynccontextmanager
async def _new_apis(sites: Mapping[str, Site]) -> AsyncIterator[None]:
    async with AsyncExitStack() as stack:
        for site in sites.values():
            await stack.enter_async_context(site.new_api())
        await asyncio.sleep(2 * SETTLE_S)  # a new process still has work to do
        yield


async def measure(arguments: argparse.Namespace, folder: Path) -> dict[str, Any]:
    sources = {"ours": SOURCE}
    if arguments.before:
        sources["before"] = arguments.before.resolve()
    cases = arguments.cases
    smallest, largest = min(arguments.crowds), max(arguments.crowds)
    found: dict[str, Any] = {name: {} for name in sources}
    found |= {"idle_listeners": arguments.idle, "crowds": {}}

    def record(name: str, case: str, result: object) -> None:
        found[name][case] = result
        print(name, case, result, flush=True)

    async with embedded_servers(folder / "servers") as servers, AsyncExitStack() as stack:
        sites = {}
        for name, source in sources.items():
            site = await stack.enter_async_context(open_site(name, source, servers, folder))
            async with site.new_api():
                # Crowds that connect at once leave out owner 0, who gets further photos.
                await site.fill(1 + max(CHANGED, arguments.idle, 2 * smallest, largest))
            sites[name] = site
        if {"hints", "idle", "opening"} & set(cases):
            async with _new_apis(sites):
                await _measure_quiet_site(sites, arguments, record)
        for name, site in sites.items():
            if "memory" in cases:
                record(name, "memory_mb", await memory(site, smallest))
            if "rush" in cases:
                record(name, "rush", await rush(site, 2 * smallest))
        site = sites["ours"]
        if "restart" in cases:
            record("ours", "restart", await restart(site, largest))
        for count in arguments.crowds if "crowds" in cases else ():
            async with site.new_api(), running("workers", site.environment, site.http):
                result = await crowd(site, count, arguments.seconds, servers.mongod.pid)
            record("crowds", str(count), result)
        found["load_of_others"] = round(await load_of_others(), 2)
    return found


async def _measure_quiet_site(
    sites: Mapping[str, Site],
    arguments: argparse.Namespace,
    record: Callable[[str, str, object], None],
) -> None:
    if "opening" in arguments.cases:
        for name, medians in (await openings(sites, arguments.idle)).items():
            record(name, "opening_ms", medians)
    if "hints" in arguments.cases:
        photos = arguments.hints // len(HINTS_OF_A_PHOTO)
        for name, site in sites.items():
            record(name, "hints", await hints(site, arguments.hints, site.folder / "dropping.log"))
            record(name, "hints_per_photo", await hints_per_photo(site, photos))
    if "idle" in arguments.cases:
        idling = (idle(site, arguments.idle, arguments.seconds) for site in sites.values())
        for (name, site), costs in zip(sites.items(), await asyncio.gather(*idling), strict=True):
            record(name, "idle", costs)
            record(name, "examined", await examined(site))
        delays = await asyncio.gather(*map(frame_delays_ms, sites.values()))
        for name, each in zip(sites, delays, strict=True):
            record(name, "quiet_delay_ms", round(statistics.median(each), 1))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--before", type=Path, help="src of another checkout, measured too")
    parser.add_argument("--cases", nargs="+", choices=CASES, default=CASES)
    parser.add_argument("--idle", type=int, default=200, help="idle listeners of each kind")
    parser.add_argument("--crowds", type=int, nargs="+", default=[1000, 10_000])
    parser.add_argument("--hints", type=int, default=8000)
    parser.add_argument("--seconds", type=float, default=20, help="20 s have one heartbeat")
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))  # also for the API
    run_command(parser, measure)


if __name__ == "__main__":
    main()
