"""The status document of a photo, as MongoDB stores it."""

import json
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from enum import Enum, StrEnum, auto
from hashlib import sha256
from typing import Annotated, Any, Final, Self
from uuid import UUID, uuid7

from pydantic import BaseModel, ConfigDict, Field
from pydantic.json_schema import SkipJsonSchema

from photo_pipeline import clock
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.presets.stored import keeps_wide_gamut
from photo_pipeline.domain.presets.visibility import FOR_NOBODY, Access, Restriction
from photo_pipeline.domain.values.claims import Claims, JobRef
from photo_pipeline.domain.values.facts.detect import DetectFacts
from photo_pipeline.domain.values.facts.resize import ResizeFacts
from photo_pipeline.domain.values.facts.watermark import WatermarkFacts
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.pictures.content_credentials import Credentials, Edit
from photo_pipeline.domain.values.pictures.decoding import DecoderVersion
from photo_pipeline.domain.values.pictures.edit import LastEdit, PhotoEdit
from photo_pipeline.domain.values.pictures.personal_watermark import WATERMARK
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.provenance import Origin
from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.domain.values.stage import (
    ALT_TEXT,
    ANIMATED,
    DELIVERY,
    ORIGINAL,
    STAGE_FLAGS,
    WIDENED_PALETTE,
    Box,
    Subject,
)
from photo_pipeline.domain.values.status import (
    OUTBOX_EVENTS,
    EventType,
    PhotoStatus,
    ReplacementStatus,
    ReportKind,
    StageStatus,
)
from photo_pipeline.domain.values.texts.camera import Camera
from photo_pipeline.domain.values.texts.fields import TAKEN_AT, TextLayers, Texts, embedded_layer
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.errors import PhotoDeletedError
from photo_pipeline.runtime.omitted_fields import is_empty, is_none

RESIZE: Final = "resize"
DETECT: Final = "detect"

_TIME_SHIFT: Final = 80  # the time is in the first 48 of the 128 bits of an id


def new_photo_id() -> str:
    """Return a new id: a UUIDv7 (RFC 9562), so that ids sort by time."""
    # Ids follow MongoDB's clock, so subtract the skew of the local clock from the id's time bits.
    # Passing a time to `uuid7` instead would lose the order of ids within a millisecond.
    skew_ms = round(clock.skew_s() * 1000)
    return str(UUID(int=uuid7().int - (skew_ms << _TIME_SHIFT)))


def created_at(photo_id: str) -> datetime:
    """Return the time in *photo_id*, or raise ValueError if it is not a UUIDv7."""
    parsed = UUID(photo_id)
    if parsed.version != 7:  # noqa: PLR2004  # the version with a time (RFC 9562)
        raise ValueError(f"not a UUIDv7: {photo_id!r}")
    unix_ms = parsed.int >> _TIME_SHIFT
    return datetime.fromtimestamp(unix_ms / 1000, UTC)


def first_id(at: datetime) -> str:
    """Return the lowest UUIDv7 with the time *at*, as a bound for range queries."""
    unix_ms = max(0, int(at.timestamp() * 1000))
    text = f"{unix_ms:012x}"
    return f"{text[:8]}-{text[8:]}-7000-8000-000000000000"


