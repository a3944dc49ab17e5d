"""Records of dead letters: any message can be recorded."""

import json
from datetime import UTC, datetime
from io import StringIO
from typing import Any

import pytest
from rich.console import Console

from photo_pipeline.cli.remote.dead_letters.tables import print_list
from photo_pipeline.domain.messages.bodies import first_message
from photo_pipeline.domain.messages.dead_letters.error_origin import fingerprint, origin_of
from photo_pipeline.domain.messages.dead_letters.records import (
    BODY_BYTES,
    CaseState,
    dead_letter_id,
    photo_id_of,
)
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import ErrorOrigin, UnexpectedError, UnreadableImageError
from photo_pipeline.pipeline.stages import load
from support.fakes.dead_letters import died, make_dead_letter
from support.pipeline import make_photo

NOON = datetime(2026, 1, 1, 12, tzinfo=UTC)
DEATH = {"queue": "first", "reason": "delivery_limit", "count": 1, "time": NOON}
RETRY = {"queue": "photos.retry.5", "reason": "expired", "count": 3, "time": NOON}


def test_a_record_has_message_error_worker_and_times() -> None:
    photo = make_photo(status=PhotoStatus.FAILED)
    record = make_dead_letter(photo)
    assert (record.state, record.photo_id, record.attempts) == (CaseState.OPEN, photo.id, 4)
    assert (record.worker, record.version) == ("worker-1", "1.2.3")
    assert record.died_at == datetime(2026, 1, 1, 0, 0, 0, 500_000, tzinfo=UTC)
    assert (record.error.code, record.error.type) == ("unexpected_error", "ZeroDivisionError")
    assert record.error.frames == ("stages.first._transform",)
    assert record.photo is not None
    assert (record.photo.filename, record.photo.status) == ("photo.jpg", PhotoStatus.FAILED)
    assert set(record.message.headers) == {"x-attempt", "traceparent"}


def test_the_record_id_depends_only_on_stage_and_message() -> None:
    body = b"body"
    assert dead_letter_id("first", "m", body) == dead_letter_id("first", "m", body)
    ids = {
        dead_letter_id(s, m, b) for s in ("a", "b") for m in ("m", "n", None) for b in (body, b"")
    }
    assert len(ids) == 12
    work = first_message(make_photo())
    again = make_dead_letter(body=work.replayed().encode()), make_dead_letter(body=work.encode())
    assert again[0].id != again[1].id, "the second death of a replayed message is another record"


@pytest.mark.parametrize(
    ("headers", "code", "died_at"),
    [
        ({"x-death": [DEATH]}, "delivery_limit", NOON),
        ({"x-death": [DEATH, RETRY]}, "delivery_limit", NOON),
        ({"x-death": [RETRY]}, "no_reason", NOON),
        ({"x-death": [DEATH], "x-died-at": "0001-01-01T00:00:00+01:00"}, "delivery_limit", NOON),
        ({"x-death": "none"}, "no_reason", None),
        ({"x-death": [7, {"reason": None}]}, "None", None),
        ({}, "no_reason", None),
    ],
)
def test_messages_dead_lettered_by_rabbitmq_have_its_reason(
    headers: dict[str, Any], code: str, died_at: datetime | None
) -> None:
    record = make_dead_letter(make_photo(), headers=headers, at=NOON.replace(hour=13))
    assert (record.error.code, record.error.type, record.worker) == (code, None, None)
    assert record.died_at == (died_at or record.filed_at)
    assert record.attempts == 1  # from the body


@pytest.mark.parametrize(
    "body",
    [
        b"",
        b"\xff\x00",
        b"null",
        b"[1]",
        b'{"photo_id": 7, "attempt": "x"}',
        b'{"photo_id": "\\ud800", "attempt": 99999999999999999999}',
        b"[" * 100_000,
        b"x" * (BODY_BYTES + 1),
    ],
    ids=range(8),
)
def test_any_body_can_be_recorded(body: bytes) -> None:
    headers: dict[str, Any] = {
        "x-error-code": 7,
        "x-died-at": "soon",
        "x-odd": [{"a": [{"b": [[1]]}]}, b"\xff", NOON, object()],
    }
    record = make_dead_letter(body=body, headers=headers)
    assert record.message.bytes == len(body)
    assert len(record.message.body) <= BODY_BYTES
    assert record.attempts is None
    json.dumps(dict(record.message.headers))


