"""The trace of a photo's run, as a collector on this machine receives it."""

import json
from collections import deque
from typing import Any

from aiohttp import web

from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.domain.values.trace_context import Trace, trace_of, tracing
from photo_pipeline.errors import BlobUnavailableError
from photo_pipeline.pipeline.subscribers import load
from photo_pipeline.runtime.settings import read_settings
from support.pipeline import TRACE, World, make_photo
from support.subscribers import make_tools
from support.webhook_receiver import Receiver, receiving

_, TRACE_ID, PARENT, _ = TRACE.split("-")


async def _outcome(world: World) -> OutcomeEvent:
    photo = make_photo()
    await world.accept(photo)
    await world.run()
    return world.publisher.outcomes[-1]


async def _export(world: World, url: str, *events: OutcomeEvent, trace: str = TRACE) -> None:
    """Let ``monitor`` handle *events*."""
    tools = make_tools(
        read_settings({"PHOTO_TRACES_URL": url}),
        photos=world.photos,
        blobs=world.blobs,
        metrics=world.metrics,
    )
    async with load("monitor").open(tools) as handle:
        assert callable(handle)
        for event in events:
            with tracing(Trace(trace)):
                await handle(event)


def _spans(receiver: Receiver) -> list[dict[str, Any]]:
    call = receiver.calls[-1]
    assert (call.path, call.headers["Content-Type"]) == ("/v1/traces", "application/json")
    (resource,) = json.loads(call.body)["resourceSpans"]
    assert resource["resource"]["attributes"] == [
        {"key": "service.name", "value": {"stringValue": "photo-pipeline"}}
    ]
    (scope,) = resource["scopeSpans"]
    spans: list[dict[str, Any]] = scope["spans"]
    return spans


def _sent(world: World, result: str) -> float | None:
    return world.metrics.registry.get_sample_value("photo_traces_total", {"result": result})


async def test_run_is_a_span_with_a_child_per_stage(world: World) -> None:
    world.failures["second"].append(BlobUnavailableError("EIO"))
    event = await _outcome(world)
    async with receiving() as receiver:
        await _export(world, receiver.url, event, event)
        assert receiver.calls[0].body == receiver.calls[1].body  # a repeat is the same trace
        root, *others = _spans(receiver)
    assert (root["name"], root["parentSpanId"]) == ("photo", PARENT)
    assert root["status"]["code"] == 1
    assert {span["traceId"] for span in (root, *others)} == {TRACE_ID}
    assert {span["parentSpanId"] for span in others} == {root["spanId"]}
    assert len({span["spanId"] for span in (root, *others)}) == len(others) + 1
    worked = [span["name"] for span in others if "waits" not in span["name"]]
    assert worked == ["first", "second", "second", "third"]
    failed = [span for span in others if span.get("status", {}).get("code") == 2]
    assert [span["status"]["message"] for span in failed] == ["storage_unavailable: EIO"]
    for span in (root, *others):
        assert int(span["startTimeUnixNano"]) <= int(span["endTimeUnixNano"])
        assert int(root["startTimeUnixNano"]) <= int(span["startTimeUnixNano"])
    assert _sent(world, "sent") == 2


async def test_trace_that_began_here_has_the_first_run_as_its_root(world: World) -> None:
    first, trace = await _outcome(world), trace_of({}).traceparent
    timeline = first.photo.timeline
    again = [e.model_copy(update={"revision": e.revision + first.revision}) for e in timeline]
    photo = first.photo.model_copy(update={"timeline": [*timeline, *again]})
    second = first.model_copy(update={"revision": 2 * first.revision, "photo": photo})
    async with receiving() as receiver:
        await _export(world, receiver.url, first, trace=trace)
        root, *others = _spans(receiver)
        await _export(world, receiver.url, second, trace=trace)
        later, *_ = _spans(receiver)
    # Receivers of webhooks name the same id as their parent.
    assert (root["spanId"], root["parentSpanId"]) == (trace.split("-")[2], "")
    assert {span["parentSpanId"] for span in (*others, later)} == {root["spanId"]}
    assert later["spanId"] != root["spanId"]


async def test_unsampled_trace_is_not_exported(world: World) -> None:
    event = await _outcome(world)
    async with receiving() as receiver:
        await _export(world, receiver.url, event, trace=f"{TRACE[:-2]}00")
    assert receiver.calls == []


async def test_collector_error_is_not_retried(world: World) -> None:
    event = await _outcome(world)
    async with receiving() as receiver:
        receiver.responses["/v1/traces"] = deque([web.Response(status=503)])
        await _export(world, f"{receiver.url}/v1/traces", event)
    assert (len(receiver.calls), _sent(world, "failed")) == (1, 1)
