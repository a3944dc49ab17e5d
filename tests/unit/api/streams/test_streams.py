"""Status streams over HTTP: start, end, resuming, and clients that do not read."""

import asyncio
import json
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import timedelta
from functools import cache, partial
from itertools import chain
from typing import Any

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.endpoints.streams import server_sent_events, websocket
from photo_pipeline.api.endpoints.streams.server_sent_events import stream_events
from photo_pipeline.api.endpoints.streams.websocket import stream_all, stream_status
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.streaming import change_feed, one_photo
from photo_pipeline.api.streaming.change_feed import ChangeFeed, running_change_feed
from photo_pipeline.api.streaming.hints import HintRouter, Hints
from photo_pipeline.api.streaming.summaries import RecentSummaries
from photo_pipeline.domain.messages.bodies import StatusEvent, status_hint
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.runtime.urls.public_url import PublicUrl
from support.api import Client, partial_app
from support.fakes.photos import FakePhotos
from support.photo_lifecycle import REVISIONS, PhotoLifecycle
from support.polling import poll_quickly
from support.waiting import DEADLINE_S, until


class FailingPhotos(FakePhotos):
    """A store that fails while ``unavailable`` is set. It never waits, and filters nothing."""

    unavailable = False

    async def get(self, photo_id: str) -> Photo:
        if self.unavailable:
            raise StoreUnavailableError("unavailable")
        return await super().get(photo_id)

    async def page(self, *_: object, **__: object) -> list[Photo]:
        return await self._all()

    async def changed_since(self, _: object) -> AsyncIterator[Photo]:
        for photo in await self._all():
            yield photo


@pytest.fixture
def photos() -> FailingPhotos:
    return FailingPhotos()


@pytest.fixture
async def client(photos: FailingPhotos, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Client]:
    for endpoint in (websocket, server_sent_events):  # this application has no access control
        monkeypatch.setattr(endpoint, "wait_until_refused", lambda _: asyncio.Event().wait())
        monkeypatch.setattr(endpoint, "public_url_for", lambda _: PublicUrl())
    async with running_change_feed(photos) as feed:
        app = partial_app(
            photos=photos,
            change_feed=feed,
            summaries=cache(partial(RecentSummaries, photos)),
            hint_router=HintRouter(photos, feed),
            stopping=asyncio.Event(),
        )
        app.router.add_get("/ws", stream_all.handler)
        app.router.add_get("/ws/{id}", stream_status.handler)
        app.router.add_get("/events/{id}", stream_events.handler)
        async with TestClient(TestServer(app)) as client:
            yield client


def _app(client: Client) -> web.Application:
    app = client.server.app
    assert isinstance(app, web.Application)
    return app


def _events(text: str) -> list[tuple[int, dict[str, Any]]]:
    """Return the id and the data of every event of a stream."""
    blocks = [dict(line.split(": ", 1) for line in b.split("\n")) for b in text.split("\n\n") if b]
    return [(int(b["id"]), json.loads(b["data"])) for b in blocks if "data" in b]


async def test_events_start_with_a_snapshot_and_end_with_the_outcome(
    client: Client, photos: FailingPhotos
) -> None:
    photo = await PhotoLifecycle.begin(photos)
    async with client.get(f"/events/{photo.id}") as response:
        assert response.status == 200
        assert response.headers["Content-Type"] == "text/event-stream"
        assert response.headers["Cache-Control"] == "no-cache"
        for hint in await photo.turns():
            _app(client)[SERVICES].hint_router.on_body(hint.encode())
        text = await asyncio.wait_for(response.text(), DEADLINE_S)
    assert text.startswith("retry: 1000\nid: 1\n")
    snapshot, *events = _events(text)
    assert snapshot[1]["type"] == "snapshot"
    assert [(n, e["revision"]) for n, e in events] == [(n, n) for n in range(2, REVISIONS + 1)]
    assert events[-1][1]["type"] == "photo.done"


@pytest.mark.parametrize(
    ("headers", "query", "first"),
    [
        ({"Last-Event-ID": "3"}, "", 4),
        ({}, "?since=3", 4),
        ({"Last-Event-ID": "5"}, "?since=3", 6),  # a browser repeats its first URL
        ({"Last-Event-ID": ""}, "?since=3", 4),
    ],
)
async def test_events_resume_after_the_last_revision(
    client: Client, photos: FailingPhotos, headers: dict[str, str], query: str, first: int
) -> None:
    photo = await PhotoLifecycle.begin(photos)
    await photo.turns()
    async with client.get(f"/events/{photo.id}{query}", headers=headers) as response:
        events = _events(await response.text())
    assert [n for n, _ in events] == list(range(first, REVISIONS + 1))


