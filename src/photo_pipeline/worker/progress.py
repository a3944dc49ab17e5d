"""Keep track of a photo on its way through consecutive stages of one process."""

import time
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from photo_pipeline.domain import changes
from photo_pipeline.domain.changes import Change
from photo_pipeline.domain.messages import WorkMessage
from photo_pipeline.domain.photo import DETECT, Photo, utc_now
from photo_pipeline.domain.status import PhotoStatus, StageStatus
from photo_pipeline.domain.trace_context import Trace
from photo_pipeline.storage.blocklist import Blocklist, label_to_hold
from photo_pipeline.worker.result import Result
from photo_pipeline.worker.stage_runner import Results


@dataclass(frozen=True, slots=True)
class Detection:
    """The unrecorded end of detection: the change at *index*, which *done* made for *photo*."""

    index: int
    photo: Photo
    done: partial[Change]


@dataclass(slots=True, kw_only=True)
class Progress:
    """The progress of a photo, including changes that are not recorded yet.

    ``message`` belongs to the stage that the status document shows, ``current`` to the stage that
    the photo has reached. They differ only while a process takes it from one of its stages to the
    next: the ``changes`` between them are not recorded yet. With them come new files (``pictures``,
    by key), and files to delete afterwards (``replaced``, keys).

    ``began`` (monotonic) and ``result`` are those of the latest stage, for the metrics.
    ``redelivered``: an earlier consumer received the message and did not settle it.
    """

    message: WorkMessage
    trace: Trace
    redelivered: bool
    worker: str
    current: WorkMessage = field(init=False)
    began: float = field(init=False)
    result: Result = Result.REPEATED
    changes: list[Change] = field(default_factory=list)
    pictures: dict[str, bytes] = field(default_factory=dict)
    replaced: set[str] = field(default_factory=set)
    detection: Detection | None = None

    def __post_init__(self) -> None:
        self.current = self.message

    @property
    def pending_start(self) -> Sequence[Change]:
        """The start of the message's stage, unless it is recorded."""
        return [first for first in self.changes[:1] if first.stage_status is StageStatus.RUNNING]

    def stage_status(self, photo: Photo) -> StageStatus | None:
        """Return the status of the message's stage, or None if the message is obsolete.

        It is when the photo is on another run, was deleted, or does not go through this stage.
        """
        slot = photo.stages.get(self.message.stage)
        if slot is None or photo.run != self.message.run or photo.status is PhotoStatus.DELETED:
            return None
        return slot.status

    def start(self) -> None:
        """Start the current stage."""
        started = changes.stage_started(
            self.current.stage,
            attempt=self.current.attempt,
            redelivered=self.redelivered,
            worker=self.worker,
            at=utc_now(),
        )
        self.began = time.monotonic()
        self.changes.append(started)

    def finish(self, results: Results, *, stays: bool, blocklist_label: str | None = None) -> None:
        """End the current stage, and start the next one if the photo *stays* in this process.

        With a *blocklist_label*, detection holds the photo.
        """
        stage, photo, at = self.current.stage, results.photo, utc_now()
        self.pictures |= results.pictures
        self.replaced |= results.replaced
        following = self.current.forward()
        done = partial(
            changes.stage_done,
            stage,
            recipe=photo.stages[stage].recipe,
            renditions=photo.stages[stage].renditions,
            facts=photo.stages[stage].facts,
            next_stage=following.stage if following and not stays else None,
            moderation=photo.moderation,
            moves=photo.moves,
            blocklist_label=blocklist_label,
            first_run=photo.run == 1,
            attempt=self.current.attempt,
            worker=self.worker,
            at=at,
        )
        if stage == DETECT:
            self.detection = Detection(len(self.changes), photo, done)
        self.changes.append(done())
        if following is None:
            if not self.replaced:  # else the photo is done only once they are deleted
                self.changes.append(changes.photo_done(at=at, run=photo.run))
        elif stays:
            self.current = following
            self.start()

    async def adopt_decision(self, stored: Photo, blocklist: Blocklist) -> bool:
        """Base the verdict of detection on a decision that a moderator has made during the run.

        Return whether *stored* has such a decision, so that the changes can be recorded now.
        """
        detection = self.detection
        if detection is None or detection.photo.moderation == stored.moderation:
            return False
        decision = {"moderation": stored.moderation, "timeline": stored.timeline}
        photo = detection.photo.model_copy(update=decision)
        label = await label_to_hold(photo, blocklist)
        self.changes[detection.index] = detection.done(
            moderation=photo.moderation, blocklist_label=label
        )
        self.detection = replace(detection, photo=photo)
        return True

    def saved(self) -> set[str]:
        """Forget what is stored and recorded now; return the keys of the files to delete."""
        replaced, self.replaced = self.replaced, set()
        self.message, self.changes, self.pictures = self.current, [], {}
        self.detection = None
        return replaced
