"""Write the recovery records that the photo storage lacks.

A record is missing if the change is older than its kind of record, if the storage was unavailable,
or if the API died before writing it. The task reads photos in the order of their last change, so
its first rounds go through the whole library.
"""

import asyncio
from collections.abc import Sequence
from contextlib import aclosing
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from itertools import batched
from typing import Final

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.removal.recovery_records import RecoveryRecord, recovery_records_of
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.inventory import PAGE
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.recovery_records import MongoRecoverySources
from photo_pipeline.storage.operations.recovery_records import (
    record_owner_erasure,
    write_recovery_records,
)
from photo_pipeline.storage.stores import Stores

BOOKMARK: Final = "takedowns"
INTERVAL_S: Final = 10.0
OVERLAP: Final = timedelta(seconds=30)  # for clocks that differ, and updates that are in progress
PAGES_PER_ROUND: Final = 50  # a page has 1,000 photos, so a million photos take 20 rounds


@dataclass(frozen=True, slots=True, kw_only=True)
class RecoveryRecordWriter:
    """The periodic task. *bookmark* has the time up to which every record is written."""

    sources: MongoRecoverySources
    stores: Stores
    blobs: Blobs
    bookmark: MongoBookmark

    async def __call__(self, stop: asyncio.Event) -> int:
        """Return how many records were missing. May raise a RetryableError."""
        if (position := await self.bookmark.take(pause=timedelta(0))) is None:
            return 0
        since = datetime.fromisoformat(position) if position else datetime.fromtimestamp(0, UTC)
        written = 0
        pages_left = PAGES_PER_ROUND
        until = utc_now() - OVERLAP
        async with aclosing(self.sources.changed(since)) as pages:
            async for photo_ids, page_end in pages:
                written += await self._record_photos(photo_ids)
                pages_left -= 1
                # Many photos may have changed at the same time. Continue until the bookmark can
                # move forward, or the next round would read the same pages again.
                has_advanced = page_end > since
                if stop.is_set() or (pages_left <= 0 and has_advanced):
                    until = min(until, page_end)
                    break
        for job_id in await self.sources.owner_erasures(since, until):
            job = await self.stores.jobs.get(job_id)
            written += await record_owner_erasure(job, self.stores, self.blobs)
        await self.bookmark.move(until.isoformat())
        return written

    async def _record_photos(self, photo_ids: Sequence[str]) -> int:
        written = 0
        for batch in batched(photo_ids, PAGE):
            photos = await self.stores.photos.get_all(batch)
            entries = await self.stores.blocklist.entries([photo.id for photo in photos])
            records: list[RecoveryRecord] = []
            for photo in photos:
                records += recovery_records_of(photo, entries.get(photo.id))
            written += await write_recovery_records(records, self.blobs)
        return written
