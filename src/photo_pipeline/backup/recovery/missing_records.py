"""Find the recovery records whose changes the database lacks.

A change is written to the database before its record is written to the storage, and this module
reads the storage first. So a concurrent change is not reported as missing.

The exception is an erasure that has waited for a preservation. It counts as missing from the
removal of the files until its job reaches the photo, because a backup may lack that job.
"""

from collections.abc import Mapping, Sequence
from copy import replace
from dataclasses import dataclass, field
from itertools import batched

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.privacy import Privacy
from photo_pipeline.domain.rules.removal import recovery_records
from photo_pipeline.domain.rules.removal.blocklist import BlocklistEntry
from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecord,
    RecoveryRecordKind,
    latest,
)
from photo_pipeline.domain.rules.removal.trash import undeleted
from photo_pipeline.storage.blobs import SHARDS, Blobs, shard_of
from photo_pipeline.storage.inventory import PAGE
from photo_pipeline.storage.recovery_record_files import OWNERS, list_recovery_records, with_details
from photo_pipeline.storage.stores import Stores


@dataclass(frozen=True, slots=True)
class MissingRecords:
    """Compares *blobs* with *stores*.

    If the storage is *shared*, a record without a status document may be another installation's.
    A dry run writes nothing, so it passes the records that it would write as *assumed*, by photo.
    """

    stores: Stores
    blobs: Blobs
    shared: bool
    assumed: Mapping[str, RecoveryRecord] = field(default_factory=dict)
    _shard_cache: dict[str, dict[str, list[RecoveryRecord]]] = field(default_factory=dict)

    async def of_owners(self) -> list[RecoveryRecord]:
        """Return the missing erasures of owners, oldest first."""
        missing = []
        storage_id = await self.stores.erasures.storage_id()
        by_owner = await list_recovery_records(OWNERS, self.blobs)
        for owner_hash, records in by_owner.items():
            erased_at = await self.stores.erasures.remembered_owner(owner_hash)
            newer = (each for each in records if erased_at is None or erased_at < each.at)
            missing += [await with_details(each, self.blobs) for each in newer]
        if self.shared:
            missing = [each for each in missing if each.details.storage_id == storage_id]
        return sorted(missing, key=lambda record: record.at)

    async def of_photos(self) -> list[RecoveryRecord]:
        """Return the records of all photos whose changes the database lacks."""
        missing = []
        for shard in SHARDS:
            missing += await self.among(await list_recovery_records(shard, self.blobs))
        return missing

    async def of_photo(self, photo_id: str) -> list[RecoveryRecord]:
        records = await self.history(photo_id)
        return await self.among({photo_id: records}) if records else []

    async def history(self, photo_id: str) -> list[RecoveryRecord]:
        """Return all records of a photo, without their details."""
        shard = shard_of(photo_id)
        if shard not in self._shard_cache:  # cache one shard, because callers go shard by shard
            self._shard_cache.clear()
            self._shard_cache[shard] = await list_recovery_records(shard, self.blobs)
        return self._shard_cache[shard].get(photo_id, [])

    async def among(self, records: Mapping[str, Sequence[RecoveryRecord]]) -> list[RecoveryRecord]:
        """Return the *records* that the database lacks; the argument is keyed by photo id.

        The result lists each photo's records in the order in which they must be reapplied.
        """
        missing = []
        photo_ids = sorted(records)
        for page in batched(photo_ids, PAGE):
            photos = {photo.id: photo for photo in await self.stores.photos.get_all(page)}
            entries = await self.stores.blocklist.entries(page)
            for photo_id in page:
                photo = photos.get(photo_id)
                if photo is None and self.shared:
                    continue
                history = list(records[photo_id])
                if photo_id in self.assumed:
                    history.append(self.assumed[photo_id])
                missing += await self._lacking(history, photo, entries.get(photo_id))
        return missing

    async def _lacking(
        self, records: Sequence[RecoveryRecord], photo: Photo | None, entry: BlocklistEntry | None
    ) -> list[RecoveryRecord]:
        """Return the *records* of one photo that the database lacks, blocklist changes first."""
        missing = await self._lacking_blocklist_change(records, entry)
        is_preserved = bool(photo and photo.preserve_until)
        if preservation := latest(records, RecoveryRecordKind.PRESERVED):
            preservation = await with_details(preservation, self.blobs)
            is_active = recovery_records.preservation_of(preservation).is_active
            if photo is None and is_active:
                return missing  # the rest must wait until its files have a status document again
            if photo and recovery_records.lacks_preservation(photo, preservation):
                missing.append(preservation)  # first, so that a removal keeps preserved files
                is_preserved = is_active
        missing += await self._lacking_changes_and_removal(
            records, photo, is_preserved=is_preserved
        )
        later_claims = _lacking_claims(records, photo, missing) if photo else []
        return missing + [await self._with_details(each) for each in later_claims]

    async def _with_details(self, record: RecoveryRecord) -> RecoveryRecord:
        is_stored = record is not self.assumed.get(record.subject)
        return await with_details(record, self.blobs) if is_stored else record

    async def _lacking_blocklist_change(
        self, records: Sequence[RecoveryRecord], entry: BlocklistEntry | None
    ) -> list[RecoveryRecord]:
        """Return the latest blocking or unblocking, if *entry* does not reflect it."""
        # Undoing a rejection also removes the blocklist entry, even without an UNBLOCKED record.
        undoing_kinds = (RecoveryRecordKind.UNDECIDED, RecoveryRecordKind.APPROVED)
        change = latest(records, *recovery_records.BLOCKINGS, *undoing_kinds)
        if change is None or not recovery_records.lacks_blocking(entry, change):
            return []
        kind = RecoveryRecordKind.UNBLOCKED if change.kind in undoing_kinds else change.kind
        change = await with_details(change, self.blobs)
        return [replace(change, kind=kind)]

    async def _lacking_changes_and_removal(
        self, records: Sequence[RecoveryRecord], photo: Photo | None, *, is_preserved: bool
    ) -> list[RecoveryRecord]:
        """Return the missing restore from the trash, changes and removal, in this order."""
        missing = []
        full_erasure = latest(
            records, RecoveryRecordKind.ERASED
        )  # includes an erasure by the owner
        erasure = full_erasure or latest(records, RecoveryRecordKind.ERASED_BY_OWNER)
        if erasure is not None and not is_preserved:
            return await self._lacking_erasure(records, photo, erasure)
        restore = latest(records, RecoveryRecordKind.RESTORED)
        if restore and photo and recovery_records.lacks_restore(photo, restore):
            missing.append(restore)
            photo = undeleted(photo)
        removal = erasure or recovery_records.standing_deletion(records)
        emptying = recovery_records.standing_emptying(records)
        if removal is None or not recovery_records.lacks_removal(photo, removal):
            missing += await self._lacking_changes(records, photo)
            if emptying and photo and photo.restorable_until:
                missing.append(emptying)
            return missing
        if erasure is None:  # the removal is a deletion, whose details have its time in the trash
            removal = await with_details(removal, self.blobs)
        if emptying:
            details = replace(removal.details, restorable_until=None)
            removal = replace(removal, details=details)
        # If the files outlast the removal, reapply the changes too. Otherwise a restore from the
        # trash would publish what was taken down, and a preservation could keep another file than
        # the moderator has judged.
        if is_preserved or recovery_records.keeps_in_trash(removal):
            missing += await self._lacking_changes(records, photo)
        return [*missing, removal]

    async def _lacking_erasure(
        self, records: Sequence[RecoveryRecord], photo: Photo | None, erasure: RecoveryRecord
    ) -> list[RecoveryRecord]:
        """Return *erasure* if it is missing, after a missing verdict that outlasts the erasure."""
        missing = []
        verdict = latest(records, *recovery_records.VERDICTS)
        keeps_verdict = erasure.kind is RecoveryRecordKind.ERASED_BY_OWNER
        if keeps_verdict and verdict and photo and recovery_records.lacks_change(photo, verdict):
            missing.append(await with_details(verdict, self.blobs))
        if recovery_records.lacks_removal(photo, erasure):
            missing.append(erasure)
        return missing

    async def _lacking_changes(
        self, records: Sequence[RecoveryRecord], photo: Photo | None
    ) -> list[RecoveryRecord]:
        """Return the missing edit, replacement and verdict by time, and then the restriction."""
        if photo is None:
            return []
        edit = latest(records, RecoveryRecordKind.EDITED)
        verdict = latest(records, *recovery_records.VERDICTS)
        missing = [
            each for each in (edit, verdict) if each and recovery_records.lacks_change(photo, each)
        ]
        replacement = latest(records, RecoveryRecordKind.REPLACED)
        if replacement and recovery_records.lacks_change(photo, replacement):
            missing.append(replacement)
            # A later edit is repeated too, because a replacement resets it.
            if edit and edit.at > replacement.at and edit not in missing:
                missing.append(edit)
        missing.sort(key=lambda record: record.at)
        changes = [await with_details(each, self.blobs) for each in missing]
        return changes + await self._lacking_restriction(records, photo)

    async def _lacking_restriction(
        self, records: Sequence[RecoveryRecord], photo: Photo
    ) -> list[RecoveryRecord]:
        """Return the latest restriction if it is missing, with the latest recorded privacy."""
        restrictions = (each for each in records if each.kind is RecoveryRecordKind.RESTRICTED)
        missing = [each for each in restrictions if recovery_records.lacks_restriction(photo, each)]
        if not missing:
            return []
        missing.sort(key=lambda record: record.at)
        newest = await with_details(missing.pop(), self.blobs)
        details = newest.details
        while details.private is None and missing:  # the later records may lack the privacy
            earlier = await with_details(missing.pop(), self.blobs)
            privacy = earlier.details.model_dump(include=set(Privacy._fields))
            details = details.model_copy(update={**privacy, "claims": earlier.details.claims})
        return [replace(newest, details=details)]


def _lacking_claims(
    records: Sequence[RecoveryRecord], photo: Photo, missing: Sequence[RecoveryRecord]
) -> list[RecoveryRecord]:
    """Return the records with claims that *photo* will still lack after the *missing* records."""
    lacking = []
    hiding = latest(records, RecoveryRecordKind.HIDDEN_AGAIN, RecoveryRecordKind.RESTRICTED)
    is_latest = hiding is not None and hiding.kind is RecoveryRecordKind.HIDDEN_AGAIN
    if hiding and is_latest and recovery_records.lacks_hiding_claims(photo, hiding):
        lacking.append(hiding)
    deletion = recovery_records.standing_deletion(records)
    repetition = recovery_records.repetition_of(deletion, records) if deletion else None
    lacks_deletion = latest(missing, RecoveryRecordKind.DELETED) is not None
    if repetition and (lacks_deletion or recovery_records.lacks_deletion_claims(photo, repetition)):
        lacking.append(repetition)
    return lacking
