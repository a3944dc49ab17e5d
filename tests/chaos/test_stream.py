"""The status stream with dropped connections, a killed replica and a restarted RabbitMQ."""

import asyncio
import random
from dataclasses import replace
from typing import Any

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.runtime.lifecycle import raise_open_files_limit
from support.listener_crowd import assert_complete, crowd
from support.paths import SAMPLES
from support.servers.processes import Fleet
from support.stream_clients import (
    Bench,
    Follower,
    FollowerOfAll,
    over_events,
    over_long_poll,
    over_websocket,
)
from support.waiting import until

PHOTO = SAMPLES / "cat-small.jpg"
PHOTOS = 60
CUTS = 10
CUTS_BEFORE = 7
"""This many of the disconnects happen while the photos wait. Each photo then has seven more
changes, and no connection lasts longer than two: so at least three cuts happen while it is in
progress."""

WAYS = (*[over_websocket] * 12, *[over_events] * 5, *[over_long_poll] * 3)
SEED = 20260131
WITHIN_S = 240  # against hangs: the workers share their cores with 64 clients and other tests


@pytest.mark.long
async def test_60_clients_cut_10_times_each_miss_nothing_and_see_nothing_twice(
    fleet: Fleet, servers: EmbeddedServers
) -> None:
    first, second = await asyncio.gather(fleet.start_api("api,reconcile"), fleet.start_api())
    chance = random.Random(SEED)  # noqa: S311  # reproducible
    bench = Bench(fleet.http, [first.url, second.url], chance)
    of_all = [FollowerOfAll(bench, since) for since in (None, None, utc_now(), utc_now())]
    async with asyncio.TaskGroup() as group:
        endless = [group.create_task(follower.follow()) for follower in of_all]
        await until(lambda: _all_have(of_all, lambda follower: follower.since is not None))
        ids = [await fleet.upload(first, PHOTO) for _ in range(PHOTOS)]
        followers = [Follower(bench, photo_id) for photo_id in ids]
        for n, follower in enumerate(followers):
            group.create_task(follower.follow(WAYS[n % len(WAYS)]))
        await until(
            lambda: _all_have(followers, lambda f: f.cuts >= CUTS_BEFORE), within_s=WITHIN_S
        )
        bench.max_connection_s = 3.0
        await fleet.start("workers")

        await until(lambda: _ended(followers, 12), within_s=WITHIN_S)
        await servers.rabbitmq.kill()
        await servers.rabbitmq.start()
        await until(lambda: _ended(followers, 30), within_s=WITHIN_S)
        second.kill()
        await until(lambda: _ended(followers, 42), within_s=WITHIN_S)
        bench.urls.append((await fleet.start_api()).url)
        bench.urls.remove(second.url)
        await until(lambda: _ended(followers, PHOTOS), within_s=WITHIN_S)

        documents = await fleet.outcomes(first, ids)
        await until(lambda: _complete(of_all, documents))
        for task in endless:
            task.cancel()

    for n, (follower, document) in enumerate(zip(followers, documents, strict=True)):
        _assert_same(follower.frames, document)
        assert set(follower.codes) <= {1000, 1006, None}
        if WAYS[n % len(WAYS)] is not over_long_poll:
            assert follower.cuts >= CUTS
    for one in of_all:
        for document in documents:
            _assert_same(one.seen[document["id"]], document)


@pytest.mark.long
@pytest.mark.timeout(1800)
async def test_1000_listeners_miss_nothing_while_the_servers_and_the_api_restart(
    fleet: Fleet, servers: EmbeddedServers
) -> None:
    """Each stage begins at the time of a restart, so that photos change around it."""
    raise_open_files_limit()
    api = await fleet.start_api()
    await fleet.start("reconcile")
    async with crowd([api.url], owners=50, each=20) as listeners:
        for stage, server in (("resize", servers.mongod), ("watermark", servers.rabbitmq)):
            await fleet.start(stage)
            await server.stop()
            await server.start()
            await fleet.until_connected(api)
        api.kill()
        api, _ = await asyncio.gather(fleet.start_api(), fleet.start("detect"))
        for listener in listeners:
            listener.owner = replace(listener.owner, url=api.url)
        ids = list({listener.photo_id for listener in listeners})
        await assert_complete(listeners, await fleet.outcomes(api, ids, within_s=WITHIN_S))
        assert all(listener.connections > 1 for listener in listeners)


async def test_streams_show_changes_while_the_broker_is_unavailable(
    fleet: Fleet, servers: EmbeddedServers
) -> None:
    """Without status hints, a deletion must still show in the streams of the other replica."""
    first, second = await asyncio.gather(fleet.start_api(), fleet.start_api())
    one, other = [await fleet.upload(first, PHOTO) for _ in range(2)]
    async with fleet.http.ws_connect(f"{second.url}/ws") as all_, asyncio.timeout(240):
        assert len((await all_.receive_json())["photos"]) == 2
        await servers.rabbitmq.kill()
        await fleet.until_connected(second, connected=False)
        polling = asyncio.create_task(fleet.status(second, one, wait_s=60))
        async with fleet.http.ws_connect(f"{second.url}/ws/{one}?since=0") as stream:
            assert (await stream.receive_json())["type"] == "photo.queued"
            async with fleet.http.delete(f"{first.url}/photos/{one}") as response:
                assert response.status == 202
            assert (await stream.receive_json())["type"] == "photo.deleted"
        assert (await polling)["status"] == "deleted"
        assert (await all_.receive_json())["photo_id"] == one

        # A client answers pings only while it reads, and the broker can start slowly.
        next_change = asyncio.create_task(all_.receive_json())
        await servers.rabbitmq.start()
        await fleet.until_connected(second)
        await fleet.until_connected(first)
        async with fleet.http.delete(f"{first.url}/photos/{other}") as response:
            assert response.status == 202
        assert (await next_change)["photo_id"] == other


def _assert_same(frames: list[dict[str, Any]], document: dict[str, Any]) -> None:
    """Check that *frames* are the whole timeline, in order and without repeats."""
    assert document["status"] == "done"
    assert [f["revision"] for f in frames] == list(range(1, document["revision"] + 1))
    changes = [{k: v for k, v in f.items() if k != "photo_id"} for f in frames]
    assert changes == [{k: v for k, v in e.items() if v is not None} for e in document["timeline"]]


def _all_have(followers: list[Any], fact: Any) -> bool:
    return all(map(fact, followers))


def _ended(followers: list[Follower], count: int) -> bool:
    return sum(follower.ended for follower in followers) >= count


def _complete(of_all: list[FollowerOfAll], documents: list[dict[str, Any]]) -> bool:
    return all(len(one.seen[d["id"]]) >= d["revision"] for one in of_all for d in documents)
