"""Apply the recovery records whose changes a database from a backup lacks.

This needs no RabbitMQ: later, ``reconcile`` publishes the events and starts the runs, ``notify``
sends the purges, and ``archive`` removes its copies. Every step is idempotent.
"""

import sys
from collections import defaultdict
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from copy import replace
from dataclasses import dataclass, field
from functools import partial
from itertools import groupby
from typing import Final

from photo_pipeline.backup.recovery import repeating
from photo_pipeline.backup.recovery.missing_records import MissingRecords
from photo_pipeline.backup.recovery.replacements import ReplacementFiles
from photo_pipeline.domain.photo import (
    Erasure,
    ErasureScope,
    Photo,
    utc_now,
)
from photo_pipeline.domain.presets.combining import combinations
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.changes import Change, photo_edited, texts_replaced
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.rules.privacy import hiding_as_key, privacy_changes
from photo_pipeline.domain.rules.removal import recovery_records
from photo_pipeline.domain.rules.removal.blocklist import BasicHashes, BlocklistEntry
from photo_pipeline.domain.rules.removal.deletion_claims import (
    deletion_claims,
    deletion_claims_changes,
)
from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecord,
    RecoveryRecordDetails,
    RecoveryRecordKind,
)
from photo_pipeline.domain.rules.removal.trash import undeleted
from photo_pipeline.domain.rules.runs.reprocessing import PlannedPreset, rerun
from photo_pipeline.domain.values.claims import Claims, JobRef
from photo_pipeline.domain.values.status import NOT_DELETED, TERMINAL, PhotoStatus
from photo_pipeline.errors import MissingBlobError, UnknownJobError
from photo_pipeline.runtime.text.user_input import printable
from photo_pipeline.storage.blobs import SHARDS, Blobs, shard_of
from photo_pipeline.storage.inventory import has_original, is_photo_id
from photo_pipeline.storage.mongo.recovery_records import MongoRecoverySources
from photo_pipeline.storage.operations.blocklist_matching import find_label, label_to_hold
from photo_pipeline.storage.operations.file_removal import empty_trash
from photo_pipeline.storage.operations.recovery_records import write_recovery_records
from photo_pipeline.storage.photos import Selection, find_photo, update_even_in_trash, update_photo
from photo_pipeline.storage.recovery_record_files import list_recovery_records, with_details
from photo_pipeline.storage.stores import Stores
from photo_pipeline.storage.upload_records import change_recorded_owner, read_upload_record

