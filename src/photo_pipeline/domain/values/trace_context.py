"""The trace that connects all work for one request (W3C Trace Context)."""

import re
import secrets
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from hashlib import sha256
from typing import Any, Final, NotRequired, TypedDict, cast

TRACEPARENT: Final = re.compile(r"00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}")

TRACE_HEADERS: Final = ("traceparent", "tracestate")

_KEY: Final = r"[a-z0-9][a-z0-9_*/@-]{0,255}"
_VALUE: Final = r"[ -+\--<>-~]{0,255}[!-+\--<>-~]"  # printable ASCII without "," and "="
TRACESTATE: Final = re.compile(rf"{_KEY}={_VALUE}(,{_KEY}={_VALUE}){{0,31}}")


class TraceHeaders(TypedDict):
    """The headers of a trace; an empty ``tracestate`` is omitted."""

    traceparent: str
    tracestate: NotRequired[str]


@dataclass(frozen=True, slots=True)
class Trace:
    """A trace as its headers; ``tracestate`` is vendor-specific data."""

    traceparent: str
    tracestate: str | None = None

    @property
    def trace_id(self) -> str:
        return self.traceparent.split("-")[1]

    def headers(self) -> TraceHeaders:
        """Return the headers that propagate the trace over HTTP or AMQP."""
        headers = TraceHeaders(traceparent=self.traceparent)
        if self.tracestate:
            headers["tracestate"] = self.tracestate
        return headers


def root_span_id(trace_id: str) -> str:
    """Return the span id for a trace that begins here.

    The id is derived from *trace_id*, so a ``traceparent`` shows whether the trace began here.
    """
    return sha256(f"photo-pipeline:{trace_id}".encode()).hexdigest()[:16]


def trace_of(headers: Mapping[str, Any]) -> Trace:
    """Return the trace in *headers*, or a new one if they have none."""
    parent = headers.get("traceparent")
    state = headers.get("tracestate")
    if not (isinstance(parent, str) and TRACEPARENT.fullmatch(parent)):
        trace_id = secrets.token_hex(16)
        return Trace(f"00-{trace_id}-{root_span_id(trace_id)}-01")  # version 00, flag "sampled"
    if not isinstance(state, str):
        return Trace(parent)
    members = (member.strip(" \t") for member in state.split(","))
    state = ",".join(filter(None, members))
    return Trace(parent, state if TRACESTATE.fullmatch(state) else None)


_current: ContextVar[Trace | None] = ContextVar("trace", default=None)


@contextmanager
def tracing(trace: Trace) -> Iterator[None]:
    """Make *trace* the current one within the block."""
    token = _current.set(trace)
    try:
        yield
    finally:
        _current.reset(token)


def trace_headers() -> dict[str, str]:
    """Return the headers of the current trace, to pass them on to other systems."""
    trace = _current.get()
    return cast("dict[str, str]", trace.headers()) if trace else {}


def current_trace() -> str | None:
    return trace_headers().get("traceparent")
