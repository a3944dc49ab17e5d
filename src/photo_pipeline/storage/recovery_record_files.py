"""Store recovery records in the photo storage.

The subject of a record is a photo's id or an owner's hash.

The key is ``takedowns/<shard>/<subject>.<Unix milliseconds>.<kind>.json``, so a listing shows
everything except the details. The files lie outside the folders of their photos, which a deletion
removes.
"""

import re
from collections import defaultdict
from copy import replace
from datetime import UTC, datetime, timedelta
from typing import Final

from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecord,
    RecoveryRecordDetails,
    RecoveryRecordKind,
)
from photo_pipeline.errors import DamagedRecordError
from photo_pipeline.storage.blobs import RECOVERY_RECORDS, Blobs, shard_of

OWNERS: Final = "owners"
"""The shard with the erasures of owners. The shard of a photo's records follows from its id."""
BANS: Final = "bans"
"""The shard with the bans of owners."""

_SHARD_BY_KIND: Final = {
    RecoveryRecordKind.OWNER_ERASED: OWNERS,
    RecoveryRecordKind.BANNED: BANS,
    RecoveryRecordKind.UNBANNED: BANS,
}
_KINDS: Final = "|".join(RecoveryRecordKind)
_NAME: Final = re.compile(
    rf"(?P<subject>[0-9a-f-]+)\.(?P<at_ms>\d{{13}})\.(?P<kind>{_KINDS})\.json"
)
_EPOCH: Final = datetime.fromtimestamp(0, UTC)
_MILLISECOND: Final = timedelta(milliseconds=1)


def _key(record: RecoveryRecord) -> str:
    shard = _SHARD_BY_KIND.get(record.kind) or shard_of(record.subject)
    at_ms = (record.at - _EPOCH) // _MILLISECOND
    name = f"{record.subject}.{at_ms}.{record.kind}.json"
    return f"{RECOVERY_RECORDS}/{shard}/{name}"


async def write_recovery_record(record: RecoveryRecord, blobs: Blobs) -> bool:
    """Store *record* durably; return False if it was stored already."""
    key = _key(record)
    if await blobs.size(key) is not None:
        return False
    details = record.details.model_dump_json(exclude_defaults=True)
    await blobs.write(key, details.encode())
    return True


async def list_recovery_records(shard: str, blobs: Blobs) -> dict[str, list[RecoveryRecord]]:
    """Return the records of a shard by subject, without their details."""
    records = defaultdict(list)
    for name in await blobs.names(f"{RECOVERY_RECORDS}/{shard}"):
        if found := _NAME.fullmatch(name):
            record = RecoveryRecord(
                subject=found["subject"],
                kind=RecoveryRecordKind(found["kind"]),
                at=_EPOCH + int(found["at_ms"]) * _MILLISECOND,
            )
            records[record.subject].append(record)
    return dict(records)


async def with_details(record: RecoveryRecord, blobs: Blobs) -> RecoveryRecord:
    """Return a listed *record* with its details; raise DamagedRecordError if they are damaged."""
    try:
        details = RecoveryRecordDetails.model_validate_json(await blobs.read(_key(record)))
    except ValueError as error:
        raise DamagedRecordError(f"{_key(record)} is damaged") from error
    return replace(record, details=details)