LABEL: Final = "restored"  # for blocklist entries, because a recovery record stores no label
NO_JOB: Final = 0  # lower than the id of any job, so that a later erasure looks at the photo again
ALL_JOBS: Final = sys.maxsize  # higher than the id of any job
_ABOUT_DELETION: Final = (
    *recovery_records.REMOVALS,
    RecoveryRecordKind.DELETED_AGAIN,
    RecoveryRecordKind.EMPTIED,
)


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordRecovery:
    """Applies recovery records. With *had_archive*, an archive may have copies of erased photos.

    ``unknown_presets`` collects the photos that are held because *plans* lack their preset.
    ``published`` collects those that visitors get only because of the recovery, ``made_private``
    those that might otherwise be more public than they were, and ``held`` those that have begun to
    wait for a moderator.
    """

    missing: MissingRecords
    sources: MongoRecoverySources
    stores: Stores
    blobs: Blobs
    archive: Blobs | None
    had_archive: bool
    plans: Callable[[], Plans]  # called only when needed, because it loads the stages
    max_pixels: int
    unknown_presets: dict[str, str | None] = field(default_factory=dict)
    published: set[str] = field(default_factory=set)
    made_private: set[str] = field(default_factory=set)
    held: set[str] = field(default_factory=set)

    @property
    def _files(self) -> ReplacementFiles:
        return ReplacementFiles(
            missing=self.missing, archive=self.archive, max_pixels=self.max_pixels
        )

    async def repeat_owner_erasures(self) -> int:
        """Erase owners and their photos again; return how many erasures were missing."""
        records = await self.missing.of_owners()
        hashes = {record.subject for record in records}
        owners = await self.sources.owners_by_hash(hashes) if hashes else {}
        for record in records:
            owner = owners.pop(record.subject, None)
            if owner is not None:
                await self.stores.owners.revoke(owner)
            await self._erase_photos_of(record)
            if owner is not None:
                has_returned = await self._disown(owner, record)
                await self.stores.erasures.erase_owner(owner, ALL_JOBS)
                if has_returned:
                    await self.stores.owners.put(owner, {})
            await self.stores.erasures.remember_owner(record.subject, record.at)
        return len(records)

    async def _erase_photos_of(self, erasure: RecoveryRecord) -> None:
        by_shard = defaultdict(list)
        for photo_id in erasure.details.photo_ids:
            by_shard[shard_of(photo_id)].append(photo_id)
        for shard, photo_ids in by_shard.items():
            history_by_photo = await list_recovery_records(shard, self.blobs)
            records_by_photo = {}
            for photo_id in photo_ids:
                history = history_by_photo.get(photo_id, ())
                # Skip a photo that got a new owner during this erasure: it has a SPARED record.
                spared = recovery_records.latest(history, RecoveryRecordKind.SPARED)
                if spared is not None and spared.at >= erasure.at:
                    continue
                photo_erasure = RecoveryRecord(
                    subject=photo_id, kind=RecoveryRecordKind.ERASED, at=erasure.at
                )
                if recovery_records.latest(history, RecoveryRecordKind.PRESERVED):
                    # A preservation may postpone the erasure, and the photo may not have a status
                    # document yet. Store the erasure's record, so that later steps find it.
                    await write_recovery_records([photo_erasure], self.blobs)
                    records_by_photo[photo_id] = [photo_erasure, *history]
                else:
                    records_by_photo[photo_id] = [photo_erasure]
            await self.repeat(await self.missing.among(records_by_photo))

    async def _disown(self, owner: str, erasure: RecoveryRecord) -> bool:
        """Remove an erased *owner* from the photos that were transferred before the *erasure*.

        Return whether the id has got a photo since, which it keeps.
        """
        photos = self.stores.photos
        # A photo that the backup has in the trash may have been restored, and then transferred.
        deleted_photos = Selection(statuses=(PhotoStatus.DELETED,), owners=(owner,))
        async for photo_ids in photos.ids(deleted_photos):
            for photo_id in photo_ids:
                missing = await self.missing.of_photo(photo_id)
                await self.repeat(
                    [each for each in missing if each.kind is RecoveryRecordKind.RESTORED]
                )
        has_returned = False
        async for photo_ids in photos.ids(Selection(statuses=NOT_DELETED, owners=(owner,))):
            for photo_id in photo_ids:
                upload = await read_upload_record(photo_id, self.blobs)
                if upload and upload.owner == owner and upload.at > erasure.at:
                    has_returned = True
                elif await self.change_owner(photo_id, owner, None):
                    await change_recorded_owner(photo_id, None, self.blobs)
        return has_returned

    async def change_owner(self, photo_id: str, old: str | None, new: str | None) -> bool:
        """Transfer a photo whatever the quota, unless it has left the *old* owner meanwhile."""
        decide = partial(self._transfer_changes, old, new)
        async with self._reporting(photo_id):
            return (await update_photo(self.stores.photos, photo_id, decide)).applied

    async def _transfer_changes(
        self, old: str | None, new: str | None, photo: Photo
    ) -> list[Change]:
        if photo.owner != old or photo.status is PhotoStatus.DELETED:
            return []
        at = utc_now()
        changes = [replace(photo_edited(photo, {"owner": new}, at=at), usage={})]
        if photo.status in TERMINAL:  # its watermark may have the owner's name or logo
            label = await label_to_hold(photo, self.stores.blocklist)
            run = rerun(
                photo,
                preset=photo.preset,
                pipeline=photo.pipeline,
                from_stage=None,
                blocklist_label=label,
                at=at,
            )
            changes.append(repeating.keeping_takedown_time(photo, run))
        return changes

    async def repeat_all(self) -> int:
        """Repeat the missing changes of all photos; return how many."""
        repeated = 0
        # A dump reads collections one by one, so its photos may name a job that it lacks.
        # `mongorestore --drop` also keeps the lists of later jobs, if the dump has no lists.
        if job_id := await self.sources.highest_named_job():
            await self.stores.jobs.reserve_ids(job_id)
        for shard in SHARDS:
            records = await list_recovery_records(shard, self.blobs)
            repeated += await self.repeat(await self.missing.among(records))
            for history in records.values():
                for undone in recovery_records.undone_deletions(history):
                    await self._reserve_job_ids([await with_details(undone, self.blobs)])
                # Schedule a cache purge even if no verdict was missing: the backup may have an
                # equal but older verdict, and so lack the purge for the latest one.
                verdict = recovery_records.latest(
                    history, RecoveryRecordKind.REJECTED, RecoveryRecordKind.UNDECIDED
                )
                if verdict:
                    await self.stores.purges.add(verdict.subject, verdict.at)
        return repeated

    async def _reserve_job_ids(self, records: Sequence[RecoveryRecord]) -> None:
        """Keep new jobs from getting the id of a lost job that has hidden or deleted photos."""
        if job_ids := [job.id for record in records for job in record.details.jobs]:
            await self.stores.jobs.reserve_ids(max(job_ids))

    async def repeat(self, records: Sequence[RecoveryRecord]) -> int:
        """Repeat the changes of photos in *records*, in order; return how many."""
        await self._reserve_job_ids(records)
        if erased_ids := [
            each.subject for each in records if each.kind is RecoveryRecordKind.ERASED
        ]:
            await self.stores.erasures.erase_job_terms(erased_ids)
        records = [each for each in records if not await self._awaits_document(each)]
        for photo_id, of_photo in groupby(records, key=lambda record: record.subject):
            async with self._reporting(photo_id):
                await self._repeat_for_photo(list(of_photo))
        return len(records)

    async def _repeat_for_photo(self, records: Sequence[RecoveryRecord]) -> None:
        if replacement := recovery_records.latest(records, RecoveryRecordKind.REPLACED):
            photo = await self.stores.photos.get(replacement.subject)
            if await self._files.file_of(photo, replacement) is None:
                await self._keep_earlier_file(photo, replacement, records)
                return
        for record in records:
            await self._repeat_one(record)

    async def _keep_earlier_file(
        self, photo: Photo, lost: RecoveryRecord, records: Sequence[RecoveryRecord]
    ) -> None:
        """Repeat the *records* of a photo whose latest replacement is *lost*, and make it private.

        It becomes private after the other changes, because one of them may publish it. Only its
        deletion comes later, because the trash takes no new run.
        """
        history = await self._files.history_without_lost_files(photo)
        for record in await self.missing.among({photo.id: history}):
            if record.kind not in (*recovery_records.BLOCKINGS, *_ABOUT_DELETION):
                await self._repeat_one(record)

        async def decide(current: Photo) -> list[Change]:
            if not recovery_records.lacks_change(current, lost):
                return []
            label = await label_to_hold(current, self.stores.blocklist)
            return repeating.lost_replacement(current, lost, label)

        if (await update_photo(self.stores.photos, photo.id, decide)).applied:
            self.report_private(photo.id, "its new file is lost, and it keeps the earlier one")
        for record in records:
            if record.kind in (*recovery_records.BLOCKINGS, *_ABOUT_DELETION):
                await self._repeat_one(record)

    async def _repeat_one(self, stored: RecoveryRecord) -> None:
        photos = self.stores.photos
        record = await self._without_reused_ids(stored)
        if record.kind in (RecoveryRecordKind.REPLACED, RecoveryRecordKind.RESTRICTED):
            await update_photo(photos, record.subject, partial(self._blanking_changes, record))
        if record.kind in recovery_records.REMOVALS:
            await self._remove(record)
        elif record.kind is RecoveryRecordKind.DELETED_AGAIN:
            await update_photo(photos, record.subject, partial(_deletion_claims, record))
        elif record.kind is RecoveryRecordKind.HIDDEN_AGAIN:
            await update_even_in_trash(photos, record.subject, partial(self._hiding_claims, record))
        elif record.kind is RecoveryRecordKind.EMPTIED:
            await empty_trash(await photos.get(record.subject), photos, self.blobs)
        elif record.kind is RecoveryRecordKind.PRESERVED:
            await photos.retention.preserve(
                record.subject, recovery_records.preservation_of(record)
            )
        elif record.kind is RecoveryRecordKind.RESTRICTED:
            await self._restrict(record)
        elif record.kind in recovery_records.BLOCKINGS:
            await self._change_blocklist(record)
        else:
            update = (
                update_even_in_trash if record.kind in recovery_records.VERDICTS else update_photo
            )
            await update(photos, record.subject, partial(self._changes, record))

    async def _blanking_changes(self, record: RecoveryRecord, photo: Photo) -> list[Change]:
        """Hide the file's texts that clients have overridden, if *record* could publish them."""
        may_publish = record.kind is RecoveryRecordKind.REPLACED or not repeating.becomes_public(
            photo
        )
        if photo.status is PhotoStatus.DELETED or not may_publish:
            return []
        upload = await read_upload_record(photo.id, self.blobs)
        if upload is None or upload.texts is None:
            return []
        layers = photo.layers.with_blanks(upload.texts)
        if layers == photo.layers:
            return []
        return [texts_replaced(photo, layers, by=repeating.MODERATOR, at=utc_now())]

    @asynccontextmanager
    async def _reporting(self, photo_id: str) -> AsyncIterator[None]:
        """Print the photo if the block publishes or holds it."""
        before = await find_photo(self.stores.photos, photo_id)
        try:
            yield
        finally:  # after an error, the next recovery would find the photo changed already
            if before is None or not repeating.becomes_public(before):
                await self.report_if_public(photo_id)
            if before is None or repeating.hold_reason(before) is None:
                await self.report_if_held(photo_id)

    async def report_if_held(self, photo_id: str) -> None:
        if photo_id in self.held or photo_id in self.unknown_presets:  # these get their own line
            return
        photo = await find_photo(self.stores.photos, photo_id)
        if photo is None:
            return
        if reason := repeating.hold_reason(photo):
            self.held.add(photo_id)
            print(f"{photo_id}: held, because it needs a review: {printable(reason)}")  # noqa: T201

    async def report_if_public(self, photo_id: str) -> None:
        """Print a photo that was not public before. Its texts may be older than its publication."""
        photo = await find_photo(self.stores.photos, photo_id)
        if photo_id in self.published or photo is None or not repeating.becomes_public(photo):
            return
        self.published.add(photo_id)
        is_unjudged = photo.moderation is not None and not photo.moderation.released
        condition = " unless its gate holds it" if is_unjudged else ""
        print(f"{photo_id}: published{condition}")  # noqa: T201  # a second recovery would miss it

    def report_private(self, photo_id: str, reason: str) -> None:
        self.made_private.add(photo_id)
        print(f"{photo_id}: made private, because {reason}")  # noqa: T201  # now, as above

    async def _awaits_document(self, record: RecoveryRecord) -> bool:
        """Return whether *record* must wait until its photo's status document is recreated.

        That is the case if it moves a photo to the trash that has files, but no document yet.
        """
        if not recovery_records.keeps_in_trash(record):
            return False
        if await find_photo(self.stores.photos, record.subject) is not None:
            return False
        return await has_original(record.subject, self.blobs)

    async def _remove(self, record: RecoveryRecord) -> None:
        """Delete a photo again; for an erasure, also remove its personal data."""
        stores = self.stores
        # If the database lacks the photo, delete an empty placeholder instead. A placeholder has
        # nothing to restore, so drop the record's details, which could keep it in the trash.
        if await stores.photos.insert(repeating.placeholder(record.subject)):
            record = replace(record, details=RecoveryRecordDetails())

        async def decide(photo: Photo) -> list[Change]:
            is_deleted = photo.status is PhotoStatus.DELETED
            return [] if is_deleted else [repeating.repeated_deletion(photo, record)]

        photo = (await update_photo(stores.photos, record.subject, decide)).photo
        if record.kind is not RecoveryRecordKind.DELETED:
            await self._erase(photo, record)

    async def _without_reused_ids(self, record: RecoveryRecord) -> RecoveryRecord:
        """Count a lost job as a key if another job has its id, so that no undo mistakes the two."""
        details = record.details
        reused = [job for job in details.jobs if await self._is_id_reused(job)]
        if not reused:
            return record
        hides = record.kind in (RecoveryRecordKind.RESTRICTED, RecoveryRecordKind.HIDDEN_AGAIN)
        as_key = hiding_as_key if hides else Claims.as_key
        claims = details.claims and as_key(details.claims, reused)
        details = replace(details, job=None, claims=claims)
        return replace(record, details=details)

    async def _is_id_reused(self, job: JobRef) -> bool:
        """Return whether the database from the backup has given the id of *job* to another job."""
        try:
            return (await self.stores.jobs.get(job.id)).ref != job
        except UnknownJobError:
            return False

    async def _erase(self, photo: Photo, record: RecoveryRecord) -> None:
        """Remove the personal data of the deleted *photo*, as the erasure *record* requires."""
        stores = self.stores
        is_full_erasure = record.kind is RecoveryRecordKind.ERASED  # else only the owner's own data
        scope = ErasureScope.ALL if is_full_erasure else ErasureScope.OWNER_DATA
        if await stores.photos.retention.defer_erasure(photo, scope):
            return  # the photo is preserved, and will be erased when the preservation ends
        await empty_trash(photo, stores.photos, self.blobs)
        await stores.photos.vectors.remove(photo.id, photo.run)
        await stores.dead_letters.erase([photo.id], utc_now())
        await stores.erasures.erase_dead_letter_records(photo)
        erasure = Erasure(
            job=NO_JOB,
            by_owner=not is_full_erasure,
            batch=photo.erasure.batch if photo.erasure else photo.batch,
            in_archive=self.had_archive,
        )
        owner = None if is_full_erasure else photo.owner
        erased_photo = replace(photo, owner=owner, erasure=erasure)
        await stores.erasures.erase_photo(erased_photo, erasure)
        await stores.erasures.finish(erased_photo, complete=True)

    async def _change_blocklist(self, record: RecoveryRecord) -> None:
        if record.kind is RecoveryRecordKind.UNBLOCKED:
            await self.stores.blocklist.remove(record.subject)
            return
        hashes = record.details.model_dump(include=recovery_records.BLOCKLIST_HASHES)
        id_ = record.subject
        # The blocklist entry of a replaced picture has an id that is not a photo id.
        photo_id = id_ if is_photo_id(id_) else None
        entry = BlocklistEntry(id=id_, label=LABEL, photo_id=photo_id, at=record.at, **hashes)
        await self.stores.blocklist.put([entry])

    async def _restrict(self, record: RecoveryRecord) -> None:
        stores = self.stores
        details = record.details

        async def decide(photo: Photo) -> list[Change]:
            if not recovery_records.lacks_restriction(photo, record):
                return []
            planned = self._find_preset(details, photo.preset)
            if planned is None and not photo.preset.matches_version(details.preset_version):
                self.unknown_presets[photo.id] = details.preset
            label = await label_to_hold(photo, stores.blocklist)
            return repeating.repeated_restriction(photo, record, planned, label)

        if details.published_at:
            await self.sources.note_publication(record.subject, details.published_at)
        await update_even_in_trash(stores.photos, record.subject, decide)
        # The photo may have needed no change, or only new claims, which are no takedown.
        await stores.purges.add(record.subject, record.at)
        await self.sources.note_takedown(record.subject, record.at)

    async def _hiding_claims(self, record: RecoveryRecord, photo: Photo) -> list[Change]:
        claims = record.details.claims
        if claims is None or photo.status is PhotoStatus.DELETED:
            return []
        return privacy_changes(photo, claims, at=record.at)

    def _find_preset(self, details: RecoveryRecordDetails, own: Preset) -> PlannedPreset | None:
        """Return the recorded preset, which may have kept the restrictions of an earlier one."""
        presets = list(self.plans().presets)
        named = [preset for preset in presets if preset.name == details.preset]
        for new in named:
            planned = PlannedPreset(preset=new, pipeline=self.plans().stages_of(new))
            if new.version == details.preset_version:
                return planned
            if own.matches_version(details.preset_version):  # the photo keeps it, so do not search
                return None
            if new.is_recorded_as(details.preset_version):
                return planned
            for preset in combinations(new, [own, *presets]):
                if preset.is_recorded_as(details.preset_version):
                    return planned.combined_as(preset)
        return None

    async def _changes(self, record: RecoveryRecord, photo: Photo) -> list[Change]:
        changes = await self._changes_by_kind(record, photo)
        return [repeating.keeping_takedown_time(photo, each) for each in changes]

    async def _changes_by_kind(self, record: RecoveryRecord, photo: Photo) -> list[Change]:
        blocklist = self.stores.blocklist
        if record.kind is RecoveryRecordKind.RESTORED:
            if not recovery_records.lacks_restore(photo, record):
                return []
            label = await label_to_hold(undeleted(photo), blocklist)
            return repeating.repeated_restore(photo, record, label)
        if not recovery_records.lacks_change(photo, record):
            return []
        if record.kind is RecoveryRecordKind.EDITED:
            label = await label_to_hold(photo, blocklist)
            return [repeating.repeated_edit(photo, record, label, at=utc_now())]
        if record.kind is RecoveryRecordKind.REPLACED:
            file = await self._files.file_of(photo, record)
            if file is None:
                raise MissingBlobError(f"the new file of photo {photo.id} has just disappeared")
            replacement = repeating.repeated_replacement(
                photo,
                record,
                file,
                await blocklist.label_of(BasicHashes(file.sha256)),
                formers=await self._files.files_before(photo, record),
                has_archive=self.had_archive,
                at=utc_now(),
            )
            return [replacement]
        label = await find_label(photo, partial(blocklist.label_of, ignore=photo.id))
        return [repeating.repeated_verdict(photo, record, label)]


async def _deletion_claims(record: RecoveryRecord, photo: Photo) -> list[Change]:
    if not recovery_records.lacks_deletion_claims(photo, record):
        return []
    return deletion_claims_changes(
        photo, recovery_records.claims_after(deletion_claims(photo), record)
    )
