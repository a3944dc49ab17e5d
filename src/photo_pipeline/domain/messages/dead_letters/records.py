"""Records of dead letters: the message, its error and its history."""

import hashlib
import json
from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, datetime
from enum import StrEnum
from typing import Annotated, Any, Final

from pydantic import BaseModel, ConfigDict, Field

from photo_pipeline.domain.messages.amqp_headers import ATTEMPT, DeadLetterHeaders
from photo_pipeline.domain.messages.dead_letters.error_origin import bounded, fingerprint
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import ErrorOrigin
from photo_pipeline.runtime.omitted_fields import is_empty, is_none

BODY_BYTES: Final = 1024 * 1024
"""Longer bodies are truncated and cannot be replayed. Even a status document with a long history
takes only a tenth of this limit, and MongoDB allows 16 MiB per document."""

ERASED: Final = "the photo was deleted; the message and the details of its error are erased"
"""This replaces the error message after a deletion, because that may quote the photo's data."""

MAX_DISCARDED: Final = 500  # per request, so that the API responds within seconds
_MAX_TEXT: Final = 4000  # characters of a header
_MAX_NAME: Final = 255  # characters of a name or an id
_MAX_DEPTH: Final = 5  # nesting of header values; x-death has three levels
_ID_CHARACTERS: Final = 32  # 128 bits of a hash
_MAX_INT32: Final = 2**31 - 1

_NO_REASON: Final = "no_reason"
_EXPIRED: Final = "expired"  # not a failure: every retry delay adds this reason to x-death
_ERROR_HEADERS: Final = frozenset(
    str(DeadLetterHeaders.model_fields[name].alias)
    for name in ("code", "message", "type", "frames", "traceback", "worker", "version", "died_at")
)


class CaseState(StrEnum):
    """The state of a dead letter."""

    OPEN = "open"  #: neither replayed nor discarded
    REPLAYED = "replayed"
    DISCARDED = "discarded"


class _Part(BaseModel, frozen=True):
    model_config = ConfigDict(extra="ignore", populate_by_name=True)


class RecordedMessage(_Part, frozen=True):
    """The original message; ``bytes`` is its full size, ``body`` may be truncated."""

    id: str | None
    body: bytes
    bytes: int
    headers: Mapping[str, Any]


class CaseError(_Part, frozen=True):
    """Why the message failed; ``frames`` are functions of the pipeline, outermost first."""

    code: str
    message: str
    type: str | None = None
    frames: tuple[str, ...] = ()
    traceback: str | None = None


class PhotoFacts(_Part, frozen=True):
    """The photo of the message, as it was when the dead letter was recorded."""

    status: PhotoStatus
    filename: str = Field(description="The name of the uploaded file.")
    uploaded_by: str | None = Field(default=None, description="Who sent the photo, if recorded.")
    content_type: str = Field(description="The media type of the original.")
    bytes: int = Field(description="The size of the original.")
    width: int = Field(description="In pixels.")
    height: int = Field(description="In pixels.")
    sha256: str = Field(description="The SHA-256 of the original.")


class CaseEntry(_Part, frozen=True):
    """A replay or discard of a dead letter; ``run`` is the number of the run that it started."""

    at: datetime = Field(description="When it was replayed or discarded.")
    action: CaseState
    run: int | None = Field(default=None, description="The run that a replay started.")


class DeadLetterRecord(_Part, frozen=True):
    """A dead letter."""

    id: Annotated[str, Field(alias="_id")]
    state: CaseState = CaseState.OPEN
    stage: str  # a stage, or `processed_images.NAME` for a subscriber
    fingerprint: str
    photo_id: str | None
    error: CaseError
    attempts: int | None
    worker: str | None
    version: str | None
    died_at: datetime
    filed_at: datetime
    photo: PhotoFacts | None
    message: RecordedMessage
    history: tuple[CaseEntry, ...] = ()
    # When the texts were removed because the photo was deleted.
    erased_at: datetime | None = Field(default=None, exclude_if=is_none)
    # The message is the event ``photo.deleted``, which can be replayed even after the erasure.
    is_deletion_event: bool = Field(default=False, exclude_if=is_empty)


def dead_letter_id(stage: str, message_id: str | None, body: bytes) -> str:
    """Return the id of a dead letter, which stays the same if RabbitMQ redelivers the message."""
    digest = hashlib.sha256(json.dumps([stage, message_id]).encode())
    digest.update(body)
    return digest.hexdigest()[:_ID_CHARACTERS]


