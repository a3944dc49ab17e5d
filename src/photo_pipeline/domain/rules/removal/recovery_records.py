"""Recovery records, from which ``recover`` repeats the changes that a database backup lacks.

The photo storage has a record of each takedown, of each change that undoes a takedown, and of each
preservation. ``RecoveryRecordKind`` lists them.

A record has only ids and hashes. Records never change, and a subject's latest record applies. So it
is safe to copy an old backup of the storage over them.

The ``lacks_`` functions compare a database from a backup with a record. They return True if the
recorded change is missing from the database, and must be repeated.
"""

from collections.abc import Iterable, Iterator, Sequence
from copy import replace
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final

from pydantic import BaseModel

from photo_pipeline.domain.photo import (
    WITH_FILES,
    ErasureScope,
    Photo,
    Preservation,
    Removal,
    TimelineEntry,
    utc_now,
)
from photo_pipeline.domain.rules import verdicts
from photo_pipeline.domain.rules.privacy import hiding_claims
from photo_pipeline.domain.rules.removal.blocklist import BlocklistEntry
from photo_pipeline.domain.rules.removal.deletion_claims import deletion_claims, implied_claims
from photo_pipeline.domain.rules.removal.trash import as_if_restored, undeleted
from photo_pipeline.domain.values.claims import Claim, Claims, JobRef
from photo_pipeline.domain.values.moderation import BY_A_PERSON, Verdict, needs_moderator
from photo_pipeline.domain.values.pictures.decoding import DecoderVersion
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.status import VERDICT_EVENTS, EventType, PhotoStatus


class RecoveryRecordKind(StrEnum):
    """What happened to a photo, or to an owner."""

    DELETED = "deleted"
    DELETED_AGAIN = "deleted-again"  #: it stays deleted, but has other claims
    HIDDEN_AGAIN = "hidden-again"  #: it stays private, but has other claims
    RESTORED = "restored"  #: from the trash, or ``recover`` was told to skip its deletion
    EMPTIED = "emptied"  #: its time in the trash was cut short; has the time of the deletion
    RESTRICTED = "restricted"  #: its preset, hold and privacy after any takedown
    ERASED = "erased"
    ERASED_BY_OWNER = "erased-by-owner"  #: only what the owner supplied
    EDITED = "edited"  #: also an edit that returns to the original
    REPLACED = "replaced"  #: it got a new original
    REJECTED = "rejected"
    UNDECIDED = "undecided"  #: a moderator withdrew a rejection or an approval
    APPROVED = "approved"  #: after an earlier decision
    BLOCKED = "blocked"  #: its picture was added to the blocklist
    UNBLOCKED = "unblocked"
    PRESERVED = "preserved"  #: until when; also the end of a preservation
    SPARED = "spared"  #: the photo got a new owner during the erasure of its former owner
    OWNER_ERASED = "owner-erased"
    BANNED = "banned"  #: the owner's ``max_per_day`` was set to 0
    UNBANNED = "unbanned"


REMOVALS: Final = (
    RecoveryRecordKind.ERASED,
    RecoveryRecordKind.ERASED_BY_OWNER,
    RecoveryRecordKind.DELETED,
)
"""From strongest to weakest: each kind of removal includes the kinds after it."""
VERDICTS: Final = (
    RecoveryRecordKind.REJECTED,
    RecoveryRecordKind.UNDECIDED,
    RecoveryRecordKind.APPROVED,
)
BLOCKINGS: Final = (RecoveryRecordKind.BLOCKED, RecoveryRecordKind.UNBLOCKED)
BLOCKLIST_HASHES: Final = {"sha256", "hash", "unedited_hash", "fingerprint", "unedited_fingerprint"}

_KIND_BY_EVENT: Final = {
    EventType.PHOTO_REJECTED: RecoveryRecordKind.REJECTED,
    EventType.PHOTO_UNDECIDED: RecoveryRecordKind.UNDECIDED,
    EventType.PHOTO_APPROVED: RecoveryRecordKind.APPROVED,
}


