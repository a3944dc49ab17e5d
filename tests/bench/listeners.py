"""Measure what listeners and status hints cost one API process. Run by ``make bench``.

Each listener has an owner, a token and a queued photo of its own. All connect on 127.0.0.1.

- Idle: queries and CPU time for each listener of a kind, less those of the API at rest. A long poll
  also costs a new request every 45 s, which is left out.
- Examined: the documents that MongoDB examines for an owner of 3 photos, while 900 others have just
  changed. The stream stays open for one sweep.
- Hints: CPU time for hints without a listener, against an aio-pika consumer that drops them.
- Crowds: memory and CPU time with many streams, and the delay from publishing a hint to its frame.
  Then a real upload must reach its listener with every revision, and its picture must be served.
"""

import argparse
import asyncio
import resource
import statistics
import sys
import time
from collections.abc import AsyncIterable, AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import Any, Final

import aio_pika
import aiohttp
import psutil
import pymongo

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import ours
from bench.command import run_command
from bench.processes import SOURCE, Role, cpu_ms, load_of_others, running, started
from photo_pipeline.api.access.api_keys.keys import digest_of
from photo_pipeline.api.access.end_users.owner_tokens import TOKEN_PREFIX
from photo_pipeline.api.streaming.change_feed import SWEEP_INTERVAL_S
from photo_pipeline.broker.topology import Names
from photo_pipeline.domain.messages import StatusEvent, status_hint
from photo_pipeline.domain.photo import new_photo_id, utc_now
from photo_pipeline.domain.status import EventType
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.tools.embedded.servers import EmbeddedServers, embedded_servers
from support.owners import KEYS, OPERATOR, Caller
from support.paths import SAMPLES
from support.photo_lifecycle import REVISIONS, PhotoLifecycle
from support.waiting import until

PATHS: Final = {
    "websocket": "/ws/{id}?since=1",
    "events": "/events/{id}?since=1",
    "owner": "/ws?since={now:%Y-%m-%dT%H:%M:%SZ}",
    "wait": "/status/{id}?wait=45",
}
STREAMS: Final = ("websocket", "events", "owner")
PHOTO: Final = SAMPLES / "cat-small.jpg"
CHANGED: Final = 900
LANES: Final = 16  # listeners that connect at the same time
FILL_WITHIN_S: Final = 300
SETTLE_S: Final = 3.0
PROBED_PHOTOS: Final = 10
HINT_BURST: Final = 10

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


