"""The public status document: its size, and durations between machines."""

from datetime import timedelta

from photo_pipeline.domain.messages.bodies import latest_event, outcome_of_run
from photo_pipeline.domain.photo import Photo, StageSlot, TimelineEntry, utc_now
from photo_pipeline.domain.rules.changes import (
    Change,
    photo_done,
    stage_done,
    stage_started,
)
from photo_pipeline.domain.rules.review_changes import decision_undone, photo_judged
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.status import VERDICT_EVENTS, EventType
from photo_pipeline.domain.views.document import (
    MAX_CHANGES,
    MAX_DECISIONS,
    TimelineDocument,
    status_document,
)
from support.pipeline import make_photo


def _processed(photo: Photo, runs: int) -> Photo:
    """Return *photo* after as many further runs."""
    now = utc_now()
    run: list[Change] = []
    for stage in photo.pipeline:
        run += [
            stage_started(stage, attempt=1, worker="w", at=now),
            stage_done(
                *(stage,),
                recipe=None,
                renditions=(),
                facts={},
                next_stage=None,
                attempt=1,
                worker="w",
                at=now,
            ),
        ]
    run.append(photo_done(at=now))
    queued = TimelineEntry(at=now, type=EventType.PHOTO_QUEUED)
    timeline = (*photo.timeline, *(queued, *(change.entry for change in run)) * runs)
    return photo.model_copy(update={"timeline": timeline, "revision": len(timeline)})


def _event_timeline(photo: Photo) -> list[TimelineDocument]:
    event = outcome_of_run(photo, 2)
    assert event is not None
    return event.photo.timeline


def test_events_do_not_grow_with_the_number_of_runs() -> None:
    few, many = (_event_timeline(_processed(make_photo(), runs)) for runs in (10, 1000))
    assert len(few) == len(many) == MAX_CHANGES + 2


def test_event_timeline_keeps_run_starts_and_decisions() -> None:
    photo = _processed(make_photo(), 2)
    photo = photo.model_copy(
        update={"moderation": Moderation(gate=Gate.HOLD, verdict=Verdict.PENDING)}
    )
    verdict = Moderation(gate=Gate.HOLD, verdict=Verdict.APPROVED, by="ada", reason="fine")
    now = utc_now()
    decisions = (
        photo_judged(photo, verdict, at=now).entry,
        decision_undone(photo, by="ada", reason="a slip", at=now).entry,
    )
    photo = photo.model_copy(update={"timeline": photo.timeline + decisions * MAX_DECISIONS})
    photo = _processed(photo, 1)
    start = len(photo.timeline) - 7  # of a run that has been retried very often
    retries = photo.timeline[-2:-1] * 2 * MAX_CHANGES
    photo = photo.model_copy(update={"timeline": photo.timeline + retries})
    photo = photo.model_copy(update={"revision": len(photo.timeline)})

    shown = _event_timeline(photo)
    revisions = [entry.revision for entry in shown]
    assert revisions == sorted(revisions)
    assert revisions[-MAX_CHANGES:] == list(
        range(photo.revision - MAX_CHANGES + 1, photo.revision + 1)
    )
    assert revisions[0] == 1
    assert start in revisions
    assert len([e for e in shown if e.type in VERDICT_EVENTS]) == MAX_DECISIONS
    assert len(shown) == MAX_CHANGES + MAX_DECISIONS + 2
    for entry in shown:
        assert entry.type is photo.timeline[entry.revision - 1].type
    assert latest_event(photo).revision == photo.revision


def test_the_timeline_of_the_status_document_is_complete() -> None:
    photo = _processed(make_photo(), 20)
    assert photo.revision > 2 * MAX_CHANGES
    shown = status_document(photo).timeline
    assert [entry.revision for entry in shown] == list(range(1, photo.revision + 1))


def test_clock_skew_causes_no_negative_duration() -> None:
    now = utc_now()
    ahead = now + timedelta(minutes=2)
    slot = StageSlot(queued_at=ahead, started_at=now, finished_at=now - timedelta(seconds=1))
    photo = make_photo(("first",), stages={"first": slot})
    (stage,) = status_document(photo).stages
    assert (stage.wait_ms, stage.work_ms) == (0, 0)
