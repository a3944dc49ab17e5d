"""Replace what photos lack: originals from the archive, renditions and vectors by a new run."""

import asyncio
import hashlib
from collections.abc import AsyncIterator, Collection
from contextlib import aclosing
from dataclasses import asdict, dataclass, field

from photo_pipeline.domain.photo import DETECT, OriginalFile, Photo, utc_now
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.removal.trash import as_if_restored, change_in_trash
from photo_pipeline.domain.rules.runs.editing import (
    held_as_uncovered,
    loses_cover,
    moved_focal_point,
    run_edited,
    with_edit,
)
from photo_pipeline.domain.rules.runs.reprocessing import rerun
from photo_pipeline.domain.values.pictures.decoding import DecoderVersion
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import MissingBlobError
from photo_pipeline.imaging.decode.legacy import decoding_as
from photo_pipeline.imaging.decode.probe import probe
from photo_pipeline.storage.blobs import (
    SHARDS,
    UPLOAD_PARTS,
    Blobs,
    archived_original_key,
)
from photo_pipeline.storage.edit_files import read_edit
from photo_pipeline.storage.inventory import (
    END_OF_TIME,
    aged_pages,
    all_photos,
    incomplete_files,
    is_unchanged,
    with_files,
)
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.recovery_records import MongoRecoverySources
from photo_pipeline.storage.operations.file_removal import may_remove_files, remove_deleted
from photo_pipeline.storage.vectors import lacking_vectors


@dataclass(slots=True)
class ReplacedFiles:
    """Counts copied originals and started runs, and lists the photos whose original is lost."""

    originals: int = 0
    runs: int = 0
    lost: list[Photo] = field(default_factory=list)


async def replace_files(
    photos: MongoPhotos, blobs: Blobs, archive: Blobs | None, damaged: Collection[str] = ()
) -> ReplacedFiles:
    """Copy missing originals, and start runs for missing renditions; ``reconcile`` queues them.

    The keys in *damaged* count as missing. The run of a photo in the trash waits for its restore.
    """
    replaced = ReplacedFiles()
    async for photo, missing_keys in incomplete_photos(photos, blobs, damaged):
        if not is_unchanged(photo, await photos.get(photo.id)):
            continue  # deleted or processed again meanwhile, so its old files are gone
        if photo.original in missing_keys:
            if archive is None or not await _copy_original(photo, archive, blobs):
                replaced.lost.append(photo)
                continue
            replaced.originals += 1
        missing_renditions = missing_keys - {photo.original}
        if as_if_restored(photo).status is PhotoStatus.DONE and missing_renditions:
            change = await _run_again(photo, blobs)
            result = await photos.apply(photo.id, photo.run, change)
            if result.applied:
                replaced.runs += 1
    return replaced


async def replace_vectors(photos: MongoPhotos) -> int:
    """Start a run for each photo that has lost its vector; return how many."""
    runs = 0
    async for page in all_photos(photos, (PhotoStatus.DONE,)):
        for photo in await lacking_vectors(page, photos.vectors):
            if await start_run(photo, photos, from_stage=DETECT):
                runs += 1
    return runs


async def start_run(photo: Photo, photos: MongoPhotos, *, from_stage: str | None = None) -> bool:
    """Start a run with the photo's own preset; return False if the photo has changed meanwhile."""
    change = rerun(
        photo, preset=photo.preset, pipeline=photo.pipeline, from_stage=from_stage, at=utc_now()
    )
    result = await photos.apply(photo.id, photo.run, change)
    return result.applied


async def _run_again(photo: Photo, blobs: Blobs) -> Change:
    """Return the change that starts a run; if the storage has a newer edit, apply that edit too."""
    restored = as_if_restored(photo)
    preset = restored.preset
    pipeline = restored.pipeline
    at = utc_now()
    if photo.trash:
        run = rerun(restored, preset=preset, pipeline=pipeline, from_stage=None, at=at)
        return change_in_trash(photo, run)
    stored = await read_edit(photo.id, blobs)
    if stored is None or (photo.last_edit and stored.at <= photo.last_edit.at):
        return rerun(photo, preset=preset, pipeline=pipeline, from_stage=None, at=at)
    edited_photo = with_edit(
        photo, stored.edit, moved_focal_point(photo, stored.edit), at=stored.at
    )
    # The edit has no recovery record, or the photo would have it by now.
    if loses_cover(photo.edit, stored.edit):
        edited_photo = held_as_uncovered(edited_photo, stored.at)
    return run_edited(photo, edited_photo, preset=preset, pipeline=pipeline, at=at)