@pytest.mark.parametrize("by", ["header", "query"])
async def test_events_return_204_after_the_last_revision(
    client: Client, photos: FailingPhotos, by: str
) -> None:
    photo = await PhotoLifecycle.begin(photos)
    await photo.turns()
    headers = {"Last-Event-ID": str(REVISIONS)} if by == "header" else {}
    query = f"?since={REVISIONS}" if by == "query" else ""
    async with client.get(f"/events/{photo.id}{query}", headers=headers) as response:
        assert response.status == 204


async def test_events_send_pings(
    client: Client, photos: FailingPhotos, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert one_photo.HEARTBEAT_S == 20
    monkeypatch.setattr(server_sent_events, "HEARTBEAT_S", 0.01)
    photo = await PhotoLifecycle.begin(photos)
    async with client.get(f"/events/{photo.id}?since=1") as response:
        # An empty line ends an event, also for clients that know no comments.
        assert await response.content.readexactly(26) == b"retry: 1000\n: ping\n: ping\n"


async def test_events_end_when_the_replica_stops(
    client: Client, photos: FailingPhotos, monkeypatch: pytest.MonkeyPatch
) -> None:
    poll_quickly(monkeypatch)
    photo = await PhotoLifecycle.begin(photos)
    async with client.get(f"/events/{photo.id}?since=0") as response:
        await response.content.readuntil(b"id: 1\n")
        _app(client)[SERVICES].stopping.set()
        await asyncio.wait_for(response.read(), DEADLINE_S)  # no error: the body ends regularly


async def test_events_are_empty_for_a_client_that_resumes_while_the_store_fails(
    client: Client, photos: FailingPhotos
) -> None:
    """A browser stops reconnecting after any status but 200."""
    photo = await PhotoLifecycle.begin(photos)
    photos.unavailable = True
    async with client.get(f"/events/{photo.id}", headers={"Last-Event-ID": "1"}) as response:
        assert response.status == 200
        assert await response.text() == "retry: 1000\n"


async def test_events_unsubscribe_after_a_disconnect(
    client: Client, photos: FailingPhotos, monkeypatch: pytest.MonkeyPatch
) -> None:
    poll_quickly(monkeypatch)
    monkeypatch.setattr(server_sent_events, "HEARTBEAT_S", 3600)  # a ping would notice it too
    photo = await PhotoLifecycle.begin(photos)
    response = await client.get(f"/events/{photo.id}")
    await response.content.readline()
    response.close()

    def is_unsubscribed() -> bool:
        return not _app(client)[SERVICES].hint_router._followers

    await until(is_unsubscribed)


async def test_websocket_closes_with_1001_while_the_replica_stops(
    client: Client, photos: FailingPhotos
) -> None:
    photo = await PhotoLifecycle.begin(photos)
    _app(client)[SERVICES].stopping.set()
    for path in ("/ws", f"/ws/{photo.id}"):
        async with client.ws_connect(path) as socket_:
            async with asyncio.timeout(DEADLINE_S):
                async for _ in socket_:
                    continue
            assert socket_.close_code == 1001


async def test_websocket_closes_with_1013_when_the_store_fails(
    client: Client, photos: FailingPhotos, monkeypatch: pytest.MonkeyPatch
) -> None:
    poll_quickly(monkeypatch)
    photo = await PhotoLifecycle.begin(photos)
    async with client.ws_connect(f"/ws/{photo.id}") as socket_:
        await socket_.receive_json()
        photos.unavailable = True
        message = await socket_.receive(timeout=DEADLINE_S)
    assert (message.type, message.data) == (aiohttp.WSMsgType.CLOSE, 1013)
    assert message.extra == "store_unavailable"


async def test_websocket_of_all_photos_starts_or_resumes(
    client: Client, photos: FailingPhotos
) -> None:
    photo = await PhotoLifecycle.begin(photos)
    async with client.ws_connect("/ws") as socket_:
        assert (await socket_.receive_json())["photos"][0]["id"] == photo.id
        _app(client)[SERVICES].hint_router.on_body((await photo.turn()).encode())
        assert (await socket_.receive_json())["revision"] == 2
    at = (utc_now() - timedelta(seconds=1)).isoformat().replace("+00:00", "Z")
    async with client.ws_connect(f"/ws?since={at}") as socket_:
        assert [(await socket_.receive_json())["revision"] for _ in range(2)] == [1, 2]
    async with client.get("/ws?since=yesterday") as response:
        assert response.status == 500  # InvalidRequestError: the middleware is not here


@pytest.mark.parametrize(
    ("query", "added"), [("", False), ("?photos=false", False), ("?photos=true", True)]
)
async def test_summaries_are_sent_to_clients_that_want_them(
    client: Client, photos: FailingPhotos, query: str, *, added: bool
) -> None:
    photo = await PhotoLifecycle.begin(photos)
    async with client.ws_connect(f"/ws{query}") as socket_:
        assert (await socket_.receive_json())["type"] == "snapshot"
        hint = status_hint([await photo.turn(), await photo.turn()])
        _app(client)[SERVICES].hint_router.on_body(hint.encode())
        started, done = [await socket_.receive_json() for _ in range(2)]
    assert "photo" not in started
    assert ("photo" in done) is added


@asynccontextmanager
async def _connected_without_reading(client: Client, path: str) -> AsyncIterator[None]:
    """Open a stream and read nothing."""
    loop = asyncio.get_running_loop()
    peer = socket.socket()
    peer.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    peer.setblocking(False)
    await loop.sock_connect(peer, ("127.0.0.1", client.port))
    upgrade = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
    key = "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
    more = upgrade + key if path.startswith("/ws") else ""
    await loop.sock_sendall(peer, f"GET {path} HTTP/1.1\r\nHost: x\r\n{more}\r\n".encode())
    try:
        yield
    finally:
        peer.close()


def _long_hint(photo_id: str, revision: int) -> StatusEvent:
    return StatusEvent.model_validate(
        {
            "type": "stage.retrying",
            "photo_id": photo_id,
            "revision": revision,
            "at": utc_now(),
            "worker": "w" * 50_000,
        }
    )


async def test_websocket_drops_a_client_without_pong(
    client: Client, photos: FailingPhotos, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Even though more data waits for it than it will ever read."""
    monkeypatch.setattr(websocket, "HEARTBEAT_S", 0.5)
    monkeypatch.setattr(websocket, "SEND_TIMEOUT_S", 3600)  # it would drop the client too
    photo = await PhotoLifecycle.begin(photos)
    app = _app(client)

    def is_dropped() -> bool:
        return not app[SERVICES].change_feed._inboxes and not client.server.handler.connections

    def is_subscribed() -> bool:
        return bool(app[SERVICES].change_feed._inboxes)

    async with _connected_without_reading(client, "/ws"):
        await until(is_subscribed)
        for revision in range(1, 500):
            app[SERVICES].hint_router.on_body(_long_hint(photo.id, revision).encode())
        await until(is_dropped)


@pytest.mark.slow
@pytest.mark.parametrize("path", ["/ws", "/ws/{}?since=0", "/events/{}?since=0"])
async def test_streams_drop_a_client_that_reads_nothing(
    client: Client, photos: FailingPhotos, monkeypatch: pytest.MonkeyPatch, path: str
) -> None:
    monkeypatch.setattr(websocket, "SEND_TIMEOUT_S", 0.5)
    monkeypatch.setattr(server_sent_events, "SEND_TIMEOUT_S", 0.5)
    monkeypatch.setattr(websocket, "CLOSE_TIMEOUT_S", 0.5)
    monkeypatch.setattr(websocket, "HEARTBEAT_S", 3600)  # a missing pong would drop the client too
    photo = await PhotoLifecycle.begin(photos)
    app = _app(client)

    def inboxes() -> list[Any]:
        return [
            *chain(*app[SERVICES].change_feed._inboxes.values()),
            *chain(*app[SERVICES].hint_router._followers.values()),
        ]

    def is_waiting() -> bool:
        return any(
            inbox._woken._waiters if isinstance(inbox, Hints) else inbox._getters
            for inbox in inboxes()
        )

    def is_dropped() -> bool:
        return not inboxes() and not client.server.handler.connections

    async with _connected_without_reading(client, path.format(photo.id)):
        await until(is_waiting)
        for revision in range(1, 1000):
            app[SERVICES].hint_router.on_body(_long_hint(photo.id, revision).encode())
            await asyncio.sleep(0.001)
        await until(is_dropped)


async def test_websocket_closes_with_1013_when_the_client_is_too_slow(
    client: Client, photos: FailingPhotos, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(change_feed, "_SHORT_BACKLOG", 1)
    monkeypatch.setattr(change_feed, "_INBOX_SIZE", 3)
    photo = await PhotoLifecycle.begin(photos)
    feed: ChangeFeed = _app(client)[SERVICES].change_feed
    async with client.ws_connect("/ws") as socket_:
        await socket_.receive_json()
        await photo.turns()
        # More events at once than fit, as if the client had been slow.
        await feed._catch_up([photo.id])
        assert [message async for message in socket_] == []
        assert socket_.close_code == 1013
