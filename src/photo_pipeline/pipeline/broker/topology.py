"""Define and declare every exchange, queue and binding.

A pure function derives them from the registries of stages and subscribers. They behave the same on
RabbitMQ 3.10 and 4.x, because they rely on no default that differs between these versions:

* The delivery limit is explicit.
* Dead-lettering is at-least-once, with ``reject-publish``. Without that RabbitMQ silently falls
  back to at-most-once.
* No dead-letter route forms a cycle.
"""

import asyncio
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from hashlib import sha256
from typing import Any, Final, Literal

from aio_pika.abc import AbstractChannel, ExchangeType

from photo_pipeline.pipeline import extensions

DELIVERY_LIMIT: Final = 20
"""This only guards against crash loops: our own attempt counter usually fails a photo long before.
Every crash of a consumer costs a delivery, so the limit is well above the attempts of a stage. Up
to RabbitMQ 4.2 requeued messages count too, but nothing here relies on that."""

NO_DELIVERY_LIMIT: Final = 1_000_000
"""A limit that is never reached, because operators and searches may requeue dead and delayed
messages any number of times. It must be explicit: RabbitMQ 4 defaults to 20, and -1 for "unlimited"
loses messages on 3.10."""

RECEIVER_TTL_S: Final = 3600.0
"""A subscriber may have one more queue for each of its receivers, such as webhook URLs. After this
time, an event returns from there to the subscriber's queue. So no event is stranded when a receiver
is removed."""

RECEIVER_EXPIRES_S: Final = 7 * 86_400.0  # RabbitMQ then deletes an unused receiver queue

SIZE_TIMEOUT_S: Final = 2.0
"""How long a client waits for an on-demand size; then the request expires in its queue."""
_MAX_WAITING_REQUESTS: Final = 1000  # beyond this, the oldest requests are dropped

SEARCH_TIMEOUT_S: Final = 10.0
"""How long a client waits for the ``search`` role; then the request expires."""

_DECLARE_TIMEOUT_S: Final = 20.0
"""The limit for each request; a loaded RabbitMQ takes seconds for the first quorum queue. With one
limit for all requests, a slow RabbitMQ would get them again and again, and never be connected."""

_QUORUM: Final[Mapping[str, Any]] = {"x-queue-type": "quorum"}
_UNLIMITED: Final[Mapping[str, Any]] = {**_QUORUM, "x-delivery-limit": NO_DELIVERY_LIMIT}
_AT_LEAST_ONCE: Final[Mapping[str, Any]] = {
    **_QUORUM,
    "x-overflow": "reject-publish",
    "x-dead-letter-strategy": "at-least-once",
}

_SIZES_ARGUMENTS: Final[Mapping[str, Any]] = {
    **_QUORUM,
    "x-delivery-limit": 1,
    "x-message-ttl": round(SIZE_TIMEOUT_S * 1000),
    "x-max-length": _MAX_WAITING_REQUESTS,
    "x-overflow": "drop-head",
}

_SEARCH_ARGUMENTS: Final[Mapping[str, Any]] = {
    **_SIZES_ARGUMENTS,
    "x-delivery-limit": 2,  # another replica takes over from one that dies
    "x-message-ttl": round(SEARCH_TIMEOUT_S * 1000),
}

_MAX_RECEIVER_BYTES: Final = 100  # names of queues and routing keys have at most 255 bytes

SIZES: Final = "photos.sizes"  # routing key of requests for on-demand sizes
SEARCH: Final = "photos.search"  # routing key of requests to the ``search`` role

Kind = Literal["direct", "fanout", "topic"]


@dataclass(frozen=True, slots=True)
class Exchange:
    """A durable exchange."""

    name: str
    kind: Kind


@dataclass(frozen=True, slots=True)
class Binding:
    """Route messages of *exchange* with routing key *key* to a queue."""

    exchange: str
    key: str


@dataclass(frozen=True, slots=True)
class Queue:
    """A durable queue with its arguments."""

    name: str
    bindings: tuple[Binding, ...]
    arguments: Mapping[str, Any] = field(default_factory=dict, hash=False)


