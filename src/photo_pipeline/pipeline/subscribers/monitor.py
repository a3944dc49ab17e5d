"""Monitoring: log every outcome event, update the outcome metrics, and send a trace of the run."""

import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import datetime
from functools import partial
from typing import Final

import structlog

from photo_pipeline.domain.messages.bodies import OUTCOMES, OutcomeEvent
from photo_pipeline.domain.messages.spans import entries_of_run, trace_request
from photo_pipeline.domain.values.moderation import BY_A_PERSON, WAITING, Verdict, only_lacks_check
from photo_pipeline.domain.values.status import VERDICT_EVENTS, EventType, PhotoStatus
from photo_pipeline.domain.values.trace_context import current_trace
from photo_pipeline.errors import PhotoPipelineError
from photo_pipeline.pipeline.subscribers import Handle, Subscriber, Tools
from photo_pipeline.pipeline.webhooks.addresses import ALL_NETWORKS
from photo_pipeline.pipeline.webhooks.receiver import Receiver
from photo_pipeline.pipeline.webhooks.sender import open_sender, place
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import find_photo

log = structlog.get_logger()

TRACES_PATH: Final = "/v1/traces"  # as defined by OTLP/HTTP
EXPORT_TIMEOUT_S: Final = 2.0  # a collector responds at once, and a trace is not worth a delay

_JSON: Final = {"Content-Type": "application/json"}

# The values of the label `verdict`.
_INCOMPLETE: Final = "incomplete"
_OF_DETECTION: Final = (Verdict.PASSED, *WAITING)
_OF_DECISION: Final = {
    EventType.PHOTO_APPROVED: Verdict.APPROVED,
    EventType.PHOTO_REJECTED: Verdict.REJECTED,
}


@asynccontextmanager
async def open_subscriber(tools: Tools) -> AsyncIterator[Handle]:
    _start_at_zero(tools.metrics)
    url = tools.settings.process.traces_url
    if url is None:
        yield partial(_handle, tools)
        return
    async with _open_export(url, tools.metrics) as export:

        async def handle(event: OutcomeEvent) -> None:
            await _handle(tools, event)
            await export(event)

        yield handle


def _start_at_zero(metrics: Metrics) -> None:
    """Create the counters, because Prometheus sees no increase in the first sample of a series."""
    for status in (PhotoStatus.DONE, PhotoStatus.FAILED):
        metrics.outcomes.labels(status)
        metrics.outcome_seconds.labels(status)
    for verdict in (*_OF_DETECTION, _INCOMPLETE, *BY_A_PERSON):
        metrics.verdicts.labels(verdict)


async def _handle(tools: Tools, event: OutcomeEvent) -> None:
    metrics = tools.metrics
    photo = event.photo
    if event.type in VERDICT_EVENTS:
        log.info("verdict.told", event_id=event.event_id, verdict=event.type)
        _count_verdict(metrics, event)
        return
    started_at = await _run_started_at(event, tools.photos)
    # The clocks of two machines may differ, but a counter must not fall.
    seconds = max(0.0, (event.at - started_at).total_seconds())
    log.info(
        "outcome.told",
        event_id=event.event_id,
        outcome=event.type,
        seconds=seconds,
        renditions=len(photo.renditions),
        attempts={stage.name: stage.attempts for stage in photo.stages},
        error=photo.error.code if photo.error else None,
    )
    metrics.outcomes.labels(photo.status).inc()
    metrics.outcome_seconds.labels(photo.status).observe(seconds)
    _count_verdict(metrics, event)


def _count_verdict(metrics: Metrics, event: OutcomeEvent) -> None:
    moderation = event.photo.moderation
    if event.type in _OF_DECISION:
        metrics.verdicts.labels(_OF_DECISION[event.type]).inc()
    elif event.type is EventType.PHOTO_DONE and moderation and moderation.verdict in _OF_DETECTION:
        verdict = _INCOMPLETE if only_lacks_check(moderation) else moderation.verdict
        metrics.verdicts.labels(verdict).inc()


@asynccontextmanager
async def _open_export(url: str, metrics: Metrics) -> AsyncIterator[Handle]:
    """Yield a function that sends a run's trace to the collector at *url*, without retries."""
    endpoint = url if url.endswith(TRACES_PATH) else url.rstrip("/") + TRACES_PATH
    collector = Receiver(place(endpoint))  # a circuit breaker, in case the collector hangs
    async with open_sender(ALL_NETWORKS, timeout_s=EXPORT_TIMEOUT_S) as send:

        async def export(event: OutcomeEvent) -> None:
            request = trace_request(event, current_trace() or "")
            if event.type not in OUTCOMES or request is None:
                return
            result = "sent"
            try:
                async with collector.calling():
                    await send(endpoint, json.dumps(request).encode(), _JSON)
            except PhotoPipelineError as error:
                log.info("trace.not_sent", event_id=event.event_id, error=error.message)
                result = "failed"
            metrics.traces.labels(result).inc()

        yield export


async def _run_started_at(event: OutcomeEvent, photos: MongoPhotos) -> datetime:
    """Return when the run was requested, or when a background upload entered its first queue."""
    requested_at = entries_of_run(event)[0].at
    queued_at = event.photo.stages[0].queued_at
    if queued_at is None or not requested_at < queued_at < event.at:
        return requested_at
    # The upload has waited outside the queues. Only the stored photo says whether it chose to.
    stored = await find_photo(photos, event.photo_id)
    return requested_at if stored and stored.deferred else queued_at


SUBSCRIBER: Final = Subscriber(open=open_subscriber, events=OUTCOMES | VERDICT_EVENTS)
