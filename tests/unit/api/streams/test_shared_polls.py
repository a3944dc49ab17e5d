"""Listeners share their polls, and still notice changes without a hint and lost credentials."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from dataclasses import replace
from datetime import timedelta

import aiohttp
import pytest
from aiohttp import WSCloseCode, WSMsgType
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access import control
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import ACCESS, AccessControl
from photo_pipeline.api.endpoints.streams import server_sent_events
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.streaming import hints
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.runtime import poller
from photo_pipeline.storage.mongo.access.credentials import MongoSessions
from support.api import api_over
from support.owners import KEYS, OPERATOR, Caller
from support.photo_lifecycle import PhotoLifecycle
from support.pipeline import World, make_photo
from support.polling import poll_quickly
from support.waiting import DEADLINE_S, until

pytestmark = pytest.mark.mongodb


@pytest.fixture
async def server(world: World, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[TestServer]:
    poll_quickly(monkeypatch)
    monkeypatch.setattr(control, "RECHECK_INTERVAL_S", 3600)
    sessions = MongoSessions(world.photos.database)
    access = AccessControl(sessions=sessions, keyring=Keyring(parse_keys(KEYS)))
    app = api_over(world, access=access)
    async with TestServer(app) as server:
        yield server


@pytest.fixture
async def operator(server: TestServer) -> AsyncIterator[Caller]:
    async with aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http:
        yield Caller(http, str(server.make_url("")), OPERATOR)


async def queued(world: World, owner: str = "ada") -> PhotoLifecycle:
    return await PhotoLifecycle.begin(world.photos, make_photo(owner=owner))


async def until_waiting(server: TestServer, photos: int = 1) -> None:
    await until(lambda: len(server.app[SERVICES].hint_router._poller._watchers) == photos)


async def close_code(socket: aiohttp.ClientWebSocketResponse) -> int:
    """Return the code of the next message, which must close the stream."""
    message = await socket.receive(timeout=DEADLINE_S)
    assert message.type is WSMsgType.CLOSE
    return int(message.data)


@pytest.mark.slow
async def test_idle_listeners_cost_one_query_for_each_poll(
    world, server, operator, monkeypatch
) -> None:
    polls = 0

    def count_poll(_: float) -> float:
        nonlocal polls
        polls += 1
        return 0.01

    async def queries() -> int:
        return (await world.photos.database.command("serverStatus"))["opcounters"]["query"]

    monkeypatch.setattr(poller, "align_to_tick", count_poll)
    async with AsyncExitStack() as stack:
        for number in range(4):
            owner = await operator.token(f"owner-{number}")
            browser = await owner.session()
            first, second, third = [await queued(world, f"owner-{number}") for _ in range(3)]
            await stack.enter_async_context(browser.stream(f"/ws/{first.id}"))
            await stack.enter_async_context(owner.request("GET", f"/events/{second.id}"))
            waiting = asyncio.create_task(owner.status(f"/status/{third.id}?wait=60"))
            stack.callback(waiting.cancel)
        await until_waiting(server, photos=12)
        polls = 0
        before = await queries()
        await until(lambda: polls > 40)
        assert 0 < await queries() - before <= polls + 5  # five polls may have begun earlier


async def test_changes_without_a_hint_reach_each_kind_of_listener(world, server, operator) -> None:
    ada = await operator.token("ada")
    first, second, third = [await queued(world) for _ in range(3)]
    async with (
        asyncio.timeout(DEADLINE_S),
        ada.stream(f"/ws/{first.id}?since=1") as socket,
        ada.request("GET", f"/events/{second.id}?since=1") as events,
    ):
        waiting = asyncio.create_task(ada.json(f"/status/{third.id}?wait=60"))
        await until_waiting(server, photos=3)
        await first.turn()
        await second.turn()
        await third.turns()
        assert (await socket.receive_json())["revision"] == 2
        await events.content.readuntil(b"id: 2\n")
        assert (await waiting)["status"] == "done"


async def test_stream_ends_when_its_photo_gets_another_owner_without_a_revision(
    world, server, operator
) -> None:
    photo = await queued(world)
    async with (await operator.token("ada")).stream(f"/ws/{photo.id}?since=1") as socket:
        await until_waiting(server)
        await world.photos.database["photos"].update_one({}, {"$set": {"owner": "ben"}})
        assert await close_code(socket) == WSCloseCode.POLICY_VIOLATION


async def test_unknown_id_is_never_polled(server, operator, monkeypatch) -> None:
    """An id that MongoDB refuses would fail the poll for all listeners."""
    monkeypatch.setattr(hints.SharedPoller, "watching", None)
    assert await operator.status("/status/unknown?wait=60") == 404


@pytest.mark.parametrize("with_session", [False, True], ids=["token", "session"])
@pytest.mark.parametrize("cause", ["ban", "expiry", "removed key"])
async def test_only_the_streams_that_lose_their_token_end(
    world, server, operator, cause, with_session
) -> None:
    keyring = server.app[ACCESS].keyring
    other_key = replace(operator, secret=make_key())
    other_line = key_line("other", Scope, other_key.secret)
    keyring.keys = parse_keys(f"{KEYS}\n{other_line}")
    ada = await operator.token("ada")
    ada = await ada.session() if with_session else ada
    ben = await other_key.token("ben")
    of_ada = await queued(world)
    of_ben = await queued(world, "ben")
    async with (
        asyncio.timeout(DEADLINE_S),
        ada.stream(f"/ws/{of_ada.id}?since=1") as socket,
        ada.request("GET", f"/events/{of_ada.id}?since=1") as events,
        ben.stream(f"/ws/{of_ben.id}?since=1") as other_socket,
    ):
        match cause:
            case "ban":
                await operator.json("/owners/ada", "PUT", json={"max_per_day": 0})
            case "expiry":
                expired = {"$set": {"expires_at": utc_now() - timedelta(seconds=1)}}
                await world.photos.database["tokens"].update_one({"owner": "ada"}, expired)
            case "removed key":
                keyring.keys = parse_keys(other_line)
        assert await close_code(socket) == WSCloseCode.POLICY_VIOLATION
        assert "data:" not in await events.text()
        await of_ben.turn()
        assert (await other_socket.receive_json())["revision"] == 2


async def test_stream_ends_with_its_session(world, operator) -> None:
    browser = await operator.session()
    async with browser.stream(f"/ws/{(await queued(world)).id}?since=1") as socket:
        await browser.status("/session", "DELETE")
        assert await close_code(socket) == WSCloseCode.POLICY_VIOLATION


async def test_each_new_daily_limit_is_checked_until_the_check_succeeds(
    world, operator, monkeypatch
) -> None:
    """A ban is such a limit. It leaves the scope ``read``, so by itself it ends no stream."""
    monkeypatch.setattr(control, "POLL_INTERVAL_S", 0.01)
    await world.owners.put("ada", {"max_per_day": 5})
    ada = await operator.token("ada")
    limits = []
    max_per_day = world.owners.max_per_day

    async def fail_at_first_ban(owner: str) -> int | None:
        limits.append(await max_per_day(owner))
        if limits.count(0) == 1:
            raise StoreUnavailableError
        return limits[-1]

    monkeypatch.setattr(world.owners, "max_per_day", fail_at_first_ban)
    async with ada.stream(f"/ws/{(await queued(world)).id}?since=1") as socket:
        await until(lambda: limits == [5, 5])
        await world.owners.put("ada", {"max_per_day": 0})
        await until(lambda: limits == [5, 5, 0, 0])
        assert not socket.closed


async def test_events_send_no_frame_after_a_ban(world, server, operator, monkeypatch) -> None:
    """The stream notices its end only at its next poll, or at a hint."""
    monkeypatch.setattr(poller, "align_to_tick", lambda interval_s: interval_s)
    server.app[SERVICES].hint_router._poller._interval_s = 3600
    polls = server.app[control.CREDENTIAL_POLLS]
    polls._tokens._interval_s = 0.01
    refusals = asyncio.Queue()

    async def report_refusal(request) -> bool:
        refusals.put_nowait(await control.wait_until_refused(request))
        return False

    monkeypatch.setattr(server_sent_events, "wait_until_refused", report_refusal)
    ada = await operator.token("ada")
    photo = await queued(world)
    async with (
        asyncio.timeout(DEADLINE_S),
        ada.request("GET", f"/events/{photo.id}?since=1") as events,
    ):
        await until_waiting(server)
        await operator.json("/owners/ada", "PUT", json={"max_per_day": 0})
        await refusals.get()
        server.app[SERVICES].hint_router.on_body((await photo.turn()).encode())
        assert "data:" not in await events.text()
