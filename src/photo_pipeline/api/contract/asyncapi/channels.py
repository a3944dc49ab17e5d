"""Describe the channels: each exchange, queue and WebSocket.

RabbitMQ's channels are derived from the declared topology, and WebSockets from the endpoints.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from photo_pipeline.api.contract.asyncapi import messages as specs
from photo_pipeline.api.contract.asyncapi.messages import MessageSpec, amqp
from photo_pipeline.api.contract.endpoint import SWITCHING_PROTOCOLS, Endpoint
from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.pipeline.broker.topology import SEARCH, SIZES, Exchange, Names, Queue, Topology

BROKER: Final = "rabbitmq"
API: Final = "api"
FEED_QUEUE: Final = "queue.feed"
REPLY_QUEUE: Final = "queue.trial.answer"
SEARCH_REPLY_QUEUE: Final = "queue.search.response"
_FRAMES_OF_ALL: Final = (specs.SNAPSHOT_OF_ALL_FRAME, specs.STATUS_FRAME, specs.PHOTO_FRAME)
_DURABLE: Final = {"durable": True, "exclusive": False, "autoDelete": False}
_TEMPORARY: Final = {"durable": False, "exclusive": True, "autoDelete": True}


@dataclass(frozen=True, slots=True)
class Channel:
    """A channel and the messages that it carries."""

    id: str
    described: Json  # the channel's object in the AsyncAPI document
    messages: tuple[MessageSpec, ...]


def _channel(
    id_: str, server: str, messages: Iterable[MessageSpec], **described: object
) -> Channel:
    """Build a channel. The keyword arguments become fields of its AsyncAPI object."""
    distinct = tuple(dict.fromkeys(messages))
    described["servers"] = [{"$ref": f"#/servers/{server}"}]
    described["messages"] = {
        message.name: {"$ref": f"#/components/messages/{message.name}"} for message in distinct
    }
    return Channel(id_, described, distinct)


def _routed_messages(names: Names, exchange: str, key: str) -> tuple[MessageSpec, ...]:
    """Return the messages that *exchange* routes to a queue with this binding key."""
    to_subscriber = key.startswith(names.subscriber_key(""))  # the prefix of every subscriber's key
    if exchange == names.work and key in {SIZES, SEARCH}:
        return (specs.SIZE if key == SIZES else specs.SEARCH_REQUEST,)
    if exchange == names.work:
        return (specs.REPEATED_OUTCOME,) if to_subscriber else (specs.WORK, specs.DRY_RUN)
    if exchange == names.dead:
        return (specs.DEAD_OUTCOME if to_subscriber else specs.DEAD_WORK, specs.MALFORMED)
    if exchange == names.outcomes:
        return (specs.OUTCOME,)
    if exchange == names.status:
        return (specs.STATUS,)
    # All other exchanges delay the retries of stages and subscribers.
    return (specs.WORK, specs.REPEATED_OUTCOME)


def exchange_id(names: Names, exchange: str) -> str:
    """Return the channel's id. It omits the name prefix, which differs between installations."""
    return f"exchange.{exchange.removeprefix(names.prefix)}"


def queue_id(names: Names, queue: str) -> str:
    return f"queue.{queue.removeprefix(names.prefix)}"


def broker_channels(names: Names, topology: Topology) -> list[Channel]:
    return [
        *(_exchange(names, topology, exchange) for exchange in topology.exchanges),
        *(_queue(names, queue) for queue in topology.queues),
        _temporary_queue(
            FEED_QUEUE,
            specs.STATUS,
            "Status hints for one API process",
            "RabbitMQ names the queue and deletes it with the connection.",
            {"x-bindings": [{"exchange": names.status, "routingKey": "#"}]},
        ),
        _temporary_queue(
            REPLY_QUEUE,
            specs.DRY_RUN_REPLY,
            "The reply to one dry run",
            "RabbitMQ names the queue and deletes it with the connection of the API. The property "
            "`reply_to` of the request has the name; publish the reply to the default exchange.",
        ),
        _temporary_queue(
            SEARCH_REPLY_QUEUE,
            specs.SEARCH_REPLY,
            "The responses of the role search to one process",
            "RabbitMQ names the queue and deletes it with the connection. A response has the "
            "`request_id` of its request.",
        ),
    ]


