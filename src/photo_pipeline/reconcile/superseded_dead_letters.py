"""Close the dead letters of a stage once a later run of their photo has succeeded."""

import asyncio
from collections import defaultdict
from collections.abc import AsyncIterator, Callable, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Final

import structlog

from photo_pipeline.domain.messages.dead_letters.records import CaseEntry, CaseState
from photo_pipeline.domain.messages.dead_letters.replay import is_of_run_before
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.pipeline.outbox import RemoveDeadMessages
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.events.dead_letters import DeadLetterSelection, MongoDeadLetters
from photo_pipeline.storage.mongo.photos import MongoPhotos

log = structlog.get_logger()

BOOKMARK: Final = "superseded cases"
INTERVAL_S: Final = 5.0
OVERLAP: Final = timedelta(seconds=30)  # for clocks that differ, and updates that are in progress


@dataclass(slots=True, kw_only=True)
class SupersededDeadLetters:
    """The periodic task. It looks at status documents, so any cause of the later run counts.

    A round reads only the runs and the records that are newer than *bookmark*, because a site may
    keep the records of damaged uploads for years. Only the first round in a database reads all.
    """

    dead_letters: MongoDeadLetters
    photos: MongoPhotos
    successful_reruns: Callable[[datetime], AsyncIterator[list[str]]]
    remove_dead_messages: RemoveDeadMessages
    bookmark: MongoBookmark
    _is_incomplete: bool = field(default=False, init=False)  # the current round has left a record

    async def __call__(self, stop: asyncio.Event) -> int:
        """Return how many records were closed. May raise a RetryableError."""
        if (position := await self.bookmark.take(pause=timedelta(0))) is None:
            return 0
        since = datetime.fromisoformat(position) if position else None
        until = utc_now() - OVERLAP
        self._is_incomplete = False
        closed_count = 0
        async for photo_ids in self._candidates(since):
            closed_count += await self._close_superseded(photo_ids)
            if stop.is_set():
                return closed_count
        if not self._is_incomplete:
            await self.bookmark.move(until.isoformat())
        return closed_count

    async def _candidates(self, since: datetime | None) -> AsyncIterator[list[str]]:
        """Yield the photos with a new record or a new success; either of the two may come last."""
        new_records = DeadLetterSelection(state=CaseState.OPEN, filed_since=since)
        async for photo_ids in self.dead_letters.photo_ids(new_records):
            yield photo_ids
        if since is not None:
            async for photo_ids in self.successful_reruns(since):
                yield photo_ids

    async def _close_superseded(self, photo_ids: Sequence[str]) -> int:
        states = await self.photos.runs(photo_ids)
        done_runs = {
            id_: run for id_, (run, status) in states.items() if status is PhotoStatus.DONE
        }
        if not done_runs:
            return 0
        # For each stage, map the id of each superseded record to the run that has succeeded.
        by_stage: defaultdict[str, dict[str, int]] = defaultdict(dict)
        selection = DeadLetterSelection(state=CaseState.OPEN, photo_id=tuple(done_runs))
        async for record in self.dead_letters.oldest(selection):
            run = done_runs[record.photo_id or ""]
            if is_of_run_before(record, run):
                by_stage[record.stage][record.id] = run
        closed_count = 0
        for stage, runs_by_id in by_stage.items():
            # Remove the messages first: once a record is closed, nothing would retry their removal.
            try:
                await self.remove_dead_messages(stage, list(runs_by_id))
            except BrokerUnavailableError as error:
                log.warning("dead_letter.not_taken_out", stage=stage, error=error.message)
                self._is_incomplete = True
                continue
            for dead_letter_id, run in runs_by_id.items():
                entry = CaseEntry(at=utc_now(), action=CaseState.REPLAYED, run=run)
                await self.dead_letters.close(dead_letter_id, entry)
            closed_count += len(runs_by_id)
        return closed_count
