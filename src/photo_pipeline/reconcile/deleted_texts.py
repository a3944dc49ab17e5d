"""Remove the dead letters of deleted photos, because they contain the photos' texts."""

import asyncio
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from typing import Final

from photo_pipeline.domain.messages.dead_letters.records import (
    CaseState,
)
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.pipeline.outbox import RemoveDeadMessages, try_to_remove
from photo_pipeline.storage.mongo.events.dead_letters import DeadLetterSelection, MongoDeadLetters
from photo_pipeline.storage.mongo.photos import MongoPhotos

ERASE_INTERVAL_S: Final = 5.0
OVERLAP: Final = timedelta(seconds=5)  # for clocks that differ, and updates that are under way
FULL_SCAN_INTERVAL: Final = timedelta(hours=1)
"""Full scans catch records that a deletion has not cleared, and messages that could not be removed.

A site may keep the records of damaged uploads for years. So only the first scan of a process reads
those, and a scan after a failed removal."""

_NEVER: Final = datetime.fromtimestamp(0, UTC)


async def erase_of_deleted(
    photo_ids: Sequence[str], dead_letters: MongoDeadLetters, photos: MongoPhotos
) -> int:
    """Clear the records of the deleted photos among *photo_ids*; return how many."""
    runs = await photos.runs(photo_ids)
    deleted = [id_ for id_, (_, status) in runs.items() if status is PhotoStatus.DELETED]
    return await dead_letters.erase(deleted, utc_now()) if deleted else 0


@dataclass(slots=True, kw_only=True)
class DeletedTexts:
    """The periodic task that removes the dead letters of deleted photos.

    A dead letter is a message in RabbitMQ and a record in MongoDB. A deletion clears only the
    record, so this task removes the message. It also clears stored records that a deletion has
    left.
    """

    dead_letters: MongoDeadLetters
    photos: MongoPhotos
    remove_dead_messages: RemoveDeadMessages
    scanned_at: datetime = _NEVER  # the last full scan
    since: datetime | None = None  # records cleared since this time may still have their message
    damaged_uploads_are_due: bool = True  # for the next full scan

    async def __call__(self, stop: asyncio.Event) -> int:
        """Return how many records still had texts."""
        now = utc_now()
        recent = DeadLetterSelection(erased_since=self.since or now - OVERLAP)
        if not await self._remove_messages(recent, stop):
            self.damaged_uploads_are_due = True
        self.since = now - OVERLAP
        if now - self.scanned_at <= FULL_SCAN_INTERVAL:
            return 0
        scanned = DeadLetterSelection(with_damaged_uploads=self.damaged_uploads_are_due)
        changed = 0
        async for photo_ids in self.dead_letters.photo_ids(replace(scanned, with_erased=False)):
            if stop.is_set():
                return changed
            changed += await erase_of_deleted(photo_ids, self.dead_letters, self.photos)
        is_complete = await self._remove_messages(replace(scanned, erased_since=_NEVER), stop)
        self.damaged_uploads_are_due = not is_complete
        self.scanned_at = now
        return changed

    async def _remove_messages(self, erased: DeadLetterSelection, stop: asyncio.Event) -> bool:
        """Remove the messages of the *erased* records; return whether no removal has failed."""
        by_stage: defaultdict[str, list[str]] = defaultdict(list)
        # Only open records have a message, because closing a record removes it.
        async for record in self.dead_letters.oldest(replace(erased, state=CaseState.OPEN)):
            by_stage[record.stage].append(record.id)
        is_complete = True
        for stage, dead_letter_ids in by_stage.items():
            if stop.is_set():
                return False
            is_complete &= await try_to_remove(stage, dead_letter_ids, self.remove_dead_messages)
        return is_complete