def photo_id_of(body: bytes, correlation_id: str | None) -> str | None:
    """Return the photo id in a message, or its correlation id; the message may be malformed."""
    value = _json_field(body, "photo_id")
    photo_id = value if isinstance(value, str) else correlation_id
    if not photo_id:
        return None
    # JSON can contain half a surrogate pair, which UTF-8 cannot encode.
    return photo_id[:_MAX_NAME].encode("utf-8", "replace").decode()


def _json_field(body: bytes, name: str) -> object:
    try:
        return json.loads(body).get(name)
    except ValueError, AttributeError, RecursionError:
        return None


def new_record(
    *,
    stage: str,
    body: bytes,
    headers: Mapping[str, Any],
    message_id: str | None,
    photo_id: str | None,
    photo: Photo | None,
    at: datetime,
) -> DeadLetterRecord:
    """Return the record of any message from the dead-letter queue of *stage*."""
    error = _error(stage, headers)
    origin = ErrorOrigin(error.type or "", error.frames)
    return DeadLetterRecord(
        id=dead_letter_id(stage, message_id, body),
        stage=stage,
        fingerprint=fingerprint(stage, error.code, origin),
        photo_id=photo_id,
        error=error,
        attempts=_attempts(headers, body),
        worker=_text(headers, "worker"),
        version=_text(headers, "version"),
        died_at=_died_at(headers) or at,
        filed_at=at,
        photo=None if photo is None else PhotoFacts.model_validate(dict(photo)),
        message=RecordedMessage(
            id=message_id,
            body=body[:BODY_BYTES],
            bytes=len(body),
            headers={
                name[:_MAX_NAME]: _plain(value)
                for name, value in headers.items()
                if name not in _ERROR_HEADERS
            },
        ),
    )


def _error(stage: str, headers: Mapping[str, Any]) -> CaseError:
    code = _text(headers, "code")
    if code is None:
        return _broker_error(stage, headers)
    lines = (_text(headers, "frames") or "").split("\n")
    frames = tuple(filter(None, lines))
    origin = bounded(ErrorOrigin(_text(headers, "type") or "", frames))
    return CaseError(
        code=code,
        message=_text(headers, "message") or code,
        type=origin.type or None,
        frames=origin.frames,
        traceback=_text(headers, "traceback"),
    )


def _broker_error(stage: str, headers: Mapping[str, Any]) -> CaseError:
    """Return the reason in the header x-death, for a message that RabbitMQ itself dead-lettered."""
    for death in _deaths(headers):
        reason = str(death.get("reason", ""))
        if reason not in ("", _EXPIRED):
            queue = str(death.get("queue", stage))[:_MAX_NAME]
            message = f"RabbitMQ dead-lettered the message in queue {queue}"
            return CaseError(code=reason[:_MAX_NAME], message=message)
    return CaseError(code=_NO_REASON, message="the message has no headers with a reason")


def _deaths(headers: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    deaths = headers.get("x-death")  # the latest first
    if not isinstance(deaths, list):
        return []
    return [death for death in deaths if isinstance(death, Mapping)]


def _died_at(headers: Mapping[str, Any]) -> datetime | None:
    times = [death.get("time") for death in _deaths(headers)]
    with suppress(ValueError):  # a valid time from the worker takes precedence over RabbitMQ's
        times.insert(0, datetime.fromisoformat(_text(headers, "died_at") or ""))
    for time in times:
        if isinstance(time, datetime):
            with suppress(OverflowError):  # in UTC, the year may be 0 or 10000
                return time.astimezone(UTC) if time.tzinfo else time.replace(tzinfo=UTC)
    return None


def _attempts(headers: Mapping[str, Any], body: bytes) -> int | None:
    attempt = headers.get(ATTEMPT)
    if attempt is None:
        attempt = _json_field(body, "attempt")
    # `isinstance` would also accept a bool.
    return attempt if type(attempt) is int and 0 < attempt <= _MAX_INT32 else None


def _text(headers: Mapping[str, Any], field: str) -> str | None:
    value = headers.get(str(DeadLetterHeaders.model_fields[field].alias))
    return value[:_MAX_TEXT] if isinstance(value, str) and value else None


def _plain(value: object, depth: int = 0) -> Any:
    """Convert a header value to JSON types."""
    match value:
        case None | bool() | int() | float():
            return value
        case datetime():
            return value.isoformat()
        case bytes():
            return value[:_MAX_TEXT].decode("utf-8", "replace")
        case Mapping() if depth < _MAX_DEPTH:
            return {str(k)[:_MAX_NAME]: _plain(v, depth + 1) for k, v in value.items()}
        case list() if depth < _MAX_DEPTH:
            return [_plain(item, depth + 1) for item in value]
        case _:
            return str(value)[:_MAX_TEXT]
