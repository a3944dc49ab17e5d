"""What the subscriber ``monitor`` measures."""

from datetime import timedelta
from itertools import pairwise
from typing import Any

import pytest

from photo_pipeline.domain.messages.bodies import OutcomeEvent, outcome_of_run
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.pipeline.outbox import start_background
from photo_pipeline.pipeline.subscribers import load
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.settings import read_settings
from support.pipeline import World, make_outcome, make_photo
from support.subscribers import make_tools

DAY_S = timedelta(days=1).total_seconds()
HOUR_S = timedelta(hours=1).total_seconds()


async def _monitored(event: OutcomeEvent, **stores: Any) -> Metrics:
    tools = make_tools(read_settings({}), **stores)
    async with load("monitor").open(tools) as handle:
        assert callable(handle)
        await handle(event)
    return tools.metrics


async def _recorded_s(world: World, event: OutcomeEvent | None) -> float | None:
    assert event is not None
    metrics = await _monitored(event, photos=world.photos)
    return metrics.registry.get_sample_value("photo_outcome_seconds_sum", {"status": "done"})


def _from_yesterday(photo: Photo) -> Photo:
    yesterday = utc_now() - timedelta(days=1)
    accepted = photo.timeline[0].model_copy(update={"at": yesterday})
    return photo.model_copy(update={"created_at": yesterday, "timeline": (accepted,)})


@pytest.mark.mongodb
@pytest.mark.parametrize(("deferred", "expected_s"), [(False, 0), (True, DAY_S)])
async def test_wait_counts_for_an_owners_turn_but_not_in_the_background(
    world: World, *, deferred: bool, expected_s: float
) -> None:
    photo = _from_yesterday(make_photo(background=True, deferred=deferred))
    world.blobs.data[photo.original] = b"photo"
    await world.photos.insert(photo)
    await start_background(photo, world.photos, world.publisher)
    await world.run()
    recorded_s = await _recorded_s(world, world.publisher.outcomes[0])
    assert recorded_s == pytest.approx(expected_s, abs=HOUR_S)


async def test_each_run_is_measured_from_its_own_start(world: World) -> None:
    photo = _from_yesterday(make_photo(deferred=True))
    await world.accept(photo)
    await world.run()
    await world.reprocess(photo.id)
    await world.run()
    photo = await world.photos.get(photo.id)
    assert await _recorded_s(world, outcome_of_run(photo, 1)) == pytest.approx(DAY_S, abs=HOUR_S)
    assert await _recorded_s(world, outcome_of_run(photo, 2)) == pytest.approx(0, abs=HOUR_S)


async def test_buckets_of_outcomes_are_at_most_a_tenth_apart() -> None:
    (family,) = (await _monitored(make_outcome())).outcome_seconds.collect()
    limits = sorted({float(each.labels["le"]) for each in family.samples if "le" in each.labels})
    limits.remove(float("inf"))
    assert limits[0] <= 0.1 < DAY_S <= limits[-1]
    assert max(upper / lower for lower, upper in pairwise(limits)) < 1.101


@pytest.mark.parametrize(
    ("event_type", "fields", "counted"),
    [
        (EventType.PHOTO_DONE, {"verdict": Verdict.PASSED}, "passed"),
        (EventType.PHOTO_DONE, {"verdict": Verdict.REVIEW}, "review"),
        (EventType.PHOTO_DONE, {"verdict": Verdict.BLOCKED}, "blocked"),
        (EventType.PHOTO_DONE, {"verdict": Verdict.REVIEW, "incomplete": True}, "incomplete"),
        (EventType.PHOTO_DONE, {"verdict": Verdict.APPROVED}, None),  # a later run
        (EventType.PHOTO_DONE, None, None),
        (EventType.PHOTO_FAILED, {"verdict": Verdict.REVIEW}, None),
        (EventType.PHOTO_APPROVED, None, "approved"),  # the event omits it for a deleted photo
        (EventType.PHOTO_REJECTED, {"verdict": Verdict.REJECTED}, "rejected"),
        (EventType.PHOTO_UNDECIDED, {"verdict": Verdict.REVIEW}, None),
    ],
)
async def test_verdicts_are_counted_from_zero(
    event_type: EventType, fields: dict[str, Any] | None, counted: str | None
) -> None:
    event = make_outcome()
    moderation = fields and Moderation(gate=Gate.BLOCK, **fields)
    photo = event.photo.model_copy(update={"moderation": moderation})
    metrics = await _monitored(event.model_copy(update={"type": event_type, "photo": photo}))
    for verdict in ("passed", "review", "blocked", "incomplete", "approved", "rejected"):
        count = metrics.registry.get_sample_value("photo_verdicts_total", {"verdict": verdict})
        assert count == (verdict == counted), verdict
