"""Keep each photo's owner and preset in the photo storage, beside its renditions.

After a loss of the database, ``recover`` would otherwise have to guess both. The record goes with
the photo's other files. It leaves out the metadata, because an outdated ``state=draft`` could get a
confirmed photo deleted. Of the texts it has only the names, so that ``recover`` does not publish
the texts of the file that they have overridden.
"""

from copy import replace
from datetime import datetime
from typing import Final

from pydantic import BaseModel

from photo_pipeline.domain.photo import WITH_FILES, Photo, utc_now
from photo_pipeline.domain.rules.removal.trash import undeleted
from photo_pipeline.domain.rules.runs.replacing import with_candidate
from photo_pipeline.domain.values.pictures.decoding import DecoderVersion
from photo_pipeline.domain.values.texts.fields import CREATOR
from photo_pipeline.errors import MissingBlobError
from photo_pipeline.storage.blobs import Blobs, photo_prefixes
from photo_pipeline.storage.mongo.photos import MongoPhotos

UPLOAD_RECORD: Final = "upload.json"


class UploadRecord(BaseModel, frozen=True, extra="ignore"):
    """The preset and the privacy of a photo's upload, and its owner since ``at``."""

    owner: str | None
    preset: str
    preset_version: str
    private: bool = False
    texts: tuple[str, ...] | None = None  # stored records may lack them
    decoder_version: DecoderVersion = DecoderVersion.FIRST  # of the uploaded file
    at: datetime

    @property
    def overridden_texts(self) -> tuple[str, ...]:
        """The recorded names. If they are unknown, an owner's token may have fixed the creator."""
        if self.texts is not None:
            return self.texts
        return (CREATOR,) if self.owner else ()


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
        texts=photo.layers.overridden_names,
        decoder_version=photo.decoder_version,
        at=utc_now(),
    )
    await blobs.write(upload_record_key(photo.id), record.model_dump_json().encode())


async def update_upload_record(photo_id: str, photos: MongoPhotos, blobs: Blobs) -> None:
    """Give a photo's record, if it has one, the current owner and the current names of texts.

    The storage has no conditional write. So each writer compares again after its write, which may
    have undone that of a concurrent edit or deletion.
    """
    key = upload_record_key(photo_id)
    while record := await read_upload_record(photo_id, blobs):
        photo = await photos.get(photo_id)
        if photo.removal not in WITH_FILES:
            await blobs.delete(key)
            return
        layers = with_candidate(undeleted(photo)).layers  # a new file may come with fixed texts
        current = replace(record, texts=layers.overridden_names)
        if photo.owner != record.owner:
            current = replace(current, owner=photo.owner, at=utc_now())
        if current == record:
            return
        await blobs.write(key, current.model_dump_json().encode())


async def change_recorded_owner(
    photo_id: str, owner: str | None, blobs: Blobs, *, since: datetime | None = None
) -> None:
    """Change the owner in a photo's record, if it has one. By default, *since* is now.

    The record keeps its preset, because the gate of that preset may still hold the photo.
    """
    if record := await read_upload_record(photo_id, blobs):
        changed = replace(record, owner=owner, at=since or utc_now())
        await blobs.write(upload_record_key(photo_id), changed.model_dump_json().encode())


async def read_upload_record(photo_id: str, blobs: Blobs) -> UploadRecord | None:
    """Return a photo's record, or None if it is missing or damaged."""
    try:
        return UploadRecord.model_validate_json(await blobs.read(upload_record_key(photo_id)))
    except MissingBlobError, ValueError:
        return None
