"""Measure how long photos wait for each stage, and how many wait for their turn."""

import asyncio
from collections.abc import Collection
from typing import Final

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.mongo.installation.state import MongoStagePauses
from photo_pipeline.storage.mongo.photos import MongoPhotos

INTERVAL_S: Final = 10.0


async def measure_waiting(
    stages: Collection[str],
    photos: MongoPhotos,
    pauses: MongoStagePauses,
    metrics: Metrics,
    _: asyncio.Event,
    *,
    own_roles: Collection[str] = (),
) -> int:
    """Set the gauges of waiting photos. May raise StoreUnavailableError."""
    paused_stages = await pauses.paused()
    for stage in stages:
        queued_at = await photos.oldest_waiting(stage)
        now = utc_now()
        wait = now - (queued_at or now)
        metrics.queue_wait.labels(stage).set(max(wait.total_seconds(), 0))  # clocks may differ
        # A paused stage may have no worker to set this gauge, and its alert would then fire. But in
        # a process that runs the stage, the gauge must show that the worker has noticed the pause.
        if stage not in own_roles:
            metrics.stage_paused.labels(stage).set(stage in paused_stages)
    backlog = await photos.background_backlog()
    metrics.background_photos.set(backlog.photos)
    return 0  # a periodic task returns how many photos it has repaired
