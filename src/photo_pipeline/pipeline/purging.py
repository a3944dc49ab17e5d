"""Send each photo's pending purge, until every cache has accepted it.

One ``notify`` process, the leader, sends all purges. It calls each cache with one request at a
time, so it can batch cache tags and keep to the cache's rate limit.

A purge asks a cache, such as a CDN, to drop a photo's pictures; the photo's id is their cache tag.
In its response, a cache may state its batch size: how many ids it accepts in one request.
"""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import timedelta
from functools import partial
from typing import Final
from uuid import uuid4

import structlog

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import StoreUnavailableError, WebhookFailedError, WebhookRefusedError
from photo_pipeline.pipeline.webhooks import purge
from photo_pipeline.pipeline.webhooks.purge import Purge
from photo_pipeline.runtime.periodic import PeriodicTask, repeat, run_periodic_tasks
from photo_pipeline.storage.mongo.events.purges import MongoPurges

log = structlog.get_logger()

POLL_INTERVAL_S: Final = 0.25

MIN_BULK_TAGS: Final = 5
BULK_INTERVAL_S: Final = 12.0
"""A request with at least MIN_BULK_TAGS tags means that many photos are changing. The next request
then waits this long (the rate limit of Cloudflare's free plan), or until its batch is full."""

MAX_RETRY_DELAY_S: Final = 30.0  # short, because a retry is only one request for many photos
MAX_RETRY_AFTER_S: Final = 3600.0

LEASE_S: Final = 10.0  # how long purges stall after the leader has died
RELEASE_TIMEOUT_S: Final = 1.0
RETIRE_AFTER_S: Final = 60.0


@dataclass(slots=True, kw_only=True)
class CachePurger:
    """Sends the pending purges of the cache with the id *cache*. ``error`` says why it fails."""

    cache: str
    purge: Purge
    store: MongoPurges
    retry_delays_s: Sequence[float]
    batch: int | None = None  # PHOTO_PURGE_BATCH, which overrides what the cache states
    error: str | None = None
    _failures: int = 0
    _paused_until: float = 0.0
    _batching_until: float = 0.0
    _stated_batch: int | None = None  # from the response to the previous request

    async def send_next(self) -> bool:
        """Send one request if it is due; return whether the cache has accepted one."""
        now = asyncio.get_running_loop().time
        if now() < self._paused_until:
            return False
        limit = self.batch or self._stated_batch or self.purge.default_batch
        # Each purge is repeated later, because a stale response may reach the cache after it.
        repeat_before = utc_now() - timedelta(seconds=purge.REPEAT_AFTER_S)
        pending = await self.store.due(self.cache, repeat_before, limit)
        is_full = len(pending) >= limit
        if not pending:
            return False
        waits_for_full_batch = not is_full and now() < self._batching_until
        if waits_for_full_batch:
            return False
        try:
            self._stated_batch = await self.purge.photos([each.photo_id for each in pending])
        except (WebhookFailedError, WebhookRefusedError) as error:
            self._stated_batch = None  # the cache may now refuse several ids
            self._pause(error)
            return False
        # Count only as many ids as this response allows. The cache may have stopped supporting
        # batches since the previous request, and then it has purged only the first id.
        max_accepted = self.batch or self._stated_batch  # None means all
        accepted = pending[:max_accepted]
        self.error = None
        self._failures = 0
        if len(accepted) >= MIN_BULK_TAGS:
            self._batching_until = now() + BULK_INTERVAL_S
        await self.store.settle(self.cache, accepted, repeat_before)
        return True

    def _pause(self, error: WebhookFailedError | WebhookRefusedError) -> None:
        delays_s = self.retry_delays_s
        step = min(self._failures, len(delays_s) - 1)  # the last delay repeats
        delay_s = min(delays_s[step], MAX_RETRY_DELAY_S)
        if isinstance(error, WebhookFailedError):
            delay_s = max(delay_s, min(error.wait_s, MAX_RETRY_AFTER_S))
        self.error = error.message
        self._failures += 1
        self._paused_until = asyncio.get_running_loop().time() + delay_s
        log.warning("cache.not_purged", error=error.message, delay_s=round(delay_s, 3))


@dataclass(slots=True)
class _Leader:
    store: MongoPurges
    purgers: Sequence[CachePurger]
    process: str = field(default_factory=lambda: uuid4().hex)
    renew_at: float = 0.0
    leads: bool = False
    stored_errors: Mapping[str, str] = field(default_factory=dict)

    async def lead(self, _: asyncio.Event) -> int:
        """Take or renew the lease, and assign new purges to the caches."""
        now = asyncio.get_running_loop().time()
        errors = {each.cache: each.error for each in self.purgers if each.error}
        was_leader = self.leads
        is_leader = was_leader
        # The lease also stores the caches' errors, so renew it early when they change.
        if not was_leader or now >= self.renew_at or errors != self.stored_errors:
            is_leader = await self.store.lead(self.process, LEASE_S, errors)
            self.renew_at = now + LEASE_S / 3
            self.stored_errors = errors
        if is_leader:
            # A new leader also reassigns the purges of caches that are no longer configured.
            await self.store.assign([each.cache for each in self.purgers], reassign=not was_leader)
        self.leads = is_leader
        return 0  # a periodic task returns how many photos it has repaired

    async def send(self, purger: CachePurger, _: asyncio.Event) -> int:
        while self.leads and await purger.send_next():
            pass
        return 0


async def send_purges(store: MongoPurges, purgers: Sequence[CachePurger]) -> None:
    """Send purges until this is cancelled; an interrupted request is repeated later."""
    leader = _Leader(store, purgers)
    tasks = [PeriodicTask("purges", POLL_INTERVAL_S, leader.lead)]
    tasks += [PeriodicTask("purges", POLL_INTERVAL_S, partial(leader.send, p)) for p in purgers]
    try:
        await run_periodic_tasks(tasks, asyncio.Event())
    finally:
        if leader.leads:  # let another process take over at once
            with suppress(StoreUnavailableError, TimeoutError):
                async with asyncio.timeout(RELEASE_TIMEOUT_S):
                    await store.lead(leader.process, 0, leader.stored_errors)  # a lease of 0 s


async def retire_purges(store: MongoPurges) -> None:
    """Stop counting purges as pending once no process has a purge URL; run until cancelled.

    The purges themselves stay, in case the setting was only forgotten.
    """
    await asyncio.sleep(RETIRE_AFTER_S)  # a process with a purge URL may be starting too
    period = timedelta(seconds=RETIRE_AFTER_S)
    await repeat("retire purges", lambda: store.retire(utc_now() - period), RETIRE_AFTER_S)
