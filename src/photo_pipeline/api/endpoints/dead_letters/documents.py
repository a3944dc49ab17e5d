"""Response models for dead letters: in a list, as a group, and in full."""

import base64
import json
from collections.abc import Mapping
from datetime import datetime
from typing import Any, Final, Literal

from pydantic import BaseModel, Field
from pydantic_core import to_json

from photo_pipeline.api.contract.parts import EXAMPLES, in_path, optional_flag
from photo_pipeline.domain.messages.dead_letters.records import (
    CaseEntry,
    CaseError,
    CaseState,
    DeadLetterRecord,
    PhotoFacts,
    RecordedMessage,
)
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.views.document import BATCH_MEANS, FOLDER_MEANS, UPLOADED_BY_MEANS
from photo_pipeline.runtime.omitted_fields import is_none
from photo_pipeline.storage.estimates import EXACT_UP_TO, any_estimated
from photo_pipeline.storage.mongo.events.dead_letters import DeadLetterRecordGroup

MAX_UPLOADERS: Final = 20  # listed per group

_EXAMPLE: Final = EXAMPLES["getDeadLetter 200"]
ID: Final = in_path("id", "The dead letter's id, from the list.", _EXAMPLE["id"])
GROUP: Final = {"fingerprint": _EXAMPLE["fingerprint"]}  # an example of a request body


class DeadLetterError(BaseModel):
    """The last error without its traceback; ``type`` is the name of the Python exception."""

    code: str
    message: str
    type: str | None


class DeadLetter(BaseModel):
    """A dead letter in the list, with the origin of its photo."""

    id: str = Field(description="The dead letter's id.")
    state: CaseState
    stage: str = Field(description="The stage, or `processed_images.NAME` for a subscriber.")
    fingerprint: str = Field(description="Equal for failures with the same cause.")
    photo_id: str | None = Field(description="Null if the message names no photo.")
    filename: str | None = Field(description="The name of the uploaded file.")
    uploaded_by: str | None = Field(default=None, description=UPLOADED_BY_MEANS)
    owner: str | None = Field(default=None, description="The photo's owner.")
    folder: str | None = Field(default=None, description=FOLDER_MEANS)
    batch: str | None = Field(default=None, description=BATCH_MEANS)
    metadata: Mapping[str, Any] = Field(
        default_factory=dict, description="Your own data about the photo."
    )
    error: DeadLetterError
    attempts: int | None = Field(description="How many attempts were made.")
    worker: str | None = Field(description="The process of the last attempt.")
    version: str | None = Field(description="The version of that process.")
    died_at: datetime = Field(description="When the last attempt failed.")
    filed_at: datetime = Field(description="When the dead letter was recorded.")


class Uploader(BaseModel):
    """An uploader and their number of photos; ``name`` is null if the uploader is unknown."""

    name: str | None
    photos: int


class DeadLetterGroup(BaseModel):
    """Dead letters with the same fingerprint; ``example`` is the id of the newest."""

    fingerprint: str = Field(description="Equal for failures with the same cause.")
    count: int = Field(description="The number of dead letters.")
    stage: str = Field(description="The stage or subscriber that failed.")
    error: DeadLetterError
    first_died_at: datetime = Field(description="When the first one failed.")
    last_died_at: datetime = Field(description="When the latest one failed.")
    example: str = Field(description="The id of the newest dead letter.")
    uploaders: list[Uploader] = Field(
        default_factory=list,
        description=f"The uploaders with the most photos, at most {MAX_UPLOADERS}.",
    )
    estimated: bool = optional_flag(
        f"Only the newest {EXACT_UP_TO:,} dead letters were then counted."
    )


class DeadMessage(BaseModel):
    """The message; ``encoding`` says whether ``body`` is a JSON value, text or base64."""

    id: str | None = Field(description="The AMQP message id.")
    bytes: int = Field(description="The size of the body.")
    encoding: Literal["json", "text", "base64"] = Field(description="How `body` is given.")
    body: Any = Field(description="The content of the message.")
    headers: Mapping[str, Any] = Field(
        description="The message headers, except those that have their own fields in this record."
    )


class DeadLetterFile(BaseModel):
    """The record of a dead letter; ``photo`` shows the photo's state at ``filed_at``."""

    id: str = Field(description="The dead letter's id.")
    state: CaseState
    stage: str = Field(description="The stage, or `processed_images.NAME` for a subscriber.")
    fingerprint: str = Field(description="Equal for failures with the same cause.")
    photo_id: str | None = Field(description="Null if the message names no photo.")
    error: CaseError
    attempts: int | None = Field(description="How many attempts were made.")
    worker: str | None = Field(description="The process of the last attempt.")
    version: str | None = Field(description="The version of that process.")
    died_at: datetime = Field(description="When the last attempt failed.")
    filed_at: datetime = Field(description="When the dead letter was recorded.")
    photo: PhotoFacts | None = Field(description="The photo at `filed_at`.")
    message: DeadMessage
    history: list[CaseEntry] = Field(description="Replays and discards.")
    erased_at: datetime | None = Field(
        default=None,
        description="When the message was cleared because the photo was deleted.",
        exclude_if=is_none,
    )


def letter_document(record: DeadLetterRecord, photo: Photo | None) -> DeadLetter:
    """Return the list item for the *record* of a dead letter."""
    # Read these fields from the photo itself, so that erasing the photo also removes them here.
    from_photo = {"uploaded_by", "owner", "folder", "batch", "metadata"}
    from_record = set(DeadLetter.model_fields) - {"filename", "error", *from_photo}
    photo_fields = {name: getattr(photo, name) for name in from_photo} if photo else {}
    return DeadLetter(
        **record.model_dump(include=from_record),
        **photo_fields,
        filename=record.photo.filename if record.photo else None,
        error=_error(record),
    )


def group_document(group: DeadLetterRecordGroup) -> DeadLetterGroup:
    counts = group.uploaders  # the number of photos by uploader
    # The uploaders with the most photos come first. Ties are sorted by name, with None last.
    ranked = sorted(counts, key=lambda name: (-counts[name], name is None, name))
    return DeadLetterGroup(
        fingerprint=group.fingerprint,
        count=group.count,
        estimated=any_estimated([group.count]),
        stage=group.latest.stage,
        error=_error(group.latest),
        first_died_at=group.first_died_at,
        last_died_at=group.last_died_at,
        example=group.latest.id,
        uploaders=[Uploader(name=name, photos=counts[name]) for name in ranked[:MAX_UPLOADERS]],
    )


def file_document(record: DeadLetterRecord) -> DeadLetterFile:
    return DeadLetterFile.model_validate(
        {**dict(record), "message": _message(record.message), "history": list(record.history)}
    )


def _error(record: DeadLetterRecord) -> DeadLetterError:
    return DeadLetterError.model_validate(record.error.model_dump())


def _message(message: RecordedMessage) -> DeadMessage:
    encoding, body = _decode_body(message.body)
    return DeadMessage(
        id=message.id, bytes=message.bytes, encoding=encoding, body=body, headers=message.headers
    )


def _decode_body(body: bytes) -> tuple[Literal["json", "text", "base64"], Any]:
    """Return *body* as JSON if possible, else as text, and as base64 if it is not UTF-8."""
    try:
        text = body.decode()
    except UnicodeDecodeError:
        return "base64", base64.b64encode(body).decode()
    try:
        value = json.loads(text)
        to_json(value)  # raises if the response could not contain it, as with very deep nesting
    except ValueError, RecursionError:
        return "text", text
    return "json", value
