"""Run an API whose owners each have a token and a photo that waits for ``detect``."""

import asyncio
import time
from collections.abc import AsyncIterable, AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path
from typing import Final

import aio_pika
import aiohttp
import psutil
import pymongo

from bench import ours
from bench.processes import Role, cpu_ms, running
from photo_pipeline.api.access.api_keys.keys import digest_of
from photo_pipeline.api.access.end_users.owner_tokens import TOKEN_PREFIX
from photo_pipeline.domain.messages.bodies import StatusEvent, status_hint
from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.pipeline.broker.topology import Names
from photo_pipeline.storage.mongo.client import Database, open_database
from support.owners import KEYS, OPERATOR, Caller
from support.paths import SAMPLES
from support.waiting import until

PATHS: Final = {
    "websocket": "/ws/{id}",
    "events": "/events/{id}",
    "owner": "/ws?photos=true",
}
STREAMS: Final = tuple(PATHS)
PHOTO: Final = SAMPLES / "cat-small.jpg"
LARGE_PHOTO: Final = (
    SAMPLES / "mountains-orientation-3.jpg"
)  # it gets every rendition, as a usual photo does
LANES: Final = 16  # clients that connect at the same time
FILL_WITHIN_S: Final = 300
SETTLE_S: Final = 3.0


@dataclass(slots=True, kw_only=True)
class Site:
    """A database and an exchange of its own. Owner number N has the photo ``photo_ids[N]``."""

    environment: dict[str, str]
    folder: Path
    database: Database
    exchange: aio_pika.abc.AbstractExchange
    http: aiohttp.ClientSession
    api: Role = field(init=False)
    example_id: str = field(init=False)  # the upload that all photos are copies of
    photo_ids: list[str] = field(default_factory=list)

    @property
    def operator(self) -> Caller:
        return Caller(self.http, self.api.url, OPERATOR)

    def owner(self, number: int) -> Caller:
        return Caller(self.http, self.api.url, f"{TOKEN_PREFIX}{number}")

    @asynccontextmanager
    async def new_api(self) -> AsyncIterator[None]:
        """Run a new API process, whose memory no earlier case has grown."""
        async with running("api", self.environment, self.http) as self.api:
            yield

    def memory_mb(self) -> float:
        return psutil.Process(self.api.process.pid).memory_info().rss / 1e6

    def peak_memory_mb(self) -> float:
        status = Path(f"/proc/{self.api.process.pid}/status").read_text(encoding="utf-8")
        _, _, after_name = status.partition("VmHWM:")
        return int(after_name.split()[0]) * 1024 / 1e6

    async def fill(self, owners: int) -> None:
        """Copy a real upload, its owner and its token; the requests would take minutes."""
        _, accepted = await self.operator.upload(LARGE_PHOTO.read_bytes(), owner="example")
        self.example_id = accepted["id"]
        await self.operator.token("example")
        waiting = {"position.stage": "detect"}
        async with running("resize,watermark", self.environment, self.http):
            await until(lambda: self.database["photos"].count_documents(waiting))
        photo = await self.database["photos"].find_one()
        token = await self.database["tokens"].find_one()
        profile = await self.database["owners"].find_one()
        photo["updated_at"] -= timedelta(hours=2)
        for entry in photo["timeline"]:
            entry["at"] -= timedelta(hours=2)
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
    async def streaming(self, count: int) -> AsyncIterator[None]:
        """Keep *count* streams of all kinds open; raise if one ends."""
        lanes = asyncio.Semaphore(LANES)
        connected = asyncio.Barrier(count + 1)

        async def listen(number: int) -> None:
            kind = STREAMS[number % len(STREAMS)]
            path = PATHS[kind].format(id=self.photo_ids[number])
            owner = self.owner(number)
            async with AsyncExitStack() as stack:
                async with lanes:
                    messages = await connect(stack, owner, path)
                tasks.create_task(connected.wait())
                async for _ in messages:  # a WebSocket replies to pings only while it reads
                    pass
            raise RuntimeError(f"the stream {path} has ended")

        async with asyncio.TaskGroup() as tasks:
            clients = [tasks.create_task(listen(number)) for number in range(count)]
            await connected.wait()
            await asyncio.sleep(SETTLE_S)
            yield
            for client in clients:
                client.cancel()
        await asyncio.sleep(SETTLE_S)  # until the API has noticed that they have left

    async def cpu_ms_per_s(self, seconds: float) -> float:
        """Return the API's CPU milliseconds for each of the next *seconds*."""
        before = cpu_ms(self.api.pids)
        start = time.monotonic()
        await asyncio.sleep(seconds)
        return (cpu_ms(self.api.pids) - before) / (time.monotonic() - start)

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


async def connect(stack: AsyncExitStack, caller: Caller, path: str) -> AsyncIterable[object]:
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
async def open_site(servers: EmbeddedServers, folder: Path) -> AsyncIterator[Site]:
    """Prepare a site; ``new_api`` then runs its API."""
    name = "streams"
    environment = ours.in_space(servers, folder, name)
    keys_file = folder / name / "keys"
    keys_file.write_text(KEYS, encoding="utf-8")
    environment |= {
        "PHOTO_API_KEYS_FILE": str(keys_file),
        "PHOTO_UNDERSTANDING": "off",
    }
    await ours.create_indexes(environment)
    async with (
        aiohttp.ClientSession(
            connector=aiohttp.TCPConnector(limit=0), timeout=aiohttp.ClientTimeout()
        ) as http,
        open_database(environment["PHOTO_MONGO_URL"]) as database,
        await aio_pika.connect(servers.amqp_url) as connection,
    ):
        channel = await connection.channel(publisher_confirms=False)
        exchange = await channel.get_exchange(Names(f"{name}.").status, ensure=False)
        yield Site(
            environment=environment,
            folder=folder / name,
            database=database,
            exchange=exchange,
            http=http,
        )
