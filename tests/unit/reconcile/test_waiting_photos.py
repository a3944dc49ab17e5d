"""Reconcile measures how long photos wait, and how many wait for their turn."""

import asyncio
from datetime import timedelta
from typing import Any

import pytest

from photo_pipeline.domain.photo import Position, utc_now
from photo_pipeline.domain.values.status import StageStatus
from photo_pipeline.pipeline.worker.pauses import Pauses
from photo_pipeline.reconcile.waiting_photos import measure_waiting
from photo_pipeline.runtime.metrics import Metrics
from support.fakes.stores import FakeStagePauses
from support.mongo_stores import RealPhotos
from support.pipeline import make_photo


async def test_gauges_follow_the_waiting_photos_of_every_stage() -> None:
    photos = RealPhotos()
    pauses: Any = FakeStagePauses()
    metrics = Metrics()
    value = metrics.registry.get_sample_value
    since = utc_now() - timedelta(hours=1)
    position = Position(stage="second", status=StageStatus.PENDING, since=since)
    waiting = [make_photo(position=position), make_photo(background=True)]
    for photo in waiting:
        await photos.insert(photo)
    await pauses.pause("second")

    await measure_waiting(["first", "second"], photos, pauses, metrics, asyncio.Event())
    assert value("photo_queue_wait_seconds", {"stage": "first"}) == 0
    assert value("photo_queue_wait_seconds", {"stage": "second"}) == pytest.approx(3600, abs=60)
    assert value("photo_stage_paused", {"stage": "first"}) == 0
    assert value("photo_stage_paused", {"stage": "second"}) == 1
    assert value("photo_background_photos") == 1

    for photo in waiting:
        await photos.remove(photo.id)
    await measure_waiting(["first", "second"], photos, pauses, metrics, asyncio.Event())
    assert value("photo_queue_wait_seconds", {"stage": "second"}) == 0
    assert value("photo_background_photos") == 0


async def test_only_the_worker_reports_the_pause_of_a_stage_in_its_process() -> None:
    store: Any = FakeStagePauses()
    metrics = Metrics()
    value = metrics.registry.get_sample_value
    await Pauses(store, metrics).require_running("first")
    stages = ["first", "second"]
    for stage in stages:
        await store.pause(stage)

    await measure_waiting(
        stages, RealPhotos(), store, metrics, asyncio.Event(), own_roles=["first"]
    )
    assert value("photo_stage_paused", {"stage": "first"}) == 0
    assert value("photo_stage_paused", {"stage": "second"}) == 1