@dataclass(frozen=True, slots=True, kw_only=True)
class Site:
    """An API with a database of its own. Owner number N has the photo ``photo_ids[N]``."""

    api: Role
    environment: dict[str, str]
    database: Database
    exchange: aio_pika.abc.AbstractExchange
    operator: Caller
    photo_ids: list[str]

    def owner(self, number: int) -> Caller:
        return Caller(self.operator.http, self.api.url, f"{TOKEN_PREFIX}{number}")

    async def fill(self, owners: int) -> None:
        """Copy a real upload, its owner and its token; the requests would take minutes."""
        await self.operator.upload(PHOTO.read_bytes(), owner="example")
        await self.operator.token("example")
        photo = await self.database["photos"].find_one()
        token = await self.database["tokens"].find_one()
        profile = await self.database["owners"].find_one()
        photo["updated_at"] -= timedelta(hours=2)
        self.photo_ids.extend(new_photo_id() for _ in range(owners))
        photos, tokens, profiles = [], [], []
        for number, photo_id in enumerate(self.photo_ids):
            owner = f"owner-{number}"
            digest = digest_of(self.owner(number).secret).hex()
            photos.append(photo | {"_id": photo_id, "owner": owner})
            tokens.append(token | {"_id": digest, "owner": owner})
            profiles.append(profile | {"_id": owner})
        with pymongo.timeout(FILL_WITHIN_S):
            await self.database["photos"].insert_many(photos)
            await self.database["tokens"].insert_many(tokens)
            await self.database["owners"].insert_many(profiles)

    @asynccontextmanager
    async def listening(self, kinds: Sequence[str], count: int) -> AsyncIterator[None]:
        """Keep *count* listeners connected; raise if one ends."""
        lanes = asyncio.Semaphore(LANES)
        connected = asyncio.Barrier(count + 1)

        async def listen(number: int) -> None:
            kind = kinds[number % len(kinds)]
            path = PATHS[kind].format(id=self.photo_ids[number], now=utc_now())
            owner = self.owner(number)
            if kind == "wait":
                await connected.wait()
                while await owner.status(path) == 200:
                    pass
                raise RuntimeError("a long poll has failed")
            async with AsyncExitStack() as stack:
                async with lanes:
                    messages = await _connect(stack, owner, path)
                tasks.create_task(connected.wait())
                async for _ in messages:  # a WebSocket replies to pings only while it reads
                    pass
            raise RuntimeError(f"the stream {path} has ended")

        async with asyncio.TaskGroup() as tasks:
            listeners = [tasks.create_task(listen(number)) for number in range(count)]
            await connected.wait()
            await asyncio.sleep(SETTLE_S)
            # Nothing shows that a long poll has begun to wait, except the end of a later request.
            await self.owner(0).json(f"/status/{self.photo_ids[0]}")
            await asyncio.sleep(SETTLE_S)
            yield
            for listener in listeners:
                listener.cancel()
        await asyncio.sleep(SETTLE_S)  # until the API has noticed that they have left

    async def usage(self, seconds: float) -> tuple[float, float]:
        """Return the queries and the API's CPU milliseconds for each second."""
        queries = await self._queries()
        cpu = cpu_ms(self.api.pids)
        start = time.monotonic()
        await asyncio.sleep(seconds)
        seconds = time.monotonic() - start
        return (await self._queries() - queries) / seconds, (cpu_ms(self.api.pids) - cpu) / seconds

    async def usage_at_rest(self) -> tuple[float, float]:
        """Return the ``usage`` of the quietest of some periods; others have leftover work."""
        periods = [await self.usage(SETTLE_S) for _ in range(3)]
        return min(periods, key=lambda usage: usage[1])

    async def _queries(self) -> int:
        totals = (await self.database.client.admin.command("top"))["totals"]
        prefix = f"{self.database.name}."
        return sum(
            each["total"]["count"] for name, each in totals.items() if name.startswith(prefix)
        )

    async def publish(self, *changes: StatusEvent) -> None:
        """Publish a hint with the properties that a worker gives it."""
        photo_id = changes[-1].photo_id
        message = aio_pika.Message(
            status_hint(changes).encode(),
            headers={"traceparent": f"00-{'a' * 32}-{'b' * 16}-01"},
            content_type="application/json",
            correlation_id=photo_id,
            message_id=f"{photo_id}:{changes[-1].revision}",
            app_id="photo-pipeline",
        )
        await self.exchange.publish(message, photo_id, mandatory=False)


async def _connect(stack: AsyncExitStack, caller: Caller, path: str) -> AsyncIterable[object]:
    """Open a stream, and return its messages. Retry if a busy machine makes MongoDB time out."""
    while True:
        try:
            if path.startswith("/ws"):
                return await stack.enter_async_context(caller.stream(path))
            request = caller.request("GET", path, raise_for_status=True)
            return (await stack.enter_async_context(request)).content
        except aiohttp.ClientResponseError as error:
            if error.status != 503:
                raise
            print(f"{path}: 503", flush=True)
            await asyncio.sleep(SETTLE_S)


