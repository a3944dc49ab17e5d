"""Recreate the status documents of stored photos.

The photos keep their ids and URLs, and their recovery records apply. The ``reconcile`` role then
starts their runs.
"""

import asyncio
import sys
from collections.abc import Sequence
from copy import replace
from dataclasses import dataclass
from typing import Final

from photo_pipeline.backup.recovery.files import read_original
from photo_pipeline.backup.recovery.records import RecordRecovery
from photo_pipeline.backup.recovery.repeating import recreated
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.presets.restrictions import added_restrictions
from photo_pipeline.domain.rules.removal.blocklist import BasicHashes
from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecord,
    RecoveryRecordKind,
    latest,
)
from photo_pipeline.domain.rules.runs.editing import held_as_uncovered, loses_cover, with_edit
from photo_pipeline.domain.rules.runs.new_photo import new_photo
from photo_pipeline.domain.values.names import DEFAULT_PRESET
from photo_pipeline.domain.values.owners import owner_hash
from photo_pipeline.domain.values.pictures.decoding import DecoderVersion
from photo_pipeline.domain.values.trace_context import trace_of
from photo_pipeline.errors import BadInputError, MissingBlobError
from photo_pipeline.storage import inventory
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.edit_files import StoredEdit, read_edit
from photo_pipeline.storage.inventory import unknown_photos
from photo_pipeline.storage.mongo.owners.usage import OwnerUsage
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.recovery_record_files import with_details
from photo_pipeline.storage.upload_records import (
    UploadRecord,
    change_recorded_owner,
    read_upload_record,
)

_NO_RECORD: Final = "its owner and its preset are not recorded"
_PRIVATE_UPLOAD: Final = "it was uploaded as private, and its recovery record is missing"


@dataclass(slots=True)
class RecreatedDocuments:
    """Counts the stored photos that had no status document, by their result."""

    created: int = 0
    unreadable: int = 0
    left: int = 0


@dataclass(frozen=True, slots=True)
class _ChosenPreset:
    """The preset for a new document, and the reason if the photo must become private."""

    preset: Preset
    doubt: str | None = None


async def wait_for_new_files(photos: MongoPhotos, blobs: Blobs) -> None:
    """Wait until the originals without a document are too old to be uploads in progress."""
    unknown_ids = {id_ async for id_, _ in unknown_photos(photos, blobs, any_age=True)}
    if not unknown_ids:
        return
    old_ids = {id_ async for id_, _ in unknown_photos(photos, blobs)}
    if recent_ids := unknown_ids - old_ids:
        seconds = inventory.MIN_AGE.total_seconds()
        count = len(recent_ids)
        message = f"waiting {seconds:.0f} s, because {count} stored photos may still be uploading"
        print(message, file=sys.stderr)  # noqa: T201
        await asyncio.sleep(seconds + 1)  # S3 rounds times to seconds


