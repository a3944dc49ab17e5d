"""Send requests to the ``search`` role and wait for its responses."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from typing import Final

from aio_pika.abc import AbstractChannel, AbstractIncomingMessage

from photo_pipeline.domain.messages.search import SearchRequest, SearchResponse
from photo_pipeline.domain.values.trace_context import trace_of
from photo_pipeline.errors import (
    BrokerUnavailableError,
    MalformedMessageError,
    SearchSlowError,
    SearchUnavailableError,
)
from photo_pipeline.pipeline.broker.connection import Link, amqp_errors
from photo_pipeline.pipeline.broker.publisher import CONFIRM_TIMEOUT_S, as_message
from photo_pipeline.pipeline.broker.queue_counts import QueueCount, count_messages
from photo_pipeline.pipeline.broker.topology import SEARCH, SEARCH_TIMEOUT_S, Names, Topology
from photo_pipeline.runtime.lifecycle import run_in_background

CONNECT_TIMEOUT_S: Final = 3.0
CHECK_INTERVAL_S: Final = 0.25  # how often a waiting request checks that the queue has a consumer
RECONNECT_S: Final = 1.5
"""How long a request waits for a consumer that may be reconnecting. Once a request has found no
consumer, later requests skip this wait."""
LOADING_S: Final = SEARCH_TIMEOUT_S - 1
"""How long a request waits for a consumer if this process itself runs the ``search`` role, which
may still be loading."""
RELOADING_S: Final = 60.0
"""For this long after a timeout, a missing consumer counts as slow: a replica stops consuming while
it restarts a text model that was too slow."""
MAX_TRIES: Final = 3  # a replica may still be downloading its model; a retry may reach another

NOT_RUNNING: Final = (
    "no process with the role search is ready; start one with photo-pipeline --role search "
    "and PHOTO_UNDERSTANDING=search, or wait until it has loaded its index and text model"
)


class SearchClient:
    """One connection and one reply queue for all requests of a process.

    It connects at the first request, because most workers never send one.
    """

    def __init__(self, url: str, name: str, names: Names, topology: Topology) -> None:
        queues = tuple(queue for queue in topology.queues if queue.name == names.search)
        declared = Topology(topology.exchanges, queues)
        self._link = Link(url, f"{name} search", declared, self._on_up, confirms=True)
        self._names = names
        self._needed = asyncio.Event()
        self._reply_queue = ""
        self._had_no_consumer = False
        self._may_reload_until = 0.0
        self.has_local_replica = False  # whether this process runs the role search
        self._counting: asyncio.Task[dict[str, QueueCount]] | None = None
        self._pending: dict[str, asyncio.Future[SearchResponse]] = {}

    async def ask(self, request: SearchRequest) -> SearchResponse:
        """Return the response to *request*; raise SearchUnavailableError with cause and remedy."""
        self._needed.set()
        reason = None
        for _ in range(MAX_TRIES):
            try:
                response = await self._ask_once(request)
            except BrokerUnavailableError as error:
                raise SearchUnavailableError(f"search needs RabbitMQ: {error.message}") from error
            if response.unavailable is None:
                return response
            reason = response.unavailable
        raise SearchUnavailableError(reason)

    async def _ask_once(self, request: SearchRequest) -> SearchResponse:
        loop = asyncio.get_running_loop()
        channel = await self._link.unblocked_channel(CONNECT_TIMEOUT_S)
        message = as_message(
            request.encode(), headers=trace_of({}).headers(), reply_to=self._reply_queue
        )
        future = asyncio.Future[SearchResponse]()
        self._pending[request.request_id] = future
        started_at = loop.time()
        try:
            with amqp_errors():
                exchange = await channel.get_exchange(self._names.work, ensure=False)
                await exchange.publish(message, SEARCH, timeout=CONFIRM_TIMEOUT_S)
            return await self._wait_for_response(future, channel, started_at)
        finally:
            del self._pending[request.request_id]

    async def _wait_for_response(
        self, future: asyncio.Future[SearchResponse], channel: AbstractChannel, started_at: float
    ) -> SearchResponse:
        loop = asyncio.get_running_loop()
        # Wait in short steps, to fail early if no consumer is there to respond.
        while loop.time() - started_at < SEARCH_TIMEOUT_S:
            await asyncio.wait([future], timeout=CHECK_INTERVAL_S)
            if future.done():
                return future.result()
            if channel.is_closed:
                raise BrokerUnavailableError("the connection was dropped")
            waited_s = loop.time() - started_at
            may_be_reconnecting = not self._had_no_consumer and waited_s <= RECONNECT_S
            may_be_loading = self.has_local_replica and waited_s <= LOADING_S
            if may_be_reconnecting or may_be_loading:
                continue
            if not await self._has_consumer() and not future.done():
                self._had_no_consumer = True
                if self.has_local_replica or loop.time() < self._may_reload_until:
                    raise SearchSlowError(NOT_RUNNING)
                raise SearchUnavailableError(NOT_RUNNING)
        self._may_reload_until = loop.time() + RELOADING_S
        raise SearchSlowError(
            f"the role search did not respond within {SEARCH_TIMEOUT_S:g} s; if it is overloaded, "
            "add a replica"
        )

    async def _has_consumer(self) -> bool:
        """Ask RabbitMQ whether the queue has a consumer; concurrent requests share the call.

        The call is shielded, because aiormq closes the channel when a call is cancelled.
        """
        queue = self._names.search
        if self._counting is None or self._counting.done():
            self._counting = asyncio.create_task(count_messages(self._link, [queue]))
        counts = await asyncio.shield(self._counting)
        return counts[queue].consumers > 0

    async def keep_up(self) -> None:
        await self._needed.wait()
        await self._link.keep_up()

    async def _on_up(self, _: Link, channel: AbstractChannel) -> None:
        reply_queue = await channel.declare_queue(exclusive=True, auto_delete=True)
        await reply_queue.consume(self._on_response, no_ack=True)
        self._reply_queue = reply_queue.name

    async def _on_response(self, message: AbstractIncomingMessage) -> None:
        self._had_no_consumer = False
        with suppress(MalformedMessageError):
            response = SearchResponse.decode(message.body)
            # The response may be late, or a duplicate after a redelivery.
            future = self._pending.get(response.request_id)
            if future and not future.done():
                future.set_result(response)


@asynccontextmanager
async def open_search_client(
    url: str, *, name: str, names: Names, topology: Topology
) -> AsyncIterator[SearchClient]:
    client = SearchClient(url, name, names, topology)
    async with run_in_background(client.keep_up()):
        yield client