def _temporary_queue(
    id_: str, message: MessageSpec, title: str, text: str, more: Json | None = None
) -> Channel:
    bindings = amqp({"is": "queue", "queue": _TEMPORARY, **(more or {})})
    described = {"title": title, "description": text, "address": None, "bindings": bindings}
    return _channel(id_, BROKER, (message,), **described)


def _exchange(names: Names, topology: Topology, exchange: Exchange) -> Channel:
    all_bindings = (binding for queue in topology.queues for binding in queue.bindings)
    keys = [binding.key for binding in all_bindings if binding.exchange == exchange.name]
    declared = {"name": exchange.name, "type": exchange.kind, "durable": True, "autoDelete": False}
    messages: list[MessageSpec] = []
    for key in keys or [""]:  # an exchange without bindings still carries messages
        messages += _routed_messages(names, exchange.name, key)
    return _channel(
        exchange_id(names, exchange.name),
        BROKER,
        messages,
        title=f"{exchange.kind.capitalize()} exchange {exchange.name}",
        **_address(names, exchange, keys),
        bindings=amqp({"is": "routingKey", "exchange": declared}),
    )


def _address(names: Names, exchange: Exchange, keys: list[str]) -> Json:
    """Return the routing key, which is the address of an exchange's channel."""
    if exchange.name == names.outcomes:
        return {"address": ""}
    if exchange.kind == "direct":
        parameter: Json = {
            "description": "The stage, or `processed_images.NAME` for a subscriber.",
            "enum": keys,
        }
    elif exchange.kind == "topic":
        parameter = {"description": "The photo's id.", "location": "$message.payload#/photo_id"}
    else:
        # The remaining exchanges delay retries.
        parameter = {"description": "Used by the exchange that gets the message after the delay."}
    return {"address": "{key}", "parameters": {"key": parameter}}


def _queue(names: Names, queue: Queue) -> Channel:
    messages: list[MessageSpec] = []
    for binding in queue.bindings:
        messages += _routed_messages(names, binding.exchange, binding.key)
    bindings = [{"exchange": each.exchange, "routingKey": each.key} for each in queue.bindings]
    return _channel(
        queue_id(names, queue.name),
        BROKER,
        messages,
        title=f"Queue {queue.name}",
        address=queue.name,
        bindings=amqp(
            {
                "is": "queue",
                "queue": {"name": queue.name, **_DURABLE},
                "x-arguments": dict(queue.arguments),
                "x-bindings": bindings,
            }
        ),
    )


def stream_channels(endpoints: Iterable[Endpoint]) -> list[Channel]:
    return [_stream(each) for each in endpoints if SWITCHING_PROTOCOLS in each.responses]


def _stream(endpoint: Endpoint) -> Channel:
    in_path = [each for each in endpoint.parameters if each["in"] == "path"]
    in_query = [each for each in endpoint.parameters if each["in"] == "query"]
    query = {
        each["name"]: {**each["schema"], "description": each["description"]} for each in in_query
    }
    follows_one_photo = bool(in_path)
    return _channel(
        endpoint.operation_id,
        API,
        (specs.SNAPSHOT_FRAME, specs.STATUS_FRAME) if follows_one_photo else _FRAMES_OF_ALL,
        title=endpoint.summary,
        description=endpoint.text,
        address=endpoint.path,
        parameters={each["name"]: {"description": each["description"]} for each in in_path},
        bindings={
            "ws": {
                "method": "GET",
                "query": {"type": "object", "properties": query},
                "bindingVersion": "0.1.0",
            }
        },
    )
