"""Find the files of the replacements that a database from a backup lacks.

A backup copies the originals before the recovery records. So it may have the record of a
replacement, but only the file from before that replacement.
"""

from contextlib import suppress
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import Final

from photo_pipeline.backup.recovery.files import copy_blob, read_original
from photo_pipeline.backup.recovery.missing_records import MissingRecords
from photo_pipeline.domain.photo import OriginalFile, Photo
from photo_pipeline.domain.rules.removal.recovery_records import RecoveryRecord, RecoveryRecordKind
from photo_pipeline.errors import BadInputError
from photo_pipeline.storage.blobs import Blobs, archived_originals, photo_prefixes
from photo_pipeline.storage.recovery_record_files import with_details

_ABOUT_ONE_FILE: Final = (
    RecoveryRecordKind.REPLACED,
    RecoveryRecordKind.EDITED,
    RecoveryRecordKind.APPROVED,
)


@dataclass(frozen=True, slots=True, kw_only=True)
class ReplacementFiles:
    """Reads the originals that records of the kind REPLACED name."""

    missing: MissingRecords
    archive: Blobs | None
    max_pixels: int

    async def file_of(self, photo: Photo, replacement: RecoveryRecord) -> OriginalFile | None:
        """Return the original that *replacement* has put in place, or None if it is lost."""
        blobs = self.missing.blobs
        subfolder = replacement.details.subfolder
        folder = _folder(photo, replacement)
        if self.archive and not await blobs.keys_under(folder):
            for source in await self.archive.keys_under(archived_originals(photo, subfolder)):
                target = f"{folder}/{PurePosixPath(source).name}"
                await copy_blob(self.archive, source, blobs, target, sha256=None)
        return await self._read_file(photo, replacement)

    async def files_before(self, photo: Photo, last: RecoveryRecord) -> list[OriginalFile]:
        """Return the stored files of the replacements between the backup and the *last* one."""
        earlier = [each for each in await self._lacking(photo) if each.at < last.at]
        files = [await self._read_file(photo, each) for each in earlier]
        return [file for file in files if file is not None]

    async def history_without_lost_files(self, photo: Photo) -> list[RecoveryRecord]:
        """Return the records of *photo*, except those about files after its latest stored one."""
        history = await self.missing.history(photo.id)
        for replacement in reversed(await self._lacking(photo)):
            if await self.file_of(photo, replacement):
                break
            history = [each for each in history if not _concerns_file(each, replacement)]
        return history

    async def _lacking(self, photo: Photo) -> list[RecoveryRecord]:
        """Return the replacements that *photo* lacks, oldest first."""
        history = await self.missing.history(photo.id)
        records = [each for each in history if each.kind is RecoveryRecordKind.REPLACED]
        if photo.replaced_at:
            records = [each for each in records if each.at > photo.replaced_at]
        records.sort(key=lambda record: record.at)
        return [await with_details(each, self.missing.blobs) for each in records]

    async def _read_file(self, photo: Photo, replacement: RecoveryRecord) -> OriginalFile | None:
        blobs = self.missing.blobs
        version = replacement.details.decoder_version
        for key in await blobs.keys_under(_folder(photo, replacement)):
            with suppress(BadInputError):
                return await read_original(key, version, blobs, self.max_pixels)
        return None


def _folder(photo: Photo, replacement: RecoveryRecord) -> str:
    originals, _ = photo_prefixes(photo.id)
    return f"{originals}/{replacement.details.subfolder}"


def _concerns_file(record: RecoveryRecord, replacement: RecoveryRecord) -> bool:
    """Return whether *record* is meant only for the file of *replacement*, or for a later file."""
    return record.kind in _ABOUT_ONE_FILE and record.at >= replacement.at
