"""Messages in RabbitMQ: JSON that refers to pictures and never contains them."""

from collections.abc import Iterator, Sequence
from copy import replace
from datetime import datetime
from typing import Annotated, Any, Final, Literal, Self, override

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from photo_pipeline.domain.photo import Photo, StageError, TimelineEntry
from photo_pipeline.domain.rules.reports import closed_reports
from photo_pipeline.domain.rules.runs.replacing import with_candidate
from photo_pipeline.domain.values.owners import OWNER_MEANS
from photo_pipeline.domain.values.status import TERMINAL_EVENTS, EventType, StageStatus
from photo_pipeline.domain.values.tolerant_model import TolerantModel
from photo_pipeline.domain.views import document
from photo_pipeline.domain.views.document import JobId, StatusDocument, status_document
from photo_pipeline.domain.views.reports import ReportDocument, report_documents
from photo_pipeline.errors import MalformedMessageError
from photo_pipeline.runtime.omitted_fields import is_none
from photo_pipeline.runtime.text.validation import describe_errors
from photo_pipeline.runtime.urls.public_url import UNKNOWN, PublicUrl

_MAX_LENGTH: Final = 100  # limits names and the list of stages; an id has 36 characters
OUTCOMES: Final = frozenset({EventType.PHOTO_DONE, EventType.PHOTO_FAILED})
# A deletion increments the run too, so that workers recognize late messages as outdated.
_RUN_STARTS: Final = frozenset({EventType.PHOTO_QUEUED, EventType.PHOTO_DELETED})

_Name = Annotated[str, Field(min_length=1, max_length=_MAX_LENGTH)]


class Message(TolerantModel, frozen=True):
    """The base class of all messages."""

    # Ignoring unknown fields lets older consumers read messages of newer publishers.
    model_config = ConfigDict(extra="ignore")

    def encode(self) -> bytes:
        """Return the message as UTF-8 JSON."""
        return self.model_dump_json().encode()

    @classmethod
    def decode(cls, body: bytes) -> Self:
        """Parse *body*, or raise MalformedMessageError that lists the first errors."""
        try:
            return cls.model_validate_json(body)
        except ValidationError as error:
            raise MalformedMessageError(f"{cls.__name__}: {describe_errors(error, cls)}") from error


class WorkMessage(Message, frozen=True):
    """One photo to process in one stage, with its routing slip: the ``remaining`` stages.

    ``attempt`` counts from 1. It is part of the message, because RabbitMQ's own counters differ
    between versions. ``crashes`` counts the child processes that crashed on this photo in this
    stage. ``replays`` counts replays from the dead letters, so that each failure gets a record.
    """

    v: Literal[1] = 1
    photo_id: _Name
    run: int = Field(ge=1)
    stage: _Name
    remaining: tuple[_Name, ...] = Field(max_length=_MAX_LENGTH)
    attempt: int = Field(default=1, ge=1)
    crashes: int = Field(default=0, ge=0)
    replays: int = Field(default=0, ge=0)
    original: str
    preset: str

    def forward(self) -> WorkMessage | None:
        """Return the message for the next stage, or None after the last."""
        if not self.remaining:
            return None
        stage, *remaining = self.remaining
        return replace(
            self, stage=stage, remaining=tuple(remaining), attempt=1, crashes=0, replays=0
        )

    def again(self, *, attempt: int, crashes: int) -> WorkMessage:
        """Return the message for the next attempt of the same stage."""
        return replace(self, attempt=attempt, crashes=crashes)

    def replayed(self) -> WorkMessage:
        """Return the message for the first attempt after a replay from the dead letters."""
        return replace(self, attempt=1, crashes=0, replays=self.replays + 1)


def first_message(photo: Photo) -> WorkMessage:
    """Return the message that starts the run of *photo*, at its first stage that is not done.

    If all stages are done, the message goes to the last stage, which only publishes the outcome.
    """
    photo = with_candidate(photo)  # during a replacement, the run processes the new file
    to_do = [name for name in photo.pipeline if photo.stages[name].status is not StageStatus.DONE]
    stage, *remaining = to_do or photo.pipeline[-1:]
    return WorkMessage(
        photo_id=photo.id,
        run=photo.run,
        stage=stage,
        remaining=tuple(remaining),
        original=photo.original,
        preset=photo.preset.name,
    )


class TrialMessage(Message, frozen=True):
    """A request for a dry run: would *stage* succeed now with a photo that it failed on?

    A worker runs the stage, stores nothing and responds. Responses after ``answer_before`` are
    ignored.
    """

    v: Literal[1] = 1
    photo_id: _Name
    stage: _Name
    answer_before: datetime


