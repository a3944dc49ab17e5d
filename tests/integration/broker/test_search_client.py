"""Requests to the role ``search`` over a real RabbitMQ."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

import pytest
from aio_pika import Message
from aio_pika.abc import AbstractIncomingMessage

from photo_pipeline.domain.messages.search import SearchRequest, SearchResponse
from photo_pipeline.errors import SearchUnavailableError
from photo_pipeline.pipeline.broker import search_client
from photo_pipeline.pipeline.broker.connection import connect
from photo_pipeline.pipeline.broker.search_client import SearchClient, open_search_client
from photo_pipeline.pipeline.broker.topology import Names, build_topology
from photo_pipeline.runtime.settings import Settings


@asynccontextmanager
async def _client(url: str, names: Names) -> AsyncIterator[SearchClient]:
    topology = build_topology(names, retry_delays_s=())
    async with open_search_client(url, name="test", names=names, topology=topology) as client:
        yield client


@asynccontextmanager
async def _replica(
    url: str, names: Names, respond: Callable[[SearchRequest], dict[str, object] | None]
) -> AsyncIterator[set[str | None]]:
    """Respond with the fields that *respond* returns, if any; yield the reply queues."""
    async with await connect(url) as connection:
        channel, reply_queues = await connection.channel(), set[str | None]()

        async def on_request(message: AbstractIncomingMessage) -> None:
            request = SearchRequest.decode(message.body)
            reply_queues.add(message.reply_to)
            if (fields := respond(request)) is not None:
                response = SearchResponse.model_validate(
                    {"request_id": request.request_id} | fields
                )
                await channel.default_exchange.publish(
                    Message(response.encode()), str(message.reply_to)
                )

        await (await channel.get_queue(names.search)).consume(on_request, no_ack=True)
        yield reply_queues


async def test_requests_get_their_response_or_the_reason(
    settings: Settings, monkeypatch: pytest.MonkeyPatch
) -> None:
    url, names = settings.broker.amqp_url, Names(settings.broker.topology_prefix)

    def echo(request: SearchRequest) -> dict[str, object]:
        return {"vectors": [b"\xff" + phrase.encode() for phrase in request.phrases]}

    async with _client(url, names) as client:
        with pytest.raises(SearchUnavailableError, match="--role search"):
            await client.ask(SearchRequest())

        async with _replica(url, names, echo) as reply_queues:
            asked = (client.ask(SearchRequest(phrases=(str(n),))) for n in range(30))
            vectors = [response.vectors for response in await asyncio.gather(*asked)]
            assert vectors == [(b"\xff%d" % n,) for n in range(30)]
            assert len(reply_queues) == 1

        async with _replica(url, names, lambda _: {"unavailable": "still downloading"}):
            with pytest.raises(SearchUnavailableError, match="still downloading"):
                await client.ask(SearchRequest())
            async with _replica(url, names, echo):
                for _ in range(2):  # each replica is asked first once
                    assert (await client.ask(SearchRequest(phrases=("a",)))).vectors == (b"\xffa",)

        monkeypatch.setattr(search_client, "SEARCH_TIMEOUT_S", 0.3)
        async with _replica(url, names, lambda _: None):
            with pytest.raises(SearchUnavailableError, match="did not respond"):
                await client.ask(SearchRequest())


async def test_request_waits_for_the_replica_of_its_own_process(
    settings: Settings, monkeypatch: pytest.MonkeyPatch
) -> None:
    url, names = settings.broker.amqp_url, Names(settings.broker.topology_prefix)
    monkeypatch.setattr(search_client, "CHECK_INTERVAL_S", 0.01)
    monkeypatch.setattr(search_client, "RECONNECT_S", 0)
    async with _client(url, names) as starting, _client(url, names) as other:
        starting.has_local_replica = True
        waiting = asyncio.create_task(starting.ask(SearchRequest()))
        for _ in range(3):
            with pytest.raises(SearchUnavailableError, match="--role search"):
                await other.ask(SearchRequest())
        async with _replica(url, names, lambda _: {}):
            assert (await waiting).unavailable is None


async def test_outage_of_rabbitmq_is_named(
    closed_port: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(search_client, "CONNECT_TIMEOUT_S", 0.1)
    async with _client(f"amqp://127.0.0.1:{closed_port}/", Names()) as client:
        with pytest.raises(SearchUnavailableError, match="needs RabbitMQ"):
            await client.ask(SearchRequest())