def test_the_photo_id_comes_from_the_body_or_the_correlation_id() -> None:
    assert photo_id_of(b'{"photo_id": "a"}', "b") == "a"
    assert photo_id_of(b"junk", "b") == "b"
    assert photo_id_of(b"junk", None) is None


def _raise(number: int) -> None:
    # In the package and by the same function, so that only text and line differ.
    stage = load("resize")
    stage.transform({"original": bytes(number)}, stage.parameters(sizes=(number + 1,)))


def test_only_equal_failures_share_a_fingerprint() -> None:
    found = []
    for number in (3, 4):
        with pytest.raises(UnreadableImageError) as raised:
            _raise(number)
        found.append(origin_of(raised.value))
    assert found[0] == found[1]
    assert found[0].type == "UnreadableImageError"
    assert found[0].frames[0].startswith("pipeline.stages.resize.")
    assert not [frame for frame in found[0].frames if any(c.isdigit() for c in frame)]
    fingerprints = {
        fingerprint(stage, code, ErrorOrigin(kind, frames))
        for stage in ("a", "b")
        for code in ("c", "d")
        for kind in ("E", "F")
        for frames in ((), ("m.f",), ("m.f", "m.g"))
    }
    assert len(fingerprints) == 24
    assert {len(each) for each in fingerprints} == {16}


@pytest.mark.parametrize("code", ["unreadable_image", "memory_limit_exceeded"])
def test_same_cause_has_same_fingerprint_in_any_frame(code: str) -> None:
    frame_lists = [
        ("imaging.decode.opening.open",),
        ("imaging.scale.scale", "imaging.modes.convert"),
    ]
    origins = [ErrorOrigin("E", frame_lists[0]), ErrorOrigin("F", frame_lists[1])]
    assert len({fingerprint("resize", code, origin) for origin in origins}) == 1
    assert len({fingerprint(stage, code, origins[0]) for stage in ("resize", "detect")}) == 2


def test_errors_of_child_processes_keep_their_origin() -> None:
    error = UnexpectedError("ZeroDivisionError: 1/0")
    error.origin = ErrorOrigin("ZeroDivisionError", ("stages.resize._scale",))
    assert origin_of(error) == error.origin


def test_the_origin_includes_the_cause() -> None:
    with pytest.raises(UnreadableImageError) as raised:
        _raise(3)
    later = UnexpectedError("later")
    later.__cause__ = raised.value
    assert origin_of(later) == ErrorOrigin("UnexpectedError", origin_of(raised.value).frames)


def test_message_headers_preserve_the_fingerprint() -> None:
    origin = ErrorOrigin("ZeroDivisionError", ("stages.first._transform",))
    record = make_dead_letter(make_photo(), headers=died())
    assert record.fingerprint == fingerprint("first", "unexpected_error", origin)
    other = make_dead_letter(make_photo(), headers=died(message="other text", traceback=None))
    assert other.fingerprint == record.fingerprint


@pytest.mark.parametrize("width", [80, 200])
def test_the_list_fits_into_a_terminal(width: int) -> None:
    letter = {
        "id": "50c7dabb9733aa9032395d2f870cd3af",
        "state": "discarded",
        "stage": "watermark",
        "fingerprint": "bb021c675d2ee824",
        "filename": "holidays.jpg",
    }
    screen = StringIO()
    console = Console(file=screen, width=width, force_terminal=True, color_system=None)
    items = [{**letter, "died_at": NOON.isoformat()}]
    print_list(console, {"groups": [], "items": items, "next_cursor": None})
    shown = screen.getvalue()
    assert max(map(len, shown.splitlines())) <= width
    assert all(text in shown for text in (*letter.values(), "2026-01-01 12:00:00"))
