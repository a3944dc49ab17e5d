"""The file that keeps the roles waiting until ``recover --from-backup`` has ended.

The file has a random id, which the restored database has too. So the command and the roles can
distinguish their own restore from that of another database on the same storage.
"""

from dataclasses import dataclass
from enum import Enum, auto
from typing import Final
from uuid import uuid4

from photo_pipeline.errors import MissingBlobError
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.installation.backups import (
    forget_restore,
    record_restore,
    unfinished_restore_id,
)

RESTORING: Final = "restoring.txt"
_TEXT: Final = "photo-pipeline recover --from-backup has not ended, so the roles wait.\n"


class UnfinishedRestore(Enum):
    """Whose restore has left the file."""

    OWN = auto()
    UNKNOWN = auto()  # of another database, or of a release that wrote no id


@dataclass(frozen=True, slots=True)
class RestoreMarker:
    """The file in ``blobs``, and its id in *database*."""

    blobs: Blobs
    database: Database

    async def find(self) -> UnfinishedRestore | None:
        try:
            # Not `size`: this is the first request, and S3 gives no reason when it refuses a HEAD.
            text = await self.blobs.read(RESTORING)
        except MissingBlobError:
            return None
        restore_id = await unfinished_restore_id(self.database)
        if restore_id and restore_id.encode() in text:
            return UnfinishedRestore.OWN
        return UnfinishedRestore.UNKNOWN

    async def exists(self) -> bool:
        return await self.blobs.size(RESTORING) is not None

    async def create(self) -> None:
        restore_id = uuid4().hex
        await record_restore(self.database, restore_id)  # first, so that the file is never unknown
        text = f"{_TEXT}Restore {restore_id} of the database {self.database.name}\n"
        await self.blobs.write(RESTORING, text.encode())

    async def remove(self) -> None:
        await self.blobs.delete(RESTORING)
        await forget_restore(self.database)