@asynccontextmanager
async def open_site(
    name: str, source: Path, servers: EmbeddedServers, folder: Path
) -> AsyncIterator[Site]:
    """Run the API of the checkout *source*."""
    environment = ours.in_space(servers, folder, name)
    keys_file = folder / name / "keys"
    keys_file.write_text(KEYS, encoding="utf-8")
    environment |= {
        "PYTHONPATH": str(source),
        "PHOTO_API_KEYS_FILE": str(keys_file),
        "PHOTO_SAFEGUARDS": "0.9",
        "PHOTO_UNDERSTANDING": "off",
    }
    await ours.create_indexes(environment)
    async with (
        aiohttp.ClientSession(
            connector=aiohttp.TCPConnector(limit=0), timeout=aiohttp.ClientTimeout()
        ) as http,
        open_database(environment["PHOTO_MONGO_URL"]) as database,
        running("api", environment, http) as api,
        await aio_pika.connect(servers.amqp_url) as connection,
    ):
        channel = await connection.channel(publisher_confirms=False)
        yield Site(
            api=api,
            environment=environment,
            database=database,
            exchange=await channel.get_exchange(Names(f"{name}.").status),
            operator=Caller(http, api.url, OPERATOR),
            photo_ids=[],
        )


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
    last = StatusEvent(
        type=EventType.STAGE_STARTED,
        photo_id=site.photo_ids[0],
        revision=2,
        at=utc_now(),
        owner="owner-0",
    )
    async with started((*command, last.photo_id), {}, log) as consumer:
        await until(lambda: "ready" in log.read_text())
        _, cpu_at_rest = await site.usage_at_rest()
        start = time.monotonic()
        api_before = cpu_ms(site.api.pids)
        consumer_before = cpu_ms([consumer.pid])
        for number in range(count):
            fields = {"photo_id": new_photo_id(), "at": utc_now(), "owner": f"other-{number}"}
            fields |= {"stage": "resize", "attempt": 1, "worker": "resize-7d4b9c6f5-x2x7k-7"}
            await site.publish(
                StatusEvent(type=EventType.STAGE_STARTED, revision=2, **fields),
                StatusEvent(type=EventType.STAGE_DONE, revision=3, **fields),
            )
            if number % HINT_BURST == 0:
                await asyncio.sleep(0.01)
        # Hints arrive in order, so both processes have handled all when they report the last one.
        async with site.operator.stream(f"/ws/{last.photo_id}") as socket:
            await socket.receive_json()
            await site.publish(last)
            await socket.receive_json()
        await until(lambda: "done" in log.read_text())
        api_ms = cpu_ms(site.api.pids) - api_before - cpu_at_rest * (time.monotonic() - start)
        consumer_ms = cpu_ms([consumer.pid]) - consumer_before
    return {"cpu_ms": round(api_ms / count, 4), "times_dropping": round(api_ms / consumer_ms, 2)}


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
            "rss_mb": round(psutil.Process(site.api.process.pid).memory_info().rss / 1e6),
            "median_delay_ms": round(statistics.median(delays), 1),
            "max_delay_ms": round(max(delays), 1),
        }


async def measure(arguments: argparse.Namespace, folder: Path) -> dict[str, Any]:
    sources = {"ours": SOURCE}
    if arguments.before:
        sources["before"] = arguments.before.resolve()
    found: dict[str, Any] = {name: {} for name in sources}
    found |= {"idle_listeners": arguments.idle, "crowds": {}}

    def record(part: dict[str, Any], name: str, result: object) -> None:
        part[name] = result
        print(name, result, flush=True)

    async with embedded_servers(folder / "servers") as servers, AsyncExitStack() as stack:
        sites = {}
        for name, source in sources.items():
            sites[name] = await stack.enter_async_context(open_site(name, source, servers, folder))
            crowds = arguments.crowds if name == "ours" else ()
            await sites[name].fill(max(CHANGED + 1, arguments.idle, *crowds))
        await asyncio.sleep(2 * SETTLE_S)  # a new process still has work to do
        for name, site in sites.items():
            record(found[name], "hints", await hints(site, arguments.hints, folder / f"{name}.log"))
        idling = (idle(site, arguments.idle, arguments.seconds) for site in sites.values())
        for (name, site), costs in zip(sites.items(), await asyncio.gather(*idling), strict=True):
            print(f"== {name}")
            record(found[name], "idle", costs)
            record(found[name], "examined", await examined(site))
        delays = await asyncio.gather(*map(frame_delays_ms, sites.values()))
        for name, each in zip(sites, delays, strict=True):
            record(found[name], "quiet_delay_ms", round(statistics.median(each), 1))
        site = sites["ours"]
        for count in arguments.crowds:
            async with running("workers", site.environment, site.operator.http):
                result = await crowd(site, count, arguments.seconds, servers.mongod.pid)
            record(found["crowds"], str(count), result)
        record(found, "load_of_others", round(await load_of_others(), 2))
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--before", type=Path, help="src of another checkout, measured too")
    parser.add_argument("--idle", type=int, default=200, help="idle listeners of each kind")
    parser.add_argument("--crowds", type=int, nargs="*", default=[1000, 10_000])
    parser.add_argument("--hints", type=int, default=8000)
    parser.add_argument("--seconds", type=float, default=20, help="20 s have one heartbeat")
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))  # also for the API
    run_command(parser, measure)


if __name__ == "__main__":
    main()
