"""The marker files ("notes") that name the databases to which a storage belongs."""

from pathlib import PurePath
from typing import Final

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.blobs import IDENTITIES, Blobs
from photo_pipeline.storage.mongo.installation.state import StorageRecord

_TEXT: Final = b"""\
This file shows that the photos here belong to a certain database of photo-pipeline.
Keep it, and copy it together with the photos.
"""
_DATABASE_LABEL: Final = "Database: "


def key_of(storage_id: str) -> str:
    """Return the key of the marker for the *storage_id* in the database's record."""
    return f"{IDENTITIES}/{storage_id}.txt"


def note_for(database: str, host: str) -> bytes:
    return _TEXT + f"{_DATABASE_LABEL}{database}, recorded by {host} on {utc_now():%F}\n".encode()


def lacks_database_name(size: int) -> bool:
    """Return whether a marker of *size* bytes is from a release that did not name the database."""
    return size == len(_TEXT)


async def other_databases(blobs: Blobs, record: StorageRecord | None) -> list[str]:
    """Return the names of the other databases that have a marker in the storage."""
    own = PurePath(key_of(record.id)).name if record else None
    others = [name for name in sorted(await blobs.names(IDENTITIES)) if name != own]
    return [await _name(blobs, f"{IDENTITIES}/{name}") for name in others]


async def _name(blobs: Blobs, key: str) -> str:
    data = await blobs.read(key)
    _, _, name = data.decode(errors="replace").partition(_DATABASE_LABEL)
    return name.strip() or f"one without a name, see {key}"
