"""Correct the upload records that name an owner whose erasure would not find them.

A backup copies the renditions after the database and the originals. So a record may name the owner
from a transfer that the database lacks, or belong to an upload whose original is lost.
"""

import asyncio

from photo_pipeline.domain.photo import WITH_FILES
from photo_pipeline.storage.blobs import SHARDS, Blobs
from photo_pipeline.storage.inventory import END_OF_TIME, aged_pages
from photo_pipeline.storage.photos import Photos, find_photo
from photo_pipeline.storage.upload_records import (
    change_recorded_owner,
    read_upload_record,
    upload_record_key,
)
from photo_pipeline.tools.recovery.files import has_original


async def correct_upload_records(photos: Photos, blobs: Blobs) -> None:
    """Give each record the owner of its status document, or no owner if the photo is lost."""
    for shard in SHARDS:
        async for page in aged_pages(blobs, shard, END_OF_TIME):
            ids = [id_ for id_, keys in page.items() if upload_record_key(id_) in keys]
            records = await asyncio.gather(*(read_upload_record(id_, blobs) for id_ in ids))
            owners = {photo.id: photo.owner for photo in await photos.get_all(ids)}
            for photo_id, record in zip(ids, records, strict=True):
                if record and record.owner != owners.get(photo_id):
                    await _correct(photo_id, photos, blobs)


async def _correct(photo_id: str, photos: Photos, blobs: Blobs) -> None:
    photo = await find_photo(photos, photo_id)  # again, because the roles may be running
    if photo is None and await has_original(photo_id, blobs):
        return  # a later recovery needs the owner to create the document
    if photo and photo.removal not in WITH_FILES:
        return
    await change_recorded_owner(photo_id, photo.owner if photo else None, blobs)
