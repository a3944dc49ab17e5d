"""The id files, ``storage-ids/ID.txt``, which name the databases to which a storage belongs."""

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
    """Return the key of the id file for the *storage_id* in the database's record."""
    return f"{IDENTITIES}/{storage_id}.txt"


def id_file_content(database: str, host: str, *, heartbeat: datetime | None = None) -> bytes:
    in_use = _heartbeat_line(heartbeat) if heartbeat else ""
    # This line is the last, because the rest of the file is read as the name.
    name = f"{_DATABASE_LABEL}{database}, recorded by {host} on {utc_now():%F}\n"
    return _TEXT + f"{in_use}{name}".encode()


def lacks_database_name(size: int) -> bool:
    """Return whether an id file of *size* bytes is from a release that named no database."""
    return size == len(_TEXT)


def has_heartbeat(content: bytes, heartbeat: datetime | None) -> bool:
    """Return whether an id file's *content* was written with this *heartbeat*."""
    return heartbeat is not None and _heartbeat_line(heartbeat).encode() in content


def _heartbeat_line(heartbeat: datetime) -> str:
    return f"In use at {heartbeat.isoformat(timespec='milliseconds')}\n"


async def read_id_files(blobs: Blobs) -> dict[str, bytes]:
    """Return the content of all id files in the storage, by their keys."""
    keys = [f"{IDENTITIES}/{name}" for name in sorted(await blobs.names(IDENTITIES))]
    return {key: await blobs.read(key) for key in keys}


async def other_databases(blobs: Blobs, record: StorageRecord | None) -> list[str]:
    """Return the names of the other databases that have an id file in the storage."""
    own = key_of(record.id) if record else None
    id_files = await read_id_files(blobs)
    return [database_in(key, content) for key, content in id_files.items() if key != own]


def database_in(key: str, content: bytes) -> str:
    """Describe the database that has written the id file *key*."""
    _, _, name = content.decode(errors="replace").partition(_DATABASE_LABEL)
    return name.strip() or f"one without a name, see {key}"
