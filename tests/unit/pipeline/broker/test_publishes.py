"""Every kind of publish: persistent, confirmed unless it is a hint, and mandatory where it must
reach a queue."""

import ast
import inspect
import re
from collections.abc import Awaitable, Callable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any, cast

import pytest
from aio_pika import Message

from photo_pipeline.domain.messages.bodies import first_message, latest_event
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.errors import BlobUnavailableError, UnroutableError
from photo_pipeline.pipeline.broker.connection import Link
from photo_pipeline.pipeline.broker.publisher import CONFIRM_TIMEOUT_S, Publisher
from photo_pipeline.pipeline.broker.topology import Names
from photo_pipeline.pipeline.outbox import dispatch
from support.fakes.photos import FakePhotos
from support.fakes.publisher import FakePublisher
from support.paths import ROOT
from support.pipeline import TRACE, World, make_outcome, make_photo

NAMES = Names("p.")
COMMON = {"key": "first", "message_id": "m", "photo_id": "p"}
HEADERS = {"traceparent": TRACE}

Send = Callable[[Publisher], Awaitable[None]]

PUBLISHES: Mapping[str, tuple[Send, str, str, bool]] = {
    # The call, its exchange and routing key, and whether it must reach a queue.
    "work": (
        lambda p: p.work(first_message(make_photo()), trace=Trace(TRACE)),
        NAMES.work,
        "first",
        True,
    ),
    "work, later": (
        lambda p: p.work(first_message(make_photo()), delay_s=5, trace=Trace(TRACE)),
        NAMES.retry(5),
        "first",
        True,
    ),
    "resend, later": (
        lambda p: p.resend(b"{}", delay_s=5, headers=HEADERS, **COMMON),
        NAMES.retry(5),
        "first",
        True,
    ),
    "resend": (
        lambda p: p.resend(b"{}", headers=HEADERS, **COMMON),
        NAMES.work,
        "first",
        True,
    ),
    "dead_letter": (
        lambda p: p.dead_letter(b"{}", headers=HEADERS, **COMMON),
        NAMES.dead,
        "first",
        True,
    ),
    # A fanout and a topic exchange, which may have no queue.
    "outcome": (lambda p: p.outcome(make_outcome(), trace=Trace(TRACE)), NAMES.outcomes, "", False),
    "offer_outcome": (
        lambda p: p.offer_outcome(make_outcome(), trace=Trace(TRACE)),
        NAMES.outcomes,
        "",
        False,
    ),
    "status": (
        lambda p: p.status(latest_event(make_photo(id="x")), trace=Trace(TRACE)),
        NAMES.status,
        "x",
        False,
    ),
}
NOT_PUBLISHING = {"check", "connected", "writable", "on_refused_event"}
"""Methods of the publisher that publish nothing."""

BEST_EFFORT = {"reply", "size", "flush"}
"""No photo depends on a dry run's response, a request for an on-demand size, or a late hint."""


@dataclass
class Exchanges:
    """Records what is published, in place of link, channel and exchanges."""

    published: list[tuple[str, Message, str, Mapping[str, Any]]] = field(default_factory=list)
    confirmed: bool = True

    async def unblocked_channel(self, timeout_s: float) -> Exchanges:
        return self

    async def unconfirmed_channel(self) -> Exchanges:
        self.confirmed = False
        return self

    async def get_exchange(self, name: str, *, ensure: bool) -> _Exchange:
        return _Exchange(name, self)


@dataclass
class _Exchange:
    name: str
    noted: Exchanges

    async def publish(self, message: Message, key: str, **options: Any) -> None:
        self.noted.published.append((self.name, message, key, options))


def test_every_method_is_audited() -> None:
    public = {
        name
        for name, _ in inspect.getmembers(Publisher, inspect.isfunction)
        if not name.startswith("_")
    }
    assert public - NOT_PUBLISHING - BEST_EFFORT == {name.partition(",")[0] for name in PUBLISHES}


@pytest.mark.parametrize("name", PUBLISHES)
async def test_a_publish_is_persistent_confirmed_and_mandatory(name: str) -> None:
    send, exchange, key, mandatory = PUBLISHES[name]
    noted = Exchanges()
    publisher = Publisher(cast("Link", noted), NAMES)
    await send(publisher)
    await publisher.flush()
    ((to, message, routing_key, options),) = noted.published
    assert (to, routing_key) == (exchange, key)
    assert options["mandatory"] == mandatory
    # The publisher waits for the confirm, up to a limit. A lost hint only delays its readers.
    assert noted.confirmed == (name != "status")
    assert options["timeout"] == CONFIRM_TIMEOUT_S or not noted.confirmed
    assert message.delivery_mode == 2
    assert message.content_type == "application/json"
    assert message.message_id
    assert message.correlation_id
    assert message.headers["traceparent"] == TRACE


def _calls(method: str) -> Iterator[str]:
    for path in sorted((ROOT / "src").rglob("*.py")):
        if not re.search(rf"\.\s*{method}\b", text := path.read_text()):
            continue  # parsing every file takes a second
        for node in ast.walk(ast.parse(text)):
            called = node.func if isinstance(node, ast.Call) else None
            if isinstance(called, ast.Attribute) and called.attr == method:
                # `Outbox.publish` has the same name as aio-pika's method, but uses the publisher.
                is_outbox = ast.unparse(called.value).endswith(("outbox", "services", "[SERVICES]"))
                if not is_outbox:
                    yield path.name


@pytest.mark.parametrize("method", ["publish", "basic_publish"])
def test_only_the_publisher_publishes(method: str) -> None:
    # Dry runs and searches wait for a response, so their callers notice a lost request.
    allowed = ["dry_run.py", "publisher.py", "search_client.py"] if method == "publish" else []
    assert set(_calls(method)) == set(allowed)


async def test_a_retry_that_was_returned_is_sent_again_later() -> None:
    """The retry queue was deleted: the photo must not fail while it is declared again."""
    world = World()
    world.failures["first"].append(BlobUnavailableError())
    photo = make_photo()
    await world.accept(photo)
    work = world.publisher.work

    async def returned(*_: object, **__: object) -> None:
        world.publisher.work = work
        raise UnroutableError("no queue")

    world.publisher.work = returned
    assert not await world.deliver("first", world.publisher.queues["first"][0])
    assert world.publisher.dead == {}
    await world.run()
    assert (await world.photos.get(photo.id)).status is PhotoStatus.DONE


async def test_a_returned_first_message_stays_in_the_outbox() -> None:
    photos, publisher = FakePhotos(), FakePublisher()
    photo = make_photo()
    await photos.insert(photo)

    async def returned(*_: object, **__: object) -> None:
        raise UnroutableError("no queue")

    publisher.work = returned
    with pytest.raises(UnroutableError):
        await dispatch(photo, photos, publisher)
    later = utc_now() + timedelta(seconds=1)
    assert [pending.id async for pending in photos.pending_outbox(before=later)] == [photo.id]
