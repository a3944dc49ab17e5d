"""Messages, events and the status document."""

import json

import pytest

from photo_pipeline.domain.messages.bodies import (
    OutcomeEvent,
    StatusEvent,
    StatusHint,
    WorkMessage,
    first_message,
    status_event,
    status_events,
    status_hint,
)
from photo_pipeline.domain.photo import Photo, Rendition, StageError, utc_now
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.values.status import (
    PHOTO_TRANSITIONS,
    STAGE_TRANSITIONS,
    TERMINAL,
    PhotoStatus,
    StageStatus,
)
from photo_pipeline.domain.views.document import status_document
from photo_pipeline.errors import MalformedMessageError
from support.pipeline import make_photo, outcome_event


def test_a_message_is_forwarded_through_every_stage() -> None:
    photo = make_photo()
    message: WorkMessage | None = first_message(photo)
    visited = []
    while message is not None:
        visited.append(message.stage)
        message = WorkMessage.decode(message.encode()).forward()
    assert tuple(visited) == photo.pipeline


def test_a_message_contains_no_picture() -> None:
    photo = make_photo()
    body = first_message(photo).encode()
    assert json.loads(body) == {
        "v": 1,
        "photo_id": photo.id,
        "run": 1,
        "stage": "first",
        "remaining": ["second", "third"],
        "attempt": 1,
        "crashes": 0,
        "replays": 0,
        "original": photo.original,
        "preset": "default",
    }
    assert len(body) < 512


def test_unknown_fields_are_ignored_but_unknown_versions_refused() -> None:
    body = json.loads(first_message(make_photo()).encode())
    assert WorkMessage.decode(json.dumps({**body, "lane": "bulk"}).encode()).attempt == 1
    with pytest.raises(MalformedMessageError, match="v: "):
        WorkMessage.decode(json.dumps({**body, "v": 2}).encode())


def test_a_repeated_outcome_event_is_identical() -> None:
    photo = _done()
    event = outcome_event(photo)
    assert event.encode() == outcome_event(photo).encode()
    assert OutcomeEvent.decode(event.encode()) == event
    assert event.event_id == f"{photo.id}:{photo.revision}"


def test_events_can_be_limited_to_later_revisions() -> None:
    photo = _done()
    assert [e.revision for e in status_events(photo)] == list(range(1, photo.revision + 1))
    assert [e.revision for e in status_events(photo, photo.revision - 1)] == [photo.revision]
    assert status_events(photo, photo.revision) == []


def _done() -> Photo:
    photo = make_photo(["first"])
    now = utc_now()
    entries = [
        changes.stage_started("first", attempt=1, worker="w", at=now).entry,
        changes.stage_done(
            "first",
            recipe="r",
            renditions=(),
            facts={},
            next_stage=None,
            attempt=1,
            worker="w",
            at=now,
        ).entry,
        changes.photo_done(at=now).entry,
    ]
    return photo.model_copy(
        update={
            "status": PhotoStatus.DONE,
            "revision": 4,
            "timeline": (*photo.timeline, *entries),
        }
    )


def test_the_status_document_has_its_documented_fields() -> None:
    photo = make_photo(["resize", "watermark", "detect"])
    document = json.loads(status_document(photo).model_dump_json())
    assert {
        *("id", "status", "revision", "filename", "content_type", "bytes", "sha256"),
        *("width", "height", "preset", "metadata", "created_at", "updated_at", "finished_at"),
        *("stages", "renditions", "srcset", "placeholder", "detection", "timeline"),
        *("error", "links"),
    } <= set(document)
    assert set(document["stages"][0]) == {
        *("name", "status", "attempts", "queued_at", "started_at", "finished_at"),
        *("wait_ms", "work_ms", "worker", "error"),
    }
    assert document["created_at"].endswith("Z")
    assert document["timeline"][0]["type"] == "photo.queued"


def test_srcset_has_each_width_once_preferring_later_stages() -> None:
    photo = make_photo(["resize", "watermark"])
    stages = dict(photo.stages)
    stages["resize"] = stages["resize"].model_copy(
        update={
            "renditions": (
                _rendition("1280", 1280),
                _rendition("320", 320),
                _rendition("tile", 300, 300),
            )
        }
    )
    stages["watermark"] = stages["watermark"].model_copy(
        update={"renditions": (_rendition("1280-watermarked", 1280),)}
    )
    photo = photo.model_copy(update={"stages": stages, "width": 4000, "height": 3001})
    document = status_document(photo)
    assert document.srcset == {
        "jpeg": (
            f"/photos/{photo.id}/320?v=0123456789abcdef 320w, "
            f"/photos/{photo.id}/1280-watermarked?v=0123456789abcdef 1280w"
        )
    }
    assert "key" not in document.renditions[0].model_dump()


def test_srcset_does_not_mix_animations_with_stills() -> None:
    photo = make_photo(["resize"])
    moving = _rendition("motion", 480).model_copy(update={"moving": True})
    offered = []
    for made in ((_rendition("320", 320), moving), (moving,)):
        slot = photo.stages["resize"].model_copy(update={"renditions": made})
        update = {"stages": {"resize": slot}, "width": 4000, "height": 3000}
        offered.append(status_document(photo.model_copy(update=update)).srcset["jpeg"])
    assert [url.split()[1:] for url in offered] == [["320w"], ["480w"]]


def _rendition(name: str, width: int, height: int | None = None) -> Rendition:
    return Rendition(
        name=name,
        stage="resize",
        width=width,
        height=height or round(width * 3 / 4),
        format="jpeg",
        content_type="image/jpeg",
        bytes=1,
        sha256="0123456789abcdef" * 4,
        key="k",
    )


def test_terminal_statuses_allow_only_reprocessing_and_deletion() -> None:
    for status in TERMINAL:
        assert PHOTO_TRANSITIONS[status] <= {PhotoStatus.QUEUED, PhotoStatus.DELETED}
    assert not PHOTO_TRANSITIONS[PhotoStatus.DELETED]
    assert set(PHOTO_TRANSITIONS) == set(PhotoStatus)
    assert set(STAGE_TRANSITIONS) == set(StageStatus)


def test_changes_are_legal_only_in_the_statuses_of_the_state_machine() -> None:
    error = StageError(code="c", message="m", retryable=False)
    now = utc_now()
    started = changes.stage_started("first", attempt=1, worker="w", at=now)
    assert set(started.allowed_stage_statuses) == {
        StageStatus.PENDING,
        StageStatus.RUNNING,
        StageStatus.RETRYING,
    }
    assert set(started.allowed_photo_statuses) == {PhotoStatus.QUEUED, PhotoStatus.PROCESSING}
    failed = changes.photo_failed(error, "first", at=now)
    assert failed.allowed_photo_statuses == (PhotoStatus.PROCESSING,)


def test_a_hint_decodes_to_its_events() -> None:
    started, ended = (
        changes.stage_started("first", attempt=1, worker="w", at=utc_now()).entry,
        changes.photo_done(at=utc_now()).entry,
    )
    events = [status_event("x", 2, started), status_event("x", 3, ended)]
    for some in (events, events[1:]):
        hint = StatusHint.decode(status_hint(some).encode())
        assert list(hint.events) == some
    # A client that knows only single events reads the latest.
    assert StatusEvent.decode(status_hint(events).encode()) == events[1]
