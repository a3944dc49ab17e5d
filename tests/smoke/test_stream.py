"""The status stream has every change once and in order, across disconnects and replicas."""

import asyncio
import json
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from typing import Any

import aiohttp
import pytest
from yarl import URL

from photo_pipeline.embedded.servers import EmbeddedServers
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess, new_space
from support.waiting import DEADLINE_S, until

PHOTO = SAMPLES / "coffee-gps.jpg"


async def _read(
    fleet: Fleet, api: RoleProcess, photo_id: str, *, since: int | None = None, frames: int = 1000
) -> tuple[list[dict[str, Any]], int | None]:
    """Read up to *frames* frames; return them and the close code."""
    query = "" if since is None else f"?since={since}"
    found = []
    async with fleet.http.ws_connect(f"{api.url}/ws/{photo_id}{query}") as socket:
        async for message in socket:
            found.append(json.loads(message.data))
            if len(found) == frames:
                break
    return found, socket.close_code


@pytest.fixture(scope="module")
async def standing(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Fleet]:
    """Run a fleet for all tests that stop no process."""
    space = new_space(servers, tmp_path_factory.mktemp("stream"))
    async with Fleet(space, default_gate=True) as fleet:
        yield fleet


@pytest.fixture(scope="module")
async def api(standing: Fleet) -> RoleProcess:
    return await standing.start_api("api,workers")


async def test_a_stream_begins_with_a_snapshot_and_ends_with_the_outcome(fleet: Fleet) -> None:
    api = await fleet.start_api()
    photo_id = await fleet.upload(api, PHOTO)
    async with fleet.http.ws_connect(f"{api.url}/ws/{photo_id}") as socket:
        snapshot = await socket.receive_json()
        await fleet.start("workers")  # only now, or the snapshot might have the outcome
        events = [json.loads(message.data) async for message in socket]
    assert snapshot["type"] == "snapshot"
    assert snapshot["photo"]["id"] == photo_id
    assert snapshot["photo"]["revision"] == snapshot["revision"]
    document = await fleet.status(api, photo_id)
    assert [e["revision"] for e in events] == list(
        range(snapshot["revision"] + 1, document["revision"] + 1)
    )
    timeline = {e["revision"]: e for e in document["timeline"]}
    for event in events:
        assert event["photo_id"] == photo_id
        assert event["type"] == timeline[event["revision"]]["type"]
        assert event["at"] == timeline[event["revision"]]["at"]
    assert events[-1]["type"] == "photo.done"
    assert socket.close_code == 1000


async def test_since_resumes_after_a_revision(standing: Fleet, api: RoleProcess) -> None:
    photo_id = await standing.upload(api, PHOTO)
    document = await standing.outcome(api, photo_id)
    for since in (0, 3, document["revision"]):
        frames, code = await _read(standing, api, photo_id, since=since)
        assert [f["revision"] for f in frames] == list(range(since + 1, document["revision"] + 1))
        assert code == 1000
    frames, code = await _read(standing, api, photo_id)
    assert [f["type"] for f in frames] == ["snapshot"]
    assert code == 1000


async def test_a_bad_since_is_refused_before_the_upgrade(standing: Fleet, api: RoleProcess) -> None:
    photo_id = await standing.upload(api, PHOTO)
    revision = (await standing.outcome(api, photo_id))["revision"]
    for since in ("-1", "x", "", str(revision + 1), "9" * 5000):
        async with standing.http.get(
            f"{api.url}/ws/{photo_id}", params={"since": since}
        ) as response:
            assert response.status == 400
            assert (await response.json())["code"] == "invalid_request"


async def test_a_client_that_switches_replicas_gets_every_change_once(
    standing: Fleet, api: RoleProcess
) -> None:
    first = api
    second = await standing.start_api("api")
    ids = [await standing.upload(first, PHOTO) for _ in range(5)]

    async def follow(photo_id: str) -> list[dict[str, Any]]:
        joined: list[dict[str, Any]] = []
        for turn in range(100):
            api = (first, second)[turn % 2]
            frames, _ = await _read(standing, api, photo_id, since=len(joined), frames=2)
            joined += frames
            if joined[-1]["type"] == "photo.done":
                return joined
        raise AssertionError(joined)

    for photo_id, joined in zip(ids, await asyncio.gather(*map(follow, ids)), strict=True):
        assert [f["revision"] for f in joined] == list(range(1, len(joined) + 1))
        document = await standing.status(second, photo_id)
        assert [f["type"] for f in joined] == [e["type"] for e in document["timeline"]]


@asynccontextmanager
async def _long_poll(api: RoleProcess, photo_id: str) -> AsyncIterator[asyncio.StreamReader]:
    """Yield the connection of a long poll, once the API has read the request.

    The API reads the poll together with a request before it, whose response the test can await.
    """
    url = URL(api.url)
    reader, writer = await asyncio.open_connection(url.host, url.port)
    first = f"HEAD /status/{photo_id} HTTP/1.1\r\nHost: localhost\r\n\r\n"
    poll = f"GET /status/{photo_id}?wait=60 HTTP/1.1\r\nHost: localhost\r\n\r\n"
    with closing(writer):
        writer.write(f"{first}{poll}".encode())
        await reader.readuntil(b"\r\n\r\n")
        yield reader


async def test_a_stopping_api_closes_its_streams_at_once(fleet: Fleet) -> None:
    # An API that waited for the end of its grace period would miss the deadlines.
    api = await fleet.start_api(environment={"PHOTO_SHUTDOWN_GRACE_S": "3600"})
    photo_id = await fleet.upload(api, PHOTO)
    async with (
        fleet.http.ws_connect(f"{api.url}/ws/{photo_id}") as socket,
        _long_poll(api, photo_id) as poll,
    ):
        await socket.receive_json()
        stopping = asyncio.create_task(api.terminate())
        message = await socket.receive(timeout=DEADLINE_S)
        assert message.type is aiohttp.WSMsgType.CLOSE
        assert message.data == 1001
        response = await asyncio.wait_for(poll.read(), DEADLINE_S)
    head, _, body = response.partition(b"\r\n\r\n")
    assert head.startswith(b"HTTP/1.1 200")
    assert json.loads(body)["status"] == "queued"
    assert await stopping == 0


async def test_a_long_poll_returns_the_outcome(standing: Fleet, api: RoleProcess) -> None:
    photo_id = await standing.upload(api, PHOTO)

    async def is_done() -> bool:
        began = time.monotonic()
        document = await standing.status(api, photo_id, wait_s=30)
        if document["status"] == "done":
            return True
        assert time.monotonic() - began > 29, "the poll has returned early without the outcome"
        return False

    await until(is_done)
