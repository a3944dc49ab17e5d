"""Record every dead letter as a "case file" in MongoDB, and remove those that are obsolete.

A case file can be read without RabbitMQ, which routes a copy of each dead letter to our queue.
Several replicas may run, and a copy may arrive twice. The duplicate has the same case id, and is
ignored.
"""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Final

import structlog
from pydantic import ValidationError

from photo_pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.domain.dead_letters.case_file import (
    CaseEntry,
    CaseFile,
    CaseState,
    open_case,
    photo_id_of,
)
from photo_pipeline.domain.dead_letters.replay import is_of_deletion, is_of_run_before, is_of_stage
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.errors import BrokerUnavailableError, RetryableError
from photo_pipeline.metrics import Metrics
from photo_pipeline.reconcile.deleted_texts import erase_of_deleted
from photo_pipeline.running.lifecycle import wait_for_stop
from photo_pipeline.storage.mongo.events.dead_letters import CaseSelection, MongoDeadLetters
from photo_pipeline.storage.photos import Photos, find_photo
from photo_pipeline.workflows.outbox import RemoveDeadMessages, try_to_remove

log = structlog.get_logger()

PREFETCH: Final = 10  # an outage may cause thousands at once; each takes a few quick queries

CLOSE_INTERVAL_S: Final = 5.0
CLOSE_BATCH: Final = 200
CLOSE_PAUSE_S: Final = 1.0  # between batches, because an outage may leave very many open cases


@dataclass(frozen=True, slots=True, kw_only=True)
class DeadLetterRecorder:
    """Handle the copies of dead letters; *discard* removes the dead letters of an erased photo."""

    dead_letters: MongoDeadLetters
    photos: Photos
    remove_dead_messages: RemoveDeadMessages
    metrics: Metrics
    discard: Callable[[Photo], Awaitable[None]] | None = None

    async def __call__(self, delivery: Delivery) -> Settlement:
        try:
            await self._record(delivery)
        except RetryableError as error:
            log.warning("dead_letter.not_filed_yet", code=error.code, error=error.message)
            return Settlement.REQUEUE
        except Exception as error:
            # Only the copy is lost: the dead letter itself stays in its queue.
            log.exception("dead_letter.not_filed", stage=delivery.routing_key, error=str(error))
        return Settlement.ACK

    async def _record(self, delivery: Delivery) -> None:
        photo_id = photo_id_of(delivery.body, delivery.correlation_id)
        photo: Photo | None = None
        with suppress(ValidationError):  # an invalid status document
            photo = await find_photo(self.photos, photo_id)
        case = open_case(
            stage=delivery.routing_key,
            body=delivery.body,
            headers=delivery.headers,
            message_id=delivery.message_id,
            photo_id=photo_id,
            photo=photo,
            at=utc_now(),
        )
        is_new = await self.dead_letters.file(case)
        if photo is not None:
            # If the photo was deleted meanwhile, its deletion has missed the new case file.
            erased_cases = await erase_of_deleted([photo.id], self.dead_letters, self.photos)
            if erased_cases and self.discard:
                photo = await self.photos.get(photo.id)
                if photo.erasure:
                    await self.discard(photo)
                    # Report no dead letter of an erased photo, except the event of its deletion.
                    if not is_of_deletion(case, photo):
                        return
            if is_of_stage(case):  # not of a subscriber
                await self._close_earlier(case, photo)
        if is_new:
            self._report(case, photo_id)

    def _report(self, case: CaseFile, photo_id: str | None) -> None:
        self.metrics.dead_letters.labels(case.stage, case.error.code).inc()
        log.error(
            "dead_letter.filed",
            id=case.id,
            stage=case.stage,
            fingerprint=case.fingerprint,
            photo_id=photo_id,
            code=case.error.code,
            error=case.error.message,
        )

    async def _close_earlier(self, case: CaseFile, photo: Photo) -> None:
        """Close the cases from earlier runs of this stage, so that the photo is counted once."""
        selection = CaseSelection(state=CaseState.OPEN, stage=case.stage, photo_id=photo.id)
        cases = [each async for each in self.dead_letters.oldest(selection)]
        cases.sort(key=lambda each: each.died_at)
        earlier_ids = [each.id for each in cases[:-1]]
        if not earlier_ids:
            return
        entry = CaseEntry(at=utc_now(), action=CaseState.REPLAYED, run=photo.run)
        for case_id in earlier_ids:
            await self.dead_letters.close(case_id, entry)
        await try_to_remove(case.stage, earlier_ids, self.remove_dead_messages)


@dataclass(frozen=True, slots=True, kw_only=True)
class SupersededCases:
    """The periodic task that closes a stage's dead letters once a later run has succeeded.

    It looks at the status documents, so it does not matter what has started the later run.
    """

    dead_letters: MongoDeadLetters
    photos: Photos
    remove_dead_messages: RemoveDeadMessages

    async def __call__(self, stop: asyncio.Event) -> int:
        """Return how many cases were closed."""
        closed = 0
        batch: list[CaseFile] = []
        async for case in self.dead_letters.oldest(CaseSelection(state=CaseState.OPEN)):
            batch.append(case)
            if len(batch) == CLOSE_BATCH:
                closed += await self._close_superseded(batch)
                batch = []
                if await wait_for_stop(stop, CLOSE_PAUSE_S):
                    return closed
        return closed + await self._close_superseded(batch)

    async def _close_superseded(self, cases: Sequence[CaseFile]) -> int:
        photo_ids = [case.photo_id for case in cases if case.photo_id and is_of_stage(case)]
        if not photo_ids:
            return 0
        states = await self.photos.runs(photo_ids)
        done_runs = {
            id_: run for id_, (run, status) in states.items() if status is PhotoStatus.DONE
        }
        # For each stage, map the id of each superseded case to the run that has succeeded.
        by_stage: defaultdict[str, dict[str, int]] = defaultdict(dict)
        for case in cases:
            run = done_runs.get(case.photo_id or "")
            if run is not None and is_of_run_before(case, run):
                by_stage[case.stage][case.id] = run
        closed_count = 0
        for stage, runs_by_case_id in by_stage.items():
            # Remove the messages first: once a case is closed, nothing would retry their removal.
            try:
                await self.remove_dead_messages(stage, list(runs_by_case_id))
            except BrokerUnavailableError as error:
                log.warning("dead_letter.not_taken_out", stage=stage, error=error.message)
                continue
            for case_id, run in runs_by_case_id.items():
                entry = CaseEntry(at=utc_now(), action=CaseState.REPLAYED, run=run)
                await self.dead_letters.close(case_id, entry)
            closed_count += len(runs_by_case_id)
        return closed_count