class RecoveryRecordDetails(BaseModel, frozen=True, extra="ignore"):
    """What is needed to repeat a recorded change.

    ``storage_id`` names the installation, because installations may share a storage and owner ids.
    """

    edit: PhotoEdit | None = None
    original_released: bool = False
    uncovered: bool = False  # see ``LastEdit``
    subfolder: str = ""  # where the new original is
    decoder_version: DecoderVersion = DecoderVersion.FIRST  # of the new original
    texts_dropped_at: datetime | None = None  # by this replacement or an earlier one
    sha256: str | None = None
    hash: str | None = None
    unedited_hash: str | None = None
    fingerprint: str | None = None
    unedited_fingerprint: str | None = None
    restorable_until: datetime | None = None
    job: JobRef | None = None  # stored records may lack it
    claims: Claims | None = None  # of the deletion or the hiding; stored records may lack them
    preserve_until: datetime | None = None
    preset: str | None = None
    preset_version: str | None = None
    held_as: Verdict | None = None  # `review` or `blocked`
    held_beyond_reports: bool = False  # dismissing its reports would not have released it
    private: bool | None = None  # stored records may lack it
    private_by_owner: bool = False
    published_at: datetime | None = None  # stored records may lack it
    photo_ids: tuple[str, ...] = ()
    storage_id: str | None = None

    @property
    def jobs(self) -> list[JobRef]:
        """The jobs that have hidden or deleted the photo."""
        if self.claims:
            return self.claims.jobs
        return [self.job] if self.job else []


class RecoveryRecord(BaseModel, frozen=True):
    """One recovery record. ``subject`` is the id of a photo, or the hash of an owner's id."""

    subject: str
    kind: RecoveryRecordKind
    at: datetime
    details: RecoveryRecordDetails = RecoveryRecordDetails()


def recovery_records_of(
    photo: Photo, entry: BlocklistEntry | None = None
) -> Iterator[RecoveryRecord]:
    """Yield the records that *photo* and its blocklist *entry* need in their current state."""
    decisions = _verdicts(photo)
    only_approved_once = [verdict.type for verdict in decisions] == [EventType.PHOTO_APPROVED]
    if decisions and not only_approved_once:  # a lone approval neither is nor undoes a takedown
        verdict = decisions[-1]
        yield RecoveryRecord(subject=photo.id, kind=_KIND_BY_EVENT[verdict.type], at=verdict.at)
    if entry is not None:
        yield blocking_of(entry)
    if preservation := photo.preservation:
        details = RecoveryRecordDetails(preserve_until=preservation.until)
        kind = RecoveryRecordKind.PRESERVED
        yield RecoveryRecord(subject=photo.id, kind=kind, at=preservation.at, details=details)
    if photo.status is PhotoStatus.DELETED:
        yield from _records_of_tombstone(photo)
        return
    if restored_at := _last_time(photo, EventType.PHOTO_RESTORED):
        yield RecoveryRecord(subject=photo.id, kind=RecoveryRecordKind.RESTORED, at=restored_at)
    if photo.taken_down_at:
        yield _restriction_of(photo, photo.taken_down_at)
    yield from _later_hiding_claims(photo)
    uncovered = verdicts.was_uncovered(photo)
    if at := photo.replaced_at:
        # Leave out the file's checksum, because the record remains after the photo is erased.
        details = RecoveryRecordDetails(
            subfolder=photo.subfolder,
            decoder_version=photo.decoded_as,
            texts_dropped_at=photo.texts_dropped_at,
            uncovered=uncovered,
        )
        yield RecoveryRecord(
            subject=photo.id, kind=RecoveryRecordKind.REPLACED, at=at, details=details
        )
    # A replacement also sets `last_edit`, but it already has its own record.
    if (last_edit := photo.last_edit) and last_edit.at != photo.replaced_at:
        details = RecoveryRecordDetails(
            edit=photo.edit, original_released=last_edit.original_released, uncovered=uncovered
        )
        yield RecoveryRecord(
            subject=photo.id, kind=RecoveryRecordKind.EDITED, at=last_edit.at, details=details
        )


