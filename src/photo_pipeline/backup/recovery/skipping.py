"""Leave out deletions: ``recover --skip-job`` and ``--skip-deletions``."""

import sys
from collections.abc import AsyncIterator, Collection, Iterable
from dataclasses import dataclass
from datetime import datetime
from typing import NamedTuple

from photo_pipeline.backup.recovery.missing_records import MissingRecords
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.removal.deletion_claims import deletion_claims
from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecord,
    RecoveryRecordKind,
    claims_after,
    claims_of_deletion,
    claims_record,
    latest,
    repetition_of,
    standing_deletion,
)
from photo_pipeline.domain.rules.runs.job import JobAction, StoredJob
from photo_pipeline.domain.values.claims import KEY, OWNER, Claims, JobRef
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.text.user_input import parse_times
from photo_pipeline.storage.blobs import SHARDS, Blobs
from photo_pipeline.storage.inventory import PAGE, has_original
from photo_pipeline.storage.mongo.jobs import MongoJobs
from photo_pipeline.storage.photos import find_photo
from photo_pipeline.storage.recovery_record_files import list_recovery_records, with_details


class Period(NamedTuple):
    """The time from ``begin`` up to, but not including ``end``."""

    begin: datetime
    end: datetime


def parse_period(text: str) -> Period:
    """Return the period ``FROM..TO``, which includes both ends; may raise SettingsError."""
    first, separator, last = text.partition("..")
    if not separator:
        raise SettingsError("--skip-deletions: must be FROM..TO, such as 2026-12-24..2026-12-24")
    try:
        # A date or time stands for a span, such as a whole day: take FROM's begin and TO's end.
        begin, _ = parse_times(first)
        _, end = parse_times(last)
    except ValueError as error:
        raise SettingsError(f"--skip-deletions: FROM and TO: {error}") from None
    if end <= begin:
        raise SettingsError("--skip-deletions: TO is before FROM")
    return Period(begin, end)


@dataclass(frozen=True, slots=True)
class SkippedDeletions:
    """The deletions to leave out: all of a *period*, and those of the jobs."""

    period: Period | None = None
    job_ids: Collection[int] = ()

    def is_in_period(self, at: datetime) -> bool:
        if self.period is None:
            return False
        begin, end = self.period
        return begin <= at < end


async def undoing_records(
    missing: MissingRecords, skipped: SkippedDeletions
) -> list[RecoveryRecord]:
    """Return the records that undo the *skipped* deletions. No erasure is undone.

    A photo that somebody else has deleted too only loses the claims of the skipped jobs. Raises
    SettingsError if one of the ids has been used by several deletion jobs.
    """
    if skipped.period is None and not skipped.job_ids:
        return []
    undoing = []
    jobs = {job.ref async for job in _deletion_jobs(missing.stores.jobs)}
    async for deletion, history in _standing_deletions(missing.blobs):
        is_in_period = skipped.is_in_period(deletion.at)
        if not is_in_period and not skipped.job_ids:
            continue
        photo_id = deletion.subject
        photo = await find_photo(missing.stores.photos, photo_id)
        if photo is None and missing.shared:
            continue  # the storage is shared, so the photo may belong to another installation
        claims = await _latest_claims(deletion, history, photo, missing.blobs)
        jobs.update(claims.jobs)
        remaining = without_jobs(claims, skipped.job_ids)
        if remaining.all and not is_in_period:
            if remaining.parties != claims.parties:
                _warn(f"{photo_id}: stays deleted, because {_who(remaining)} deleted it too")
                undoing.append(claims_record(photo_id, RecoveryRecordKind.DELETED_AGAIN, remaining))
        elif await _is_restorable(photo_id, photo, missing.blobs):
            undoing.append(
                RecoveryRecord(subject=photo_id, kind=RecoveryRecordKind.RESTORED, at=utc_now())
            )
        else:
            _warn(f"{photo_id}: stays deleted, because the backup does not have this photo")
    _refuse_reused_ids(skipped.job_ids, jobs)
    if not brought_back(undoing) and skipped.period:
        _warn("--skip-deletions: this period has no deletion that can be left out")
    if not brought_back(undoing) and skipped.job_ids:
        _warn("--skip-job: this job has no deletion that can be left out")
    return undoing


def without_jobs(claims: Claims, job_ids: Collection[int]) -> Claims:
    """Return the claims that remain when these jobs are undone."""
    now = utc_now()
    for job_id in job_ids:
        claims = claims.without_job(job_id, requested_at=now, at=now)
    return claims


def brought_back(records: Iterable[RecoveryRecord]) -> list[str]:
    """Return the ids of the photos that the result of ``undoing_records`` restores."""
    return [record.subject for record in records if record.kind is RecoveryRecordKind.RESTORED]


def _who(claims: Claims) -> str:
    names = {OWNER: "its owner", KEY: "an API key"}
    return " and ".join(names.get(party, f"job {party}") for party in claims.parties)


async def _standing_deletions(
    blobs: Blobs,
) -> AsyncIterator[tuple[RecoveryRecord, list[RecoveryRecord]]]:
    """Yield each deletion that no restore or erasure has followed, with its photo's records."""
    for shard in SHARDS:
        for history in (await list_recovery_records(shard, blobs)).values():
            deletion = standing_deletion(history)
            erasure = latest(history, RecoveryRecordKind.ERASED, RecoveryRecordKind.ERASED_BY_OWNER)
            if deletion and not erasure:
                yield deletion, history


async def _latest_claims(
    deletion: RecoveryRecord, history: list[RecoveryRecord], photo: Photo | None, blobs: Blobs
) -> Claims:
    """Return who wants the photo of a *deletion* deleted."""
    claims = claims_of_deletion(await with_details(deletion, blobs))
    if repetition := repetition_of(deletion, history):
        claims = claims_after(claims, await with_details(repetition, blobs))
    if photo is None or photo.status is not PhotoStatus.DELETED:
        return claims
    # Ask the database too, because the storage may have been unavailable at that time.
    return max(deletion_claims(photo), claims, key=lambda each: each.changed_at)


def _refuse_reused_ids(job_ids: Collection[int], jobs: set[JobRef]) -> None:
    """Raise SettingsError if several *jobs* have one of *job_ids*.

    ``recover`` prevents that, unless a job is created before it runs. Stored records may also be
    from before it did so.
    """
    for job_id in job_ids:
        times = sorted(job.created_at for job in jobs if job.id == job_id)
        if len(times) > 1:
            created = " and ".join(map(format_time, times))
            raise SettingsError(
                f"--skip-job: several jobs have had the id {job_id}, created at {created}; "
                "use --skip-deletions"
            )


def format_time(at: datetime) -> str:
    """Return *at* as an end of a period."""
    return at.isoformat(timespec="milliseconds").replace("+00:00", "Z")


async def _deletion_jobs(jobs: MongoJobs) -> AsyncIterator[StoredJob]:
    before = None
    while page := await jobs.page(before, PAGE):
        for job in page:
            if job.action is JobAction.DELETE:
                yield job
        before = page[-1].id


async def _is_restorable(photo_id: str, photo: Photo | None, blobs: Blobs) -> bool:
    if photo is None:  # it was uploaded after the backup of the database
        return await has_original(photo_id, blobs)
    return photo.status is not PhotoStatus.DELETED or photo.restorable_until is not None


def _warn(message: str) -> None:
    print(message, file=sys.stderr)  # noqa: T201
