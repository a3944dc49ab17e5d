"""Which headers continue a trace (https://www.w3.org/TR/trace-context/)."""

import re

import pytest

from photo_pipeline.domain.values.trace_context import Trace, trace_of

PARENT = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"


@pytest.mark.parametrize(
    ("state", "kept"),
    [
        (None, None),
        ("", None),
        # From 3.3.1 and 3.3.1.5 of the recommendation
        ("rojo=00f067aa0ba902b7,congo=t61rcWkgMzE", "rojo=00f067aa0ba902b7,congo=t61rcWkgMzE"),
        ("rojo=00f067aa0ba902b7 ,\tcongo=t61rcWkgMzE,", "rojo=00f067aa0ba902b7,congo=t61rcWkgMzE"),
        ("fw529a3039@dt=FfAFrV", "fw529a3039@dt=FfAFrV"),
        ("rojo", None),
        ("Rojo=1", None),
        ("rojo=1=2", None),
        ("rojo=é", None),
        (",".join(f"v{n}=1" for n in range(32)), ",".join(f"v{n}=1" for n in range(32))),
        (",".join(f"v{n}=1" for n in range(33)), None),
    ],
)
def test_only_a_valid_tracestate_is_kept(state: str | None, kept: str | None) -> None:
    trace = trace_of({"traceparent": PARENT, "tracestate": state})
    assert trace == Trace(PARENT, kept)
    assert trace.headers() == {"traceparent": PARENT} | ({"tracestate": kept} if kept else {})


@pytest.mark.parametrize(
    "parent", [None, "", "x", PARENT.upper(), PARENT + ",", f"{PARENT[:-2]}xx"]
)
def test_an_invalid_trace_is_replaced_together_with_its_state(parent: str | None) -> None:
    trace = trace_of({"traceparent": parent, "tracestate": "rojo=1"})
    assert re.fullmatch("00-[0-9a-f]{32}-[0-9a-f]{16}-01", trace.traceparent)
    assert trace.tracestate is None