def _records_of_tombstone(photo: Photo) -> Iterator[RecoveryRecord]:
    yield removal_of(photo)
    claims = deletion_claims(photo)
    if claims.changed_at > photo.deletion.at:
        yield claims_record(photo.id, RecoveryRecordKind.DELETED_AGAIN, claims)
    if photo.removal is not Removal.RESTORABLE:
        return
    at = photo.taken_down_at
    # The deletion's own record says nothing of what a restore would publish.
    if at and (photo.private or at > photo.deletion.at):
        yield _restriction_of(undeleted(photo), at)
    yield from _later_hiding_claims(photo)


def _later_hiding_claims(photo: Photo) -> Iterator[RecoveryRecord]:
    """Yield a record of the claims, if they have changed since the latest restriction."""
    claims = hiding_claims(photo)
    if photo.private and claims.changed_at > (photo.taken_down_at or photo.created_at):
        yield claims_record(photo.id, RecoveryRecordKind.HIDDEN_AGAIN, claims)


def claims_record(photo_id: str, kind: RecoveryRecordKind, claims: Claims) -> RecoveryRecord:
    details = RecoveryRecordDetails(claims=claims)
    return RecoveryRecord(subject=photo_id, kind=kind, at=claims.changed_at, details=details)


def _restriction_of(photo: Photo, at: datetime) -> RecoveryRecord:
    verdict = photo.moderation.verdict if photo.moderation else None
    details = RecoveryRecordDetails(
        preset=photo.preset.name,
        preset_version=photo.preset.version,
        held_as=verdict if needs_moderator(photo.moderation) else None,
        held_beyond_reports=verdicts.is_held_beyond_reports(photo, at),
        private=photo.private,
        private_by_owner=photo.private_by_owner,
        claims=hiding_claims(photo) if photo.private else None,
        published_at=photo.published_at,
    )
    return RecoveryRecord(
        subject=photo.id, kind=RecoveryRecordKind.RESTRICTED, at=at, details=details
    )


def removal_kind(*, erased: bool, by_owner: bool) -> RecoveryRecordKind:
    if not erased:
        return RecoveryRecordKind.DELETED
    return RecoveryRecordKind.ERASED_BY_OWNER if by_owner else RecoveryRecordKind.ERASED


def removal_of(tombstone: Photo, kind: RecoveryRecordKind | None = None) -> RecoveryRecord:
    """Return a removal record with the time of the deletion; *kind* overrides the tombstone's."""
    deferred_erasure = tombstone.trash and tombstone.trash.erasure  # until a preservation ends
    erased = bool(tombstone.erasure or deferred_erasure)
    is_full = tombstone.fully_erased or deferred_erasure is ErasureScope.ALL
    kind = kind or removal_kind(erased=erased, by_owner=not is_full)
    details = RecoveryRecordDetails(
        restorable_until=tombstone.restorable_until,
        job=tombstone.deleted_by_job,
        claims=deletion_claims(tombstone) if kind is RecoveryRecordKind.DELETED else None,
    )
    return RecoveryRecord(
        subject=tombstone.id, kind=kind, at=tombstone.deletion.at, details=details
    )


def emptying_of(tombstone: Photo) -> RecoveryRecord:
    """Return the record that ends the time in the trash. Every attempt gives the same record."""
    return RecoveryRecord(
        subject=tombstone.id, kind=RecoveryRecordKind.EMPTIED, at=tombstone.deletion.at
    )


def blocking_of(entry: BlocklistEntry) -> RecoveryRecord:
    hashes = RecoveryRecordDetails(**entry.model_dump(include=BLOCKLIST_HASHES))
    return RecoveryRecord(
        subject=entry.id, kind=RecoveryRecordKind.BLOCKED, at=entry.at, details=hashes
    )


def unblocking_of(photo_id: str) -> RecoveryRecord:
    return RecoveryRecord(subject=photo_id, kind=RecoveryRecordKind.UNBLOCKED, at=utc_now())


