"""A job: one action on many photos, in the background.

A job has a fixed list of photos. Each photo is waiting, active, done, failed or skipped. The
methods return the complete next state of the job, which the store saves atomically, so that the
counts always add up.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Annotated, Any, Final, Self

from pydantic import BaseModel, Field

from photo_pipeline.domain.values.actor import Actor
from photo_pipeline.domain.values.claims import Claim, Claims, JobRef
from photo_pipeline.errors import JobEndedError
from photo_pipeline.runtime.omitted_fields import is_empty, is_none

FAILED_IN_A_ROW: Final = 20
SAMPLE_SIZE: Final = 200
FAILED_IN_A_SAMPLE: Final = 10
"""A job stops after 20 consecutive failures, or 10 in a sample of 200, because its preset is
probably wrong. Otherwise each of a million photos would become a dead letter."""

BAN: Final = "ban"
"""Stands in ``kept_by`` for the photos that stay private because their owner is banned."""

MEASURE_INTERVAL_S: Final = 10.0
SPEED_WINDOW_S: Final = 120.0


class JobAction(StrEnum):
    """What a job does with each photo."""

    REPROCESS = "reprocess"
    DELETE = "delete"
    ARCHIVE = "archive"  #: copy what the archive lacks
    READ_METADATA = "read_metadata"  #: fill the fields that come from the original's metadata
    RESTORE = "restore"  #: take out of the trash
    EMPTY_TRASH = "empty_trash"  #: end the time in the trash, and remove the files
    HIDE = "hide"  #: make private
    UNHIDE = "unhide"  #: no longer private
    ERASE = "erase"  #: delete, and leave only the id
    REJECT_COPIES = "reject_copies"  #: reject the copies of a photo, and report similar photos


_NEVER_STOPPED: Final = (
    JobAction.ERASE,
    JobAction.RESTORE,
    JobAction.EMPTY_TRASH,
    JobAction.REJECT_COPIES,
    JobAction.HIDE,
)
"""Failures never stop these actions, because one failure says nothing about other photos. For
example, a restore fails if that photo's owner has a full quota."""

OPPOSITES: Final = {
    JobAction.UNHIDE: JobAction.HIDE,
    JobAction.RESTORE: JobAction.DELETE,
    JobAction.EMPTY_TRASH: JobAction.RESTORE,
}
"""The action whose effect a job overrides."""


class JobState(StrEnum):
    """The state of a job."""

    RUNNING = "running"
    PAUSED = "paused"
    STOPPED = "stopped"
    DONE = "done"


class Result(StrEnum):
    """The result of a job for one photo."""

    DONE = "done"
    FAILED = "failed"
    SKIPPED = "skipped"  #: there was nothing to do, because it was deleted for example


@dataclass(frozen=True, slots=True)
class PhotoResult:
    """The result for one photo of a job, with the *error* if it failed."""

    result: Result
    error: str | None = None
    preserved: bool = False  # the photo keeps its files until its preservation ends
    kept_by: tuple[str, ...] = ()  # why the photo is skipped: BAN, or each ``Claim.party``


class Rejection(BaseModel, frozen=True):
    """A decision that a job extends to copies. The owner may erase the photo meanwhile."""

    photo_id: str
    sha256: str
    hash: str | None  # the perceptual hash
    by: str
    reason: str | None
    statement: str | None


class ActivePhoto(BaseModel, frozen=True):
    """A photo that the job has started on, and its run at that time."""

    id: str
    run: int
    in_trash: bool = False  # when the job was created


