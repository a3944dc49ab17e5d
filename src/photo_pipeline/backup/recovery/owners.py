"""Make the status documents and the upload records agree on each photo's owner.

A record that is newer than its document shows a transfer that the database lacks. Any other record
must not name an owner either whose erasure would not find it.
"""

import asyncio

from photo_pipeline.backup.recovery.records import RecordRecovery
from photo_pipeline.domain.photo import WITH_FILES
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.storage.blobs import SHARDS
from photo_pipeline.storage.inventory import END_OF_TIME, aged_pages, has_original
from photo_pipeline.storage.mongo.owners.usage import OwnerUsage
from photo_pipeline.storage.photos import find_photo
from photo_pipeline.storage.upload_records import (
    UploadRecord,
    change_recorded_owner,
    read_upload_record,
    upload_record_key,
)


async def repeat_transfers(recovery: RecordRecovery, usage: OwnerUsage) -> int:
    """Repeat the missing transfers, correct the other records, and return the number of transfers.

    Call this before any other repair, which would make the documents newer than the records.
    """
    photos = recovery.stores.photos
    blobs = recovery.blobs
    transfers = 0
    for shard in SHARDS:
        async for page in aged_pages(blobs, shard, END_OF_TIME):
            ids = [id_ for id_, keys in page.items() if upload_record_key(id_) in keys]
            records = await asyncio.gather(*(read_upload_record(id_, blobs) for id_ in ids))
            owners = {photo.id: photo.owner for photo in await photos.get_all(ids)}
            for photo_id, record in zip(ids, records, strict=True):
                if record and record.owner != owners.get(photo_id):
                    transfers += await _settle(photo_id, record, recovery, usage)
    return transfers


async def _settle(
    photo_id: str, record: UploadRecord, recovery: RecordRecovery, usage: OwnerUsage
) -> bool:
    """Change the document or its *record*; return whether the photo was transferred."""
    blobs = recovery.blobs
    photo = await find_photo(recovery.stores.photos, photo_id)  # again: the roles may be running
    if photo is None:
        if not await has_original(photo_id, blobs):  # otherwise it will get a document
            await change_recorded_owner(photo_id, None, blobs)
        return False
    if record.at > photo.updated_at and photo.status is not PhotoStatus.DELETED:
        if record.owner:
            await usage.create(record.owner)
        return await recovery.change_owner(photo_id, photo.owner, record.owner)
    if photo.removal in WITH_FILES:
        await change_recorded_owner(photo_id, photo.owner, blobs, since=photo.updated_at)
    return False
