"""Ask the database whether a file that the storage lacks was deleted, or is lost."""

from collections.abc import Collection

from photo_pipeline.domain.photo import Photo
from photo_pipeline.storage.blobs import SHARED_FOLDERS, Blobs
from photo_pipeline.storage.inventory import PAGE, with_files
from photo_pipeline.storage.photos import Photos
from photo_pipeline.workflows.file_removal import needed_keys


async def needed_among(keys: Collection[str], photos: Photos) -> dict[str, Photo]:
    """Return those *keys* of originals and renditions that a photo needs, each with that photo."""
    photo_ids = sorted(set(map(_photo_id_in, keys)))
    needed: dict[str, Photo] = {}
    for start in range(0, len(photo_ids), PAGE):
        for photo in await photos.get_all(photo_ids[start : start + PAGE]):
            if with_files(photo):
                needed |= {key: photo for key in needed_keys(photo) if key in keys}
    return needed


def _photo_id_in(key: str) -> str:
    *_, rest = key.split("/", SHARED_FOLDERS)
    photo_id, _, _ = rest.partition("/")
    return photo_id


async def has_lost_original(photo: Photo, photos: Photos, blobs: Blobs) -> bool:
    """Return whether the original of *photo* is needed, but is missing or has another size."""
    expected = with_files(photo)
    if expected is None or await blobs.size(expected.original) == expected.bytes:
        return False
    # Read the document again, because a deletion or a replacement may have removed the file.
    current = map(with_files, await photos.get_all([photo.id]))
    return any(each and each.original == expected.original for each in current)
