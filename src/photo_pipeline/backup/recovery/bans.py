"""Repeat the bans that a backup lacks. An owner is banned while their ``max_per_day`` is 0.

A recovery lifts no ban, because a later ban may have no record.
"""

from photo_pipeline.backup.recovery.missing_records import MissingRecords
from photo_pipeline.domain.rules.removal.recovery_records import RecoveryRecord, RecoveryRecordKind
from photo_pipeline.storage.mongo.recovery_records import MongoRecoverySources
from photo_pipeline.storage.recovery_record_files import BANS, list_recovery_records, with_details


async def repeat_bans(
    missing: MissingRecords, sources: MongoRecoverySources, *, dry_run: bool = False
) -> list[str]:
    """Ban owners again; return a line for each owner whose limit differed from their record."""
    owners = missing.stores.owners
    records = await _latest_records(missing)
    hashes = {record.subject for record in records}
    owner_by_hash = await sources.owners_by_hash(hashes) if hashes else {}
    lines = []
    for record in records:
        owner = owner_by_hash.get(record.subject)
        is_banned = await owners.is_banned(owner)
        if is_banned == (record.kind is RecoveryRecordKind.BANNED):
            continue
        if owner is None:
            lines.append(f"owner with SHA-256 {record.subject}: unknown, so not banned again")
        elif is_banned:
            lines.append(f"owner {owner!r}: still banned, although the ban was lifted")
        elif dry_run:
            lines.append(f"owner {owner!r}: would be banned again")
        else:
            await owners.revoke(owner)  # the backup may have tokens that the ban has revoked
            await owners.put(owner, {"max_per_day": 0, "banned_at": record.at})
            lines.append(f"owner {owner!r}: banned again, with max_per_day 0")
    return lines


async def _latest_records(missing: MissingRecords) -> list[RecoveryRecord]:
    """Return each owner's latest record, unless an erasure has removed their limit since."""
    erasures = missing.stores.erasures
    storage_id = await erasures.storage_id()
    missing_erasures = {each.subject: each.at for each in await missing.of_owners()}  # in a dry run
    latest = []
    for subject, history in (await list_recovery_records(BANS, missing.blobs)).items():
        erased_at = missing_erasures.get(subject) or await erasures.remembered_owner(subject)
        records = [each for each in history if erased_at is None or erased_at < each.at]
        if missing.shared:
            records = [await with_details(each, missing.blobs) for each in records]
            records = [each for each in records if each.details.storage_id == storage_id]
        if records:  # within one millisecond, a ban overrides its lifting
            latest.append(
                max(records, key=lambda each: (each.at, each.kind is RecoveryRecordKind.BANNED))
            )
    return latest
