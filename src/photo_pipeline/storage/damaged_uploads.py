"""Count the damaged uploads of the last hour, for ``GET /counts`` and ``photo-pipeline check``."""

from dataclasses import dataclass
from datetime import timedelta

from photo_pipeline.domain.messages.dead_letters.attention import (
    DAMAGED_UPLOAD_CODES,
    are_many_damaged,
)
from photo_pipeline.domain.messages.dead_letters.records import CaseState
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.mongo.events.dead_letters import DeadLetterSelection, MongoDeadLetters
from photo_pipeline.storage.mongo.queries.photo_counts import MongoPhotoCounts


@dataclass(frozen=True, slots=True)
class DamagedUploads:
    """The damaged uploads of the last hour whose dead letters are open."""

    count: int
    are_many: bool


async def count_damaged_uploads(
    records: MongoDeadLetters, photos: MongoPhotoCounts
) -> DamagedUploads:
    now = utc_now()
    hour_ago = now - timedelta(hours=1)
    groups = await records.groups(DeadLetterSelection(state=CaseState.OPEN, filed_since=hour_ago))
    damaged = sum(each.count for each in groups if each.latest.error.code in DAMAGED_UPLOAD_CODES)
    if not damaged:
        return DamagedUploads(0, are_many=False)
    ended = await photos.ended(hour_ago, now)
    are_many = ended is not None and are_many_damaged(damaged, ended.done + ended.failed)
    return DamagedUploads(damaged, are_many)
