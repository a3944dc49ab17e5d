"""A RabbitMQ cluster and a MongoDB replica set lose a member each while photos are in progress."""

import asyncio
import os
import re
import signal
from collections.abc import AsyncIterator, Sequence
from pathlib import Path
from typing import Final

import aio_pika
import pytest

from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.embedded.rabbitmq import RabbitMQ
from photo_pipeline.pipeline.broker.topology import Names
from photo_pipeline.runtime.settings.field_types import each_host
from support.outcome_watcher import watching_outcomes
from support.paths import SAMPLES
from support.servers.cluster import HOSTS, EmbeddedCluster, embedded_cluster, find_rabbitmq_4
from support.servers.processes import Fleet, Served, Space
from support.servers.replica_set import primary_of
from support.waiting import until

pytestmark = pytest.mark.long

PHOTO: Final = SAMPLES / "rocket-adobe-rgb.jpg"
BURST: Final = 15
SETTLING_S: Final = 2.5  # as in test_outages


# Not list_queues: it needs connections from the tool to every node, which ours do not accept.
QUEUES: Final = """
    [{element(4, amqqueue:get_name(Q)), element(2, amqqueue:get_pid(Q)),
      length(maps:get(nodes, amqqueue:get_type_state(Q)))}
     || Q <- rabbit_amqqueue:list(), amqqueue:get_type(Q) =:= rabbit_quorum_queue].
"""
QUEUE: Final = re.compile(r"""{<<"([^"]+)">>,\s*'([^']+)',\s*(\d+)}""")


async def _leaders(node: RabbitMQ) -> dict[str, tuple[str, int]]:
    """Return the leader's node and the number of members of every queue."""
    output = await node.rabbitmqctl("eval", QUEUES)
    return {name: (leader, int(members)) for name, leader, members in QUEUE.findall(output)}


async def _done(fleet: Fleet, api: Served, ids: Sequence[str]) -> int:
    documents = await asyncio.gather(*(fleet.status(api, i) for i in ids), return_exceptions=True)
    return sum(isinstance(d, dict) and d["status"] == "done" for d in documents)


async def _until_resumed(fleet: Fleet, api: Served, ids: Sequence[str], done: int) -> None:
    """Wait until two more than *done* photos are done."""

    async def moved() -> bool:
        return await _done(fleet, api, ids) >= done + 2

    await until(moved, interval_s=0.5)


async def _burst(fleet: Fleet, api: Served, ids: list[str]) -> int:
    """Upload many photos at once, so that they take a while; return how many of all are done."""
    ids += await asyncio.gather(*(fleet.upload(api, PHOTO) for _ in range(BURST)))
    done = await _done(fleet, api, ids)
    assert done <= len(ids) - 3, "no work left to lose"
    return done


@pytest.fixture
async def cluster(data_folder: Path) -> AsyncIterator[EmbeddedCluster]:
    async with embedded_cluster(data_folder) as cluster:
        yield cluster
        # Without its quorum a node takes ten seconds to stop.
        await asyncio.gather(*(node.kill() for node in cluster.rabbitmq))


async def test_losing_queue_leader_and_primary_loses_no_photo(
    cluster: EmbeddedCluster, tmp_path: Path
) -> None:
    space = Space.on(cluster, name="cluster", storage=tmp_path / "photos")
    names = Names(space.prefix)
    async with watching_outcomes(space):
        pass  # its queue stays
    async with Fleet(space) as fleet:
        settled = asyncio.create_task(asyncio.sleep(SETTLING_S))
        api, *_ = await asyncio.gather(
            fleet.start_api("api,reconcile"), fleet.start("resize"), fleet.start("watermark,detect")
        )
        await settled

        leaders = await _leaders(cluster.rabbitmq[0])
        assert {leaders[names.stage_queue(stage)][1] for stage in PIPELINE} == {len(HOSTS)}
        assert {members for _, members in leaders.values()} == {len(HOSTS)}

        ids: list[str] = []
        host = leaders[names.stage_queue("resize")][0].rpartition("@")[2]
        done = await _burst(fleet, api, ids)
        await cluster.rabbitmq[HOSTS.index(host)].kill()
        await _until_resumed(fleet, api, ids, done)

        primary = await primary_of(cluster.mongo_url)
        (member,) = [m for m in cluster.mongod if f"{m.launch.ports[0]}" in str(primary)]
        done = await _burst(fleet, api, ids)
        await member.kill()
        await _until_resumed(fleet, api, ids, done)

        documents = await fleet.outcomes(api, ids, within_s=120)
        assert [document["status"] for document in documents] == ["done"] * len(ids)
        assert await primary_of(cluster.mongo_url) not in (None, primary)
    left = next(url for url in each_host(space.environment["PHOTO_AMQP_URL"]) if host not in url)
    outcomes = await _outcomes(left, f"{space.name}.watcher")
    assert set(outcomes.values()) == set(ids)
    assert len(outcomes) == len(ids), "a photo had two outcomes"


@pytest.fixture
async def cluster_4(data_folder: Path) -> AsyncIterator[EmbeddedCluster]:
    async with embedded_cluster(data_folder, await find_rabbitmq_4()) as cluster:
        assert any(cluster.rabbitmq[0].launch.database.iterdir()), "the data is in another folder"
        yield cluster
        await asyncio.gather(*(node.kill() for node in cluster.rabbitmq))


async def test_processing_resumes_while_the_leader_is_frozen(
    cluster_4: EmbeddedCluster, tmp_path: Path
) -> None:
    space = Space.on(cluster_4, name="frozen", storage=tmp_path / "photos")
    async with Fleet(space) as fleet:
        api, *_ = await asyncio.gather(
            fleet.start_api("api,reconcile"), fleet.start("resize"), fleet.start("watermark,detect")
        )
        ids = [await fleet.upload(api, PHOTO)]
        await fleet.outcomes(api, ids, within_s=60)
        leaders = await _leaders(cluster_4.rabbitmq[0])
        host = leaders[Names(space.prefix).stage_queue("resize")][0].rpartition("@")[2]
        frozen = cluster_4.rabbitmq[HOSTS.index(host)]

        os.kill(frozen.pid, signal.SIGSTOP)

        async def a_new_photo_is_done() -> bool:
            ids.append(await fleet.upload(api, PHOTO))
            return await _done(fleet, api, ids) > 1

        await until(a_new_photo_is_done, within_s=90, interval_s=1)
        documents = await fleet.outcomes(api, ids, within_s=150)
        assert [document["status"] for document in documents] == ["done"] * len(ids)


async def _outcomes(url: str, queue: str) -> dict[str, str]:
    """Return the photo id of every outcome event in *queue*, by event id."""
    outcomes: dict[str, str] = {}
    async with await aio_pika.connect(url) as connection:
        source = await (await connection.channel()).get_queue(queue, ensure=False)
        while (message := await source.get(no_ack=True, fail=False)) is not None:
            outcomes[str(message.message_id)] = str(message.correlation_id)
    return outcomes
