"""Final events are published at once; other changes may share a hint."""

import pytest

from photo_pipeline.domain.messages.bodies import StatusEvent, StatusHint, status_event
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.pipeline.broker import status_hints
from photo_pipeline.pipeline.broker.status_hints import StatusHints
from support.pipeline import TRACE
from support.waiting import until


class Published(list[tuple[str, ...]]):
    """The photos of each hint."""

    async def publish(self, hint: StatusHint, _: Trace) -> None:
        self.append(tuple(event.photo_id for event in hint.events))


def progress(photo_id: str) -> StatusEvent:
    started = changes.stage_started("first", attempt=1, worker="w", at=utc_now())
    return status_event(photo_id, 2, started.entry)


def end(photo_id: str) -> StatusEvent:
    return status_event(photo_id, 3, changes.photo_done(at=utc_now()).entry)


async def test_final_event_flushes_all_pending_hints(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(status_hints, "PROGRESS_INTERVAL_S", 600)
    published = Published()
    hints = StatusHints(published.publish)
    for event in (progress("a"), progress("b"), progress("c"), end("a"), progress("d"), end("b")):
        hints.add(event, trace=Trace(TRACE))
    await hints.flush()
    assert published == [("a",), ("b", "c", "a"), ("d", "b")]


async def test_full_hint_is_published_early(monkeypatch: pytest.MonkeyPatch) -> None:
    """RabbitMQ 4.4 closes the connection if the header CC has more than 64 entries."""
    monkeypatch.setattr(status_hints, "PROGRESS_INTERVAL_S", 600)
    published = Published()
    hints = StatusHints(published.publish)
    photo_ids = [str(number) for number in range(200)]
    for photo_id in photo_ids[:100]:
        hints.add(progress(photo_id), trace=Trace(TRACE))
    hints.add(*map(progress, photo_ids[100:]), trace=Trace(TRACE))
    await hints.flush()
    assert list(map(len, published)) == [1, 64, 64, 64, 7]
    assert [photo_id for hint in published for photo_id in hint] == photo_ids


async def test_progress_is_published_after_the_interval(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(status_hints, "PROGRESS_INTERVAL_S", 0.05)
    published = Published()
    hints = StatusHints(published.publish)
    for photo_id in "abc":
        hints.add(progress(photo_id), trace=Trace(TRACE))

    def all_published() -> bool:
        return sum(map(len, published)) == 3

    await until(all_published)
    assert published[0] == ("a",)


async def test_flush_publishes_pending_hints_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(status_hints, "PROGRESS_INTERVAL_S", 600)
    published = Published()
    hints = StatusHints(published.publish)
    hints.add(progress("a"), trace=Trace(TRACE))
    hints.add(progress("b"), trace=Trace(TRACE))
    await hints.flush()
    await hints.flush()
    assert published == [("a",), ("b",)]