class StoredJob(BaseModel, frozen=True, extra="ignore", populate_by_name=True):
    """The state of a job."""

    id: Annotated[int, Field(alias="_id")]
    revision: int = 1
    action: JobAction
    photos: Mapping[str, Any]  # the search terms; a list of `ids` is cut to the first few
    # The words that the terms ask for, although their dash may be meant to exclude them.
    ambiguous_words: tuple[str, ...] = Field(default=(), exclude_if=is_empty)
    owner_hash: str | None = None  # identifies the owner that the job erases
    by_owner: bool = False  # the owner has asked for this erasure of one photo
    to: str | None = None  # the preset to reprocess with
    from_stage: str | None = None
    trash_s: float = 0  # how long the photos that the job deletes can be restored
    terms_hash: str | None = None  # equal for a job and its repetitions
    repeats: JobRef | None = None  # the first job with the same action and hash
    # With one of these terms, `restore` or `unhide` undoes that job.
    deleted_by_job: int | None = Field(default=None, exclude_if=is_none)
    hidden_by_job: int | None = Field(default=None, exclude_if=is_none)
    undone_claim: Claim | None = None  # the claim of that job, if no further term limits the undo
    waits_for: int | None = None  # see ``reconcile/jobs/order.py``
    # `recover` has paused the job, so even its active photos wait until the operator resumes it.
    from_backup: bool = False
    # The job drops its rejection when it ends, because erasing the photo does not clear this copy.
    rejection: Rejection | None = None
    state: JobState = JobState.RUNNING
    total: int
    done: int = 0
    failed: int = 0
    skipped: int = 0
    preserved: int = 0  # part of `skipped`
    kept: int = 0  # part of `skipped`
    kept_by: Mapping[str, int] = {}  # a photo counts for each of its parties
    # The list ends with the photos that were in the trash. They are part of `total`, and then of
    # `skipped` whatever their result, but the API shows them apart.
    in_trash: int = 0
    ended_in_trash: int = 0
    purges_owed: int = 0  # an erasure is not done while purges are pending
    # An erasure is not done until pgvector has all changes that were made before this time.
    search_owed_since: datetime | None = None
    active: tuple[ActivePhoto, ...] = ()
    created_at: datetime
    begins_at: datetime | None = None
    waiting: bool = False  # the job does nothing until the store starts it, at `begins_at`
    finished_at: datetime | None = None
    by: str | None = None
    key_id: str | None = None
    reason: str | None = None
    last_error: str | None = None
    failed_in_a_row: int = 0
    sampled: int = 0  # photos in the current sample, up to SAMPLE_SIZE
    sample_failed: int = 0
    speed: float | None = None  # photos per second, to estimate the end
    measured_at: datetime
    measured: int = 0  # the value of `ended` at `measured_at`

    @property
    def actor(self) -> Actor:
        return Actor(name=self.by, key_id=self.key_id, by_owner=self.by_owner, job=self.id)

    @property
    def ref(self) -> JobRef:
        return JobRef(id=self.id, created_at=self.created_at)

    @property
    def claim(self) -> Claim:
        """The claim that a job that hides or deletes leaves on each photo."""
        return Claim(at=self.created_at, job=self.ref, repeats=self.repeats)

    def withdraw(self, claims: Claims, at: datetime) -> Claims:
        """Return the *claims* that remain after a job that unhides or restores."""
        is_restore = self.action is JobAction.RESTORE
        undone_job = self.deleted_by_job if is_restore else self.hidden_by_job
        if undone_job is None:
            return claims.without_earlier(self.created_at, at)
        return claims.without_job(undone_job, self.created_at, at, intended=self.undone_claim)

    def must_follow(self, other: StoredJob) -> bool:
        """Return whether this job must wait while the job *other* is at work.

        No job overtakes an earlier opposite one, but ``hide`` and ``delete`` are too urgent to
        wait.
        """
        return other.id < self.id and other.action is OPPOSITES.get(self.action)

    def stops(self, other: StoredJob) -> bool:
        """Return whether this undo must stop the unfinished job *other*.

        It waits for a running repetition instead, which may have further photos of its own.
        """
        undone = self.undone_claim
        if undone is None or other.id > self.id:
            return False
        is_idle_repetition = undone.is_repeated_by(other.claim) and not other.is_running
        return other.ref == undone.job or is_idle_repetition

    @property
    def ended(self) -> int:
        return self.done + self.failed + self.skipped

    @property
    def left(self) -> int:
        return self.total - self.ended

    @property
    def begun(self) -> int:
        """The number of photos started so far: the index of the next one in the list."""
        return self.ended + len(self.active)

    @property
    def waits_for_copies(self) -> bool:
        """Whether a cache or the search index may still have something that the job has erased."""
        return self.purges_owed > 0 or self.search_owed_since is not None

    @property
    def is_running(self) -> bool:
        """Whether the job has not ended, and is neither paused nor delayed."""
        return self.state is JobState.RUNNING and not self.waiting

    @property
    def needs_work(self) -> bool:
        """Whether the job needs work now. A paused job still finishes its active photos."""
        if self.from_backup and self.state is not JobState.RUNNING:
            return False
        return self.is_running or bool(self.active)

    def ends_at(self, now: datetime) -> datetime | None:
        if self.state is not JobState.RUNNING or not self.speed or self.waits_for_copies:
            return None
        try:
            return now + timedelta(seconds=self.left / self.speed)
        except OverflowError:  # the speed of a stalled job decays until the end is beyond year 9999
            return None

    def changed(self, **changes: Any) -> Self:
        return self.model_copy(update=changes)

    def end_waiting(self, at: datetime) -> Self:
        return self.changed(waiting=False, measured_at=at)

    def begin(self, photos: tuple[ActivePhoto, ...]) -> Self:
        return self.changed(active=(*self.active, *photos))

    def end(self, ended: Mapping[str, PhotoResult], at: datetime) -> Self:
        """Count the *ended* photos. Photos that are no longer active were counted before.

        The job is done after the last photo and purge, and stops after many failures.
        """
        photos = [photo for photo in self.active if photo.id in ended]
        results = [ended[photo.id] for photo in photos if not photo.in_trash]
        in_trash = len(photos) - len(results)
        counts = Counter(each.result for each in results)
        kept_by = Counter(party for each in results for party in each.kept_by)
        errors = [ended[photo.id].error for photo in photos if ended[photo.id].error]
        job = self.changed(
            active=tuple(photo for photo in self.active if photo.id not in ended),
            last_error=errors[-1] if errors else self.last_error,
            done=self.done + counts[Result.DONE],
            failed=self.failed + counts[Result.FAILED],
            skipped=self.skipped + counts[Result.SKIPPED] + in_trash,
            ended_in_trash=self.ended_in_trash + in_trash,
            preserved=self.preserved + sum(each.preserved for each in results),
            kept=self.kept + sum(bool(each.kept_by) for each in results),
            kept_by=dict(Counter(self.kept_by) + kept_by),
        )
        is_finished = not job.left and not job.waits_for_copies
        if is_finished and job.state in (JobState.RUNNING, JobState.PAUSED):
            return job.changed(state=JobState.DONE, waiting=False, rejection=None, finished_at=at)
        for each in results:
            job = job.track_failures(each, at)
        return job

    def track_failures(self, ended: PhotoResult, at: datetime) -> Self:
        """Update the failure counters with *ended*, and stop the job if one reaches its limit."""
        if ended.result is Result.SKIPPED or self.state is not JobState.RUNNING:
            return self
        if self.action in _NEVER_STOPPED:
            return self
        is_failure = ended.result is Result.FAILED
        streak = self.failed_in_a_row + 1 if is_failure else 0
        sample_size = self.sampled + 1
        failures_in_sample = self.sample_failed + int(is_failure)
        stop_reason = None
        if streak >= FAILED_IN_A_ROW:
            stop_reason = f"{streak} photos failed in a row, the last with: {ended.error}"
        elif sample_size == SAMPLE_SIZE:
            if failures_in_sample >= FAILED_IN_A_SAMPLE:
                stop_reason = f"{failures_in_sample} of {SAMPLE_SIZE} photos failed"
            sample_size = failures_in_sample = 0
        job = self.changed(
            failed_in_a_row=streak, sampled=sample_size, sample_failed=failures_in_sample
        )
        if stop_reason is None:
            return job
        return job.changed(state=JobState.STOPPED, finished_at=at, reason=stop_reason)

    def measure(self, at: datetime) -> Self:
        """Update the speed, an exponential moving average, at most every MEASURE_INTERVAL_S."""
        seconds = (at - self.measured_at).total_seconds()
        if self.state is not JobState.RUNNING or seconds < MEASURE_INTERVAL_S:
            return self
        speed = (self.ended - self.measured) / seconds
        if self.speed is not None:
            weight = min(1, seconds / SPEED_WINDOW_S)
            speed = self.speed + weight * (speed - self.speed)
        return self.changed(speed=speed, measured_at=at, measured=self.ended)

    def change_state(self, state: JobState, at: datetime) -> Self:
        """Pause, resume or permanently stop the job.

        A job that has stopped by itself can be resumed too. Raises JobEndedError if it has ended.
        """
        if state is self.state:
            return self
        stopped_by_itself = self.reason is not None
        resumes = state is JobState.RUNNING and stopped_by_itself
        if self.finished_at is not None and not resumes:
            raise JobEndedError(f"job {self.id} is {self.state}")
        return self.changed(
            state=state,
            waiting=self.waiting and state is not JobState.STOPPED,
            finished_at=at if state is JobState.STOPPED else None,
            rejection=None if state is JobState.STOPPED else self.rejection,
            from_backup=self.from_backup and state is not JobState.RUNNING,
            waits_for=None,
            reason=None,
            failed_in_a_row=0,
            sampled=0,
            sample_failed=0,
            measured_at=at,
            measured=self.ended,
        )