@dataclass(frozen=True, slots=True, kw_only=True)
class DocumentRecovery:
    """Creates the missing documents, with the *preset* of ``--preset`` or else the recorded one.

    *from_backup* means that the roles are waiting, so no upload is in progress. Every photo then
    gets a document, even if nothing names its preset.
    """

    recovery: RecordRecovery
    usage: OwnerUsage
    preset: str | None
    from_backup: bool

    async def create_all(self) -> RecreatedDocuments:
        photos = self.recovery.stores.photos
        blobs = self.recovery.blobs
        if not self.from_backup:
            await wait_for_new_files(photos, blobs)
        documents = RecreatedDocuments()
        async for photo_id, key in unknown_photos(photos, blobs, any_age=self.from_backup):
            record = await read_upload_record(photo_id, blobs)
            chosen = self._choose_preset(record)
            if chosen is None:
                documents.left += 1
                continue
            if record and record.private and not await self._has_restriction_record(photo_id):
                chosen = _ChosenPreset(chosen.preset, chosen.doubt or _PRIVATE_UPLOAD)
            try:
                photo = await self._photo_of(photo_id, key, record, chosen)
            except (BadInputError, MissingBlobError) as error:
                print(f"{key}: {error.message}", file=sys.stderr)  # noqa: T201
                documents.unreadable += 1
                continue
            if record and record.owner != photo.owner:
                await change_recorded_owner(photo_id, photo.owner, blobs)
            documents.created += await self._insert(photo, chosen.doubt)
        return documents

    def _choose_preset(self, record: UploadRecord | None) -> _ChosenPreset | None:
        """Return the preset for a photo with this *record*, or None if it would be a guess."""
        if record is None and self.preset is None and not self.from_backup:
            return None
        presets = self.recovery.plans().presets
        requested = presets.named(self.preset or DEFAULT_PRESET)
        if record is None:
            return _ChosenPreset(requested, _NO_RECORD if self.from_backup else None)
        recorded = next((each for each in presets if each.name == record.preset), None)
        if recorded is None:
            return _ChosenPreset(requested, f"its preset {record.preset!r} is unknown")
        # Even a changed preset is safer than the default, which may show what it has withheld.
        chosen = requested if self.preset else recorded
        if not recorded.is_recorded_as(record.preset_version):
            return _ChosenPreset(chosen, f"its preset {recorded.name!r} has changed")
        if self.preset and added_restrictions(recorded, requested):
            doubt = f"its preset {recorded.name!r} is stricter than {requested.name!r}"
            return _ChosenPreset(requested, doubt)
        return _ChosenPreset(chosen)

    async def _has_restriction_record(self, photo_id: str) -> bool:
        history = await self.recovery.missing.history(photo_id)
        return latest(history, RecoveryRecordKind.RESTRICTED) is not None

    async def _photo_of(
        self, photo_id: str, key: str, record: UploadRecord | None, chosen: _ChosenPreset
    ) -> Photo:
        recovery = self.recovery
        version = record.decoder_version if record else DecoderVersion.FIRST
        original = await read_original(key, version, recovery.blobs, recovery.max_pixels)
        label = await recovery.stores.blocklist.label_of(
            BasicHashes(original.sha256), ignore=photo_id
        )
        photo = new_photo(
            id=photo_id,
            **vars(original),
            owner=await self._owner(record),
            preset=chosen.preset,
            pipeline=recovery.plans().stages_of(chosen.preset),
            private=chosen.doubt is not None,
            blocklist_label=label,
            trace=trace_of({}),
        )
        if record:
            layers = photo.layers.with_blanks(record.overridden_texts)
            photo = Photo(**vars(photo) | layers.stored | layers.shown)
        # After a replacement, the stored edit is that of another file. The records have both.
        history = await recovery.missing.history(photo_id)
        was_replaced = latest(history, RecoveryRecordKind.REPLACED) is not None
        if not was_replaced and (stored := await read_edit(photo_id, recovery.blobs)):
            photo = with_edit(photo, stored.edit, focal_point=None, at=stored.at)
            if await self._has_lost_cover(stored, history):
                photo = held_as_uncovered(photo, stored.at)
        photo = recreated(photo)
        if (record and record.private) or chosen.preset.serve is Serve.SIGNED:
            return photo
        # It has probably been public, and must not lead the feed when it is public again.
        return replace(photo, published_at=photo.created_at)

    async def _has_lost_cover(self, stored: StoredEdit, history: Sequence[RecoveryRecord]) -> bool:
        """Return whether the *stored* edit needs an approval, which its file does not say."""
        record = latest(history, RecoveryRecordKind.EDITED)
        # Without a stored edit to apply, or with a later record, the record itself is repeated.
        if stored.edit is None or record is None or record.at > stored.at:
            return False
        details = (await with_details(record, self.recovery.blobs)).details
        return details.uncovered or loses_cover(details.edit, stored.edit)

    async def _owner(self, record: UploadRecord | None) -> str | None:
        """Return the recorded owner, unless that owner has been erased since.

        A photo that has survived the erasure was transferred, and its record is from a backup.
        """
        if record is None or record.owner is None:
            return None
        erased_at = await self.recovery.stores.erasures.remembered_owner(owner_hash(record.owner))
        return None if erased_at and erased_at >= record.at else record.owner

    async def _insert(self, photo: Photo, doubt: str | None) -> bool:
        """Store *photo*, and apply its recovery records; return whether it was still missing."""
        recovery = self.recovery
        if photo.owner:
            await self.usage.create(photo.owner)  # this may have been the owner's first photo
        is_new = await recovery.stores.photos.insert(photo)
        # Schedule a purge: cached pictures may predate an edit, or use a less strict preset.
        await recovery.stores.purges.add(photo.id, utc_now())
        records = await recovery.missing.of_photo(photo.id)
        await recovery.repeat(records)
        # The record of a restriction ends the doubt, because it names the preset and the privacy.
        if doubt and latest(records, RecoveryRecordKind.RESTRICTED) is None:
            recovery.report_private(photo.id, doubt)
        await recovery.report_if_public(photo.id)
        await recovery.report_if_held(photo.id)
        return is_new
