"""Streams to clients that never read, and to a browser."""

import asyncio
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from urllib.parse import urlsplit

import aio_pika
import psutil
from playwright.async_api import Page

from photo_pipeline.domain.messages.bodies import StatusEvent
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.pipeline.broker.topology import Names
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess, Space
from support.waiting import until

PHOTO = SAMPLES / "cat-small.jpg"
MIB = 2**20

HINTS = 5000
HINT_BYTES = 8000  # together far more than the kernel keeps for a connection
BATCH = 500  # less than waits for one client, so that a reader is never too slow
GROWTH_BYTES = 32 * MIB  # of a process that has 40 MB for each of three clients


@asynccontextmanager
async def _unread(api: RoleProcess, path: str) -> AsyncIterator[int]:
    """Open a stream that is never read; yield our port."""
    loop = asyncio.get_running_loop()
    url = urlsplit(api.url)
    with socket.socket() as peer:
        peer.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        peer.setblocking(False)
        await loop.sock_connect(peer, (url.hostname, url.port))
        lines = [f"GET {path} HTTP/1.1", f"Host: {url.netloc}"]
        if path.startswith("/ws"):
            lines += ["Upgrade: websocket", "Connection: Upgrade", "Sec-WebSocket-Version: 13"]
            lines += ["Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=="]
        await loop.sock_sendall(peer, "\r\n".join([*lines, "", ""]).encode())
        yield int(peer.getsockname()[1])


def _long_hint(photo_id: str, revision: int) -> bytes:
    hint = {"type": "stage.retrying", "photo_id": photo_id, "revision": revision, "at": utc_now()}
    return StatusEvent.model_validate({**hint, "worker": "w" * HINT_BYTES}).encode()


async def test_clients_that_never_read_are_cut_off_and_do_not_delay_others(
    fleet: Fleet, space: Space
) -> None:
    api = await fleet.start_api()
    process = psutil.Process(api.pid)

    def peers() -> set[int]:
        return {
            c.raddr.port for c in process.net_connections() if c.status == psutil.CONN_ESTABLISHED
        }

    async with (
        await aio_pika.connect(space.environment["PHOTO_AMQP_URL"]) as connection,
        fleet.http.ws_connect(f"{api.url}/ws") as reader,
        _unread(api, "/ws") as unread_to_all,
    ):
        await reader.receive_json()
        channel = await connection.channel(publisher_confirms=False)
        names = Names(space.environment["PHOTO_TOPOLOGY_PREFIX"])
        exchange = await channel.get_exchange(names.status, ensure=False)
        photo_id = await fleet.upload(api, PHOTO)
        assert (await reader.receive_json())["revision"] == 1
        async with (
            _unread(api, f"/ws/{photo_id}") as unread_to_one,
            _unread(api, f"/events/{photo_id}") as unread_to_events,
        ):
            unread = {unread_to_all, unread_to_one, unread_to_events}

            def all_connected() -> bool:
                return unread <= peers()

            def all_cut_off() -> bool:
                return not unread & peers()

            await until(all_connected)
            before = process.memory_info().rss
            peak = before
            for first in range(2, HINTS, BATCH):
                for revision in range(first, first + BATCH):
                    body = _long_hint(photo_id, revision)
                    await exchange.publish(aio_pika.Message(body), photo_id)
                for revision in range(first, first + BATCH):
                    assert (await reader.receive_json())["revision"] == revision
                peak = max(peak, process.memory_info().rss)
            await until(all_cut_off)
        assert peak - before < GROWTH_BYTES
        assert not reader.closed


FOLLOW = """url => {
  window.seen = [];
  window.source = new EventSource(url);
  source.onmessage = event => seen.push([event.lastEventId, JSON.parse(event.data).type]);
}"""


async def test_a_browser_resumes_by_itself_after_the_api_was_killed(
    fleet: Fleet, page: Page
) -> None:
    api = await fleet.start_api()
    photo_id = await fleet.upload(api, PHOTO)
    await page.goto(f"{api.url}/healthz")
    await page.evaluate(FOLLOW, f"/events/{photo_id}")
    await page.wait_for_function("seen.length === 1")
    api.kill()
    await api.process.wait()
    port = str(urlsplit(api.url).port)
    await fleet.start("api,workers", environment={"PHOTO_HTTP_PORT": port})
    await page.wait_for_function("source.readyState === EventSource.CLOSED", timeout=60_000)
    seen = await page.evaluate("seen")
    document = await fleet.status(api, photo_id)
    timeline = [[str(e["revision"]), e["type"]] for e in document["timeline"]]
    assert seen == [["1", "snapshot"], *timeline[1:]]
    assert document["status"] == "done"
