"""Listeners open a few at a time, and keep no document afterwards."""

import asyncio
import gc
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from dataclasses import dataclass, field

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from structlog.testing import capture_logs

from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import ACCESS, AccessControl
from photo_pipeline.api.access.end_users.owner_slots import LIMITS, Limit
from photo_pipeline.api.endpoints.photos import status
from photo_pipeline.api.http import opening_queue
from photo_pipeline.api.http.opening_queue import (
    MAX_CALLER_PERMIT_S,
    MAX_OPENINGS,
    MAX_PERMIT_S,
    OPENING_QUEUE,
    OpeningPermit,
    OpeningQueue,
    release_permit,
)
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.streaming.frames import Frame
from photo_pipeline.api.streaming.summaries import _CachedSummary
from photo_pipeline.domain.photo import Photo, utc_now
from support.api import PHOTO, api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.photo_lifecycle import PhotoLifecycle
from support.pipeline import World, make_photo
from support.simulated_time import in_simulated_time
from support.waiting import DEADLINE_S, until

LISTENERS = (
    "/ws/{id}",
    "/ws/{id}?since=0",
    "/events/{id}",
    "/ws?photos=true",
    "/ws?photos=true&since={now:%Y-%m-%dT%H:%M:%SZ}",
    "/status/{id}?wait=60",
    "/photos/{id}?wait=60",
)


async def opening_times(callers: list[tuple[str, str]], opening_s: float) -> list[float]:
    """Return when each of *callers*, who all arrive at once, gets its permit."""
    queue = OpeningQueue()

    async def open_stream(group: str, caller: str) -> float:
        with await queue.wait_for_permit(group, caller):
            began_at = asyncio.get_running_loop().time()
            await asyncio.sleep(opening_s)
            release_permit()
            await asyncio.sleep(3600)
        return began_at

    times = await asyncio.gather(*(open_stream(*each) for each in callers))
    assert not queue._caller_slots
    assert queue._slots._value == MAX_OPENINGS
    return times


