"""Keep a connection to RabbitMQ up: connect, set up, and reconnect after any failure.

aio-pika's robust connection declares only what it remembers. That is not enough after RabbitMQ has
lost its data or cancelled a consumer, and an incomplete connection looks healthy. Here a link that
reconnects declares the topology and consumes again. If the channel closes, so does the connection.
"""

import asyncio
import itertools
import random
import time
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from typing import Final, override

import aio_pika
import structlog
from aio_pika.abc import AbstractChannel, AbstractConnection
from aio_pika.exceptions import AMQPError, ChannelInvalidStateError
from aiormq.exceptions import ChannelAccessRefused, ChannelPreconditionFailed
from yarl import URL

from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.pipeline.broker.topology import Declarations, Topology
from photo_pipeline.runtime.backoff import backoff_s
from photo_pipeline.runtime.lifecycle import cancel_all, run_in_background
from photo_pipeline.runtime.settings.field_types import each_host
from photo_pipeline.runtime.settings.url_in_file import latest
from photo_pipeline.runtime.text.connection_errors import plain_reason

log = structlog.get_logger()

HEARTBEAT_S: Final = 5
"""Detects a frozen node within 20 s. RabbitMQ's manual advises against shorter intervals."""
CONNECT_TIMEOUT_S: Final = 10.0
NODE_CONNECT_TIMEOUT_S: Final = 3.0  # in a cluster, give up on a frozen node early
SET_UP_TIMEOUT_S: Final = 30.0  # for a step of a few requests; `declare` has limits of its own
CLOSE_TIMEOUT_S: Final = 3.0
FIRST_PAUSE_S: Final = 0.2
MAX_PAUSE_S: Final = 5.0
START_GRACE_S: Final = 15.0
"""A new link repeats a failed set-up for this long before it warns. Such failures are normal: with
a queue that another connection is still creating, RabbitMQ may respond with an internal error."""
RENEW_INTERVAL_S: Final = 2.0  # a full queue refuses many messages; one new channel serves all
_REFUSALS: Final = (ChannelAccessRefused, ChannelPreconditionFailed)  # a retry does not help

AMQP_ERRORS: Final = (AMQPError, ChannelInvalidStateError, ConnectionError, OSError, TimeoutError)
"""What aio-pika raises if RabbitMQ is unavailable. Not all of these derive from AMQPError."""


@contextmanager
def amqp_errors() -> Iterator[None]:
    """Turn aio-pika's errors into BrokerUnavailableError."""
    task = asyncio.current_task()
    try:
        yield
    except AMQP_ERRORS as error:
        raise BrokerUnavailableError(_reason(error)) from error
    except asyncio.CancelledError:
        # A dropped connection cancels whatever awaits it; raise only if our task was cancelled.
        if task is not None and task.cancelling():
            raise
        raise BrokerUnavailableError("the connection was dropped") from None
    except Exception as error:
        # If a channel ends without a reason, as when a node is killed, aiormq raises a bare
        # Exception in whatever awaits the channel.
        if type(error) is not Exception:
            raise
        raise BrokerUnavailableError("the channel was closed") from error


def _reason(error: BaseException) -> str:
    return plain_reason(str(error) or type(error).__name__)


class _Connection(aio_pika.Connection):
    @override
    def __del__(self) -> None:
        """Do nothing. aio-pika would close the connection, which fails outside the event loop."""


async def connect(url: str, timeout_s: float = 5.0) -> AbstractConnection:
    """Return a connection to any host of *url*; it does not reconnect.

    Each host has *timeout_s* to respond. Raises BrokerUnavailableError if none does.
    """
    hosts = list(each_host(latest(url)))
    random.shuffle(hosts)
    # Try one host after another, and raise the error of the last host.
    while hosts:
        host = hosts.pop()
        try:
            with amqp_errors():
                return await aio_pika.connect(host, timeout=timeout_s, connection_class=_Connection)
        except BrokerUnavailableError:
            if not hosts:
                raise
    raise AssertionError("a URL has a host")


@asynccontextmanager
async def connected(url: str) -> AsyncIterator[AbstractConnection]:
    """Yield a connection as ``connect`` does, and close it even if RabbitMQ has frozen."""
    connection = await connect(url)
    try:
        yield connection
    finally:
        await _close(connection)


async def _close(connection: AbstractConnection) -> None:
    with suppress(*AMQP_ERRORS):
        async with asyncio.timeout(CLOSE_TIMEOUT_S):
            await connection.close()


type OnUp = Callable[["Link", AbstractChannel], Awaitable[None]]
"""Called with every new channel, once the topology is declared."""


