"""Decide how to replay a dead letter."""

import re
from dataclasses import dataclass
from datetime import datetime

from photo_pipeline.domain.messages.bodies import OutcomeEvent, WorkMessage
from photo_pipeline.domain.messages.dead_letters.records import CaseState, DeadLetterRecord
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.runs.replacing import with_candidate
from photo_pipeline.domain.rules.runs.reprocessing import rerun
from photo_pipeline.domain.values.status import TERMINAL, PhotoStatus, StageStatus
from photo_pipeline.errors import (
    DeadLetterClosedError,
    DeadLetterObsoleteError,
    MalformedMessageError,
    NotReplayableError,
)


@dataclass(frozen=True, slots=True)
class RunAgain:
    """Start another run of the failed *photo*, at the stage that failed."""

    photo: Photo
    change: Change


@dataclass(frozen=True, slots=True)
class SendAgain:
    """Publish the message that *photo* still waits for, as a first attempt."""

    photo: Photo
    message: WorkMessage


@dataclass(frozen=True, slots=True)
class NotifyAgain:
    """Publish *event* again, only to the subscriber that failed."""

    event: OutcomeEvent


@dataclass(frozen=True, slots=True)
class NotifyDeletion:
    """Publish ``photo.deleted`` again, rebuilt from *photo* because the message was cleared."""

    photo: Photo


type Replay = RunAgain | SendAgain | NotifyAgain | NotifyDeletion


def decide(
    record: DeadLetterRecord,
    photo: Photo | None,
    *,
    blocklist_label: str | None = None,
    at: datetime,
) -> Replay:
    """Return how to replay *record*; *photo* is None if it does not exist.

    *blocklist_label* names a matching blocklist entry, which blocks the photo in a new run. Raises
    DeadLetterClosedError, NotReplayableError or DeadLetterObsoleteError.
    """
    if record.state is not CaseState.OPEN:
        raise DeadLetterClosedError(f"the dead letter was already {record.state}")
    if photo is not None and is_of_deletion(record, photo):
        return NotifyDeletion(photo)
    if record.erased_at is not None:
        raise DeadLetterObsoleteError("the photo was deleted")
    if record.message.bytes > len(record.message.body):
        raise NotReplayableError("the message was too long to be stored completely")
    kind = WorkMessage if is_of_stage(record) else OutcomeEvent
    try:
        message = kind.decode(record.message.body)
    except MalformedMessageError as error:
        raise NotReplayableError(f"the message cannot be parsed: {error.message}") from error
    if isinstance(message, WorkMessage) and message.stage != record.stage:
        raise NotReplayableError(
            f"the message is for stage {message.stage!r}, not {record.stage!r}"
        )
    if photo is None:
        raise DeadLetterObsoleteError("the photo does not exist")
    if photo.status is PhotoStatus.DELETED:
        raise DeadLetterObsoleteError("the photo was deleted")
    if isinstance(message, OutcomeEvent):
        return NotifyAgain(message)
    # If the run processes a replacement file (the candidate), decide by the stages of that file.
    return _decide_for_stage(message, with_candidate(photo), blocklist_label, at)


def is_of_stage(record: DeadLetterRecord) -> bool:
    return "." not in record.stage  # a subscriber's dead letter has `processed_images.NAME` here


def is_of_run_before(record: DeadLetterRecord, run: int) -> bool:
    """Return whether the dead letter is a stage's message from a run before *run*."""
    if not is_of_stage(record):
        return False
    if record.erased_at is not None:  # the photo was in the trash, and the message is lost
        return run > 1
    try:
        return WorkMessage.decode(record.message.body).run < run
    except MalformedMessageError:
        return False


def is_of_deletion(record: DeadLetterRecord, photo: Photo) -> bool:
    """Return whether the dead letter is the event ``photo.deleted`` of *photo*."""
    may_be_deletion = photo.status is PhotoStatus.DELETED and not is_of_stage(record)
    return may_be_deletion and bool(re.match(deletion_message_ids(photo), record.message.id or ""))


def deletion_message_ids(tombstone: Photo) -> str:
    """Return a regular expression for the ids of the messages with the event ``photo.deleted``.

    The event's id is ``<photo id>:<revision>``. Retries and replays may append ``:`` and a suffix.
    """
    return f"^{re.escape(tombstone.id)}:{tombstone.deletion_revision}(:|$)"


def _decide_for_stage(
    message: WorkMessage, photo: Photo, blocklist_label: str | None, at: datetime
) -> Replay:
    slot = photo.stages.get(message.stage)
    if photo.run != message.run or slot is None:
        raise DeadLetterObsoleteError("the photo has started another run since")
    # A photo can also fail at a stage that is DONE, if sending it to the next stage failed.
    failed_here = photo.error is not None and photo.error.stage == message.stage
    if photo.status is PhotoStatus.FAILED and (slot.status is StageStatus.FAILED or failed_here):
        change = rerun(
            photo,
            preset=photo.preset,
            pipeline=photo.pipeline,
            from_stage=message.stage,
            blocklist_label=blocklist_label,
            at=at,
        )
        return RunAgain(photo, change)
    ended = (StageStatus.DONE, StageStatus.FAILED)
    if photo.status not in TERMINAL and slot.status not in ended:
        return SendAgain(photo, message.replayed())
    raise DeadLetterObsoleteError(f"the photo is {photo.status}, {message.stage} is {slot.status}")