def utc_now() -> datetime:
    """Return MongoDB's time (see ``clock``) in UTC, cut to the milliseconds that it stores."""
    now = clock.now()
    return now.replace(microsecond=now.microsecond // 1000 * 1000)


class _Facts(BaseModel, frozen=True):
    model_config = ConfigDict(extra="ignore", populate_by_name=True)


class StageError(_Facts, frozen=True):
    """Why an attempt failed."""

    code: str = Field(description="A stable failure code.")
    message: str = Field(description="An explanation for people.")
    retryable: bool = Field(description="Whether another attempt may succeed.")


class PhotoError(_Facts, frozen=True):
    """Why the photo failed."""

    code: str = Field(description="A stable failure code.")
    message: str = Field(description="An explanation for people.")
    stage: str | None = Field(default=None, description="The stage that failed.")
    fingerprint: str | None = Field(
        default=None,
        exclude_if=is_none,
        description="The fingerprint of the dead letter. Failures with the same cause share it.",
    )


class Rendition(_Facts, frozen=True):
    """A stored rendition. Width and height are in displayed pixels, and ``key`` names its blob."""

    name: str
    stage: str
    width: int
    height: int
    format: str
    content_type: str
    bytes: int
    sha256: str
    key: str
    moving: bool = False
    receipt: Receipt | None = None  # stored renditions may lack this and `moving`
    edits: tuple[Edit, ...] = Field(default=(), exclude_if=is_empty)
    credentials: Credentials | None = Field(default=None, exclude_if=is_none)
    in_srcset: bool = Field(default=False, exclude_if=is_empty)
    crc32: int | None = Field(default=None, exclude_if=is_none)
    """The checksum that a ZIP file needs. Only the rendition of ``resize.delivery`` has it."""

    @property
    def is_delivery(self) -> bool:
        """Whether ``resize.delivery`` has made it. The name alone could be that of any size."""
        return self.crc32 is not None

    @property
    def may_show_frames(self) -> bool:
        """Whether, for an animation, it may show anything but the still that ``resize`` chose."""
        if self.stage not in PIPELINE:  # a stage of a package need not set `moving`
            return self.format != "jpeg"
        return self.moving or self.name == f"{ORIGINAL}-watermarked"

    @property
    def files(self) -> Mapping[str, tuple[int, str]]:
        """The size and SHA-256 of each file (the picture and any sidecar), by key."""
        files = {self.key: (self.bytes, self.sha256)}
        if self.credentials and self.credentials.key:
            files[self.credentials.key] = self.credentials.bytes, self.credentials.sha256
        return files


class StageSlot(_Facts, frozen=True):
    """Status and results of one stage of a photo.

    ``recipe``, ``renditions`` and ``facts`` of an earlier run stay until this run replaces them.
    """

    status: StageStatus = StageStatus.PENDING
    attempts: int = 0  # in this run
    unended: int = 0  # consecutive attempts that never ended, for example in a crash
    queued_at: datetime | None = None
    started_at: datetime | None = None
    finished_at: datetime | None = None
    worker: str | None = None
    error: StageError | None = None
    recipe: str | None = None  # a hash of the stage's inputs and parameters
    renditions: tuple[Rendition, ...] = ()
    facts: Mapping[str, Any] = Field(default_factory=dict)
    # The photo's ``picture_texts_version`` when the stage read it.
    picture_texts_version: int = Field(default=0, exclude_if=is_empty)
    # The keys of files that an edit has made obsolete. The worker deletes them.
    discarded: tuple[str, ...] = Field(default=(), exclude_if=is_empty)


class Position(_Facts, frozen=True):
    """A photo's current stage (waiting, running or failed), stored for queries.

    The status is DONE only between the end of the last stage and the outcome.
    """

    stage: str
    status: StageStatus
    since: datetime


class Report(_Facts, frozen=True):
    """What a timeline entry says about a report or an appeal, besides its reason."""

    kind: ReportKind = ReportKind.REPORT
    reference: str | None = None
    hold: bool = False


class Replaced(_Facts, frozen=True):
    """What a moderator's decision has replaced, and its undo brings back."""

    moderation: Moderation
    blocklist_label: str | None = None  # of the entry that a rejection of this photo had added


class TimelineEntry(_Facts, frozen=True):
    """One change of a photo. The n-th entry (from 1) belongs to revision n."""

    at: datetime
    type: EventType
    stage: str | None = None
    attempt: int | None = None
    worker: str | None = None
    error: StageError | None = None
    by: str | None = None  # the name of a key or a person
    key_id: str | None = Field(default=None, exclude_if=is_none)
    by_owner: bool | None = Field(default=None, exclude_if=is_none)
    job: int | None = Field(default=None, exclude_if=is_none)
    reason: str | None = None  # the reason for a decision or a report
    statement: str | None = Field(default=None, exclude_if=is_none)  # of a decision, for the owner
    report: Report | None = Field(default=None, exclude_if=is_none)
    closed_reports: int | None = Field(
        default=None, exclude_if=is_none
    )  # how many a decision has closed
    replaced: Replaced | None = Field(
        default=None, exclude_if=is_none
    )  # stored decisions may lack it
    is_undo: bool = Field(default=False, exclude_if=is_empty)
    """The entry is no new decision: it undoes the latest one, and restores one of this type."""
    published_as: EventType | None = Field(default=None, exclude_if=is_none)  # one of EDIT_EVENTS

    @property
    def fills_outbox(self) -> bool:
        """Whether the change has an event for subscribers, which waits in the outbox."""
        return self.type in OUTBOX_EVENTS or self.published_as is not None


class Preservation(_Facts, frozen=True):
    """A moderator's latest order to keep a photo's original, or to stop keeping it."""

    until: datetime | None
    by: str | None = None
    at: datetime

    @property
    def is_active(self) -> bool:
        return self.until is not None and self.until > utc_now()


class ErasureScope(StrEnum):
    """What an erasure removes. The wider scope sorts first."""

    ALL = "all"
    OWNER_DATA = "owner-data"


class Removal(Enum):
    """How far the removal of a photo has come. Only a restore leads back, from RESTORABLE."""

    NONE = auto()  #: not deleted
    RESTORABLE = auto()  #: in the trash
    RETAINED = auto()  #: cannot be restored, but has its files; a preservation keeps it so
    EMPTYING = auto()  #: its files are being removed
    GONE = auto()  #: nothing keeps its files


WITH_FILES: Final = (Removal.NONE, Removal.RESTORABLE, Removal.RETAINED)
"""The states in which a photo's files must stay."""

CLOSED: Final = datetime.fromtimestamp(0, UTC)
"""The stored ``Trash.until`` that makes a photo RETAINED at once; see ``Photo.removal``."""


class Trash(_Facts, frozen=True):
    """What a deletion has removed from a status document, and until when it can be restored."""

    until: datetime
    by_owner: bool = False  # deleted with the owner's token, which may therefore restore it
    fields: Mapping[str, Any] = Field(default_factory=dict)  # empty once the trash is being emptied
    erasure: ErasureScope | None = Field(
        default=None, exclude_if=is_none
    )  # waits for a preservation


class Erasure(_Facts, frozen=True):
    """The state of a photo's erasure."""

    job: int  # the id of the job that erases the photo
    of_owner: bool = False  # the job erases the owner with all photos
    by_owner: bool = False  # requested with a token, so limited to what the owner supplied
    batch: str | None = None  # kept until the last step, which removes an empty batch
    in_archive: bool = False  # the `archive` role has yet to erase its copies
    error: str | None = None  # what could not be erased


class OriginalFile(_Facts, frozen=True):
    """An uploaded file. ``original`` is the key of its blob."""

    filename: str
    format: str
    content_type: str
    bytes: int
    sha256: str
    width: int
    height: int
    original: str
    decoder_version: DecoderVersion = DecoderVersion.FIRST  # read it with ``Photo.decoded_as``

    @property
    def subfolder(self) -> str:
        """The folder of a replacement below that of the photo's originals; "" for an upload."""
        parts = self.original.split("/")  # originals/<shard>/<photo id>/[<subfolder>/]<name>
        return "/".join(parts[3:-1])


class FormerOriginal(OriginalFile, frozen=True):
    """A replaced original that is still in the photo storage."""

    awaits_archive: bool


class Candidate(OriginalFile, frozen=True):
    """A file that is to replace a photo's original, with the results of its run so far."""

    preset: Preset
    pipeline: tuple[str, ...]
    stages: Mapping[str, StageSlot] = Field(default_factory=dict)
    fixed_texts: Texts = Field(default_factory=dict)  # by the token that has sent the file
    keep_texts: bool = Field(default=True, exclude_if=lambda keeps: keeps)
    uncovers: bool = Field(default=False, exclude_if=is_empty)
    """The file ends a cover, so it needs a review."""
    embedded: Texts | None = None
    vector: bytes | None = None
    earlier_error: PhotoError | None = None  # why the photo had failed before


class Replacement(_Facts, frozen=True):
    """The latest request to replace a photo's original."""

    status: ReplacementStatus = Field(description="What has become of the new file.")
    at: datetime = Field(description="When the file was sent.")
    error: PhotoError | None = Field(
        default=None, description="Why the photo has kept its old file."
    )
    inherited_texts: tuple[str, ...] | None = Field(
        default=None,
        exclude_if=is_none,
        description="The fields that have kept a text of an earlier file, such as `creator` or "
        "`details.people`. Missing unless the status is `done`.",
    )
    run: SkipJsonSchema[int | None] = Field(default=None, exclude=True)


class Photo(OriginalFile, frozen=True):
    """The status document of a photo."""

    # Identity and history
    id: Annotated[str, Field(alias="_id")]
    listed_as: str | None = Field(default=None, exclude_if=is_none)
    """Replaces ``id`` as the sort key if an upload URL has issued the id before the upload."""
    revision: int = 1
    created_at: datetime
    updated_at: datetime
    timeline: tuple[TimelineEntry, ...]
    recovered_at_revision: int | None = Field(default=None, exclude_if=is_none)
    """Changes that a database backup lacks may have had the revisions after this one."""

    # The upload and its owner
    folder: str | None = None
    batch: str | None = Field(default=None, exclude_if=is_none)
    uploaded_by: str | None = None  # the name of a key or a person; None without access control
    owner: str | None = Field(default=None, exclude_if=is_none)
    """A deleted photo keeps its owner, for the deletion event and for erasure."""
    user_changes: int = Field(default=0, exclude_if=is_empty)  # made with the owner's token
    user_runs: int = Field(default=0, exclude_if=is_empty)  # started with the owner's token

    # Processing
    status: PhotoStatus = PhotoStatus.QUEUED
    background: bool = Field(default=False, exclude_if=is_empty)
    """A background upload waits until the queues are idle. It has no position or message yet."""
    deferred: bool = Field(default=False, exclude_if=is_empty)
    """The API made this a background upload, because its owner had many unfinished photos. The
    field has no meaning without ``background``, and may outlast it."""
    run: int = 1
    preset: Preset
    preset_requested_at: datetime | None = Field(default=None, exclude_if=is_none)
    """The time of the latest request that has chosen a preset, or of another run that has added a
    restriction. For a job, it is the time of its creation."""
    pipeline: tuple[str, ...]
    stages: Mapping[str, StageSlot]
    position: Position | None = None
    found: IndexedFacts | None = None  # results of detection, for database indexes
    error: PhotoError | None = None
    finished_at: datetime | None = None
    traceparent: str
    tracestate: str | None = None
    owed_since: datetime | None = None  # the store sets this while a message or deletion is pending

    # Edits of the picture
    edit: PhotoEdit | None = Field(default=None, exclude_if=is_none)
    """``width``, ``height`` and ``focal_point`` refer to the edited picture."""
    last_edit: LastEdit | None = Field(default=None, exclude_if=is_none)
    focal_point: tuple[float, float] | None = None

    # Texts, as clients see them. All but `metadata` are derived from `layers`.
    metadata: Mapping[str, Any] = Field(default_factory=dict)
    alt_text: str | None = None
    title: str | None = None
    headline: str | None = None
    caption: str | None = None
    keywords: tuple[str, ...] | None = None
    creator: str | None = None
    copyright: str | None = None
    taken_at: str | None = None
    rating: int | None = None
    camera: Camera | None = None
    details: Texts | None = None
    origin: Origin | None = None
    data_mining: str | None = None

    # The sources of the texts
    embedded: Texts | None = None  # the texts in the file; None until it is read
    text_layers: TextLayers | None = None
    texts: Texts = Field(default_factory=dict, exclude_if=is_empty)
    """A copy of some texts. It is part of the recipe hash, and a stale copy counts as an edit."""
    texts_version: int = Field(default=0, exclude_if=is_empty)
    """Counts the changes of texts, so that no verdict is recorded for former texts."""
    picture_texts_version: int = Field(default=0, exclude_if=is_empty)
    """Counts the changes of texts that the pictures contain; see ``has_outdated_pictures``."""
    unchecked_texts: tuple[str, ...] | None = Field(default=None, exclude_if=is_none)
    """The ``details`` that visitors do not get, because they were stored without the gate's checks
    and would fail them. None stands for all details, until a migration has examined the photo."""

    # Replacing the original
    candidate: Candidate | None = Field(default=None, exclude_if=is_none)
    replacement: Replacement | None = Field(default=None, exclude_if=is_none)
    replaced_at: datetime | None = Field(default=None, exclude_if=is_none)
    file_since: int | None = Field(default=None, exclude_if=is_none)
    """The first revision that had this SHA-256. Stored replacements may not have set it."""
    former_checksums: tuple[str, ...] = Field(default=(), exclude_if=is_empty)
    """The SHA-256 of each replaced file, for imports. Stored replacements may not have added it."""
    texts_dropped_at: datetime | None = Field(default=None, exclude_if=is_none)
    """The time of the latest replacement that has inherited nothing, at the client's request."""
    former_originals: tuple[FormerOriginal, ...] = Field(default=(), exclude_if=is_empty)

    # Publication
    published_at: datetime | None = Field(default=None, exclude_if=is_none)
    """When the photo first became ``public``; see ``rules/publication.py``."""
    tracks_publication: bool = Field(default=False, exclude_if=is_empty)
    """A stored photo may lack this. It may then have been public without ``published_at``."""

    # Hiding and other takedowns
    private: bool = Field(default=False, exclude_if=is_empty)
    private_by_owner: bool = Field(default=False, exclude_if=is_empty)
    """Only an end user has hidden the photo, so the owner's token may publish it again."""
    hidden_by: Claims | None = Field(default=None, exclude_if=is_none)
    """Read this with ``hiding_claims``, because the stored value may be missing or outdated."""
    claims_version: int = Field(default=0, exclude_if=is_empty)
    """Counts the changes of claims that have no revision, so that concurrent changes conflict."""
    taken_down_at: datetime | None = Field(default=None, exclude_if=is_none)
    """The time of the latest change with ``PurgeCause.TAKEDOWN``."""
    was_moved: bool = Field(default=False, exclude_if=is_empty)
    """The photo has left the folder of its upload. Stored photos may lack this."""
    was_restricted: bool = Field(default=False, exclude_if=is_empty)
    """The photo has got another preset that is stricter. Stored photos may lack this."""

    # Moderation and reports
    moderation: Moderation | None = None
    before_hold: Moderation | None = Field(default=None, exclude_if=is_none)
    """The verdict that the hold of an open report has replaced. A dismissal may bring it back."""
    swapped_after: int | None = Field(default=None, exclude_if=is_none)
    """The last revision before the held photo got a new text, or a picture with new content."""
    report_count: int = Field(default=0, exclude_if=is_empty)  # open reports and appeals
    report_kinds: tuple[ReportKind, ...] = Field(default=(), exclude_if=is_empty)
    counted_references: tuple[str, ...] = Field(default=(), exclude_if=is_empty)
    """The hashed references of the latest reports that were only counted; see ``reports.py``."""
    was_rejected: bool = Field(default=False, exclude_if=is_empty)
    """This is set on deletion, so that owners cannot lower their count of rejections."""

    # Deletion, the trash and erasure
    deleted_by: Claims | None = Field(default=None, exclude_if=is_none)
    """Read this with ``deletion_claims``, because the stored value may be missing or outdated."""
    deletion_job: JobRef | None = Field(default=None, exclude_if=is_none)
    """The job of the oldest claim. Stored tombstones may name it only in the timeline."""
    deleted_again_at: datetime | None = Field(default=None, exclude_if=is_none)
    """Set if somebody besides ``deletion_job`` and its repetitions wants the photo deleted."""
    trash: Trash | None = Field(default=None, exclude_if=is_none)
    preservation: Preservation | None = Field(default=None, exclude_if=is_none)
    erasure: Erasure | None = Field(default=None, exclude_if=is_none)

    @property
    def sort_key(self) -> str:
        """The sort key for lists: a UUIDv7, which begins with the time of the upload."""
        return self.listed_as or self.id

    @property
    def checksums(self) -> list[str]:
        """The SHA-256 of each file that the photo has had."""
        return list(dict.fromkeys((*self.former_checksums, self.sha256)))

    @property
    def pending_candidate(self) -> Candidate | None:
        """The new file that the current run processes, if any."""
        request = self.replacement
        if request is None or request.run != self.run:
            return None
        is_pending = request.status == ReplacementStatus.PENDING
        return self.candidate if is_pending and self.finished_at is None else None

    @property
    def removal(self) -> Removal:
        """How far the removal of the photo has come."""
        if self.status is not PhotoStatus.DELETED:
            return Removal.NONE
        if self.trash is None:
            return Removal.GONE
        if not self.trash.fields:
            return Removal.EMPTYING
        return Removal.RESTORABLE if self.trash.until > utc_now() else Removal.RETAINED

    @property
    def deletion_revision(self) -> int:
        """The revision of a tombstone's deletion. Changes in the trash may have followed it."""
        entries = enumerate(self.timeline, start=1)
        deletions = (number for number, entry in entries if entry.type is EventType.PHOTO_DELETED)
        return max(deletions, default=len(self.timeline))

    @property
    def deletion(self) -> TimelineEntry:
        """The timeline entry of a tombstone's deletion."""
        return self.timeline[self.deletion_revision - 1]

    @property
    def deleted_by_job(self) -> JobRef | None:
        """The job that has deleted the photo, unless somebody else has deleted it too."""
        return None if self.deleted_again_at else self.deletion_job

    @property
    def restorable_until(self) -> datetime | None:
        """The end of the time in the trash, or None if the photo is not in the trash."""
        if self.trash and self.trash.fields and self.trash.until != CLOSED:
            return self.trash.until
        return None

    @property
    def preserve_until(self) -> datetime | None:
        """The end of the photo's preservation, or None if it is not preserved."""
        if self.preservation and self.preservation.is_active:
            return self.preservation.until
        return None

    @property
    def trace(self) -> Trace:
        return Trace(self.traceparent, self.tracestate)

    @property
    def renditions(self) -> Iterator[Rendition]:
        """Every rendition, in the order of the pipeline."""
        for stage in self.pipeline:
            yield from self.stages[stage].renditions

    @property
    def has_outdated_pictures(self) -> bool:
        """Whether a rendition was made before the last change of a text that pictures contain."""
        versions = (slot.picture_texts_version for slot in self.stages.values() if slot.renditions)
        return any(version < self.picture_texts_version for version in versions)

    def rendition(self, name: str) -> Rendition | None:
        """Return the rendition *name*, or None if it does not exist (yet)."""
        return next((r for r in self.renditions if r.name == name), None)

    @property
    def delivery(self) -> Rendition | None:
        """The rendition that ``resize.delivery`` has made, possibly with an earlier preset."""
        return next((r for r in self.renditions if r.is_delivery), None)

    def existing(self) -> Self:
        """Return this photo; raise PhotoDeletedError if it is only a tombstone."""
        if self.status is PhotoStatus.DELETED:
            raise PhotoDeletedError(f"photo {self.id} was deleted")
        return self

    def facts(self, stage: str) -> Mapping[str, Any]:
        """Return what *stage* has found, which is nothing before it has run."""
        return self.stages[stage].facts if stage in self.stages else {}

    @property
    def resizing(self) -> ResizeFacts:
        return ResizeFacts(self.facts(RESIZE))

    @property
    def decoded_as(self) -> DecoderVersion:
        """The rules by which every stage decodes the original."""
        if self.resizing.widens_palette:
            return DecoderVersion.WIDE_PALETTES
        return self.decoder_version

    @property
    def watermarking(self) -> WatermarkFacts:
        return WatermarkFacts(self.facts(WATERMARK))

    @property
    def detection(self) -> DetectFacts:
        return DetectFacts(self.facts(DETECT))

    def access(self, name: str, stage: str | None = None) -> Access:
        """Return who gets the picture *name*.

        *stage* is the stage that made the picture, possibly in a run with another preset.
        """
        if self.moderation and self.moderation.verdict is Verdict.PENDING:
            return Access.PENDING
        if self.held or self._shows_unjudged_parts(name):
            return Access.HELD
        restriction = self.preset.restriction(name, stage)
        if name == DELIVERY and self.delivery:
            restriction = max(restriction, self.preset.delivery_restriction)
        if restriction is Restriction.WITHHELD or self._ignores_edit(name) or self._ignores_palette:
            return Access.WITHHELD
        if restriction is Restriction.RESERVED:
            return Access.RESERVED
        if restriction is Restriction.REDIRECTED:
            return Access.REDIRECTED
        return Access.SIGNED if self._signs_all else Access.PUBLIC

    @property
    def public(self) -> bool:
        """Whether a visitor without credentials gets at least one rendition."""
        return any(self.access(r.name, r.stage) is Access.PUBLIC for r in self.renditions)

    @property
    def has_signed_urls(self) -> bool:
        """Whether some pictures need a signed URL."""
        return self.private or self.preset.signs

    @property
    def redirects(self) -> bool:
        """Whether visitors get a watermarked copy in place of some rendition."""
        return any(self.access(r.name, r.stage) is Access.REDIRECTED for r in self.renditions)

    def public_copy(self, name: str) -> Rendition | None:
        """Return the watermarked copy of the rendition *name*, if there is one and it is public."""
        source = name.removesuffix("-blurred")
        suffix = name.removeprefix(source)  # blurring follows watermarking
        copy = self.rendition(f"{source}-watermarked{suffix}")
        if copy and self.access(copy.name, copy.stage) is Access.PUBLIC:
            return copy
        return None

    @property
    def _signs_all(self) -> bool:
        return self.private or self.preset.serve is Serve.SIGNED

    def withholds(self, name: str, stage: str | None = None) -> bool:
        """Return whether nobody gets the picture *name*, which *stage* made."""
        return self.access(name, stage) in FOR_NOBODY

    def holds(self, name: str) -> bool:
        """Return whether moderation holds the picture *name*."""
        return self.access(name) in (Access.HELD, Access.PENDING)

    def signs(self, name: str, stage: str | None = None) -> bool:
        """Return whether the URL of the picture *name* is signed, even while it is withheld."""
        return self._signs_all or self.preset.reserves(name, stage)

    def _shows_unjudged_parts(self, name: str) -> bool:
        """Return whether *name* is the original, and moderation has judged only a part of it."""
        if name == ORIGINAL and self.moderated and self.edit and self.edit.hides_parts:
            return not (self.last_edit and self.last_edit.original_released)
        return False

    def _ignores_edit(self, name: str) -> bool:
        """Return whether *name* is a stored picture that was made without the photo's edit."""
        if self.edit is None or name == ORIGINAL:
            return False
        return self.resizing.has_run and not self.resizing.is_edited

    @property
    def _ignores_palette(self) -> bool:
        """Whether the pictures have colours, but the stored detection saw a black original."""
        detected = self.facts(DETECT)
        return self.resizing.widens_palette and bool(detected) and WIDENED_PALETTE not in detected

    @property
    def original_size(self) -> tuple[int, int]:
        """The displayed size of the original, which an edit does not change."""
        return self.last_edit.original_size if self.last_edit else (self.width, self.height)

    @property
    def moderated(self) -> bool:
        """Whether a gate, a moderator or the blocklist decides if the photo is served."""
        if self.moderation is None:
            return False
        # Without a gate, a photo is PASSED only after a moderator's decision was withdrawn.
        return (self.moderation.gate, self.moderation.verdict) != (Gate.OFF, Verdict.PASSED)

    @property
    def has_passed(self) -> bool:
        """Whether the photo is served because its gate has passed it."""
        is_passed = self.moderation is not None and self.moderation.verdict is Verdict.PASSED
        return is_passed and self.moderated

    @property
    def version(self) -> str:
        """A hash of what the user controls in the picture: original, edit and watermark."""
        watermark = self.watermarking
        edit = self.edit.model_dump() if self.edit else None
        parts = [self.sha256, edit, watermark.user_texts or None, watermark.owner_logo]
        return sha256(json.dumps(parts).encode()).hexdigest()[:16]

    @property
    def held(self) -> bool:
        """Whether moderation holds the photo, so that only its status may be served."""
        return self.moderation is not None and not self.moderation.released

    @property
    def fully_erased(self) -> bool:
        """Whether a full erasure has begun. An erasure that the owner requested is partial."""
        return self.erasure is not None and not self.erasure.by_owner

    @property
    def moves(self) -> bool:
        """Whether the original is an animation, as far as a stage has found out."""
        return any(ANIMATED in slot.facts for slot in self.stages.values())

    @property
    def shows_frames(self) -> bool:
        """Whether a rendition may show more of an animation than the still that detection saw."""
        return self.moves and any(each.may_show_frames for each in self.renditions)

    @property
    def layers(self) -> TextLayers:
        """The sources of the photo's texts, including stored texts that are in no layer."""
        embedded = embedded_layer(self.facts(RESIZE), self.embedded)
        file_fields = {"embedded": embedded, "filename": self.filename}
        stored_layers = self.text_layers or TextLayers()
        layers = stored_layers.model_copy(update=file_fields)
        legacy_texts = layers.unexplained(self.texts, self.alt_text)
        # If layers are stored, any other texts are edits that were made afterwards.
        if not legacy_texts or self.text_layers is not None:
            return layers.adding(edits=legacy_texts)
        was_edited = any(entry.type is EventType.PHOTO_EDITED for entry in self.timeline)
        return layers.with_guessed(legacy_texts, was_edited=was_edited)

    @property
    def faces(self) -> tuple[Box, ...]:
        """The boxes of the faces that this or an earlier run has detected."""
        return self.detection.face_boxes

    @property
    def subject(self) -> Subject:
        """The client's focal point and texts, and the faces that an earlier run detected."""
        layers = self.layers
        texts = {
            name: text for name, text in layers.given.items() if name not in (ALT_TEXT, TAKEN_AT)
        }
        # Include the alt text only if it was edited. Always including it would change the recipe
        # hashes that existing photos have stored.
        if ALT_TEXT in self.texts:
            texts[ALT_TEXT] = self.texts[ALT_TEXT]
        is_alt_text_of_file = self.alt_text == self.resizing.alt_text
        if self.alt_text == layers.inherited.get(ALT_TEXT) and ALT_TEXT not in layers.given:
            # The alt text comes from a replaced file, and must not override that of the new file.
            is_alt_text_of_file = True
        return Subject(
            focal_point=self.focal_point,
            faces=self.faces,
            edit=self.edit,
            alt_text=None if is_alt_text_of_file else self.alt_text,
            texts=texts,
            taken_at=layers.given.get(TAKEN_AT),
            sidecar=layers.sidecar,
            inherited=layers.inherited,
            wide_gamut=keeps_wide_gamut(self.preset.stages),
            watermark_texts=tuple(self.watermarking.user_texts),
            stage_flags=self._stage_flags,
        )

    @property
    def _stage_flags(self) -> dict[str, tuple[str, ...]]:
        return {
            name: tuple(slot.facts.get(STAGE_FLAGS, ()))
            for name, slot in self.stages.items()
            if slot.recipe is not None
        }
