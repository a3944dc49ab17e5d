"""Publish persistent messages; RabbitMQ confirms all of them except status hints.

A message that must reach a queue is mandatory, so RabbitMQ returns it if it is unroutable.
"""

import asyncio
import itertools
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager
from typing import Any, Final, TypedDict, Unpack
from uuid import uuid4

import structlog
from aio_pika import DeliveryMode, Message
from aio_pika.exceptions import DeliveryError, PublishError

from photo_pipeline import __version__
from photo_pipeline.domain.messages.amqp_headers import ROUTING_KEYS
from photo_pipeline.domain.messages.bodies import (
    OutcomeEvent,
    SizeMessage,
    StatusEvent,
    StatusHint,
    TrialAnswer,
    WorkMessage,
)
from photo_pipeline.domain.messages.search import SearchResponse
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.errors import BrokerUnavailableError, UnroutableError
from photo_pipeline.pipeline.broker.connection import Link, amqp_errors, open_link
from photo_pipeline.pipeline.broker.status_hints import StatusHints
from photo_pipeline.pipeline.broker.topology import SIZES, Declarations, Names, Topology
from photo_pipeline.runtime.backoff import backoff_s
from photo_pipeline.runtime.urls.public_url import UNKNOWN, PublicUrl

log = structlog.get_logger()

CONFIRM_TIMEOUT_S: Final = 5.0  # a frozen RabbitMQ never confirms
MAX_RETRY_S: Final = 15.0  # RabbitMQ restarts in about 5 s; reconnecting takes a little more
FIRST_PAUSE_S: Final = 0.5
MAX_PAUSE_S: Final = 2.0  # between tries; limits the delay after RabbitMQ is back
CHANNEL_TIMEOUT_S: Final = 0.25  # short, because the link reconnects by itself
MAX_REFUSAL_S: Final = 30.0  # reconnect after a queue has refused every message for this long
MAX_UNCONFIRMED: Final = 64
"""At most this many messages wait for their confirm. A bulk deletion publishes hundreds at once. A
slow RabbitMQ would confirm few of them in time, and the retries would slow it further."""

CONTENT_TYPE: Final = "application/json"
CONTENT_ENCODING: Final = "utf-8"
DELIVERY_MODE: Final = DeliveryMode.PERSISTENT

type Reply = TrialAnswer | SearchResponse


class EventRefusedError(BrokerUnavailableError):
    """One of the listeners' queues has refused an outcome event. All others have received it."""


class Properties(TypedDict, total=False):
    """The properties that differ between messages; ``photo_id`` becomes the correlation id."""

    message_id: str | None
    photo_id: str | None
    headers: Mapping[str, Any]
    reply_to: str


