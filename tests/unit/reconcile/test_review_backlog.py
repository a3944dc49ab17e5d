"""Reconcile measures how many photos wait for a moderator, and for how long."""

import asyncio
from datetime import timedelta
from typing import Any

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.reports import ReviewCause
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.reconcile.review_backlog import measure_review_backlog
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.mongo.queries.review_backlog import MongoReviewBacklog
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.pipeline import make_photo

pytestmark = pytest.mark.mongodb

DAY = timedelta(days=1)


async def _backlog(site: FakeSite) -> dict[str, tuple[float, int]]:
    """Return the number of photos and the days of the longest wait, for each cause that has any."""
    photos = site.world.photos
    metrics = site.world.metrics
    backlog = MongoReviewBacklog(photos.database, photos.counts)
    await measure_review_backlog(backlog, metrics, asyncio.Event())
    found = {}
    for cause in ReviewCause:
        count = _gauge(metrics, "photo_review_photos", cause)
        wait_s = _gauge(metrics, "photo_review_wait_seconds", cause)
        if count or wait_s:
            found[cause.value] = (count, timedelta(seconds=wait_s).days)
    listed = (await site.json("GET", "/review"))["items"]
    assert sum(count for count, _ in found.values()) == len(listed)
    return found


def _gauge(metrics: Metrics, name: str, cause: str) -> float:
    value = metrics.registry.get_sample_value(name, {"cause": cause})
    assert value is not None
    return value


def _let_a_day_pass(site: FakeSite) -> None:
    with site.world.photos.editing(site.photo.id) as document:
        for dated in filter(None, [*document["timeline"], document["moderation"]]):
            dated["at"] -= DAY


async def _add(site: FakeSite, verdict: Verdict, days: int | None, **fields: Any) -> None:
    at = None if days is None else utc_now() - days * DAY
    moderation = Moderation(gate=Gate.BLOCK, verdict=verdict, at=at)
    await site.world.photos.insert(make_photo(moderation=moderation, **fields))


async def test_held_photos_wait_since_their_verdict(site: FakeSite) -> None:
    assert await _backlog(site) == {}
    for verdict in (Verdict.PENDING, Verdict.PASSED, Verdict.APPROVED, Verdict.REJECTED):
        await _add(site, verdict, days=9)
    await _add(site, Verdict.REVIEW, days=1, created_at=utc_now() - 9 * DAY)
    await _add(site, Verdict.BLOCKED, days=2)
    assert await _backlog(site) == {"detection": (2, 2)}


async def test_verdict_without_a_time_waits_since_the_last_change(site: FakeSite) -> None:
    await _add(site, Verdict.REVIEW, days=None, updated_at=utc_now() - 3 * DAY)
    assert await _backlog(site) == {"detection": (1, 3)}


@pytest.mark.parametrize("hold", [False, True])
async def test_reported_photo_waits_since_its_oldest_open_report(
    site: FakeSite, *, hold: bool
) -> None:
    await site.report()
    _let_a_day_pass(site)
    await site.review(verdict="approve")
    assert await _backlog(site) == {}
    for _ in range(2):
        await site.report(hold=hold)
        _let_a_day_pass(site)
    assert await _backlog(site) == {"report": (1, 2)}


async def test_photo_with_several_causes_counts_once_and_keeps_its_wait(site: FakeSite) -> None:
    blocked = Moderation(gate=Gate.BLOCK, verdict=Verdict.BLOCKED, at=utc_now() - 3 * DAY)
    with site.world.photos.editing(site.photo.id) as document:
        document["moderation"] = blocked.model_dump()
    await site.report()
    assert await _backlog(site) == {"report": (1, 3)}
    await site.report(kind="appeal")
    assert await _backlog(site) == {"appeal": (1, 3)}


async def test_report_waits_in_the_trash_until_that_expires(site: FakeSite) -> None:
    await site.report()
    _let_a_day_pass(site)
    await site.delete(site.owner)
    assert await _backlog(site) == {"report": (1, 1)}
    site.end_time_in_trash()
    assert await _backlog(site) == {}
