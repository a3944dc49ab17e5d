"""One suite over the fakes of the unit tests and their real counterparts."""

from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import AsyncExitStack
from dataclasses import dataclass
from typing import Any

import aio_pika
import pytest

from photo_pipeline.domain.messages.bodies import first_message, latest_event
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.changes import photo_done
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.errors import BrokerUnavailableError, UnreadableImageError
from photo_pipeline.pipeline.broker.publisher import Publisher, open_publisher
from photo_pipeline.pipeline.broker.topology import Names, build_topology
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.sandbox.executor import Sandbox, Step, sandbox
from photo_pipeline.runtime.settings import Settings, WorkSettings
from support.fakes.executor import InlineExecutor, run_one
from support.fakes.publisher import FakePublisher
from support.paths import SAMPLES
from support.pipeline import TRACE, make_photo, outcome_event
from support.waiting import until

Read = Callable[[str], Awaitable[list[tuple[bytes, str | None, Mapping[str, Any]]]]]


@dataclass
class Post:
    """A publisher, and a way to see what arrived: body, message id and headers by queue."""

    publisher: Publisher
    read: Read


@pytest.fixture(params=["fake", "rabbitmq"])
async def post(request: pytest.FixtureRequest, settings: Settings) -> AsyncIterator[Post]:
    if request.param == "fake":
        fake = FakePublisher()
        yield Post(fake, lambda queue: _read_fake(fake, queue))
        return
    names = Names(settings.broker.topology_prefix)
    topology = build_topology(
        names, stages=("first",), subscribers=("monitor",), retry_delays_s=(0.2,)
    )
    url = settings.broker.amqp_url
    async with (
        open_publisher(url, name="test", names=names, topology=topology) as publisher,
        await aio_pika.connect(url) as connection,
    ):
        channel = await connection.channel()

        async def up() -> bool:
            try:
                await publisher.check()
            except BrokerUnavailableError:
                return False
            return True

        async def read(queue: str) -> list[tuple[bytes, str | None, Mapping[str, Any]]]:
            source = await channel.get_queue(f"{names.prefix}{queue}", ensure=False)
            found: list[tuple[bytes, str | None, Mapping[str, Any]]] = []
            while (message := await source.get(fail=False, no_ack=True)) is not None:
                found.append((message.body, message.message_id, message.headers))
            return found

        await until(up)
        yield Post(publisher, read)
        for declared in topology.queues:
            await channel.queue_delete(declared.name)


async def _read_fake(
    fake: FakePublisher, queue: str
) -> list[tuple[bytes, str | None, Mapping[str, Any]]]:
    if queue == "processed_images.monitor":
        events, fake.outcomes = fake.outcomes, []
        return [(e.encode(), e.event_id, {}) for e in events]
    if queue.endswith(".dead"):
        return [
            (d.body, d.message_id, d.headers)
            for d in fake.dead.pop(queue.removesuffix(".dead"), [])
        ]
    bodies = list(fake.queues.pop(queue, []))
    return [(body, None, {}) for body in bodies]


async def test_work_and_retries_arrive_in_the_queue_of_their_stage(post: Post) -> None:
    message = first_message(make_photo(["first"]))
    again = message.again(attempt=2, crashes=1)
    await post.publisher.work(message, trace=Trace(TRACE))
    assert [b for b, _, _ in await until(lambda: post.read("first"))] == [message.encode()]
    await post.publisher.work(again, delay_s=0.2, trace=Trace(TRACE))
    assert [b for b, _, _ in await until(lambda: post.read("first"))] == [again.encode()]


async def test_dead_letters_arrive_with_id_and_reason(post: Post) -> None:
    headers = {"x-error-code": "c", "x-attempt": 3}
    await post.publisher.dead_letter(
        b"body", key="first", message_id="m", photo_id="p", headers=headers
    )
    ((body, message_id, found),) = await until(lambda: post.read("first.dead"))
    assert (body, message_id) == (b"body", "m")
    assert {name: found[name] for name in headers} == headers


async def test_an_outcome_arrives_under_its_event_id(post: Post) -> None:
    photo = make_photo()
    done = photo.model_copy(
        update={
            "status": PhotoStatus.DONE,
            "revision": 2,
            "timeline": (*photo.timeline, photo_done(at=utc_now()).entry),
        }
    )
    event = outcome_event(done)
    await post.publisher.status(latest_event(done), trace=Trace(TRACE))
    await post.publisher.outcome(event, trace=Trace(TRACE))
    ((body, message_id, _),) = await until(lambda: post.read("processed_images.monitor"))
    assert (body, message_id) == (event.encode(), event.event_id)


@pytest.fixture(params=["inline", "sandbox"])
async def executor(request: pytest.FixtureRequest) -> AsyncIterator[Sandbox]:
    async with AsyncExitStack() as stack:
        if request.param == "inline":
            yield InlineExecutor({"resize": load("resize")})
        else:
            yield await stack.enter_async_context(sandbox(["resize"], WorkSettings()))


async def test_both_executors_give_the_same_output(executor: Sandbox) -> None:
    data = (SAMPLES / "cat-small.jpg").read_bytes()
    output = await run_one(executor, {ORIGINAL: data}, Step("resize", {"sizes": [64, 32]}))
    stage = load("resize")
    expected = stage.transform({ORIGINAL: data}, stage.parameters(sizes=(64, 32)))
    assert output.pictures == expected.pictures
    assert dict(output.facts) == dict(expected.facts)


async def test_both_executors_raise_what_the_stage_raises(executor: Sandbox) -> None:
    with pytest.raises(UnreadableImageError):
        await run_one(executor, {ORIGINAL: b"\xff\xd8\xff garbage"}, Step("resize", {}))