class Publisher:
    """Publish every kind of message that the pipeline has."""

    def __init__(self, link: Link, names: Names, public_url: PublicUrl = UNKNOWN) -> None:
        self.public_url = public_url  # the base of the URLs in outcome events
        self._link = link
        self._names = names
        self._unconfirmed = asyncio.Semaphore(MAX_UNCONFIRMED)
        self._first_timeout_at: dict[tuple[str, str], float] = {}  # by exchange and routing key
        self._first_refusal_at: dict[tuple[str, str], float] = {}  # likewise
        self._hints = StatusHints(self._hint)
        self._keep_refused: Callable[[OutcomeEvent], Awaitable[None]] | None = None

    def on_refused_event(self, keep: Callable[[OutcomeEvent], Awaitable[None]]) -> None:
        """Let *keep* store the events that a listener refuses, so that ``outcome`` succeeds."""
        self._keep_refused = keep

    async def work(
        self, message: WorkMessage, *, trace: Trace, delay_s: float | None = None
    ) -> None:
        """Publish *message* to the queue of its stage, where it arrives after the delay, if any."""
        amqp_message = as_message(
            message.encode(),
            message_id=f"{message.photo_id}:{message.run}:{message.stage}:{message.attempt}",
            photo_id=message.photo_id,
            headers=trace.headers(),
        )
        await self._with_retries(self._exchange(delay_s), message.stage, amqp_message)

    async def resend(
        self, body: bytes, *, key: str, delay_s: float | None = None, **more: Unpack[Properties]
    ) -> None:
        """Publish *body* to the queue bound to *key*, where it arrives after the delay, if any."""
        await self._with_retries(self._exchange(delay_s), key, as_message(body, **more))

    def _exchange(self, delay_s: float | None) -> str:
        return self._names.work if delay_s is None else self._names.retry(delay_s)

    async def dead_letter(self, body: bytes, *, key: str, **properties: Unpack[Properties]) -> None:
        """Publish *body*, valid or not, to the dead-letter queue of *key*."""
        await self._with_retries(self._names.dead, key, as_message(body, **properties))

    async def outcome(self, event: OutcomeEvent, *, trace: Trace) -> None:
        """Publish *event* to every subscriber, if there are any; keep it if one refuses it."""
        try:
            await self.offer_outcome(event, trace=trace)
        except EventRefusedError:
            if self._keep_refused is None:
                raise
            await self._keep_refused(event)

    async def offer_outcome(self, event: OutcomeEvent, *, trace: Trace) -> None:
        """Publish *event* to every subscriber; raise EventRefusedError if one refuses it."""
        message = as_message(
            event.encode(),
            message_id=event.event_id,
            photo_id=event.photo_id,
            headers=trace.headers(),
        )
        await self._with_retries(self._names.outcomes, "", message, mandatory=False)

    async def status(self, *events: StatusEvent, trace: Trace) -> None:
        """Publish changes of a photo in a status hint, soon and without a confirm.

        Does not wait, tries once and never raises: a lost hint only delays its readers.
        """
        self._hints.add(*events, trace=trace)

    async def _hint(self, hint: StatusHint, trace: Trace) -> None:
        other_photo_ids = {event.photo_id for event in hint.earlier or ()} - {hint.photo_id}
        message = as_message(
            hint.encode(),
            message_id=f"{hint.photo_id}:{hint.revision}",
            photo_id=hint.photo_id,
            # A listener that is bound to one of the other photos must get this hint too.
            headers={**trace.headers(), ROUTING_KEYS: sorted(other_photo_ids) or None},
        )
        try:
            with amqp_errors():
                channel = await self._link.unconfirmed_channel()
                exchange = await channel.get_exchange(self._names.status, ensure=False)
                await exchange.publish(
                    message, hint.photo_id, mandatory=False, timeout=CHANNEL_TIMEOUT_S
                )
        except BrokerUnavailableError as error:
            log.debug("status.hint_lost", error=str(error))

    async def size(self, request: SizeMessage, *, trace: Trace) -> None:
        """Ask a worker for an on-demand size. Tries once, because the client is waiting.

        Raises BrokerUnavailableError or UnroutableError.
        """
        message = as_message(request.encode(), photo_id=request.photo_id, headers=trace.headers())
        await self._once(self._names.work, SIZES, message, mandatory=True)

    async def reply(self, response: Reply, *, to: str, trace: Trace) -> None:
        """Respond to a request. Tries once and never raises: the client may have given up."""
        photo_id = response.photo_id if isinstance(response, TrialAnswer) else None
        message = as_message(response.encode(), photo_id=photo_id, headers=trace.headers())
        try:
            await self._once(exchange="", key=to, message=message, mandatory=False)
        except (BrokerUnavailableError, UnroutableError) as error:
            event = "trial.not_answered" if photo_id else "search.not_answered"
            log.warning(event, error=str(error))

    async def flush(self) -> None:
        """Publish the changes that still wait for a status hint."""
        await self._hints.flush()

    @property
    def is_connected(self) -> bool:
        return self._link.is_up

    async def check(self) -> None:
        """Raise BrokerUnavailableError unless connected."""
        await self._link.check()

    async def connected(self, timeout_s: float) -> None:
        """Wait until connected; raise BrokerUnavailableError after the timeout."""
        await self._link.channel(timeout_s)

    async def writable(self, timeout_s: float) -> None:
        """Wait until RabbitMQ accepts messages; raise BrokerUnavailableError after the timeout."""
        await self._link.unblocked_channel(timeout_s)

    async def _with_retries(
        self, exchange: str, key: str, message: Message, *, mandatory: bool = True
    ) -> None:
        """Publish *message*; while RabbitMQ is unavailable, try again for MAX_RETRY_S.

        A single try takes little more than CONFIRM_TIMEOUT_S. If a confirm is lost, the message may
        have arrived anyway, and trying again duplicates it. Every receiver tolerates that.
        """
        loop = asyncio.get_running_loop()
        deadline = loop.time() + MAX_RETRY_S
        redeclared = False
        for tries in itertools.count(1):
            wait_s = backoff_s(tries, first_s=FIRST_PAUSE_S, longest_s=MAX_PAUSE_S)
            try:
                async with self._unconfirmed:
                    await self._once(exchange, key, message, mandatory=mandatory)
                return
            except EventRefusedError:
                raise  # each further try would give the other listeners another copy
            except BrokerUnavailableError:
                if loop.time() + wait_s > deadline:
                    raise
            except UnroutableError:
                # A queue may have been deleted. A new connection declares it again; try that once.
                if redeclared:
                    raise
                redeclared = True
                self._link.rebuild()
            await asyncio.sleep(wait_s)

    async def _once(self, exchange: str, key: str, message: Message, *, mandatory: bool) -> None:
        with amqp_errors():
            channel = await self._link.unblocked_channel(timeout_s=CHANNEL_TIMEOUT_S)
            if exchange:
                target = await channel.get_exchange(exchange, ensure=False)
            else:
                target = channel.default_exchange
            try:
                await target.publish(message, key, mandatory=mandatory, timeout=CONFIRM_TIMEOUT_S)
            except PublishError as error:
                raise UnroutableError(f"no queue for {key!r} at {exchange!r}") from error
            except DeliveryError as error:
                if exchange:
                    self._note_refusal((exchange, key))
                # A channel remembers the leader that a queue had at its first publish. If that node
                # is down, RabbitMQ may reject every further message; a new channel works.
                await self._link.renew_channel()
                if exchange == self._names.outcomes:
                    raise EventRefusedError(_refusal(exchange, key)) from error
                raise BrokerUnavailableError(_refusal(exchange, key)) from error
            except TimeoutError:
                if exchange:  # skip replies, which use the default exchange and one-off keys
                    self._note_timeout((exchange, key))
                raise
            self._first_timeout_at.pop((exchange, key), None)
            self._first_refusal_at.pop((exchange, key), None)

    def _note_refusal(self, route: tuple[str, str]) -> None:
        """Log the first refusal on *route*, and reconnect if nothing else follows for a long time.

        RabbitMQ gives no reason. Usually the queue is full, and a new connection would not help.
        But the connected node may also be cut off from the queue's other nodes.
        """
        now = asyncio.get_running_loop().time()
        if route not in self._first_refusal_at:
            self._first_refusal_at[route] = now
            log.warning("broker.message_refused", error=_refusal(*route))
        elif now - self._first_refusal_at[route] >= MAX_REFUSAL_S:
            self._first_refusal_at.clear()
            self._link.rebuild(quietly=True)

    def _note_timeout(self, route: tuple[str, str]) -> None:
        """Reconnect if a second try on *route* has timed out, without any confirm in between.

        In that case the connected node, or the leader that the channel remembers, is frozen. A
        RabbitMQ that is merely slow confirms some messages, and reconnecting would slow it further.
        """
        now = asyncio.get_running_loop().time()
        first_timeout_at = self._first_timeout_at.setdefault(route, now)
        if now - first_timeout_at >= CONFIRM_TIMEOUT_S:
            self._first_timeout_at.clear()
            self._link.rebuild()


