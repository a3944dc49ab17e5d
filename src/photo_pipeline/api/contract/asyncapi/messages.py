"""Describe the messages on RabbitMQ and the frames of the WebSockets."""

from dataclasses import dataclass
from typing import Final

from pydantic import BaseModel

from photo_pipeline.api.contract.schemas import SCHEMAS, Json
from photo_pipeline.api.streaming.frames import PhotoFrame, Snapshot, SnapshotOfAll
from photo_pipeline.domain.messages.amqp_headers import (
    BrokerDeathHeaders,
    DeadLetterHeaders,
    Headers,
    RepeatHeaders,
    StatusHeaders,
)
from photo_pipeline.domain.messages.bodies import (
    OutcomeEvent,
    SizeMessage,
    StatusEvent,
    StatusHint,
    TrialAnswer,
    TrialMessage,
    WorkMessage,
)
from photo_pipeline.domain.messages.search import SearchRequest, SearchResponse
from photo_pipeline.errors import MalformedMessageError
from photo_pipeline.pipeline.broker.publisher import CONTENT_ENCODING, CONTENT_TYPE, DELIVERY_MODE

PROPERTIES: Final = "AmqpProperties"
_SHORT_STRING: Final = {"type": "string", "minLength": 1, "maxLength": 255}  # AMQP 0-9-1, 4.2.5.3


def amqp(binding: Json) -> Json:
    """Return an AMQP binding with the version that AsyncAPI requires."""
    return {"amqp": {**binding, "bindingVersion": "0.3.0"}}


@dataclass(frozen=True, slots=True)
class MessageSpec:
    """The description of a message. WebSocket frames and replies have no *headers*."""

    name: str
    summary: str
    payload: type[BaseModel] | None
    headers: tuple[type[Headers], ...] = ()


WORK: Final = MessageSpec(
    "work", "A photo that waits for a stage, with the remaining stages.", WorkMessage, (Headers,)
)
DRY_RUN: Final = MessageSpec(
    "trial", "A request for a dry run; `reply_to` names the reply queue.", TrialMessage, (Headers,)
)
DRY_RUN_REPLY: Final = MessageSpec("trialAnswer", "The result of a dry run.", TrialAnswer)
SIZE: Final = MessageSpec(
    "size", "A request for an on-demand size. It expires after 2 s.", SizeMessage, (Headers,)
)
SEARCH_REQUEST: Final = MessageSpec(
    "searchRequest",
    "A request to the `search` role; `reply_to` names the reply queue. It expires after 10 s.",
    SearchRequest,
    (Headers,),
)
SEARCH_REPLY: Final = MessageSpec("searchResponse", "Hits, or vectors of phrases.", SearchResponse)
OUTCOME: Final = MessageSpec(
    "outcome",
    "A photo is done, has failed, or was edited, hidden, reported, judged, deleted or restored. "
    "May be repeated with the same event_id.",
    OutcomeEvent,
    (Headers,),
)
REPEATED_OUTCOME: Final = MessageSpec(
    "repeatedOutcome",
    "An outcome event, repeated for the one subscriber that failed to handle it.",
    OutcomeEvent,
    (RepeatHeaders,),
)
STATUS: Final = MessageSpec(
    "status",
    "A status hint: photos have changed, and their status documents have the details.",
    StatusHint,
    (StatusHeaders,),
)
DEAD_WORK: Final = MessageSpec(
    "deadWork",
    "Work that failed permanently, with the reason.",
    WorkMessage,
    (DeadLetterHeaders, BrokerDeathHeaders),
)
DEAD_OUTCOME: Final = MessageSpec(
    "deadOutcome",
    "An outcome event that a subscriber failed to handle, with the reason.",
    OutcomeEvent,
    (DeadLetterHeaders, BrokerDeathHeaders),
)
MALFORMED: Final = MessageSpec(
    "malformed", "A message that could not be parsed: any bytes.", None, (DeadLetterHeaders,)
)
SNAPSHOT_FRAME: Final = MessageSpec(
    "snapshotFrame", "The first frame of a stream without `since`.", Snapshot
)
SNAPSHOT_OF_ALL_FRAME: Final = MessageSpec(
    "snapshotOfAllFrame", "The first frame of a stream without `since`.", SnapshotOfAll
)
STATUS_FRAME: Final = MessageSpec("statusFrame", "One change of a photo.", StatusEvent)
PHOTO_FRAME: Final = MessageSpec(
    "photoFrame",
    "One change of a photo, with its summary: in the stream of all photos with `photos=true`.",
    PhotoFrame,
)

MESSAGES: Final = (
    WORK,
    DRY_RUN,
    DRY_RUN_REPLY,
    SIZE,
    OUTCOME,
    REPEATED_OUTCOME,
    STATUS,
    SEARCH_REQUEST,
    SEARCH_REPLY,
    DEAD_WORK,
    DEAD_OUTCOME,
    MALFORMED,
    SNAPSHOT_FRAME,
    SNAPSHOT_OF_ALL_FRAME,
    STATUS_FRAME,
    PHOTO_FRAME,
)


def components() -> Json:
    return {
        "messages": {message.name: _describe(message) for message in MESSAGES},
        "schemas": {PROPERTIES: _properties()},
    }


def _describe(message: MessageSpec) -> Json:
    described: Json = {"name": message.name, "title": message.summary, "contentType": CONTENT_TYPE}
    if message.payload is not None:
        described["payload"] = message.payload
        if "photo_id" in message.payload.model_fields:
            described["correlationId"] = {
                "description": "The photo's id.",
                "location": "$message.payload#/photo_id",
            }
    if message.headers:
        described["headers"] = _headers(message)
        described["bindings"] = amqp({"contentEncoding": CONTENT_ENCODING})
        # An extension, because AsyncAPI's binding lacks most AMQP properties.
        described["x-amqp-properties"] = {"$ref": f"{SCHEMAS}{PROPERTIES}"}
    return described


def _headers(message: MessageSpec) -> Json:
    described: Json = {"type": "object", "anyOf": [*message.headers]}
    if DeadLetterHeaders in message.headers:
        # A dead letter must match only one message schema. So MALFORMED requires the error code of
        # a malformed message, and the other schemas exclude that code.
        code = DeadLetterHeaders.model_fields["code"].alias
        malformed = {
            "required": [code],
            "properties": {code: {"const": MalformedMessageError.code}},
        }
        described |= malformed if message is MALFORMED else {"not": malformed}
    return described


def _properties() -> Json:
    return {
        "type": "object",
        "title": PROPERTIES,
        "description": "The basic properties of AMQP 0-9-1 that every message has.",
        "required": ["content_type", "content_encoding", "delivery_mode", "message_id", "app_id"],
        "properties": {
            "content_type": {"const": CONTENT_TYPE},
            "content_encoding": {"const": CONTENT_ENCODING},
            "delivery_mode": {"const": int(DELIVERY_MODE), "description": "Persistent."},
            "message_id": {**_SHORT_STRING, "description": "The same whenever it is repeated."},
            "correlation_id": {
                **_SHORT_STRING,
                "description": "The photo's id; missing if a malformed message has none.",
            },
            "app_id": {"type": "string", "pattern": "^photo-pipeline/"},
        },
    }