async def incomplete_photos(
    photos: MongoPhotos, blobs: Blobs, damaged: Collection[str] = ()
) -> AsyncIterator[tuple[Photo, set[str]]]:
    """Yield each photo whose files are missing, *damaged* or of the wrong size, with their keys.

    This includes the trash and preserved photos.
    """
    async for page in all_photos(photos):
        keys_per_photo = await asyncio.gather(
            *(_incomplete_keys(photo, blobs, damaged) for photo in page)
        )
        for photo, keys in zip(page, keys_per_photo, strict=True):
            if keys:
                yield photo, keys


async def _incomplete_keys(photo: Photo, blobs: Blobs, damaged: Collection[str]) -> set[str]:
    expected = with_files(photo)
    if expected is None:
        return set()
    keys = set(await incomplete_files(expected, blobs))
    if expected.original in damaged:
        keys.add(expected.original)
    return keys


async def _copy_original(photo: Photo, archive: Blobs, blobs: Blobs) -> bool:
    source = archived_original_key(photo)
    return await copy_blob(archive, source, blobs, photo.original, photo.sha256)


async def copy_blob(
    origin: Blobs, source: str, blobs: Blobs, target: str, sha256: str | None
) -> bool:
    """Copy a file; return False if it is missing, or has another checksum than *sha256*."""
    async with blobs.upload() as upload:
        try:
            async with aclosing(origin.stream(source)) as chunks:
                async for chunk in chunks:
                    await upload.write(chunk)
        except MissingBlobError:
            return False
        written = await upload.written()
        if sha256 is not None and written.sha256 != sha256:
            return False
        await upload.commit(target)
    return True


async def read_original(
    key: str, version: DecoderVersion, blobs: Blobs, max_pixels: int
) -> OriginalFile:
    """Describe a stored original; raise MissingBlobError or a BadInputError."""
    with await blobs.open(key) as file, decoding_as(version):
        digest = await asyncio.to_thread(hashlib.file_digest, file, "sha256")  # type: ignore[arg-type]
        size = file.tell()
        probed = await asyncio.to_thread(probe, file, max_pixels)
    _, _, filename = key.rpartition("/")
    return OriginalFile(
        original=key,
        filename=filename,
        decoder_version=version,
        bytes=size,
        sha256=digest.hexdigest(),
        **asdict(probed),
    )


async def deleted_with_files(photos: MongoPhotos, blobs: Blobs) -> AsyncIterator[Photo]:
    """Yield the photos that are deleted for good, and whose files a backup has brought back."""
    for shard in SHARDS:
        async for page in aged_pages(blobs, shard, END_OF_TIME):
            runs = await photos.runs(list(page))
            deleted = [id_ for id_, (_, status) in runs.items() if status is PhotoStatus.DELETED]
            for photo in await photos.get_all(deleted):
                if may_remove_files(photo):
                    yield photo


async def remove_deleted_files(photos: MongoPhotos, blobs: Blobs) -> int:
    """Remove the files of ``deleted_with_files``; return the number of photos."""
    removed = 0
    async for photo in deleted_with_files(photos, blobs):
        await remove_deleted(photo, photos, blobs)
        removed += 1
    return removed


async def remove_lost_upload_parts(sources: MongoRecoverySources, blobs: Blobs) -> None:
    """Remove the parts of resumable uploads that the database lacks: no erasure would find them."""
    folder, _, prefix = UPLOAD_PARTS.partition("/")
    # List before reading the records, so that a part that is added meanwhile stays.
    names = await blobs.names(folder)
    stored = {f"{folder}/{name}" for name in names if name.startswith(prefix)}
    for key in stored - await sources.upload_parts():
        await blobs.delete(key)
