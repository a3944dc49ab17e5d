"""Show in the storage that the roles are running, for a restore that has another database.

The role that first notes the time in the database writes that time into the storage's id file. So
the number of requests does not grow with the number of roles.
"""

import time
from dataclasses import dataclass
from datetime import timedelta
from typing import Final

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import BlobUnavailableError
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.identity.id_files import id_file_content, key_of
from photo_pipeline.storage.mongo.installation.state import MongoHeartbeats, MongoStorageRecords

INTERVAL: Final = timedelta(seconds=62)
"""A heartbeat takes three requests in a bucket with versions, and no minute has two heartbeats."""


@dataclass(eq=False, repr=False, kw_only=True)
class Heartbeat:
    """Rewrites the id file in ``blobs``, which names *database* and *host*."""

    blobs: Blobs
    records: MongoStorageRecords
    heartbeats: MongoHeartbeats
    database: str
    host: str
    _paused_until: float = float("-inf")

    async def send_if_due(self, *, id_file_was_seen: bool) -> None:
        """Write the time into the id file, but never create one. May raise a RetryableError."""
        if time.monotonic() < self._paused_until:
            return
        previous = await self.heartbeats.latest()
        now = utc_now()
        if previous and abs(now - previous) < INTERVAL:  # the clock may have been set back
            return
        record = await self.records.find()
        if record is None:
            return
        key = key_of(record.id)
        if not id_file_was_seen and await self.blobs.size(key) is None:
            return
        if not await self.heartbeats.put(now, instead_of=previous):
            return  # another role was faster
        content = id_file_content(self.database, self.host, heartbeat=now)
        try:
            await self.blobs.rewrite(key, content)
        except BlobUnavailableError:
            # This role may have only read access, so leave the heartbeat to the others.
            self._paused_until = time.monotonic() + INTERVAL.total_seconds()
            await self.heartbeats.put(previous, instead_of=now)
            raise
