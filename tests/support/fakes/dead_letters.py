"""Keep case files in memory, and create dead letters."""

from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Mapping, Sequence
from datetime import datetime
from typing import Any

from photo_pipeline.domain.messages.bodies import first_message
from photo_pipeline.domain.messages.dead_letters.attention import (
    DAMAGED_UPLOAD_CODES,
    CaseKind,
    needing_operator,
)
from photo_pipeline.domain.messages.dead_letters.case_file import (
    ERASED,
    CaseEntry,
    CaseFile,
    CaseState,
    open_case,
    photo_id_of,
)
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.errors import UnknownDeadLetterError
from photo_pipeline.storage.mongo.events.dead_letters import MAX_GROUPS, CaseGroup, CaseSelection
from support.pipeline import TRACE


class FakeDeadLetters:
    """The store of the case files."""

    def __init__(self) -> None:
        self.cases: dict[str, CaseFile] = {}

    async def ensure_indexes(self) -> None:
        return None

    async def file(self, case: CaseFile) -> bool:
        if case.id in self.cases:
            return False
        self.cases[case.id] = case
        return True

    async def get(self, case_id: str) -> CaseFile:
        if case_id not in self.cases:
            raise UnknownDeadLetterError(f"no dead letter {case_id}")
        return self.cases[case_id]

    def _selected(self, selection: CaseSelection) -> list[CaseFile]:
        before, since = selection.before, selection.erased_since
        found = [
            case
            for case in self.cases.values()
            if _matches(selection.state, case.state)
            and _matches(selection.stage, case.stage)
            and _matches(selection.fingerprint, case.fingerprint)
            and _matches(selection.photo_id, case.photo_id)
            and (since is None or (case.erased_at is not None and case.erased_at >= since))
            and (selection.filed_since is None or case.filed_at >= selection.filed_since)
            and (selection.with_erased or case.erased_at is None)
            and (selection.with_damaged_uploads or case.error.code not in DAMAGED_UPLOAD_CODES)
            and (before is None or (case.filed_at, case.id) < before)
        ]
        return sorted(found, key=lambda case: (case.filed_at, case.id), reverse=True)

    async def page(self, selection: CaseSelection, limit: int) -> list[CaseFile]:
        return self._selected(selection)[:limit]

    async def count_open(self) -> int:
        return len(self._selected(CaseSelection(state=CaseState.OPEN)))

    async def count_needing_operator(self) -> Counter[CaseKind]:
        kinds = (
            CaseKind(
                stage=case.stage,
                code=case.error.code,
                is_erased=case.erased_at is not None,
                is_deletion_event=case.is_deletion_event,
            )
            for case in self._selected(CaseSelection(state=CaseState.OPEN))
        )
        return needing_operator(Counter(kinds))

    async def groups(self, selection: CaseSelection) -> list[CaseGroup]:
        alike: defaultdict[str, list[CaseFile]] = defaultdict(list)
        for case in self._selected(selection):
            alike[case.fingerprint].append(case)
        groups = [
            CaseGroup(
                fingerprint=fingerprint,
                count=len(cases),
                first_died_at=min(case.died_at for case in cases),
                last_died_at=max(case.died_at for case in cases),
                latest=cases[0],
                uploaders=Counter(case.photo.uploaded_by if case.photo else None for case in cases),
            )
            for fingerprint, cases in sorted(alike.items())
        ]
        groups.sort(key=lambda group: (group.count, group.last_died_at), reverse=True)
        return groups[:MAX_GROUPS]

    async def oldest(self, selection: CaseSelection) -> AsyncIterator[CaseFile]:
        for case in reversed(self._selected(selection)):
            yield case

    async def close(self, case_id: str, entry: CaseEntry) -> CaseFile:
        case = await self.get(case_id)
        if case.state is CaseState.OPEN:
            changes = {"state": entry.action, "history": (*case.history, entry)}
            self.cases[case_id] = case.model_copy(update=changes)
        return self.cases[case_id]

    async def close_all(self, case_ids: Sequence[str], entry: CaseEntry) -> list[CaseFile]:
        closed = [await self.close(case_id, entry) for case_id in case_ids if case_id in self.cases]
        return [case for case in closed if case.state is entry.action]

    async def erase(self, photo_ids: Sequence[str], at: datetime) -> int:
        intact = [c for c in self.cases.values() if c.photo_id in photo_ids and not c.erased_at]
        for case in intact:
            erased = {
                "erased_at": at,
                "message": case.message.model_copy(update={"body": b"", "headers": {}}),
                "error": case.error.model_copy(update={"message": ERASED, "traceback": None}),
                "photo": case.photo and case.photo.model_copy(update={"uploaded_by": None}),
            }
            self.cases[case.id] = case.model_copy(update=erased)
        return len(intact)

    async def photo_ids(self, selection: CaseSelection) -> AsyncIterator[list[str]]:
        yield [case.photo_id for case in self._selected(selection) if case.photo_id]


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


def make_case(  # any message can become a dead letter
    photo: Photo | None = None,
    *,
    stage: str = "first",
    body: bytes | None = None,
    headers: Mapping[str, Any] | None = None,
    message_id: str | None = "m",
    at: datetime | None = None,
) -> CaseFile:
    """Return the case file of a dead letter about *photo*, or with any other *body*."""
    if body is None:
        assert photo is not None
        body = first_message(photo).model_copy(update={"stage": stage}).encode()
    return open_case(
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
