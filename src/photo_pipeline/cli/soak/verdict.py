"""Decide whether a soak test has passed; no I/O."""

from collections.abc import Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import asdict, dataclass
from typing import Any

from photo_pipeline.cli.soak.stored_files import ENDED, FileDifferences
from photo_pipeline.domain.messages.bodies import outcome_of_run
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.runs.job import StoredJob
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.runtime.text.plurals import counted


@dataclass(frozen=True, slots=True, kw_only=True)
class Evidence:
    """Everything that is stored after the test.

    ``planned`` is the number of photos to upload. ``accepted`` maps the ids of photos whose upload
    got a 202 response to the SHA-256 of the file. ``events`` has the number of deliveries per
    photo and event id. ``messages`` has the number of messages left in each queue. ``jobs`` are the
    reprocessing jobs.
    """

    planned: int
    accepted: Mapping[str, str]
    photos: Mapping[str, Photo]
    events: Mapping[str, Mapping[str, int]]
    malformed: int
    files: FileDifferences
    pending_outbox: AbstractSet[str]
    messages: Mapping[str, int]
    jobs: Sequence[StoredJob] = ()


@dataclass(frozen=True, slots=True)
class Stuck:
    """A photo without an outcome, and where it stopped."""

    id: str
    status: str
    stage: str | None
    where: str


@dataclass(frozen=True, slots=True, kw_only=True)
class SoakResult:
    """The counts of a soak test and every difference found. The field names are the JSON keys.

    ``terminal`` counts the accepted photos that have ended.
    """

    photos: int
    accepted: int
    accepted_without_answer: int
    terminal: int
    lost: Mapping[str, Sequence[str]]
    stuck: Sequence[Stuck]
    duplicate_outcomes: Mapping[str, Sequence[str]]
    failed: Mapping[str, str]
    unnamed_files: Sequence[str]  # files that no status document refers to
    messages_left: Mapping[str, int]
    malformed_outcomes: int
    redelivered_outcomes: int
    originals_of_cut_uploads: int  # left by uploads that were interrupted
    temporary_files: int
    repeated_runs: int = 0  # runs after the first, according to the status documents
    runs_of_jobs: int = 0  # the same number, according to the reprocessing jobs

    @property
    def proven(self) -> bool:
        """Whether the test has passed."""
        all_ended = self.accepted == self.photos == self.terminal
        if not all_ended or self.lost or self.stuck or self.duplicate_outcomes:
            return False
        return not any(self._other_differences())

    @property
    def line(self) -> str:
        equals = "=" if self.accepted == self.terminal else "!="
        counts = (
            f"{self.accepted} in {equals} {self.terminal} terminal",
            f"{len(self.lost)} lost",
            f"{len(self.stuck)} stuck",
            f"{len(self.duplicate_outcomes)} duplicate outcomes",
        )
        return ", ".join([*counts, *self._other_differences()])

    def _other_differences(self) -> Iterator[str]:
        if self.accepted != self.photos:
            yield f"{self.photos - self.accepted} of {self.photos} never accepted"
        if self.failed:
            yield f"{len(self.failed)} failed"
        if self.unnamed_files:
            yield f"{counted(len(self.unnamed_files), 'file')} that no document names"
        if self.messages_left:
            yield f"{sum(self.messages_left.values())} messages left"
        if self.repeated_runs != self.runs_of_jobs:
            yield f"jobs have counted {self.runs_of_jobs} runs instead of {self.repeated_runs}"
        if self.malformed_outcomes:
            yield f"{self.malformed_outcomes} outcomes that do not parse"

    def details(self) -> Iterator[str]:
        for photo_id, reasons in self.lost.items():
            yield f"lost       {photo_id}  {'; '.join(reasons)}"
        for stuck in self.stuck:
            yield f"stuck      {stuck.id}  {stuck.status} at {stuck.stage}: {stuck.where}"
        for photo_id, events in self.duplicate_outcomes.items():
            yield f"duplicate  {photo_id}  {', '.join(events)}"
        for photo_id, reason in self.failed.items():
            yield f"failed     {photo_id}  {reason}"
        for key in self.unnamed_files:
            yield f"file       {key} is in no status document"
        for queue, messages in self.messages_left.items():
            yield f"queue      {queue} still has {messages} messages"

    def as_json(self) -> dict[str, Any]:
        return {"proof": self.line, "proven": self.proven, **asdict(self)}


def judge(evidence: Evidence) -> SoakResult:
    photos = evidence.photos
    accepted = evidence.accepted
    events = evidence.events
    ended = {id_: photo for id_, photo in photos.items() if photo.status in ENDED}
    losses = {id_: list(_losses(id_, evidence)) for id_ in sorted({*accepted, *photos})}

    duplicate_outcomes = {}
    redelivered_outcomes = 0
    for photo_id, deliveries_by_event in events.items():
        distinct_events = len(deliveries_by_event)
        expected_events = photos[photo_id].run if photo_id in photos else 1  # one for each run
        if distinct_events > expected_events:
            duplicate_outcomes[photo_id] = sorted(deliveries_by_event)
        redelivered_outcomes += sum(deliveries_by_event.values()) - distinct_events

    return SoakResult(
        photos=evidence.planned,
        accepted=len(accepted),
        accepted_without_answer=len(photos.keys() - accepted.keys()),
        terminal=len(ended.keys() & accepted.keys()),
        lost={id_: reasons for id_, reasons in losses.items() if reasons},
        stuck=[_stuck(photo, evidence) for id_, photo in photos.items() if id_ not in ended],
        duplicate_outcomes=duplicate_outcomes,
        failed={
            id_: f"{photo.error.code}: {photo.error.message}" if photo.error else "without a reason"
            for id_, photo in ended.items()
            if photo.status is PhotoStatus.FAILED
        },
        unnamed_files=evidence.files.unreferenced,
        messages_left={queue: count for queue, count in evidence.messages.items() if count},
        malformed_outcomes=evidence.malformed,
        redelivered_outcomes=redelivered_outcomes,
        originals_of_cut_uploads=len(evidence.files.interrupted),
        temporary_files=evidence.files.temporary,
        repeated_runs=sum(photo.run - 1 for photo in photos.values()),
        runs_of_jobs=sum(job.done for job in evidence.jobs),
    )


def _losses(photo_id: str, evidence: Evidence) -> Iterator[str]:
    photo = evidence.photos.get(photo_id)
    if photo is None:
        yield "accepted, but without a status document"
        return
    yield from evidence.files.damaged.get(photo_id, ())
    if photo.status in ENDED:
        for run in range(1, photo.run + 1):
            event = outcome_of_run(photo, run)
            if event is None or event.event_id not in evidence.events.get(photo_id, {}):
                yield f"{photo.status}, but without the outcome event of run {run}"
    if photo.status is PhotoStatus.DONE and not list(photo.renditions):
        yield "done, but without renditions"


def _stuck(photo: Photo, evidence: Evidence) -> Stuck:
    if photo.id in evidence.pending_outbox:
        where = "first message still in the outbox"
    elif any(evidence.messages.values()):
        where = ", ".join(f"{n} left in {queue}" for queue, n in evidence.messages.items() if n)
    else:
        where = "in no queue"
    if (position := photo.position) is not None:
        where = f"{position.status} since {position.since:%H:%M:%S}, {where}"
    return Stuck(photo.id, photo.status.value, position.stage if position else None, where)
