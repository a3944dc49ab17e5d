"""The marker files ("notes") that name the databases to which a storage belongs."""

from datetime import datetime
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


def note_for(database: str, host: str, *, heartbeat: datetime | None = None) -> bytes:
    in_use = _heartbeat_line(heartbeat) if heartbeat else ""
    # This line is the last, because every release takes the rest of the file for the name.
    name = f"{_DATABASE_LABEL}{database}, recorded by {host} on {utc_now():%F}\n"
    return _TEXT + f"{in_use}{name}".encode()


def lacks_database_name(size: int) -> bool:
    """Return whether a marker of *size* bytes is from a release that did not name the database."""
    return size == len(_TEXT)


def has_heartbeat(note: bytes, heartbeat: datetime | None) -> bool:
    """Return whether the marker *note* was written with this *heartbeat*."""
    return heartbeat is not None and _heartbeat_line(heartbeat).encode() in note


def _heartbeat_line(heartbeat: datetime) -> str:
    return f"In use at {heartbeat.isoformat(timespec='milliseconds')}\n"


async def read_notes(blobs: Blobs) -> dict[str, bytes]:
    """Return the content of all markers in the storage, by their keys."""
    keys = [f"{IDENTITIES}/{name}" for name in sorted(await blobs.names(IDENTITIES))]
    return {key: await blobs.read(key) for key in keys}


async def other_databases(blobs: Blobs, record: StorageRecord | None) -> list[str]:
    """Return the names of the other databases that have a marker in the storage."""
    own = key_of(record.id) if record else None
    notes = await read_notes(blobs)
    return [database_in(key, note) for key, note in notes.items() if key != own]


def database_in(key: str, note: bytes) -> str:
    """Describe the database that has written the marker *note*."""
    _, _, name = note.decode(errors="replace").partition(_DATABASE_LABEL)
    return name.strip() or f"one without a name, see {key}"
