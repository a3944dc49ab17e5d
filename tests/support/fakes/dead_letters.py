"""Create dead letters, and keep their records in memory."""

from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Mapping, Sequence
from datetime import datetime
from typing import Any

from photo_pipeline.domain.messages.bodies import first_message
from photo_pipeline.domain.messages.dead_letters.attention import (
    DAMAGED_UPLOAD_CODES,
    DeadLetterKind,
    needing_operator,
)
from photo_pipeline.domain.messages.dead_letters.records import (
    ERASED,
    CaseEntry,
    CaseState,
    DeadLetterRecord,
    new_record,
    photo_id_of,
)
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.errors import UnknownDeadLetterError
from photo_pipeline.storage.mongo.events.dead_letters import (
    MAX_GROUPS,
    DeadLetterRecordGroup,
    DeadLetterSelection,
)
from support.pipeline import TRACE


class FakeDeadLetters:
    """The records of dead letters."""

    def __init__(self) -> None:
        self.records: dict[str, DeadLetterRecord] = {}

    async def ensure_indexes(self) -> None:
        return None

    async def file(self, record: DeadLetterRecord) -> bool:
        if record.id in self.records:
            return False
        self.records[record.id] = record
        return True

    async def get(self, dead_letter_id: str) -> DeadLetterRecord:
        if dead_letter_id not in self.records:
            raise UnknownDeadLetterError(f"no dead letter {dead_letter_id}")
        return self.records[dead_letter_id]

    def _selected(self, selection: DeadLetterSelection) -> list[DeadLetterRecord]:
        before, since = selection.before, selection.erased_since
        found = [
            record
            for record in self.records.values()
            if _matches(selection.state, record.state)
            and _matches(selection.stage, record.stage)
            and _matches(selection.fingerprint, record.fingerprint)
            and _matches(selection.photo_id, record.photo_id)
            and (since is None or (record.erased_at is not None and record.erased_at >= since))
            and (selection.filed_since is None or record.filed_at >= selection.filed_since)
            and (selection.with_erased or record.erased_at is None)
            and (selection.with_damaged_uploads or record.error.code not in DAMAGED_UPLOAD_CODES)
            and (before is None or (record.filed_at, record.id) < before)
        ]
        return sorted(found, key=lambda record: (record.filed_at, record.id), reverse=True)

    async def page(self, selection: DeadLetterSelection, limit: int) -> list[DeadLetterRecord]:
        return self._selected(selection)[:limit]

    async def count_open(self) -> int:
        return len(self._selected(DeadLetterSelection(state=CaseState.OPEN)))

    async def count_needing_operator(self) -> Counter[DeadLetterKind]:
        kinds = (
            DeadLetterKind(
                stage=record.stage,
                code=record.error.code,
                is_erased=record.erased_at is not None,
                is_deletion_event=record.is_deletion_event,
            )
            for record in self._selected(DeadLetterSelection(state=CaseState.OPEN))
        )
        return needing_operator(Counter(kinds))

    async def groups(self, selection: DeadLetterSelection) -> list[DeadLetterRecordGroup]:
        alike: defaultdict[str, list[DeadLetterRecord]] = defaultdict(list)
        for record in self._selected(selection):
            alike[record.fingerprint].append(record)
        groups = [
            DeadLetterRecordGroup(
                fingerprint=fingerprint,
                count=len(records),
                first_died_at=min(record.died_at for record in records),
                last_died_at=max(record.died_at for record in records),
                latest=records[0],
                uploaders=Counter(
                    record.photo.uploaded_by if record.photo else None for record in records
                ),
            )
            for fingerprint, records in sorted(alike.items())
        ]
        groups.sort(key=lambda group: (group.count, group.last_died_at), reverse=True)
        return groups[:MAX_GROUPS]

    async def oldest(self, selection: DeadLetterSelection) -> AsyncIterator[DeadLetterRecord]:
        for record in reversed(self._selected(selection)):
            yield record

    async def close(self, dead_letter_id: str, entry: CaseEntry) -> DeadLetterRecord:
        record = await self.get(dead_letter_id)
        if record.state is CaseState.OPEN:
            changes = {"state": entry.action, "history": (*record.history, entry)}
            self.records[dead_letter_id] = record.model_copy(update=changes)
        return self.records[dead_letter_id]

    async def close_all(
        self, dead_letter_ids: Sequence[str], entry: CaseEntry
    ) -> list[DeadLetterRecord]:
        closed = [
            await self.close(dead_letter_id, entry)
            for dead_letter_id in dead_letter_ids
            if dead_letter_id in self.records
        ]
        return [record for record in closed if record.state is entry.action]

    async def erase(self, photo_ids: Sequence[str], at: datetime) -> int:
        intact = [c for c in self.records.values() if c.photo_id in photo_ids and not c.erased_at]
        for record in intact:
            erased = {
                "erased_at": at,
                "message": record.message.model_copy(update={"body": b"", "headers": {}}),
                "error": record.error.model_copy(update={"message": ERASED, "traceback": None}),
                "photo": record.photo and record.photo.model_copy(update={"uploaded_by": None}),
            }
            self.records[record.id] = record.model_copy(update=erased)
        return len(intact)

    async def photo_ids(self, selection: DeadLetterSelection) -> AsyncIterator[list[str]]:
        yield [record.photo_id for record in self._selected(selection) if record.photo_id]


def died(code: str = "unexpected_error", **more: Any) -> dict[str, Any]:
    """Return the headers of a dead letter."""
    error = {
        "code": code,
        "message": "ZeroDivisionError: division by zero",
        "type": "ZeroDivisionError",
        "frames": "stages.first._transform",
        "traceback": "Traceback …",
    } | more
    headers = {f"x-error-{name}": value for name, value in error.items() if value is not None}
    return {
        **headers,
        "x-worker": "worker-1",
        "x-version": "1.2.3",
        "x-died-at": "2026-01-01T00:00:00.500000+00:00",
        "x-attempt": 4,
        "traceparent": TRACE,
    }


def make_dead_letter(  # any message can become a dead letter
    photo: Photo | None = None,
    *,
    stage: str = "first",
    body: bytes | None = None,
    headers: Mapping[str, Any] | None = None,
    message_id: str | None = "m",
    at: datetime | None = None,
) -> DeadLetterRecord:
    """Return the record of a dead letter about *photo*, or with any other *body*."""
    if body is None:
        assert photo is not None
        body = first_message(photo).model_copy(update={"stage": stage}).encode()
    return new_record(
        stage=stage,
        body=body,
        headers=died() if headers is None else headers,
        message_id=message_id,
        photo_id=photo_id_of(body, None),
        photo=photo,
        at=at or utc_now(),
    )


def _matches(wanted: object, value: object) -> bool:
    return wanted is None or value in (wanted if isinstance(wanted, tuple) else (wanted,))