@pytest.mark.parametrize(
    ("callers", "opening_s", "permit_s"),
    [
        ("abcdefghijkl", 0.01, 0.01),
        ("abcdefghijkl", 60, MAX_PERMIT_S),
        ("aaaaaaaaaaaa", 1, 1),
        ("aaaaaaaaaaaa", 60, MAX_CALLER_PERMIT_S),
    ],
)
@in_simulated_time
async def test_few_open_at_a_time_and_slow_ones_lose_their_permit(
    callers, opening_s, permit_s
) -> None:
    times = await opening_times([("key", caller) for caller in callers], opening_s)
    assert times == pytest.approx([n // MAX_OPENINGS * permit_s for n in range(len(times))])


@pytest.mark.parametrize(
    "crowd",
    [[("key", "a")] * 200, [("token", str(number)) for number in range(200)]],
    ids=["one key", "many tokens"],
)
@in_simulated_time
async def test_another_caller_passes_a_crowd(crowd) -> None:
    *_, last_of_crowd, other = await opening_times([*crowd, ("key", "b")], 0.01)
    assert other <= 0.02
    assert last_of_crowd > 0.4


@dataclass
class Site:
    app: web.Application
    server: TestServer
    operator: Caller
    ada: Caller
    photo: PhotoLifecycle
    stack: AsyncExitStack
    arrived: list[web.Request] = field(default_factory=list)
    permits: list[str] = field(default_factory=list)  # the secret of each request that got a permit
    taken_permits: list[OpeningPermit] = field(default_factory=list)

    async def take_all_permits(self) -> None:
        for _ in range(MAX_OPENINGS):
            self.taken_permits.append(await self.app[OPENING_QUEUE].wait_for_permit("test", "test"))

    def free_a_permit(self) -> None:
        self.taken_permits.pop().release()

    async def listen(self, caller: Caller, path: str) -> asyncio.Task:
        """Send a request, and wait until it has arrived; the task returns its response."""
        path = path.format(id=self.photo.id, now=utc_now())
        request = caller.stream(path) if path.startswith("/ws") else caller.request("GET", path)
        arrived = len(self.arrived)
        task = asyncio.create_task(self.stack.enter_async_context(request))
        self.stack.callback(task.cancel)
        await until(lambda: len(self.arrived) > arrived, interval_s=0.001)
        return task

    def is_idle(self) -> bool:
        return self.app[OPENING_QUEUE]._slots._value == MAX_OPENINGS


@pytest.fixture
async def site(world: World, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Site]:
    monkeypatch.setattr(opening_queue, "MAX_PERMIT_S", 3600)
    monkeypatch.setattr(opening_queue, "MAX_CALLER_PERMIT_S", 3600)
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    app = api_over(world, access=access)
    arrived, permits = [], []

    @web.middleware
    async def note_arrival(request, handler):
        arrived.append(request)
        return await handler(request)

    @web.middleware
    async def note_permit(request, handler):
        permits.append(request.headers["Authorization"].removeprefix("Bearer "))
        return await handler(request)

    app.middlewares.insert(0, note_arrival)
    app.middlewares.append(note_permit)
    photo = await PhotoLifecycle.begin(world.photos, make_photo(owner="ada"))
    async with (
        asyncio.timeout(DEADLINE_S),
        TestServer(app) as server,
        aiohttp.ClientSession() as http,
        AsyncExitStack() as stack,
    ):
        operator = Caller(http, str(server.make_url("")), OPERATOR)
        ada = await operator.token("ada")
        permits.clear()
        yield Site(app, server, operator, ada, photo, stack, arrived, permits)


@pytest.mark.mongodb
async def test_listeners_wait_for_one_permit_and_other_requests_pass(site: Site) -> None:
    await site.take_all_permits()
    for path in LISTENERS:
        await site.listen(site.ada, path)
    assert await site.operator.status(f"/status/{site.photo.id}") == 200
    assert await site.operator.status(f"/status/{site.photo.id}?wait=0") == 200
    assert await site.operator.status(f"/status/{site.photo.id}?wait=soon") == 400
    assert (await site.operator.upload(PHOTO))[0] == 202
    assert site.ada.secret not in site.permits
    for _ in range(MAX_OPENINGS):
        site.free_a_permit()
    await until(lambda: site.permits.count(site.ada.secret) == len(LISTENERS) and site.is_idle())


@pytest.mark.mongodb
async def test_key_and_another_owner_pass_the_streams_of_one_owner(site: Site) -> None:
    ben = await site.operator.token("ben")
    await site.take_all_permits()
    site.permits.clear()
    streams = [await site.listen(each, "/ws") for each in (*[site.ada] * 10, ben, site.operator)]
    site.free_a_permit()
    await asyncio.gather(*streams)
    assert site.permits.index(OPERATOR) == 1
    assert site.permits.index(ben.secret) == 1 + MAX_OPENINGS


@pytest.mark.mongodb
async def test_long_polls_above_an_owners_limit_hold_no_permit(site: Site, monkeypatch) -> None:
    monkeypatch.setitem(LIMITS, "GET /status/{id}", Limit("polls", running=1, waiting=100))
    for _ in range(2 * MAX_OPENINGS):
        await site.listen(site.ada, "/status/{id}?wait=60")
    stream = await site.listen(site.ada, "/events/{id}")
    assert (await stream).status == 200
    assert len(site.permits) == 2  # the other long polls still wait


@pytest.mark.mongodb
async def test_key_that_is_removed_during_the_wait_gets_no_snapshot(site: Site) -> None:
    await site.take_all_permits()
    stream = await site.listen(site.operator, "/events/{id}")
    site.app[ACCESS].keyring.keys = parse_keys(key_line("other", Scope, make_key()))
    site.free_a_permit()
    assert (await stream).status == 401


@pytest.mark.mongodb
async def test_client_that_has_left_is_skipped(site: Site) -> None:
    await site.take_all_permits()
    (await site.listen(site.ada, "/events/{id}")).cancel()
    await until(lambda: site.arrived[-1].transport is None)
    stream = await site.listen(site.operator, "/events/{id}")
    site.free_a_permit()
    assert (await stream).status == 200
    assert site.permits == [OPERATOR]


@pytest.mark.mongodb
async def test_client_that_leaves_during_its_permit_is_no_error(site: Site, monkeypatch) -> None:
    site.server.runner.server.handler_cancellation = False  # as in production
    photos = site.app[SERVICES].stores.photos
    get = photos.get
    is_reading = asyncio.Event()

    async def get_after_disconnect(photo_id: str) -> Photo:
        is_reading.set()
        await until(lambda: site.arrived[-1].transport is None)
        return await get(photo_id)

    monkeypatch.setattr(photos, "get", get_after_disconnect)
    with capture_logs() as logs:
        stream = await site.listen(site.operator, "/events/{id}")
        await is_reading.wait()
        stream.cancel()
        await until(site.is_idle)
    assert [line for line in logs if line["log_level"] == "error"] == []


@pytest.mark.mongodb
async def test_long_poll_responds_in_time_without_a_permit(site: Site, monkeypatch) -> None:
    await site.take_all_permits()
    monkeypatch.setattr(status, "MAX_POLL_S", 0.05)
    poll = await site.listen(site.ada, "/status/{id}?wait=60")
    monkeypatch.setattr(status, "MAX_POLL_S", 3600)  # the wait must not begin again
    monkeypatch.setattr(site.app[SERVICES].hint_router._poller, "watching", None)
    assert (await poll).status == 200
    for _ in range(MAX_OPENINGS):  # the caller has lost no slot
        await site.ada.status("/status/unknown?wait=0.001")
    site.free_a_permit()
    assert await site.ada.status("/events/unknown") == 404


@pytest.mark.mongodb
async def test_tabs_of_a_key_share_their_snapshots(site: Site, monkeypatch) -> None:
    photos = site.app[SERVICES].all_stores.photos
    may_read = asyncio.Event()
    reads = []

    async def page(*arguments) -> list[Photo]:
        reads.append(arguments)
        await may_read.wait()
        return []

    monkeypatch.setattr(photos, "page", page)
    tabs = [await (await site.listen(site.operator, "/ws")) for _ in range(3 * MAX_OPENINGS)]
    may_read.set()
    for tab in tabs:
        assert (await tab.receive_json())["type"] == "snapshot"
    assert len(reads) == 2


def documents() -> int:
    return sum(type(each) in (Photo, Frame, _CachedSummary) for each in gc.get_objects())


@pytest.mark.slow
@pytest.mark.mongodb
async def test_waiting_listeners_keep_no_document(site: Site) -> None:
    gc.collect()
    before = documents()
    for path in LISTENERS:
        await site.listen(site.ada, path)
    await until(lambda: len(site.permits) == len(LISTENERS) and site.is_idle())
    assert documents() <= before
    await site.photo.turn()  # without a hint, so that the listeners read the photo again
    hint = await site.photo.turn()
    router = site.app[SERVICES].hint_router
    router.on_body(hint.encode())
    await site.app[SERVICES].change_feed._catch_up([site.photo.id])
    inboxes = site.app[SERVICES].change_feed._inboxes["ada"]

    def all_wait_again() -> bool:
        followers = router._followers[site.photo.id]
        has_read_hints = all(each._woken._waiters and not each._hints for each in followers)
        return has_read_hints and all(each._getters and each.empty() for each in inboxes)

    await until(all_wait_again)
    assert documents() <= before
