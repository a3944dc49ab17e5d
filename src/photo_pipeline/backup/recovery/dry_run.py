"""Say what ``recover`` would do, and change nothing."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from datetime import timedelta
from typing import Final

from photo_pipeline.backup.recovery.files import deleted_with_files, incomplete_photos
from photo_pipeline.backup.recovery.jobs import halted_state, jobs_to_halt
from photo_pipeline.backup.recovery.missing_records import MissingRecords
from photo_pipeline.backup.recovery.skipping import SkippedDeletions, brought_back, format_time
from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecord,
    RecoveryRecordKind,
    keeps_in_trash,
)
from photo_pipeline.storage.inventory import unknown_photos

MAX_PAUSE: Final = timedelta(minutes=1)  # deletions that are closer together share a line


async def describe_recovery(missing: MissingRecords, skipped: SkippedDeletions) -> list[str]:
    """Return the lines of the report."""
    photos = missing.stores.photos
    blobs = missing.blobs
    records = await missing.of_owners() + await missing.of_photos()
    kinds = Counter(record.kind for record in records)

    counts = {f"takedowns to reapply, {kind}": kinds[kind] for kind in RecoveryRecordKind}
    restored_ids = brought_back(missing.assumed.values())
    counts["deletions to skip"] = len(restored_ids)
    counts["shares to close"] = await missing.stores.shares.count()
    removable = [photo.id async for photo in deleted_with_files(photos, blobs)]
    counts["deleted photos whose files would be removed again"] = len(removable)
    incomplete = [photo.id async for photo, _ in incomplete_photos(photos, blobs)]
    counts["photos that lack files"] = len(incomplete)
    unknown = [id_ async for id_, _ in unknown_photos(photos, blobs, any_age=True)]
    counts["stored photos without a status document"] = len(unknown)

    lines = [f"{photo_id}: would be brought back" for photo_id in restored_ids]
    lines += [f"{what}: {count}" for what, count in counts.items() if count]
    for job in await jobs_to_halt(missing.stores.jobs):
        lines.append(f"job {job.id} ({job.action}): would be {halted_state(job, skipped)}")
    if deletions := [each for each in records if each.kind is RecoveryRecordKind.DELETED]:
        lines.append("deletions by period, for --skip-deletions:")
        lines += map(_describe, _bursts(deletions))
        if jobs := list(_describe_jobs(deletions, records)):
            lines += ["deletions by job, for --skip-job:", *jobs]
    return [*(lines or ["nothing to recover"]), "nothing was changed"]


def _bursts(deletions: Sequence[RecoveryRecord]) -> Iterator[list[RecoveryRecord]]:
    """Group *deletions* by time; a pause of more than MAX_PAUSE begins a new group."""
    burst: list[RecoveryRecord] = []
    for deletion in sorted(deletions, key=lambda each: each.at):
        if burst and deletion.at - burst[-1].at > MAX_PAUSE:
            yield burst
            burst = []
        burst.append(deletion)
    yield burst


def _describe(burst: Sequence[RecoveryRecord]) -> str:
    return f"  {format_time(burst[0].at)}..{format_time(burst[-1].at)}  {_outcomes(burst)}"


def _describe_jobs(
    deletions: Sequence[RecoveryRecord], records: Sequence[RecoveryRecord]
) -> Iterator[str]:
    """Yield a line for each job that has made some of the *deletions*, the oldest job first."""
    deleted_again = {
        each.subject for each in records if each.kind is RecoveryRecordKind.DELETED_AGAIN
    }
    by_job = defaultdict(list)
    for deletion in deletions:
        if job := deletion.details.job:
            by_job[job].append(deletion)
    for job in sorted(by_job, key=lambda each: each.created_at):
        line = f"  job {job.id}, created {format_time(job.created_at)}  {_outcomes(by_job[job])}"
        if count := sum(each.subject in deleted_again for each in by_job[job]):
            line += f", of these deleted again by others: {count}"
        yield line


def _outcomes(deletions: Sequence[RecoveryRecord]) -> str:
    trashed = sum(map(keeps_in_trash, deletions))
    return f"for good: {len(deletions) - trashed}, to the trash: {trashed}"
