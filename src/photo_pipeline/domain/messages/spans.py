"""Describe the latest run of a photo as a trace, from its status document alone.

The result is an OTLP 1 request in JSON, with hexadecimal ids and nanosecond times as strings:
https://opentelemetry.io/docs/specs/otlp/#json-protobuf-encoding
The OpenTelemetry SDK traces code while it runs. These spans are built afterwards from the timeline,
with deterministic ids, so the SDK would only add a dependency.
"""

from collections.abc import Iterator
from datetime import datetime, timedelta
from hashlib import sha256
from typing import Any, Final

from photo_pipeline.domain.messages.bodies import OUTCOMES, OutcomeEvent
from photo_pipeline.domain.photo import PhotoError, StageError
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.domain.values.trace_context import TRACEPARENT, root_span_id
from photo_pipeline.domain.views.document import TimelineDocument

Json = dict[str, Any]

_SERVICE: Final = "photo-pipeline"
_SAMPLED: Final = 1  # a bit in the flags of traceparent
_INTERNAL: Final = 1  # SpanKind
_CONSUMER: Final = 5  # SpanKind
_OK: Final = {"code": 1}
_ERROR: Final = {"code": 2}
_ENDS: Final = frozenset({EventType.STAGE_DONE, EventType.STAGE_RETRYING, EventType.STAGE_FAILED})


def trace_request(event: OutcomeEvent, traceparent: str) -> Json | None:
    """Return the spans of the run that ended with *event*, below the span that *traceparent* names.

    If the trace began in this service, the first run becomes the root span, and later runs are its
    children. Return None if the trace is not sampled. A redelivered event gives the same span ids,
    so that a collector keeps one copy.
    """
    if not TRACEPARENT.fullmatch(traceparent):
        return None
    _, trace_id, parent_id, flags = traceparent.split("-")
    if not int(flags, 16) & _SAMPLED:
        return None
    photo = event.photo
    run = entries_of_run(event)
    earlier_types = {entry.type for entry in photo.timeline if entry.revision < event.revision}
    if parent_id == root_span_id(trace_id) and earlier_types.isdisjoint(OUTCOMES):
        run_span_id = parent_id  # the trace began here, so this run is its root span
        parent_id = ""
    else:
        run_span_id = _span_id(event, "photo")
    run_span = _span(run_span_id, "photo", run[0].at, event.at, parent=parent_id, kind=_CONSUMER)
    run_span["status"] = _status(photo.error)
    run_span["attributes"] = _attributes(
        {"photo.id": photo.id, "photo.preset": photo.preset, "photo.bytes": photo.bytes}
    )
    spans = [run_span, *(span | {"parentSpanId": run_span_id} for span in _steps(event, run))]
    resource = {"attributes": _attributes({"service.name": _SERVICE})}
    scope = {
        "scope": {"name": "photo_pipeline"},
        "spans": [span | {"traceId": trace_id} for span in spans],
    }
    return {"resourceSpans": [{"resource": resource, "scopeSpans": [scope]}]}


def entries_of_run(event: OutcomeEvent) -> list[TimelineDocument]:
    """Return the timeline of the run that ended with *event*, even if another run has begun."""
    before = [entry for entry in event.photo.timeline if entry.revision <= event.revision]
    starts = [n for n, entry in enumerate(before) if entry.type is EventType.PHOTO_QUEUED]
    return before[max(starts, default=0) :]


def _steps(event: OutcomeEvent, run: list[TimelineDocument]) -> Iterator[Json]:
    """Yield a span for each wait, and one for each attempt of a stage."""
    waits_since = run[0].at
    open_attempt = None
    for entry in run:
        if entry.type is EventType.STAGE_STARTED:
            if open_attempt is not None:  # the worker of the earlier attempt has died
                lost = StageError(code="lost", message="the attempt has no end", retryable=True)
                yield _attempt(event, open_attempt, entry.at, lost)
            elif entry.at > waits_since:
                name = f"{entry.stage} waits"
                yield _span(_span_id(event, name, entry), name, waits_since, entry.at)
            open_attempt = entry
        elif entry.type in _ENDS and open_attempt is not None:
            yield _attempt(event, open_attempt, entry.at, entry.error)
            waits_since = entry.at
            open_attempt = None


def _attempt(
    event: OutcomeEvent, started: TimelineDocument, end: datetime, error: StageError | None
) -> Json:
    name = started.stage or ""
    span = _span(_span_id(event, name, started), name, started.at, end)
    span["status"] = _status(error)
    attributes = {"photo.worker": started.worker, "photo.attempt": started.attempt}
    span["attributes"] = _attributes({key: value for key, value in attributes.items() if value})
    return span


def _span(
    span_id: str, name: str, start: datetime, end: datetime, parent: str = "", kind: int = _INTERNAL
) -> Json:
    return {
        "spanId": span_id,
        "parentSpanId": parent,
        "name": name,
        "kind": kind,
        "startTimeUnixNano": _nanoseconds(start),
        "endTimeUnixNano": _nanoseconds(max(start, end)),  # clocks of machines may differ
    }


def _span_id(event: OutcomeEvent, name: str, entry: TimelineDocument | None = None) -> str:
    revision = entry.revision if entry else event.revision
    return sha256(f"{event.photo_id}:{revision}:{name}".encode()).hexdigest()[:16]


def _status(error: StageError | PhotoError | None) -> Json:
    return {**_ERROR, "message": f"{error.code}: {error.message}"} if error else _OK


def _attributes(values: dict[str, str | int]) -> list[Json]:
    return [{"key": key, "value": _any_value(value)} for key, value in values.items()]


def _any_value(value: str | int) -> Json:
    return {"intValue": str(value)} if isinstance(value, int) else {"stringValue": value}


def _nanoseconds(at: datetime) -> str:
    since = at - datetime.fromtimestamp(0, at.tzinfo)
    microseconds = since // timedelta(microseconds=1)
    return str(microseconds * 1000)