@dataclass(frozen=True, slots=True)
class Topology:
    """Everything to declare; a queue's dead-letter target comes before the queue.

    *stages*, *subscribers* and *retry_delays_s* list what the queues were built for.
    """

    exchanges: tuple[Exchange, ...]
    queues: tuple[Queue, ...]
    stages: tuple[str, ...] = ()
    subscribers: tuple[str, ...] = ()
    retry_delays_s: tuple[float, ...] = ()


@dataclass(frozen=True, slots=True)
class Names:
    """The names of exchanges and queues; *prefix* separates pipelines that share a broker."""

    prefix: str = ""

    @property
    def work(self) -> str:
        """Direct exchange for work messages; the routing key is the stage."""
        return f"{self.prefix}photos"

    @property
    def dead(self) -> str:
        """Direct exchange for dead letters; the key is the queue's name without prefix."""
        return f"{self.prefix}photos.dead"

    @property
    def outcomes(self) -> str:
        """Fanout exchange for outcome events."""
        return f"{self.prefix}processed_images"

    @property
    def status(self) -> str:
        """Topic exchange for status hints; the routing key is the photo id."""
        return f"{self.prefix}photo_events"

    def retry(self, delay_s: float) -> str:
        """Exchange and queue that delay a message for *delay_s* seconds."""
        return f"{self.prefix}photos.retry.{delay_s:g}"

    def stage_queue(self, stage: str) -> str:
        return f"{self.prefix}{stage}"

    def subscriber_key(self, subscriber: str) -> str:
        """Routing key that brings a retried event back to this subscriber alone."""
        return f"processed_images.{subscriber}"

    def subscriber_queue(self, subscriber: str) -> str:
        return f"{self.prefix}{self.subscriber_key(subscriber)}"

    def receiver_key(self, subscriber: str, receiver: str) -> str:
        """Routing key that brings an event to one receiver of a subscriber."""
        if len(receiver.encode()) > _MAX_RECEIVER_BYTES:
            receiver = sha256(receiver.encode()).hexdigest()
        return f"{self.subscriber_key(subscriber)}.{receiver}"

    def receiver_queue(self, subscriber: str, receiver: str) -> str:
        return f"{self.prefix}{self.receiver_key(subscriber, receiver)}"

    @property
    def dead_files(self) -> str:
        """Queue with a copy of every dead letter, which ``reconcile`` records in MongoDB."""
        return f"{self.prefix}photos.dead.files"

    @property
    def sizes(self) -> str:
        return f"{self.prefix}{SIZES}"

    @property
    def search(self) -> str:
        return f"{self.prefix}{SEARCH}"

    def dead_queue(self, key: str) -> str:
        """Dead-letter queue for messages with routing key *key*."""
        return f"{self.prefix}{key}.dead"


def build_topology(
    names: Names,
    *,
    retry_delays_s: Iterable[float],
    stages: Iterable[str] | None = None,
    subscribers: Iterable[str] | None = None,
) -> Topology:
    """Derive the topology from the names of stages and subscribers, by default all."""
    stages = extensions.stage_names() if stages is None else tuple(stages)
    subscribers = extensions.subscriber_names() if subscribers is None else tuple(subscribers)
    # Drop duplicate delays: stages and subscribers share one queue for each delay.
    delay_by_queue = {names.retry(delay): delay for delay in retry_delays_s}
    delays_s = tuple(delay_by_queue.values())
    routing_keys = (*stages, *(names.subscriber_key(each) for each in subscribers))
    exchanges = (
        Exchange(names.work, "direct"),
        Exchange(names.dead, "direct"),
        Exchange(names.outcomes, "fanout"),
        Exchange(names.status, "topic"),
        *(Exchange(names.retry(delay), "fanout") for delay in delays_s),
    )
    dead_queues = (
        Queue(names.dead_queue(key), (Binding(names.dead, key),), _UNLIMITED)
        for key in routing_keys
    )
    # This queue gets a copy of each dead letter; the original stays until replayed or discarded.
    copy_queue = Queue(
        names.dead_files, tuple(Binding(names.dead, key) for key in routing_keys), _UNLIMITED
    )
    stage_queues = (
        Queue(names.stage_queue(each), (Binding(names.work, each),), _work_arguments(names, each))
        for each in stages
    )
    subscriber_queues = (_subscriber_queue(names, each) for each in subscribers)
    delay_queues = (_delay_queue(names, delay) for delay in delays_s)
    sizes_queue = Queue(names.sizes, (Binding(names.work, SIZES),), _SIZES_ARGUMENTS)
    search_queue = Queue(names.search, (Binding(names.work, SEARCH),), _SEARCH_ARGUMENTS)
    queues = (
        *dead_queues,
        copy_queue,
        *stage_queues,
        *subscriber_queues,
        *delay_queues,
        sizes_queue,
        search_queue,
    )
    return Topology(exchanges, queues, stages, subscribers, delays_s)


