"""Real roles send exactly the messages that ``/asyncapi.json`` describes."""

import copy
import json
from collections.abc import Awaitable, Callable
from datetime import timedelta
from pathlib import Path
from typing import Any

import aio_pika
import pytest
from aio_pika.abc import AbstractIncomingMessage

from photo_pipeline.domain.messages.bodies import OutcomeEvent, TrialMessage, WorkMessage
from photo_pipeline.domain.messages.search import SearchRequest
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.errors import BlobUnavailableError, MissingBlobError, SearchUnavailableError
from photo_pipeline.pipeline.broker.deliveries import Delivery
from photo_pipeline.pipeline.broker.dry_run import ask_worker
from photo_pipeline.pipeline.broker.publisher import Publisher, open_publisher
from photo_pipeline.pipeline.broker.search_client import open_search_client
from photo_pipeline.pipeline.broker.topology import Names, Topology, build_topology
from photo_pipeline.pipeline.worker.events.failures import EventFailures
from photo_pipeline.pipeline.worker.events.subscriber import SubscriberConsumer
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.settings import Settings
from support.message_contract import Contract, capturing
from support.paths import SAMPLES
from support.pipeline import TRACE
from support.servers.processes import Fleet, RoleProcess
from support.waiting import DEADLINE_S, until

LARGE = SAMPLES / "dandelion-16mp.jpg"
SMALL = SAMPLES / "cat-small.jpg"


async def _contract(fleet: Fleet, api: RoleProcess) -> Contract:
    async with fleet.http.get(f"{api.url}/asyncapi.json") as response:
        assert response.status == 200
        assert response.content_type == "application/json"
        return Contract(await response.json())


async def test_every_message_matches_the_contract(
    fleet: Fleet, settings: Settings, tmp_path: Path
) -> None:
    api = await fleet.start_api()
    contract = await _contract(fleet, api)
    names = Names(settings.broker.topology_prefix)
    url = settings.broker.amqp_url
    async with (
        capturing(url, contract) as captured,
        open_publisher(
            url, name="test", names=names, topology=Topology(exchanges=(), queues=())
        ) as publisher,
    ):
        await publisher.connected(10)
        await _retry_and_give_up(fleet, api)
        work = WorkMessage.decode(_first(captured, names.work).body)
        await _let_the_broker_give_up(url, names, publisher, work)
        await fleet.start("workers,subscribers")
        await _succeed_and_fail(fleet, api, tmp_path)
        await _try_out(url, names, work)
        await _search(url, names)
        event = OutcomeEvent.decode(_first(captured, names.outcomes).body)
        await _let_a_subscriber_fail(publisher, names, event)
        await _send_what_cannot_be_parsed(url, names)
        await until(_all_seen(contract, captured))
    assert {contract.kind_of(message) for message in captured} == contract.kinds()
    for schema, field_name in (
        ("WorkMessage", "crashes"),
        ("TrialMessage", "answer_before"),
        ("StatusEvent", "worker"),
        ("OutcomeEvent", "event_id"),
        ("Headers", "traceparent"),
        ("DeadLetterHeaders", "x-worker"),
        ("DeadLetterHeaders", "x-error-frames"),
    ):
        silent = _silent_about(contract, schema, field_name)
        with pytest.raises(AssertionError, match=field_name):
            [silent.kind_of(message) for message in captured]
    malformed = [m for m in captured if contract.kind_of(m) == "malformed"]
    assert sorted(m.routing_key or "" for m in malformed) == ["processed_images.monitor", "resize"]
    assert {m.exchange for m in captured} == {exchange for exchange, _ in contract.exchanges()} - {
        names.retry(delay) for delay in settings.broker.retry_delays_s[1:]
    }


async def _search(url: str, names: Names) -> None:
    topology = build_topology(names, retry_delays_s=())
    async with open_search_client(url, name="test", names=names, topology=topology) as client:
        with pytest.raises(SearchUnavailableError):  # no process has the role
            await client.ask(SearchRequest(about="a cat", among=("a",), after=(0.5, "b")))


def _all_seen(
    contract: Contract, captured: list[AbstractIncomingMessage]
) -> Callable[[], Awaitable[bool]]:
    async def asked() -> bool:
        kinds = [contract.kind_of(message) for message in captured]
        return set(kinds) == contract.kinds() and kinds.count("malformed") == 2

    return asked


def _silent_about(contract: Contract, schema: str, field_name: str) -> Contract:
    document = copy.deepcopy(contract.document)
    described = document["components"]["schemas"][schema]
    del described["properties"][field_name]
    described["required"] = [name for name in described["required"] if name != field_name]
    return Contract(document)


