"""The gauge, ``check`` and ``/counts`` agree on the dead letters that need an operator."""

import asyncio
import json
from dataclasses import replace
from datetime import timedelta
from typing import Any
from unittest.mock import AsyncMock

import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.messages.dead_letters.attention import (
    DAMAGED_UPLOAD_CODES,
    MAX_DAMAGED_PER_HOUR,
    MAX_DAMAGED_SHARE,
)
from photo_pipeline.domain.messages.dead_letters.error_origin import fingerprint
from photo_pipeline.domain.messages.dead_letters.records import CaseEntry, CaseState
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import ErrorOrigin
from photo_pipeline.pipeline.broker.deliveries import Delivery
from photo_pipeline.pipeline.broker.topology import Names
from photo_pipeline.reconcile.dead_letters import DeadLetterRecorder
from photo_pipeline.reconcile.open_dead_letters import OpenDeadLetters
from photo_pipeline.runtime.finding import failed, ok
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.site.check.dead_letters import dead_letter_findings
from photo_pipeline.site.check.running import running_findings
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.events.dead_letters import MongoDeadLetters
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.api import api_over
from support.fakes.dead_letters import FakeDeadLetters, died, make_dead_letter
from support.paths import ROOT
from support.pipeline import World, make_photo
from support.servers.shared_database import separate_database

pytestmark = pytest.mark.slow_variants

NOTIFY = "processed_images.notify"


async def _read_counts(world: World, store: MongoDeadLetters) -> Any:
    app = api_over(world)
    services = app[SERVICES]
    stores = replace(services.all_stores, dead_letters=store)
    app[SERVICES] = replace(services, all_stores=stores)
    async with TestClient(TestServer(app)) as client:
        return await (await client.get("/counts")).json()


async def _measure(task: OpenDeadLetters, metrics: Metrics, key: str) -> float | None:
    await task(asyncio.Event())
    return metrics.registry.get_sample_value("photo_open_dead_letters", {"queue": f"{key}.dead"})


@pytest.mark.parametrize(
    ("stage", "code", "is_deleted", "expected"),
    [
        ("resize", "unreadable_image", False, 0),
        ("resize", "too_many_pixels", False, 0),
        ("resize", "missing_blob", False, 1),
        ("resize", "missing_blob", True, 0),
        (NOTIFY, "webhook_failed", False, 1),
        (NOTIFY, "webhook_failed", True, 0),
    ],
)
async def test_gauge_check_and_counts_agree(
    stage: str, code: str, expected: int, *, is_deleted: bool
) -> None:
    world, photo = World(mongodb=True), make_photo()
    with separate_database() as url:
        async with open_database(url) as database:
            store = MongoDeadLetters(database)
            await store.file(make_dead_letter(photo, stage=stage, headers=died(code)))
            if is_deleted:
                await store.erase([photo.id], utc_now())
            task = OpenDeadLetters(store, Names(), [stage], world.metrics)
            gauge = await _measure(task, world.metrics, stage)
            counts = await _read_counts(world, store)
        own = {"MongoDB": ok(""), "RabbitMQ": failed("not asked", "")}
        findings = await running_findings(read_settings({"PHOTO_MONGO_URL": url}), own)

    assert (gauge, counts["needs_operator"], counts["dead_letters"]) == (expected, expected, 1)
    assert [each.text for each in findings.values()] == [f"1 with {code} in {stage}"] * expected


async def test_gauge_of_an_unknown_stage_returns_to_zero() -> None:
    store, metrics, record = (
        FakeDeadLetters(),
        Metrics(),
        make_dead_letter(make_photo(), stage="caption"),
    )
    task = OpenDeadLetters(store, Names(), ["resize"], metrics)
    await store.file(record)
    assert await _measure(task, metrics, "caption") == 1
    await store.close(record.id, CaseEntry(at=utc_now(), action=CaseState.DISCARDED))
    assert await _measure(task, metrics, "caption") == 0


def test_counter_of_damaged_uploads_starts_at_zero() -> None:
    metrics = Metrics()
    OpenDeadLetters(FakeDeadLetters(), Names(), ["resize"], metrics)
    labels = {"stage": "resize", "code": "unreadable_image"}
    assert metrics.registry.get_sample_value("photo_dead_letters_total", labels) == 0


async def test_missed_event_of_a_deletion_needs_an_operator(world: World) -> None:
    store, photo = MongoDeadLetters(World(mongodb=True).photos.database), make_photo()
    await world.photos.insert(photo)
    world.entomb(photo.id)
    tombstone = await world.photos.get(photo.id)
    recorder = DeadLetterRecorder(
        dead_letters=store,
        photos=world.photos,
        remove_dead_messages=AsyncMock(),
        metrics=world.metrics,
    )
    for revision in (tombstone.deletion_revision, 999):
        delivery = Delivery(
            body=b"{}",
            headers=died("webhook_failed"),
            message_id=f"{photo.id}:{revision}",
            correlation_id=photo.id,
            redelivered=False,
            routing_key=NOTIFY,
        )
        await recorder(delivery)

    assert await store.count_open() == 2
    assert (await store.count_needing_operator()).total() == 1


def test_web_ui_and_alert_know_the_same_damaged_uploads() -> None:
    script = (ROOT / "src/photo_pipeline/web/page/parts/messages.js").read_text()
    assert f"DAMAGED_UPLOAD_CODES = {json.dumps(DAMAGED_UPLOAD_CODES)};" in script
    alerts = (ROOT / "deploy/components/monitoring/alerts.yaml").read_text()
    assert alerts.count("code=~") == alerts.count(f'code=~"{"|".join(DAMAGED_UPLOAD_CODES)}"') > 0
    assert f"[1h])) > {MAX_DAMAGED_PER_HOUR}\n" in alerts
    assert f"<= {MAX_DAMAGED_SHARE} * sum by (namespace) (increase(photo_uploads_total" in alerts


def test_manual_has_the_fingerprint_of_damaged_uploads() -> None:
    cause = fingerprint("resize", "unreadable_image", ErrorOrigin("AnyError", ("any.frame",)))
    page = (ROOT / "docs/operations/monitoring.md").read_text()
    assert f"dead discard --fingerprint {cause}\n" in page


@pytest.mark.slow
@pytest.mark.parametrize(
    ("damaged", "done", "age_min", "warns"),
    [(21, 83, 1, True), (20, 0, 1, False), (21, 84, 1, False), (21, 0, 61, False)],
)
async def test_check_and_counts_report_many_damaged_uploads(
    damaged: int, done: int, age_min: int, *, warns: bool
) -> None:
    world = World(mongodb=True)
    database = world.photos.database
    photos, at = MongoPhotos(database), utc_now() - timedelta(minutes=age_min)
    await photos.ensure_indexes()
    for status in [PhotoStatus.FAILED] * damaged + [PhotoStatus.DONE] * done:
        await photos.insert(photo := make_photo(status=status, finished_at=at))
        if status is PhotoStatus.FAILED:
            record = make_dead_letter(photo, headers=died("unreadable_image"), at=at)
            await MongoDeadLetters(database).file(record)
    assert list(await dead_letter_findings(database)) == ["running: damaged uploads"] * warns
    assert (await _read_counts(world, MongoDeadLetters(database)))["many_damaged"] is warns