def with_receivers(
    topology: Topology, names: Names, subscriber: str, receivers: Iterable[str]
) -> Topology:
    queues = (_receiver_queue(names, subscriber, receiver) for receiver in receivers)
    return replace(topology, queues=(*topology.queues, *queues))


def _receiver_queue(names: Names, subscriber: str, receiver: str) -> Queue:
    arguments = {
        **_AT_LEAST_ONCE,
        "x-delivery-limit": NO_DELIVERY_LIMIT,
        "x-message-ttl": round(RECEIVER_TTL_S * 1000),
        "x-expires": round(RECEIVER_EXPIRES_S * 1000),
        "x-dead-letter-exchange": names.work,
        "x-dead-letter-routing-key": names.subscriber_key(subscriber),
    }
    binding = Binding(names.work, names.receiver_key(subscriber, receiver))
    return Queue(names.receiver_queue(subscriber, receiver), (binding,), arguments)


def _work_arguments(names: Names, key: str) -> Mapping[str, Any]:
    return {
        **_AT_LEAST_ONCE,
        "x-delivery-limit": DELIVERY_LIMIT,
        "x-dead-letter-exchange": names.dead,
        "x-dead-letter-routing-key": key,
    }


def _subscriber_queue(names: Names, subscriber: str) -> Queue:
    key = names.subscriber_key(subscriber)
    # The second binding is for events that only this subscriber retries.
    bindings = (Binding(names.outcomes, ""), Binding(names.work, key))
    return Queue(names.subscriber_queue(subscriber), bindings, _work_arguments(names, key))


def _delay_queue(names: Names, delay_s: float) -> Queue:
    """Return the queue that delays messages for *delay_s* seconds.

    Each delay needs its own queue, because RabbitMQ expires messages only at the head of a queue.
    Without a dead-letter routing key the messages keep their own, so one queue serves every stage.
    """
    arguments = {
        **_AT_LEAST_ONCE,
        "x-delivery-limit": NO_DELIVERY_LIMIT,
        "x-message-ttl": round(delay_s * 1000),
        "x-dead-letter-exchange": names.work,
    }
    return Queue(names.retry(delay_s), (Binding(names.retry(delay_s), ""),), arguments)


class Declarations:
    """What the connections of one process have declared, so that a start declares it only once."""

    def __init__(self) -> None:
        self._declared: set[Exchange | Queue] = set()
        self._one_at_a_time = asyncio.Lock()

    async def declare_missing(self, channel: AbstractChannel, topology: Topology) -> None:
        """Declare the parts of *topology* that no earlier call has declared."""
        async with self._one_at_a_time:
            exchanges = tuple(each for each in topology.exchanges if each not in self._declared)
            queues = tuple(each for each in topology.queues if each not in self._declared)
            await declare(channel, Topology(exchanges, queues))
            self._declared.update(exchanges, queues)


async def declare(channel: AbstractChannel, topology: Topology) -> None:
    """Declare *topology*; what exists already stays as it is.

    If an existing queue has other arguments, RabbitMQ closes the channel (406). When two processes
    declare the same new quorum queue at once, RabbitMQ 3.10 may respond with an internal error; the
    caller then reconnects and tries again.
    """
    for exchange in topology.exchanges:
        async with asyncio.timeout(_DECLARE_TIMEOUT_S):
            await channel.declare_exchange(exchange.name, ExchangeType(exchange.kind), durable=True)
    for spec in topology.queues:
        async with asyncio.timeout(_DECLARE_TIMEOUT_S):
            queue = await channel.declare_queue(
                spec.name, durable=True, arguments=dict(spec.arguments)
            )
        for binding in spec.bindings:
            async with asyncio.timeout(_DECLARE_TIMEOUT_S):
                await queue.bind(binding.exchange, binding.key)
