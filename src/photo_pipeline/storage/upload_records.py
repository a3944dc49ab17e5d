"""Keep each photo's owner and preset in the photo storage, beside its renditions.

After a loss of the database, ``recover`` would otherwise have to guess both. The record goes with
the photo's other files. It leaves out the metadata, because an outdated ``state=draft`` could get a
confirmed photo deleted.
"""

from datetime import datetime
from typing import Final

from pydantic import BaseModel

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.errors import MissingBlobError
from photo_pipeline.storage.blobs import Blobs, photo_prefixes

UPLOAD_RECORD: Final = "upload.json"


class UploadRecord(BaseModel, frozen=True, extra="ignore"):
    """The preset and the privacy of a photo's upload, and its owner since ``at``."""

    owner: str | None
    preset: str
    preset_version: str
    private: bool = False
    at: datetime


def upload_record_key(photo_id: str) -> str:
    _, renditions = photo_prefixes(photo_id)
    return f"{renditions}/{UPLOAD_RECORD}"


async def write_upload_record(photo: Photo, blobs: Blobs) -> None:
    preset = photo.preset
    record = UploadRecord(
        owner=photo.owner,
        preset=preset.name,
        preset_version=preset.version,
        private=photo.private,
        at=utc_now(),
    )
    await blobs.write(upload_record_key(photo.id), record.model_dump_json().encode())


async def change_recorded_owner(photo_id: str, owner: str | None, blobs: Blobs) -> None:
    """Change the owner in a photo's record, if it has one.

    The record keeps its preset, because the gate of that preset may still hold the photo.
    """
    if record := await read_upload_record(photo_id, blobs):
        changed = record.model_copy(update={"owner": owner, "at": utc_now()})
        await blobs.write(upload_record_key(photo_id), changed.model_dump_json().encode())


async def read_upload_record(photo_id: str, blobs: Blobs) -> UploadRecord | None:
    """Return a photo's record, or None if it is missing or damaged."""
    try:
        return UploadRecord.model_validate_json(await blobs.read(upload_record_key(photo_id)))
    except (MissingBlobError, ValueError):
        return None