def _refusal(exchange: str, key: str) -> str:
    return f"a queue refused a message for {key!r} at {exchange!r}; it may be full or lack a leader"


def as_message(body: bytes, **properties: Unpack[Properties]) -> Message:
    headers = properties.get("headers", {})
    return Message(
        body,
        delivery_mode=DELIVERY_MODE,
        content_type=CONTENT_TYPE,
        content_encoding=CONTENT_ENCODING,
        message_id=_short(properties.get("message_id")) or str(uuid4()),
        correlation_id=_short(properties.get("photo_id")),
        app_id=f"photo-pipeline/{__version__}",
        reply_to=properties.get("reply_to"),
        headers={name: value for name, value in headers.items() if value is not None},
    )


def _short(text: str | None) -> str | None:
    """Return the part of *text* that fits a short string (AMQP 0-9-1, 4.2.5.3): 255 bytes."""
    if text is None:
        return None
    return text.encode()[:255].decode("utf-8", "ignore")


@asynccontextmanager
async def open_publisher(
    url: str,
    *,
    name: str,
    names: Names,
    topology: Topology,
    public_url: PublicUrl = UNKNOWN,
    declarations: Declarations | None = None,
) -> AsyncIterator[Publisher]:
    """Yield a publisher with a connection of its own.

    Under a memory or disk alarm RabbitMQ blocks every connection that publishes. Consumers must
    still be able to acknowledge then.
    """
    async with open_link(
        url, name=f"{name} publisher", topology=topology, confirms=True, declarations=declarations
    ) as link:
        publisher = Publisher(link, names, public_url)
        yield publisher
        await publisher.flush()