def decision_time(photo: Photo) -> datetime:
    """Return the time for a new recovery record: now, but later than the photo's earlier records.

    Records are ordered by time, and the clocks of processes may differ by some milliseconds.
    """
    earlier = []
    if verdicts := _verdicts(photo):
        earlier.append(verdicts[-1].at)
    if photo.last_edit:
        earlier.append(photo.last_edit.at)
    if photo.taken_down_at:
        earlier.append(photo.taken_down_at)
    if photo.deleted_again_at:
        earlier.append(photo.deleted_again_at)
    earlier += [claims.changed_at for claims in (photo.hidden_by, photo.deleted_by) if claims]
    if photo.preservation:
        earlier.append(photo.preservation.at)
    just_after = [at + timedelta(milliseconds=1) for at in earlier]
    return max([utc_now(), *just_after])


def latest(records: Iterable[RecoveryRecord], *kinds: RecoveryRecordKind) -> RecoveryRecord | None:
    wanted = (record for record in records if record.kind in kinds)
    return max(wanted, key=lambda record: record.at, default=None)


def lacks_removal(photo: Photo | None, record: RecoveryRecord) -> bool:
    """Return whether the database lacks this deletion or erasure; *photo* is None if unknown."""
    if photo is None:
        return True
    if photo.status is not PhotoStatus.DELETED:
        restored_at = _last_time(photo, EventType.PHOTO_RESTORED)
        is_undone = restored_at is not None and restored_at > record.at
        return record.kind is not RecoveryRecordKind.DELETED or not is_undone
    applied = removal_of(photo).kind
    return REMOVALS.index(record.kind) < REMOVALS.index(applied)  # the record's kind is stronger


def lacks_deletion_claims(photo: Photo, record: RecoveryRecord) -> bool:
    """Return whether *record* has later claims than *photo*, which can be restored."""
    is_restorable = photo.removal is Removal.RESTORABLE
    return is_restorable and deletion_claims(photo).changed_at < record.at


def lacks_hiding_claims(photo: Photo, record: RecoveryRecord) -> bool:
    """Return whether *record* has later claims than *photo*."""
    return lacks_restriction(photo, record) and hiding_claims(photo).changed_at < record.at


def claims_of_deletion(record: RecoveryRecord) -> Claims:
    """Return the claims of a deletion. The caller must have loaded the record's ``details``."""
    return record.details.claims or implied_claims(record.details.job, record.at)


def claims_after(claims: Claims, repetition: RecoveryRecord) -> Claims:
    """Return what *claims* have become with a later record of the kind DELETED_AGAIN.

    The caller must have loaded the record's ``details``. A stored record may not say who has
    deleted the photo again, which then counts as a key.
    """
    at = repetition.at
    later = repetition.details.claims or claims.plus(Claim(at=at), at)
    return replace(later, changed_at=at)


def lacks_restore(photo: Photo, record: RecoveryRecord) -> bool:
    """Return whether *photo* is still in the trash, although *record* has restored it since."""
    return photo.restorable_until is not None and photo.deletion.at < record.at


def lacks_restriction(photo: Photo, record: RecoveryRecord) -> bool:
    """Return whether *record* is later than ``taken_down_at`` of *photo*."""
    is_later = photo.taken_down_at is None or photo.taken_down_at < record.at
    return is_later and photo.removal in (Removal.NONE, Removal.RESTORABLE)


def preservation_of(record: RecoveryRecord) -> Preservation:
    return Preservation(until=record.details.preserve_until, at=record.at)


def lacks_preservation(photo: Photo, record: RecoveryRecord) -> bool:
    """Return whether *record* begins, changes or ends a preservation.

    The caller must have loaded the record's ``details``.
    """
    if photo.preservation and photo.preservation.at >= record.at:
        return False
    has_files = photo.removal in WITH_FILES
    return has_files and bool(photo.preserve_until or preservation_of(record).is_active)


