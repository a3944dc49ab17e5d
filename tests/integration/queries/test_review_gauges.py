"""The gauges of the review queue read only photos that wait for a moderator.

To run it with more documents: ``TEST_DOCUMENTS=200000 pytest THIS_FILE``.
"""

import asyncio
import os
from datetime import timedelta
from itertools import cycle, islice

import pymongo
import pytest

from photo_pipeline.domain.photo import new_photo_id, utc_now
from photo_pipeline.reconcile.review_backlog import measure_review_backlog
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.mongo.client import Database, Document
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries import review_backlog
from support.many_photos import FILLED_WITHIN_S

MANY = int(os.environ.get("TEST_DOCUMENTS", "2000"))
NOW = utc_now()
TOMORROW = NOW + timedelta(days=1)
REPORTED = {"report_count": 1, "report_kinds": ["report"]}
HELD = {"moderation": {"verdict": "review", "at": NOW}}
WAITING = [
    HELD,
    {"moderation": {"verdict": "passed", "at": NOW}, **REPORTED},
    {"moderation": {"verdict": "blocked"}, "report_count": 2, "report_kinds": ["appeal", "report"]},
    {"trash": {"until": TOMORROW, "fields": REPORTED}},
]
NOT_WAITING = [
    {"moderation": None},
    {"moderation": {"verdict": "pending"}},
    {"moderation": {"verdict": "passed", "at": NOW}},
    {"moderation": {"verdict": "rejected", "by": "ada"}, "report_count": 0, "report_kinds": []},
    {"trash": {"until": TOMORROW, "fields": HELD}},
]


async def _add(database: Database, kinds: list[Document], count: int) -> None:
    common = {"updated_at": NOW, "timeline": []}
    documents = [{"_id": new_photo_id(), **common, **kind} for kind in islice(cycle(kinds), count)]
    with pymongo.timeout(FILLED_WITHIN_S):
        await database["photos"].insert_many(documents)


async def _documents_read(database: Database, metrics: Metrics) -> int:
    backlog = review_backlog.MongoReviewBacklog(database, MongoPhotos(database).counts)
    await database.command("profile", 2)
    await measure_review_backlog(backlog, metrics, asyncio.Event())
    await database.command("profile", 0)
    plans = await database["system.profile"].find({"ns": f"{database.name}.photos"}).to_list(None)
    await database["system.profile"].drop()
    # The trial of another index reads documents too, but the profile would not count them.
    assert not [plan["command"] for plan in plans if plan.get("fromMultiPlanner")]
    return sum(plan.get("docsExamined", 0) for plan in plans)


async def test_photos_that_do_not_wait_are_not_read(database: Database) -> None:
    metrics = Metrics()
    await MongoPhotos(database).ensure_indexes()
    await _add(database, NOT_WAITING, MANY)
    assert await _documents_read(database, metrics) == 0

    await _add(database, WAITING, 40)
    assert 40 <= await _documents_read(database, metrics) <= 5 * 40
    (gauge,) = metrics.review_photos.collect()
    counts = {sample.labels["cause"]: sample.value for sample in gauge.samples}
    assert counts == {"detection": 10, "report": 20, "appeal": 10}


async def test_long_queue_is_counted_but_not_read(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(review_backlog, "MAX_READ", 10)
    metrics = Metrics()
    await MongoPhotos(database).ensure_indexes()
    await _add(database, [HELD], 100)
    assert await _documents_read(database, metrics) == 10
    assert metrics.registry.get_sample_value("photo_review_photos", {"cause": "detection"}) == 100