class TrialError(BaseModel, frozen=True):
    """Why the dry run failed; an equal ``fingerprint`` means the same error as before."""

    code: str
    message: str
    type: str
    fingerprint: str


class TrialAnswer(Message, frozen=True):
    """The result of a dry run, successful without an ``error``; it took ``work_ms``."""

    photo_id: str
    stage: str
    worker: str
    version: str
    work_ms: int
    error: TrialError | None


class SizeMessage(Message, frozen=True):
    """A request for an on-demand size of a photo."""

    v: Literal[1] = 1
    photo_id: _Name
    size: _Name
    format: _Name
    framing_version: int = Field(
        default=0, description="The version of the cropping under whose key the API expects a crop."
    )


class StatusEvent(Message, frozen=True):
    """One change of a photo, as in its timeline; also the message of status streams."""

    type: EventType
    photo_id: str = Field(description="The photo's id.")
    revision: int
    at: datetime
    stage: str | None = None
    attempt: int | None = None
    worker: str | None = None
    error: StageError | None = None
    by: str | None = None
    key_id: str | None = None
    by_owner: bool | None = None
    job: JobId | None = None
    reason: str | None = None
    statement: str | None = None
    owner: str | None = Field(default=None, description="The photo's current owner, if it has one.")

    @override
    def encode(self) -> bytes:
        """Return the event as UTF-8 JSON, without the fields that do not apply."""
        return self.model_dump_json(exclude_none=True).encode()

    @property
    def ends_photo(self) -> bool:
        """Whether the change ends a run, or is a moderator's decision."""
        return self.type in TERMINAL_EVENTS


class StatusHint(StatusEvent, frozen=True):
    """The latest change, with ``earlier`` changes, which may belong to other photos."""

    tolerant = False  # the API cannot know whether end users may see a new type of event

    earlier: tuple[StatusEvent, ...] | None = None

    @property
    def events(self) -> tuple[StatusEvent, ...]:
        """All changes in this hint, oldest first."""
        last = StatusEvent(**vars(self))  # ignores ``earlier``
        return (*(self.earlier or ()), last)


def status_hint(events: Sequence[StatusEvent]) -> StatusHint:
    """Return one hint for several changes, given oldest first."""
    *earlier, last = events
    return StatusHint(**vars(last), earlier=tuple(earlier) or None)


def status_event(
    photo_id: str, revision: int, entry: TimelineEntry, owner: str | None = None
) -> StatusEvent:
    return StatusEvent(photo_id=photo_id, revision=revision, owner=owner, **vars(entry))


def status_events(photo: Photo, since: int = 0) -> list[StatusEvent]:
    """Return the changes after revision *since*, oldest first."""
    return [
        status_event(photo.id, revision, entry, photo.owner)
        for revision, entry in enumerate(photo.timeline, start=1)
        if revision > since
    ]


def latest_event(photo: Photo) -> StatusEvent:
    return status_event(photo.id, photo.revision, photo.timeline[-1], photo.owner)


class OutcomeEvent(Message, frozen=True):
    """A photo is done, has failed, or was edited, reported, reviewed, hidden, deleted or restored.

    The event is published on ``processed_images``. It may be delivered more than once; subscribers
    drop repeats by ``event_id``.
    """

    v: Literal[1] = Field(default=1, description="The version of the message format.")
    event_id: str = Field(
        description="`<photo id>:<revision>`. It is the same in every delivery of the event. After "
        "the recovery of a database backup, revisions may repeat, so the ids get a third part."
    )
    type: EventType
    photo_id: str = Field(description="The photo's id.")
    revision: int
    at: datetime
    owner: str | None = Field(default=None, description=OWNER_MEANS)
    by: str | None = Field(default=None, exclude_if=is_none, description=document.BY_MEANS)
    key_id: str | None = Field(default=None, exclude_if=is_none, description=document.KEY_ID_MEANS)
    by_owner: bool | None = Field(
        default=None, exclude_if=is_none, description=document.BY_OWNER_MEANS
    )
    job: JobId | None = Field(default=None, exclude_if=is_none, description=document.JOB_MEANS)
    reports: list[ReportDocument] | None = Field(
        default=None,
        exclude_if=is_none,
        description="For `photo.reported`, the new report. For a decision or a dismissal, the "
        "reports that it has closed, as far as they were listed. Missing if there are none.",
    )
    report_count: int | None = Field(
        default=None, exclude_if=is_none, description="How many reports the moderator has closed."
    )
    photo: StatusDocument = Field(description="The photo's status document.")


