"""Define the Prometheus metrics of a process."""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Final, Never

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram
from prometheus_client.gc_collector import GCCollector
from prometheus_client.platform_collector import PlatformCollector
from prometheus_client.process_collector import ProcessCollector

_STAGE_BUCKETS = (0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60)
# A quantile is only as exact as its bucket. So from 0.1 s to a day, these grow by at most a tenth.
_OUTCOME_BUCKETS = sorted(
    {round(0.1 * 1.1**step, 4) for step in range(145)}
    | {0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 1800}  # for queries that name a bucket
)
_REQUEST_BUCKETS = (0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10)
_LAG_BUCKETS = (0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10)

LAG_INTERVAL_S: Final = 0.5
"""How often to measure the lag of the event loop. This detects every delay that is longer than the
interval, and a sample of the shorter ones. Each measurement wakes an idle process."""


class Metrics:
    """All metrics of a process, in a registry of their own so that tests can have several."""

    gather: Callable[[], Awaitable[CollectorRegistry]] | None = None
    """If several processes share the port, this function returns the metrics of all of them."""

    def __init__(self) -> None:
        self.registry = CollectorRegistry()
        for collector in (ProcessCollector, PlatformCollector, GCCollector):
            collector(registry=self.registry)
        counter = partial(Counter, registry=self.registry)
        gauge = partial(Gauge, registry=self.registry)
        histogram = partial(Histogram, registry=self.registry)
        self.uploads = counter(
            "photo_uploads",
            "Uploads by result: accepted, replayed, or the code of the error.",
            ["result"],
        )
        self.upload_store_seconds = histogram(
            "photo_upload_store_seconds",
            "Seconds from the last byte of an accepted upload until it is stored durably.",
            buckets=_STAGE_BUCKETS,
        )
        self.stage_attempts = counter(
            "photo_stage_attempts",
            "Attempts of a stage by result: done, reused, repeated, obsolete, retrying, postponed, "
            "failed, unhandled, returned.",
            ["stage", "result"],
        )
        self.stage_seconds = histogram(
            "photo_stage_seconds",
            "Seconds that an attempt of a stage takes, until the photo is forwarded.",
            ["stage"],
            buckets=_STAGE_BUCKETS,
        )
        self.stage_running = gauge(
            "photo_stage_running", "Photos in progress in this process.", ["stage"]
        )
        self.stage_paused = gauge(
            "photo_stage_paused", "1 while the stage is paused by an operator, else 0.", ["stage"]
        )
        self.queue_wait = gauge(
            "photo_queue_wait_seconds",
            "How long the oldest photo in a stage's queue has waited, or 0, as seen by the "
            "reconcile role.",
            ["stage"],
        )
        self.background_photos = gauge(
            "photo_background_photos",
            "Uploads that wait for their turn and are in no queue yet, as seen by the reconcile "
            "role.",
        )
        self.sizes_waiting = gauge("photo_sizes_waiting", "On-demand sizes in this worker's queue.")
        self.broker_connected = gauge(
            "photo_broker_connected", "1 if this process is connected to RabbitMQ, else 0."
        )
        self.check_failed = gauge(
            "photo_check_failed",
            "1 while a health check of this process keeps failing, else 0.",
            ["check"],
        )
        self.storage_free = gauge(
            "photo_storage_free_bytes",
            "Free disk space by storage: photos, as seen by the API, or archive. S3 has no value.",
            ["storage"],
        )
        self.storage_reserve = gauge(
            "photo_storage_reserve_bytes",
            "The free space that a storage needs. For photos, uploads are refused below it.",
            ["storage"],
        )
        self.certificate_expiry = gauge(
            "photo_certificate_expiration_timestamp_seconds",
            "When the certificate for Content Credentials expires, in Unix seconds.",
            ["certificate"],
        )
        self.outcomes = counter(
            "photo_outcomes",
            "Photos that reached their outcome, as seen by the monitor subscriber.",
            ["status"],
        )
        self.outcome_seconds = histogram(
            "photo_outcome_seconds",
            "Seconds from the start of a run to its outcome, as seen by the monitor subscriber. "
            "The wait for an owner's turn counts, but that of a background upload does not.",
            ["status"],
            buckets=_OUTCOME_BUCKETS,
        )
        self.verdicts = counter(
            "photo_verdicts",
            "Verdicts, as seen by the monitor subscriber. A run ends with passed, review, blocked "
            "or incomplete (held only because a check could not run). A moderator's decision is "
            "approved or rejected.",
            ["verdict"],
        )
        self.review_photos = gauge(
            "photo_review_photos",
            "Photos that wait for a moderator, as seen by the reconcile role. Each counts once, "
            "for the first of its causes: appeal, report, detection.",
            ["cause"],
        )
        self.review_wait = gauge(
            "photo_review_wait_seconds",
            "The longest wait of those photos since their hold or their oldest open report, or 0.",
            ["cause"],
        )
        self.traces = counter(
            "photo_traces", "Traces for PHOTO_TRACES_URL by result: sent, failed.", ["result"]
        )
        self.subscriber_events = counter(
            "photo_subscriber_events",
            "Outcome events by result: handled, repeated, ignored, retrying, postponed, failed. "
            "Each webhook URL counts separately.",
            ["subscriber", "result"],
        )
        self.purges_owed = gauge(
            "photo_purges_owed",
            "Photos whose purge a cache has not accepted yet, as seen by the reconcile role.",
        )
        self.purge_wait = gauge(
            "photo_purge_wait_seconds",
            "How long the oldest pending purge has waited, as seen by the reconcile role.",
        )
        self.archived_files = counter(
            "photo_archived_files",
            "Files copied to the archive: original, rendition, status.",
            ["kind"],
        )
        self.archived_bytes = counter(
            "photo_archived_bytes", "Bytes copied to the archive, by kind of file.", ["kind"]
        )
        self.dead_letters = counter(
            "photo_dead_letters",
            "Dead letters by stage (or queue of a subscriber) and error code.",
            ["stage", "code"],
        )
        self.open_dead_letters = gauge(
            "photo_open_dead_letters",
            "Dead letters that need an operator, as seen by the reconcile role. Those of damaged "
            "uploads and deleted photos do not count.",
            ["queue"],
        )
        self.reconciled = counter(
            "photo_reconciled",
            "Repairs by the reconcile role, by kind: dispatch (a pending message), verdict (a "
            "pending event), erase (a pending deletion), lost (a message), orphan or stale (a "
            "file).",
            ["kind"],
        )
        self.search_seconds = histogram(
            "photo_search_seconds",
            "Seconds that the search role takes for a request (about, similar, phrases), by "
            "result: ok, unavailable.",
            ["kind", "result"],
            buckets=_REQUEST_BUCKETS,
        )
        self.search_vectors = gauge(
            "photo_search_vectors",
            "Photos by state: indexed for search, or evicted because the index is full.",
            ["state"],
        )
        self.search_lag = gauge(
            "photo_search_lag_seconds",
            "Seconds by which the search index is behind MongoDB, as seen by the search role.",
        )
        self.http_requests = counter(
            "photo_http_requests", "HTTP requests.", ["method", "route", "status"]
        )
        self.http_seconds = histogram(
            "photo_http_request_seconds",
            "Seconds until a response was complete. Streams are not counted.",
            ["method", "route"],
            buckets=_REQUEST_BUCKETS,
        )
        self.event_loop_lag = histogram(
            "photo_event_loop_lag_seconds",
            "How late the event loop runs scheduled callbacks. Every connection waits that long. "
            "A 99th percentile above 0.05 means that the process has too little CPU.",
            buckets=_LAG_BUCKETS,
        )

    async def watch_loop(self, start_in_s: float = 0) -> Never:
        """Measure twice a second how late the event loop runs a scheduled callback.

        The schedule is fixed. So a loop that is blocked for one second gives two late samples, just
        as it would delay every request in that second.
        """
        loop = asyncio.get_running_loop()
        due = loop.time() + start_in_s
        while True:
            due += LAG_INTERVAL_S
            await asyncio.sleep(due - loop.time())
            self.event_loop_lag.observe(max(0.0, loop.time() - due))
