"""The state machine of photos and of their stages, defined only here."""

from collections.abc import Mapping
from enum import StrEnum
from typing import Final


class PhotoStatus(StrEnum):
    """The status of a photo."""

    QUEUED = "queued"  #: accepted; no stage has started
    PROCESSING = "processing"  #: at least one stage has started
    DONE = "done"  #: every stage is done
    FAILED = "failed"  #: a stage has failed permanently
    DELETED = "deleted"  #: only a tombstone is left


class StageStatus(StrEnum):
    """The status of one stage of a photo."""

    PENDING = "pending"  #: not started
    RUNNING = "running"  #: a worker processes it
    RETRYING = "retrying"  #: failed; waits for its next attempt
    DONE = "done"  #: finished
    FAILED = "failed"  #: failed permanently


class ReplacementStatus(StrEnum):
    """The status of a request to replace a photo's original."""

    PENDING = "pending"  #: the new file is being processed
    DONE = "done"  #: the photo has the new file
    FAILED = "failed"  #: the run has failed; the photo is unchanged
    REFUSED = "refused"  #: the file was not accepted; the photo is unchanged


class ReportKind(StrEnum):
    """Who asks a moderator to look at a photo."""

    REPORT = "report"  #: somebody objects to the photo
    APPEAL = "appeal"  #: its owner disputes that it was rejected or blocked


class EventType(StrEnum):
    """What happened to a photo."""

    PHOTO_QUEUED = "photo.queued"  #: The photo was accepted, or another run was requested.
    STAGE_STARTED = "stage.started"  #: A worker started an attempt.
    STAGE_DONE = "stage.done"  #: A stage finished.
    STAGE_RETRYING = "stage.retrying"  #: An attempt failed, and another one will follow.
    STAGE_FAILED = "stage.failed"  #: A stage failed permanently.
    PHOTO_DONE = "photo.done"  #: All stages are done.
    PHOTO_FAILED = "photo.failed"  #: The photo failed; `error` says why.
    PHOTO_DELETED = "photo.deleted"  #: The photo was deleted.
    PHOTO_RESTORED = "photo.restored"  #: The photo was restored from the trash.
    PHOTO_REPORTED = "photo.reported"  #: A report or an appeal has opened a review.
    PHOTO_APPROVED = "photo.approved"  #: A moderator approved the photo.
    PHOTO_REJECTED = "photo.rejected"  #: A moderator rejected the photo.
    PHOTO_UNDECIDED = "photo.undecided"  #: An undo has left the photo without a decision.
    PHOTO_DISMISSED = "photo.dismissed"  #: A moderator closed the reports without a decision.
    PHOTO_EDITED = "photo.edited"  #: A text, the folder, `metadata` or the owner changed.
    PHOTO_HIDDEN = "photo.hidden"  #: `private` became true.
    PHOTO_UNHIDDEN = "photo.unhidden"  #: `private` became false.


# A redelivered message restarts a running stage, and a parallel attempt may finish a retrying one.
_AFTER_START: Final = frozenset(
    {StageStatus.RUNNING, StageStatus.RETRYING, StageStatus.DONE, StageStatus.FAILED}
)

STAGE_TRANSITIONS: Final[Mapping[StageStatus, frozenset[StageStatus]]] = {
    StageStatus.PENDING: frozenset({StageStatus.RUNNING}),
    StageStatus.RUNNING: _AFTER_START,
    StageStatus.RETRYING: _AFTER_START,
    StageStatus.DONE: frozenset(),
    StageStatus.FAILED: frozenset(),
}

PHOTO_TRANSITIONS: Final[Mapping[PhotoStatus, frozenset[PhotoStatus]]] = {
    PhotoStatus.QUEUED: frozenset({PhotoStatus.PROCESSING, PhotoStatus.DELETED}),
    PhotoStatus.PROCESSING: frozenset(
        {PhotoStatus.PROCESSING, PhotoStatus.DONE, PhotoStatus.FAILED, PhotoStatus.DELETED}
    ),
    # Reprocessing queues the photo again.
    PhotoStatus.DONE: frozenset({PhotoStatus.QUEUED, PhotoStatus.DELETED}),
    PhotoStatus.FAILED: frozenset({PhotoStatus.QUEUED, PhotoStatus.DELETED}),
    # Only ``photo.restored`` leads back, to the status that the photo had.
    PhotoStatus.DELETED: frozenset(),
}

UNFINISHED: Final = (PhotoStatus.QUEUED, PhotoStatus.PROCESSING)
"""The statuses of photos whose run has not ended."""

NOT_DELETED: Final = tuple(status for status in PhotoStatus if status is not PhotoStatus.DELETED)

TERMINAL: Final = frozenset({PhotoStatus.DONE, PhotoStatus.FAILED, PhotoStatus.DELETED})
"""A photo in one of these statuses changes only on request, so its status stream ends."""

VERDICT_EVENTS: Final = frozenset(
    {EventType.PHOTO_APPROVED, EventType.PHOTO_REJECTED, EventType.PHOTO_UNDECIDED}
)
"""Decisions of moderators, about photos in any status."""

REPORT_EVENTS: Final = frozenset({EventType.PHOTO_REPORTED, EventType.PHOTO_DISMISSED})
"""Events that open and close reports. End users must not learn of them."""

REVIEW_EVENTS: Final = VERDICT_EVENTS | REPORT_EVENTS

OUTBOX_EVENTS: Final = REVIEW_EVENTS | {EventType.PHOTO_RESTORED}
"""Events for subscribers that may occur during a run, and wait in the photo's outbox."""

EDIT_EVENTS: Final = frozenset(
    {EventType.PHOTO_EDITED, EventType.PHOTO_HIDDEN, EventType.PHOTO_UNHIDDEN}
)
"""These wait in the outbox too. Timelines and status streams have ``photo.edited`` for all of them,
and for changes that subscribers do not get, so an entry names its event in ``published_as``."""

WITHOUT_STATUS: Final = REVIEW_EVENTS | {EventType.PHOTO_EDITED}
"""Events that leave the status of the photo as it is."""

TERMINAL_EVENTS: Final = VERDICT_EVENTS | {
    EventType.PHOTO_DONE,
    EventType.PHOTO_FAILED,
    EventType.PHOTO_DELETED,
}
"""Events that end a run, and the decisions of moderators."""


def sources[Status: (PhotoStatus, StageStatus)](
    transitions: Mapping[Status, frozenset[Status]], target: Status
) -> tuple[Status, ...]:
    """Return the statuses that may change to *target*."""
    return tuple(source for source, targets in transitions.items() if target in targets)