def outcome_of_run(photo: Photo, run: int, public_url: PublicUrl = UNKNOWN) -> OutcomeEvent | None:
    """Return the outcome of *run*, or None if the run has not ended with one.

    The event contains the current status document, even if a later run has begun or the photo was
    deleted.
    """
    run_of_entry = 0
    for revision, entry in enumerate(photo.timeline, start=1):
        if entry.type in _RUN_STARTS:
            run_of_entry += 1
        if run_of_entry == run and entry.type in OUTCOMES:
            return _outcome(photo, status_event(photo.id, revision, entry), public_url)
    return None


def run_of_job(photo: Photo, job_id: int, *, after: int) -> int | None:
    """Return the first run with a number above *after* that the job has started, or None."""
    for run, entry in _run_starts(photo):
        if entry.job == job_id and entry.worker is None and run > after:
            return run
    return None


def run_ahead_of_job(photo: Photo, job_id: int) -> int | None:
    """Return the run that a worker has started with the job's preset, before the photo's turn."""
    for run, entry in _run_starts(photo):
        if entry.job == job_id and entry.worker is not None:
            return run
    return None


def _run_starts(photo: Photo) -> Iterator[tuple[int, TimelineEntry]]:
    return enumerate((entry for entry in photo.timeline if entry.type in _RUN_STARTS), start=1)


def outbox_events(
    photo: Photo, public_url: PublicUrl = UNKNOWN, *, since: datetime | None = None
) -> list[OutcomeEvent]:
    """Return the reports, decisions, restores and published edits of *photo*, oldest first."""
    return [
        _event_of_entry(photo, revision, public_url)
        for revision, entry in enumerate(photo.timeline, start=1)
        if entry.fills_outbox and (since is None or entry.at >= since)
    ]


def deletion_event(photo: Photo, public_url: PublicUrl = UNKNOWN) -> OutcomeEvent:
    """Return the event for the deletion of *photo*."""
    event = status_event(photo.id, photo.deletion_revision, photo.deletion)
    return _outcome(photo, event, public_url)


def event_of_revision(photo: Photo, revision: int, public_url: PublicUrl) -> OutcomeEvent | None:
    """Return the event of an earlier change with the current status document, if it has one."""
    if revision > len(photo.timeline):
        return None
    entry = photo.timeline[revision - 1]
    if entry.type not in TERMINAL_EVENTS and not entry.fills_outbox:
        return None
    return _event_of_entry(photo, revision, public_url)


def _event_of_entry(photo: Photo, revision: int, public_url: PublicUrl) -> OutcomeEvent:
    entry = photo.timeline[revision - 1]
    published = replace(entry, type=entry.published_as or entry.type)
    return _outcome(photo, status_event(photo.id, revision, published), public_url)


def _outcome(photo: Photo, event: StatusEvent, public_url: PublicUrl = UNKNOWN) -> OutcomeEvent:
    return OutcomeEvent(
        event_id=_event_id(photo, event),
        type=event.type,
        photo_id=photo.id,
        revision=event.revision,
        at=event.at,
        owner=photo.owner,
        photo=status_document(photo, public_url, for_event=True),
        **_causes(photo.timeline[: event.revision]),
    )


def _causes(timeline: Sequence[TimelineEntry]) -> dict[str, Any]:
    """Return who has made the last change in *timeline*, and which reports it concerns."""
    if not timeline:
        return {}
    entry = timeline[-1]
    fields = entry.model_dump(include={"by", "key_id", "by_owner", "job"})
    if entry.report:
        fields["reports"] = report_documents([entry])
    elif entry.closed_reports:
        fields["reports"] = report_documents(closed_reports(timeline).entries)
        fields["report_count"] = entry.closed_reports
    return fields


def _event_id(photo: Photo, event: StatusEvent) -> str:
    event_id = f"{photo.id}:{event.revision}"
    recovered_revision = photo.recovered_at_revision
    if recovered_revision is None or event.revision <= recovered_revision:
        return event_id
    # The database was replaced by a backup. An event that was published after that backup may
    # have had the same revision, so the time keeps the ids apart.
    return f"{event_id}:{event.at:%Y%m%d%H%M%S%f}"


def describe_body(body: bytes) -> dict[str, Any]:
    return {"bytes": len(body), "begins": body[:200].decode("utf-8", "replace")}