def _first(captured: list[AbstractIncomingMessage], exchange: str) -> AbstractIncomingMessage:
    return next(message for message in captured if message.exchange == exchange)


async def _retry_and_give_up(fleet: Fleet, api: RoleProcess) -> None:
    hasty = await fleet.start("resize", environment={"PHOTO_STAGE_TIMEOUT_S": "0.02"})
    document = await fleet.outcome(api, await fleet.upload(api, LARGE))
    assert document["error"]["code"] == "stage_timeout"
    assert "stage.retrying" in [entry["type"] for entry in document["timeline"]]
    assert await hasty.terminate() == 0


async def _let_the_broker_give_up(
    url: str, names: Names, publisher: Publisher, work: WorkMessage
) -> None:
    """Reject a delivery without requeueing, as the delivery limit eventually does."""
    await publisher.work(work.model_copy(update={"stage": "detect"}), trace=Trace(TRACE))
    async with await aio_pika.connect(url) as connection:
        channel = await connection.channel()
        queue = await channel.get_queue(names.stage_queue("detect"), ensure=False)
        delivery = await until(lambda: queue.get(fail=False))
        assert delivery is not None
        await delivery.reject(requeue=False)


async def _succeed_and_fail(fleet: Fleet, api: RoleProcess, tmp_path: Path) -> None:
    truncated = tmp_path / "truncated.jpg"
    truncated.write_bytes(SMALL.read_bytes()[:20_000])
    ids = [await fleet.upload(api, path) for path in (SMALL, truncated)]
    documents = await fleet.outcomes(api, ids)
    assert [document["status"] for document in documents] == ["done", "failed"]
    async with fleet.http.get(f"{api.url}/photos/{ids[0]}/w160") as response:  # made on demand
        assert response.status == 200


async def _try_out(url: str, names: Names, work: WorkMessage) -> None:
    dry_run = TrialMessage(
        photo_id=work.photo_id, stage="resize", answer_before=utc_now() + timedelta(seconds=30)
    )
    assert (await ask_worker(url, names, dry_run, Trace(TRACE))).error is None


async def _let_a_subscriber_fail(publisher: Publisher, names: Names, event: OutcomeEvent) -> None:
    failures: list[Exception] = [BlobUnavailableError("full"), MissingBlobError("gone")]

    async def handle(_: OutcomeEvent) -> None:
        raise failures.pop(0)

    consumer = SubscriberConsumer(
        name="monitor",
        handle=handle,
        failures=EventFailures(
            key=names.subscriber_key("monitor"),
            publisher=publisher,
            worker="worker-1",
            retry_delays_s=(0.2,),
        ),
        metrics=Metrics(),
    )
    delivery = Delivery(
        body=event.encode(),
        headers={"traceparent": TRACE},
        message_id=event.event_id,
        correlation_id=event.photo_id,
        redelivered=False,
    )
    while failures:
        await consumer(delivery)


async def _send_what_cannot_be_parsed(url: str, names: Names) -> None:
    async with await aio_pika.connect(url) as connection:
        channel = await connection.channel()
        for queue in (names.stage_queue("resize"), names.subscriber_queue("monitor")):
            await channel.default_exchange.publish(aio_pika.Message(b"\xff no JSON"), queue)


async def test_every_frame_of_a_stream_is_in_the_contract(fleet: Fleet, tmp_path: Path) -> None:
    api = await fleet.start_api("api,workers")
    contract = await _contract(fleet, api)
    truncated = tmp_path / "truncated.jpg"
    truncated.write_bytes(SMALL.read_bytes()[:20_000])
    for path, last in ((SMALL, "photo.done"), (truncated, "photo.failed")):
        photo_id = await fleet.upload(api, path)
        frames = await _frames(fleet, f"{api.url}/ws/{photo_id}")
        kinds = [contract.frame_kind("/ws/{id}", text) for text in frames]
        assert kinds == ["snapshotFrame", *["statusFrame"] * (len(frames) - 1)]
        frames = await _frames(fleet, f"{api.url}/ws/{photo_id}?since=0")
        kinds = [contract.frame_kind("/ws/{id}", text) for text in frames]
        assert kinds == ["statusFrame"] * len(frames)
        assert last in frames[-1]
    since = json.loads(frames[0])["at"]
    url = f"{api.url}/ws"
    async with fleet.http.ws_connect(url, params={"since": since, "photos": "true"}) as socket:
        kinds = []
        while kinds.count("photoFrame") < 2:
            kinds.append(contract.frame_kind("/ws", await socket.receive_str(timeout=DEADLINE_S)))
    assert set(kinds) == {"statusFrame", "photoFrame"}


async def _frames(fleet: Fleet, url: str) -> list[Any]:
    async with fleet.http.ws_connect(url) as socket:
        return [message.data async for message in socket]
