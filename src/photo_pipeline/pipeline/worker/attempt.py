"""Keep track of a photo on its way through consecutive stages of one process."""

import time
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from photo_pipeline.domain.messages.bodies import WorkMessage
from photo_pipeline.domain.photo import DETECT, Photo, utc_now
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.values.status import PhotoStatus, StageStatus
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.pipeline.worker.detection import PendingDetection
from photo_pipeline.pipeline.worker.execution.stage_runner import Results
from photo_pipeline.pipeline.worker.result import AttemptResult


@dataclass(slots=True, kw_only=True)
class Attempt:
    """The progress of a photo, including changes that are not recorded yet.

    Each stage has its own work message. ``message`` names the stage that the status document shows.
    ``current`` runs ahead of it: it names the stage that the photo has reached in memory.
    Recording the ``changes`` makes them equal again.

    The new ``pictures``, by key, are stored before recording. The old files in ``obsolete_keys``
    are deleted after recording.
    """

    message: WorkMessage
    trace: Trace
    redelivered: bool  # an earlier consumer received the message and did not settle it
    worker: str
    detection: PendingDetection
    is_replacement: bool = False  # the run processes a candidate to replace the original
    owner: str | None = None  # known once the status document was read
    last_read: Photo | None = None  # the status document, as the store has last returned it
    current: WorkMessage = field(init=False)
    began: float = field(init=False)  # monotonic start of the latest stage, for the metrics
    result: AttemptResult = AttemptResult.REPEATED
    pictures: dict[str, bytes] = field(default_factory=dict)
    obsolete_keys: set[str] = field(default_factory=set)
    _changes: list[Change] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.current = self.message

    @property
    def changes(self) -> Sequence[Change]:
        return self.detection.with_verdicts(self._changes)

    @property
    def pending_start(self) -> Sequence[Change]:
        """The change that starts the message's stage; empty if that is already recorded."""
        pending = self.changes
        if pending and pending[0].stage_status is StageStatus.RUNNING:
            return [pending[0]]
        return []

    def stage_status(self, photo: Photo) -> StageStatus | None:
        """Return the status of the message's stage, or None if the message is obsolete."""
        state = photo.stages.get(self.message.stage)
        if state is None or photo.run != self.message.run or photo.status is PhotoStatus.DELETED:
            return None
        return state.status

    def start(self) -> None:
        started = changes.stage_started(
            self.current.stage,
            attempt=self.current.attempt,
            redelivered=self.redelivered,
            worker=self.worker,
            at=utc_now(),
        )
        self.began = time.monotonic()
        self._changes.append(started)

    async def finish(self, results: Results, *, stays: bool) -> None:
        """End the current stage, and start the next one if the photo *stays* in this process."""
        stage = self.current.stage
        photo = results.photo
        # A candidate's moderation verdict and search vector take effect only when it becomes the
        # original. Until then, the vector waits in the status document.
        blocklist_label = None
        if not self.is_replacement:
            blocklist_label = await self.detection.store_and_match(stage, results)
        at = utc_now()
        self.pictures |= results.pictures
        self.obsolete_keys |= results.replaced
        next_message = self.current.forward()

        # ``detection`` calls this function again to build the same change with a verdict.
        make_done_change = partial(
            changes.stage_done,
            stage,
            recipe=photo.stages[stage].recipe,
            renditions=photo.stages[stage].renditions,
            facts=photo.stages[stage].facts,
            next_stage=next_message.stage if next_message and not stays else None,
            moves=photo.shows_frames,
            first_run=photo.run == 1,
            picture_texts_version=photo.picture_texts_version,
            attempt=self.current.attempt,
            worker=self.worker,
            at=at,
        )
        done_change = make_done_change()
        if not self.is_replacement:
            self.detection.add_stage(stage, results, make_done_change, blocklist_label)
        elif stage == DETECT:
            done_change = replace(done_change, sets={**done_change.sets, "vector": results.vector})
        self._changes.append(done_change)

        if next_message is None:
            # The last stage ends the run. But the consumer does so if it must first delete old
            # files, swap a candidate in, or see whether the pictures have outdated texts.
            if not (self.obsolete_keys or self.is_replacement or photo.picture_texts_version):
                end = changes.photo_done(at=at, run=photo.run)
                self._changes.append(replace(end, expects=changes.same_picture_texts(photo)))
        elif stays:
            self.current = next_message
            self.start()

    async def adapt_to(self, stored: Photo) -> bool:
        """Adapt the changes to what others have *stored* meanwhile; return whether they differ."""
        ends_run = bool(self._changes) and self._changes[-1].photo_status is PhotoStatus.DONE
        if ends_run and stored.picture_texts_version:
            self._changes.pop()
            return True
        return await self.detection.judge_again(stored)

    def mark_saved(self) -> set[str]:
        """Forget the saved changes and pictures; return the keys of the files to delete."""
        keys_to_delete = self.obsolete_keys
        self.obsolete_keys = set()
        self.message = self.current
        self._changes = []
        self.pictures = {}
        self.detection.clear()
        return keys_to_delete
