"""Keep a copy of each photo's edit in the photo storage, beside its renditions.

After a loss of the database, ``recover`` would otherwise publish what was cropped away.
"""

import re
from datetime import UTC, datetime
from typing import Final, NamedTuple

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.values.pictures.edit import UNEDITED, PhotoEdit
from photo_pipeline.errors import DamagedRecordError
from photo_pipeline.storage.blobs import Blobs, photo_prefixes

_FOLDER: Final = "edits"
_NAME: Final = re.compile(r"(?P<edited_ms>\d{13})\.json")  # Unix milliseconds


class StoredEdit(NamedTuple):
    """An edit and its time. ``edit`` is None if the user returned to the original."""

    edit: PhotoEdit | None
    at: datetime


def edit_files(photo: Photo) -> dict[str, bytes]:
    """Return ``{key: content}`` for the photo's latest edit, or ``{}`` if it was never edited."""
    if photo.last_edit is None:
        return {}
    edited_ms = round(photo.last_edit.at.timestamp() * 1000)
    key = f"{_folder(photo.id)}/{edited_ms}.json"
    edit = photo.edit or UNEDITED
    return {key: edit.model_dump_json().encode()}


async def read_edit(photo_id: str, blobs: Blobs) -> StoredEdit | None:
    """Return a photo's latest stored edit, or None; raise DamagedRecordError if it is damaged."""
    names = await blobs.names(_folder(photo_id))
    matches = filter(None, map(_NAME.fullmatch, names))
    latest_ms = max((int(match["edited_ms"]) for match in matches), default=0)
    if not latest_ms:
        return None
    key = f"{_folder(photo_id)}/{latest_ms}.json"
    try:
        edit = PhotoEdit.model_validate_json(await blobs.read(key))
    except ValueError as error:
        raise DamagedRecordError(f"the edit in {key} is damaged") from error
    return StoredEdit(edit.or_none(), datetime.fromtimestamp(latest_ms / 1000, UTC))


def _folder(photo_id: str) -> str:
    _, renditions = photo_prefixes(photo_id)
    return f"{renditions}/{_FOLDER}"
