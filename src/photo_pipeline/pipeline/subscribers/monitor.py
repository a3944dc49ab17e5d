"""Monitoring: log every outcome event, update the outcome metrics, and send a trace of the run."""

import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import datetime
from functools import partial
from typing import Final

import structlog

from photo_pipeline.domain.messages.bodies import OUTCOMES, OutcomeEvent
from photo_pipeline.domain.messages.spans import trace_request
from photo_pipeline.domain.values.status import VERDICT_EVENTS, EventType
from photo_pipeline.domain.values.trace_context import current_trace
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.errors import PhotoPipelineError
from photo_pipeline.pipeline.subscribers import Handle, Subscriber, Tools
from photo_pipeline.pipeline.webhooks.addresses import ALL_NETWORKS
from photo_pipeline.pipeline.webhooks.receiver import Receiver
from photo_pipeline.pipeline.webhooks.sender import open_sender, place
from photo_pipeline.runtime.metrics import Metrics

log = structlog.get_logger()

TRACES_PATH: Final = "/v1/traces"  # as defined by OTLP/HTTP
EXPORT_TIMEOUT_S: Final = 2.0  # a collector responds at once, and a trace is not worth a delay

_JSON: Final = {"Content-Type": "application/json"}


@asynccontextmanager
async def open_subscriber(tools: Tools) -> AsyncIterator[Handle]:
    url = tools.settings.process.traces_url
    if url is None:
        yield partial(_handle, tools.metrics)
        return
    async with _open_export(url, tools.metrics) as export:

        async def handle(event: OutcomeEvent) -> None:
            await _handle(tools.metrics, event)
            await export(event)

        yield handle


async def _handle(metrics: Metrics, event: OutcomeEvent) -> None:
    photo = event.photo
    if event.type in VERDICT_EVENTS:
        log.info("verdict.told", event_id=event.event_id, verdict=event.type)
        return
    # The clocks of two machines may differ, but a counter must not fall.
    seconds = max(0.0, (event.at - _run_started_at(photo)).total_seconds())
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


def _run_started_at(photo: StatusDocument) -> datetime:
    run_requests = (entry for entry in photo.timeline if entry.type is EventType.PHOTO_QUEUED)
    accepted_at = max((entry.at for entry in run_requests), default=photo.created_at)
    # A background upload waits after it is accepted; its run starts when it enters a queue.
    queue_entry_times = (stage.queued_at for stage in photo.stages if stage.queued_at)
    return min((at for at in queue_entry_times if at >= accepted_at), default=accepted_at)


SUBSCRIBER: Final = Subscriber(open=open_subscriber, events=OUTCOMES | VERDICT_EVENTS)