def standing_deletion(records: Iterable[RecoveryRecord]) -> RecoveryRecord | None:
    """Return the latest deletion among the *records* of a photo, unless a restore has followed."""
    last = latest(records, RecoveryRecordKind.DELETED, RecoveryRecordKind.RESTORED)
    return last if last and last.kind is RecoveryRecordKind.DELETED else None


def repetition_of(
    deletion: RecoveryRecord, records: Iterable[RecoveryRecord]
) -> RecoveryRecord | None:
    """Return the record with the latest claims, if they have changed since the *deletion*."""
    repetition = latest(records, RecoveryRecordKind.DELETED_AGAIN)
    return repetition if repetition and repetition.at > deletion.at else None


def undone_deletions(records: Sequence[RecoveryRecord]) -> list[RecoveryRecord]:
    """Return the deletions among the *records* of a photo that a restore has followed."""
    restore = latest(records, RecoveryRecordKind.RESTORED)
    if restore is None:
        return []
    return [
        each for each in records if each.kind is RecoveryRecordKind.DELETED and each.at < restore.at
    ]


def standing_emptying(records: Iterable[RecoveryRecord]) -> RecoveryRecord | None:
    """Return the latest emptying among the *records* of a photo, unless ``recover`` undid it."""
    last = latest(records, RecoveryRecordKind.EMPTIED, RecoveryRecordKind.RESTORED)
    return last if last and last.kind is RecoveryRecordKind.EMPTIED else None


def keeps_in_trash(deletion: RecoveryRecord) -> bool:
    """Return whether the photo of a *deletion* can still be restored.

    The caller must have loaded the record's ``details``.
    """
    until = deletion.details.restorable_until
    return deletion.kind is RecoveryRecordKind.DELETED and until is not None and until > utc_now()


def lacks_change(photo: Photo, record: RecoveryRecord) -> bool:
    """Return whether the edit, file or verdict of *record* overrides the state of *photo*.

    An approval is reapplied only over another decision, and only if no edit has followed it. A
    decision is reapplied even over an equal one, or an undo would go back one decision too far.
    """
    if record.kind in VERDICTS:
        photo = as_if_restored(photo)
    if photo.status is PhotoStatus.DELETED:
        return False
    follows_edit = photo.last_edit is None or photo.last_edit.at < record.at
    follows_file = photo.replaced_at is None or photo.replaced_at < record.at
    if record.kind is RecoveryRecordKind.EDITED:
        return follows_edit
    if record.kind is RecoveryRecordKind.REPLACED:
        return follows_file
    return _lacks_verdict(photo, record, follows_edit=follows_edit)


def lacks_text_removal(photo: Photo, record: RecoveryRecord) -> bool:
    """Return whether a replacement up to that of *record* has dropped the texts of *photo*."""
    dropped_at = record.details.texts_dropped_at
    return dropped_at is not None and (photo.replaced_at is None or photo.replaced_at < dropped_at)


def _lacks_verdict(photo: Photo, record: RecoveryRecord, *, follows_edit: bool) -> bool:
    if any(entry.at >= record.at for entry in _verdicts(photo)):
        return False
    verdict = photo.moderation and photo.moderation.verdict
    if record.kind is RecoveryRecordKind.UNDECIDED:
        return verdict in BY_A_PERSON
    if record.kind is RecoveryRecordKind.APPROVED:
        return verdict in BY_A_PERSON and follows_edit
    return True  # the record is a rejection


def lacks_blocking(entry: BlocklistEntry | None, record: RecoveryRecord) -> bool:
    """Return whether the blocklist, which has *entry* for the photo, contradicts *record*."""
    if entry is None:
        return record.kind is RecoveryRecordKind.BLOCKED
    return entry.at < record.at  # an older entry may block a file that was replaced since


def _last_time(photo: Photo, event_type: EventType) -> datetime | None:
    return next((each.at for each in reversed(photo.timeline) if each.type is event_type), None)


def _verdicts(photo: Photo) -> list[TimelineEntry]:
    return [entry for entry in photo.timeline if entry.type in VERDICT_EVENTS]
