"""Compare the photo storage with the status documents."""

import hashlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import PurePosixPath
from typing import Final

from photo_pipeline.domain.photo import WITH_FILES, Photo, utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import MissingBlobError
from photo_pipeline.storage.blobs import SHARDS, Blobs, original_key
from photo_pipeline.storage.inventory import recorded_files
from photo_pipeline.storage.upload_records import upload_record_key

ENDED: Final = frozenset({PhotoStatus.DONE, PhotoStatus.FAILED})
"""The final statuses. DELETED is omitted, because the test deletes no photo."""


@dataclass(frozen=True, slots=True)
class FileDifferences:
    """The differences between files and status documents.

    ``damaged`` lists per photo what is missing or wrong, ``unreferenced`` the keys of files that no
    document names. Two kinds of files are harmless: originals of uploads that were interrupted
    before their response (``interrupted``), and ``temporary`` files of killed processes.
    """

    damaged: Mapping[str, Sequence[str]] = field(default_factory=dict)
    unreferenced: Sequence[str] = ()
    interrupted: Sequence[str] = ()
    temporary: int = 0


async def scan(
    blobs: Blobs, photos: Mapping[str, Photo], uploads: Mapping[str, str]
) -> FileDifferences:
    """Compare everything in *blobs* with *photos* and the checksums of *uploads*.

    Deletes temporary files. May raise BlobUnavailableError.
    """
    damages_by_photo = {
        photo.id: await _damages(blobs, photo, uploads) for photo in photos.values()
    }
    referenced = {key for photo in photos.values() for key in recorded_files(photo)}
    referenced |= {
        upload_record_key(each.id) for each in photos.values() if each.removal in WITH_FILES
    }
    unreferenced = []
    interrupted = []
    cutoff = utc_now() + timedelta(days=1)  # includes every file
    for shard in SHARDS:
        async for photo_id, keys in blobs.aged(shard, before=cutoff):
            document = photos.get(photo_id)
            if document is not None and document.status not in ENDED:
                continue  # a stage stores its files before it records them
            for key in sorted(set(keys) - referenced):
                name = PurePosixPath(key).name
                was_accepted = document is not None or photo_id in uploads
                if not was_accepted and key == original_key(photo_id, name):
                    interrupted.append(key)
                else:
                    unreferenced.append(key)
    return FileDifferences(
        damaged={photo_id: damages for photo_id, damages in damages_by_photo.items() if damages},
        unreferenced=unreferenced,
        interrupted=interrupted,
        temporary=await blobs.drop_stale(before=cutoff),
    )


async def _damages(blobs: Blobs, photo: Photo, uploads: Mapping[str, str]) -> list[str]:
    damages = []
    if photo.id in uploads and uploads[photo.id] != photo.sha256:
        damages.append("the SHA-256 in the document is not that of the upload")
    for key, recorded in recorded_files(photo).items():
        try:
            if hashlib.sha256(await blobs.read(key)).hexdigest() != recorded.sha256:
                damages.append(f"{key} is damaged")
        except MissingBlobError:
            damages.append(f"{key} is missing")
    return damages
