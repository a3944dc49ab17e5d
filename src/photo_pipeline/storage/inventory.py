"""Compare the stored files with the status documents, and find what either side lacks.

A database from a backup has no documents for the photos that were uploaded since. If several
installations share the storage, such photos may also belong to another installation.
"""

import asyncio
import hashlib
from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from contextlib import aclosing
from copy import replace
from datetime import UTC, datetime, timedelta
from typing import Final, NamedTuple

from photo_pipeline.domain.photo import Photo, Removal, created_at
from photo_pipeline.domain.rules.removal.trash import undeleted
from photo_pipeline.domain.rules.runs.editing import awaits_pictures
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.storage.blobs import IDENTITIES, ORIGINALS, SHARDS, Blobs, photo_prefixes
from photo_pipeline.storage.edit_files import edit_files
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Selection

MIN_AGE: Final = timedelta(minutes=1)  # An upload stores its file just before its status document.
END_OF_TIME: Final = datetime(9999, 1, 1, tzinfo=UTC)  # every file was written before it
PAGE: Final = 50  # status documents per page, about 10 kB each
AGED_PAGE: Final = 250  # photos per page of ``aged_pages``; their keys take about 1 kB each


class RecordedFile(NamedTuple):
    """A file in a status document, and the picture that it belongs to, which may be ORIGINAL."""

    picture: str
    bytes: int
    sha256: str


def recorded_files(photo: Photo) -> dict[str, RecordedFile]:
    files = {photo.original: RecordedFile(ORIGINAL, photo.bytes, photo.sha256)}
    for rendition in photo.renditions:
        for key, (size, sha256) in rendition.files.items():
            files[key] = RecordedFile(rendition.name, size, sha256)
    if not awaits_pictures(photo):  # expect the edit's file only once the edit is rendered
        for key, data in edit_files(photo).items():
            files[key] = RecordedFile("edit", len(data), hashlib.sha256(data).hexdigest())
    return files


def with_files(photo: Photo) -> Photo | None:
    """Return *photo* with the files that somebody may still ask for, or None if it has none.

    A preserved photo that cannot be restored needs only its original. Any other photo whose time in
    the trash has ended needs nothing, and a backup may show it long after its files were removed.
    """
    if photo.removal in (Removal.NONE, Removal.RESTORABLE):
        return undeleted(photo)
    if photo.removal is Removal.RETAINED and photo.preserve_until:
        return only_original(photo)
    return None


def only_original(photo: Photo) -> Photo:
    """Return *photo* without its other files."""
    return replace(photo, pipeline=(), stages={}, edit=None, last_edit=None)


def is_unchanged(photo: Photo, current: Photo) -> bool:
    """Return whether *current* still needs the files of *photo*. Emptying keeps the revision."""
    return (current.revision, current.removal) == (photo.revision, photo.removal)


async def incomplete_files(photo: Photo, blobs: Blobs) -> dict[str, int | None]:
    """Return the actual size of each file of *photo* whose size is wrong; None if it is missing."""
    files = recorded_files(photo)
    actual_sizes = await asyncio.gather(*map(blobs.size, files))
    keys_and_sizes = zip(files, actual_sizes, strict=True)
    return {key: size for key, size in keys_and_sizes if size != files[key].bytes}


async def all_photos(
    photos: MongoPhotos, statuses: Sequence[PhotoStatus] = tuple(PhotoStatus)
) -> AsyncGenerator[list[Photo]]:
    """Yield pages of photos, newest first, without a cursor that stays open for hours."""
    before = None
    while page := await photos.page(Selection(statuses=tuple(statuses), before=before), PAGE):
        yield page
        before = page[-1].id


async def unknown_photos(
    photos: MongoPhotos, blobs: Blobs, *, any_age: bool = False
) -> AsyncIterator[tuple[str, str]]:
    """Yield id and key of each original without a status document."""
    before = END_OF_TIME if any_age else datetime.now(UTC) - MIN_AGE
    for shard in SHARDS:
        async for page in aged_pages(blobs, shard, before):
            in_database = await photos.runs(list(page))
            for photo_id, keys in page.items():
                originals = [key for key in keys if key.startswith(f"{ORIGINALS}/")]
                if originals and photo_id not in in_database and is_photo_id(photo_id):
                    yield photo_id, _uploaded_original(originals)


def _uploaded_original(keys: Sequence[str]) -> str:
    """Return the key of the uploaded file, not of a replacement, which lies one folder deeper.

    Only a recovery record shows that a replacement was accepted.
    """
    min_depth = min(key.count("/") for key in keys)
    least_nested = [key for key in keys if key.count("/") == min_depth]
    return least_nested[-1]


async def aged_pages(
    blobs: Blobs, shard: str, before: datetime, after: str = ""
) -> AsyncGenerator[dict[str, list[str]]]:
    """Yield pages with the keys of the blobs written before *before*, by photo id."""
    page: dict[str, list[str]] = {}
    async with aclosing(blobs.aged(shard, before, after)) as aged:
        async for photo_id, keys in aged:
            page.setdefault(photo_id, []).extend(keys)
            if len(page) == AGED_PAGE:
                yield page
                page = {}
    if page:
        yield page


async def has_original(photo_id: str, blobs: Blobs) -> bool:
    originals, _ = photo_prefixes(photo_id)
    return bool(await blobs.keys_under(originals))


async def is_shared(blobs: Blobs) -> bool:
    """Return whether several databases use this storage; each writes a file to IDENTITIES."""
    return len(await blobs.names(IDENTITIES)) > 1


def is_photo_id(name: str) -> bool:
    try:
        created_at(name)
    except ValueError:
        return False
    return True