class Link:
    """A connection that reconnects by itself, with one channel.

    With *confirms*, that channel has publisher confirms, and the link opens a second one without.
    Its first connection skips what other links with the same *declarations* have declared.
    """

    def __init__(
        self,
        url: str,
        name: str,
        topology: Topology,
        on_up: OnUp | None,
        *,
        confirms: bool,
        declarations: Declarations | None = None,
    ) -> None:
        self._url = url
        self._hosts: tuple[str, ...] = ()
        self._host_cycle: Iterator[str] = iter(())
        self._name = name
        self._topology = topology
        self._declarations = declarations or Declarations()
        self._on_up = on_up
        self._confirms = confirms
        self._connection: AbstractConnection | None = None
        self._channel: AbstractChannel | None = None
        self._unconfirmed_channel: AbstractChannel | None = None
        self._renewed_channels: deque[AbstractChannel] = deque()  # the newest replaces _channel
        self._next_renewal_at = 0.0
        self._up = asyncio.Event()
        # rebuild() sets these two: it ends the current connection, with or without a warning.
        self._broken = asyncio.Event()
        self._quietly = False
        self._host = ""
        self._failure = ""  # where and why the last try failed
        self._warned_reason = ""  # the reason in the last warning of this outage
        self._first_failure_at: float | None = None
        self.is_starting = True  # until the link is up, or has warned of a failure

    @property
    def is_up(self) -> bool:
        return self._up.is_set()

    async def channel(self, timeout_s: float) -> AbstractChannel:
        """Wait for the open channel; raise BrokerUnavailableError after the timeout."""
        if not self._up.is_set():
            try:
                async with asyncio.timeout(timeout_s):
                    await self._up.wait()
            except TimeoutError:
                reason = f" at {self._failure}" if self._failure else ""
                raise BrokerUnavailableError(f"not connected to RabbitMQ{reason}") from None
        if self._renewed_channels and not self._renewed_channels[-1].is_closed:
            return self._renewed_channels[-1]
        assert self._channel is not None  # noqa: S101  # set before _up
        return self._channel

    async def unblocked_channel(self, timeout_s: float) -> AbstractChannel:
        """Return the open channel once RabbitMQ accepts messages on it.

        During a memory or disk alarm RabbitMQ stops reading. If we wrote anyway, it would publish
        every retry when the alarm ends. Raises BrokerUnavailableError after the timeout.
        """
        channel = await self.channel(timeout_s)
        transport = self._connection.transport if self._connection is not None else None
        try:
            async with asyncio.timeout(timeout_s):
                if transport is not None:
                    await transport.ready()
        except TimeoutError:
            raise BrokerUnavailableError("RabbitMQ has an alarm and accepts no messages") from None
        return channel

    async def unconfirmed_channel(self) -> AbstractChannel:
        """Return the channel without confirms; raise BrokerUnavailableError unless it is ready."""
        await self.unblocked_channel(timeout_s=0)
        assert self._unconfirmed_channel is not None  # noqa: S101  # set before _up
        return self._unconfirmed_channel

    async def check(self) -> None:
        await self.channel(timeout_s=0)

    async def renew_channel(self) -> None:
        """Continue on a new channel of the same connection, at most once in RENEW_INTERVAL_S."""
        now = time.monotonic()
        if self._connection is None or now < self._next_renewal_at:
            return
        self._next_renewal_at = now + RENEW_INTERVAL_S
        channels = self._renewed_channels
        try:
            with amqp_errors():
                async with asyncio.timeout(NODE_CONNECT_TIMEOUT_S):
                    channels.append(await self._open_channel(self._connection))
                    # The previous channel stays open, because its messages may await confirms.
                    if len(channels) > 2:  # noqa: PLR2004  # the new and the previous channel
                        await channels.popleft().close()
        except BrokerUnavailableError:
            self.rebuild()

    def rebuild(self, *, quietly: bool = False) -> None:
        """Reconnect. *quietly* suppresses the warning about the lost connection."""
        self._quietly = quietly
        self._broken.set()

    async def keep_up(self) -> None:
        """Connect to the hosts of the URL in turn, until cancelled."""
        tries = 1
        while True:
            try:
                was_up = await self._connect_once()
                tries = 1 if was_up else tries + 1
            except asyncio.CancelledError:
                # As in amqp_errors(): a dropped connection may cancel this task's wait.
                task = asyncio.current_task()
                if task is not None and task.cancelling():
                    raise
                tries += 1
            except Exception as error:
                # The next try may succeed, so this is no reason to end the process.
                tries += 1
                log.exception("broker.link_failed", connection=self._name, error=str(error))
            await asyncio.sleep(backoff_s(tries, first_s=FIRST_PAUSE_S, longest_s=MAX_PAUSE_S))

    def _next_url(self) -> URL:
        """Return the URL of the next host; re-read a URL file, in case its password has changed."""
        if (hosts := each_host(latest(self._url))) != self._hosts:
            self._hosts = hosts
            # The random order spreads the connections of many processes over the cluster.
            self._host_cycle = itertools.cycle(random.sample(hosts, len(hosts)))
        return URL(next(self._host_cycle)).update_query({"heartbeat": HEARTBEAT_S})

    async def _connect_once(self) -> bool:
        """Connect and serve one connection; return whether it was up."""
        url = self._next_url()
        self._host = url.host_port_subcomponent or ""
        # Fail over quickly at first. After a failure, wait longer: the whole cluster may be slow.
        fail_fast = len(self._hosts) > 1 and not self._failure
        timeout_s = NODE_CONNECT_TIMEOUT_S if fail_fast else CONNECT_TIMEOUT_S
        try:
            async with asyncio.timeout(timeout_s):
                connection = await aio_pika.connect(
                    url,
                    client_properties={"connection_name": self._name},
                    connection_class=_Connection,
                )
        except AMQP_ERRORS as error:
            self._note_failure("broker.unreachable", error)
            return False
        return await self._serve(connection)

    async def _serve(self, connection: AbstractConnection) -> bool:
        """Set the connection up and wait until it ends; return whether it was up."""
        self._broken.clear()
        self._quietly = False
        reason = ""
        try:
            with amqp_errors():
                self._channel = await self._set_up(connection)
                self._unconfirmed_channel = self._channel
                if self._confirms:
                    async with asyncio.timeout(SET_UP_TIMEOUT_S):
                        self._unconfirmed_channel = await connection.channel(
                            publisher_confirms=False
                        )
            self._connection = connection
            self._failure = ""
            self._warned_reason = ""
            self.is_starting = False
            self._up.set()
            log.debug("broker.connected", connection=self._name)
            reason = await self._wait_for_end(
                connection.closed(), self._channel.closed(), self._unconfirmed_channel.closed()
            )
        except (BrokerUnavailableError, *AMQP_ERRORS) as error:
            is_normal = self._is_normal_at_start(error)
            self._note_failure("broker.set_up_failed", error, quietly=is_normal)
            return False
        finally:
            self._up.clear()
            self._channel = None
            self._unconfirmed_channel = None
            self._renewed_channels = deque()
            self._connection = None
            self._declarations = Declarations()  # RabbitMQ may have lost any queue
            await _close(connection)
        log_at_level = log.debug if self._quietly else log.warning
        log_at_level("broker.connection_lost", connection=self._name, reason=reason)
        return True

    async def _open_channel(self, connection: AbstractConnection) -> AbstractChannel:
        return await connection.channel(
            publisher_confirms=self._confirms, on_return_raises=self._confirms
        )

    async def _set_up(self, connection: AbstractConnection) -> AbstractChannel:
        async with asyncio.timeout(SET_UP_TIMEOUT_S):
            channel = await self._open_channel(connection)
        await self._declarations.declare_missing(channel, self._topology)
        # RabbitMQ cancels a consumer when its queue is deleted or loses its quorum. Without a new
        # connection the consumer would never receive anything again.
        underlay = await channel.get_underlay_channel()
        underlay.on_consumer_cancel_callbacks.add(lambda _: self.rebuild())
        if self._on_up is not None:
            async with asyncio.timeout(SET_UP_TIMEOUT_S):
                await self._on_up(self, channel)
        return channel

    async def _wait_for_end(self, *close_events: Awaitable[object]) -> str:
        """Wait for one of *close_events*, or for a call of ``rebuild``; return the reason."""
        waiters = [asyncio.ensure_future(each) for each in (*close_events, self._broken.wait())]
        try:
            await asyncio.wait(waiters, return_when=asyncio.FIRST_COMPLETED)
        finally:
            finished_waiters = [each for each in waiters if each.done()]
            await cancel_all(*waiters)
        errors = [each.exception() for each in finished_waiters if not each.cancelled()]
        return next((str(error) for error in errors if error is not None), "closed")

    def _is_normal_at_start(self, error: BaseException) -> bool:
        """Return whether a failed set-up may be part of a healthy start."""
        now = time.monotonic()
        if self._first_failure_at is None:
            self._first_failure_at = now
        is_early = self.is_starting and now - self._first_failure_at < START_GRACE_S
        return is_early and not isinstance(error.__cause__, _REFUSALS)

    def _note_failure(self, event: str, error: BaseException, *, quietly: bool = False) -> None:
        """Keep the reason for operators, and log a warning only if the reason is new."""
        reason = _reason(error)
        self._failure = f"{self._host}: {reason}"
        is_repeated = reason == self._warned_reason
        log_at_level = log.debug if quietly or is_repeated else log.warning
        if not quietly:
            self._warned_reason = reason
            self.is_starting = False
        log_at_level(event, connection=self._name, host=self._host, error=reason)


@asynccontextmanager
async def open_link(
    url: str,
    *,
    name: str,
    topology: Topology,
    on_up: OnUp | None = None,
    confirms: bool = False,
    declarations: Declarations | None = None,
) -> AsyncIterator[Link]:
    """Keep a connection up while the block runs, without waiting for it to connect first.

    Processes must be able to start, and to accept uploads, while RabbitMQ is down. With *confirms*,
    RabbitMQ confirms every publish, and a mandatory message that reaches no queue raises an error.
    """
    link = Link(url, name, topology, on_up, confirms=confirms, declarations=declarations)
    async with run_in_background(link.keep_up()):
        yield link
