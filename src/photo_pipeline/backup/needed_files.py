"""Ask the database what it knows about the files of the storage."""

from collections.abc import AsyncIterator, Collection
from itertools import batched

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.removal.trash import undeleted
from photo_pipeline.storage.blobs import SHARED_FOLDERS
from photo_pipeline.storage.inventory import PAGE, with_files
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.operations.file_removal import needed_keys


async def needed_among(keys: Collection[str], photos: MongoPhotos) -> dict[str, Photo]:
    """Return those *keys* of originals and renditions that a photo needs, each with that photo."""
    needed: dict[str, Photo] = {}
    async for photo in _photos_of(keys, photos):
        if with_files(photo):
            needed |= {key: photo for key in needed_keys(photo) if key in keys}
    return needed


async def hashes_of_originals(keys: Collection[str], photos: MongoPhotos) -> dict[str, str]:
    """Return the SHA-256 of the current, former and future originals of the photos of *keys*."""
    hashes = {}
    async for photo in _photos_of(keys, photos):
        restored = undeleted(photo)
        for file in (*restored.former_originals, restored.candidate, restored):
            if file:
                hashes[file.original] = file.sha256
    return hashes


async def _photos_of(keys: Collection[str], photos: MongoPhotos) -> AsyncIterator[Photo]:
    photo_ids = sorted(set(map(_photo_id_in, keys)))
    for batch in batched(photo_ids, PAGE):
        for photo in await photos.get_all(batch):
            yield photo


def _photo_id_in(key: str) -> str:
    *_, rest = key.split("/", SHARED_FOLDERS)
    photo_id, _, _ = rest.partition("/")
    return photo_id
