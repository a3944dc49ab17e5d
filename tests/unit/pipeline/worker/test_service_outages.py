"""A stage rests while its service is unavailable, and its photos wait."""

from types import SimpleNamespace
from typing import Any

import pytest

from photo_pipeline.api.access.end_users.permissions import EndUser
from photo_pipeline.api.access.end_users.visible_fields import visible
from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.domain.values.status import PhotoStatus, StageStatus
from photo_pipeline.errors import RefusedByStageError, ServiceUnavailableError
from photo_pipeline.pipeline.worker import service_outages
from photo_pipeline.pipeline.worker.retry import MAX_WAITING_ATTEMPTS, stage_error
from photo_pipeline.pipeline.worker.service_outages import RETRY_MARGIN_S, ServiceOutages
from support.fakes.fixtures import world_in_every_way  # noqa: F401
from support.pipeline import DELAYS_S, World, make_photo

MAX_RETRY_S = 600


class Clock:
    """A clock that only sleeping advances."""

    def __init__(self) -> None:
        self.now = 0.0
        self.sleeps: list[float] = []

    async def sleep(self, seconds: float) -> None:
        self.now += seconds
        self.sleeps.append(seconds)


@pytest.fixture(autouse=True)
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    clock = Clock()
    monkeypatch.setattr(service_outages, "monotonic", lambda: clock.now)
    monkeypatch.setattr(service_outages, "asyncio", SimpleNamespace(sleep=clock.sleep))
    return clock


def _fail(
    outages: ServiceOutages, wait_s: float = 5, owner: str | None = None, photo_id: str = ""
) -> None:
    error = ServiceUnavailableError("429", wait_s)
    photo_id = photo_id or new_photo_id()
    outages.record("vision", error, photo_id=photo_id, owner=owner, max_retry_s=MAX_RETRY_S)


@pytest.mark.parametrize(
    ("given", "wait_s"),
    [(0, 0), ("20", 20), *((bad, 5) for bad in (None, "Fri, 1 Jan 2027", -1, "nan", "inf", []))],
)
def test_unusable_wait_means_the_default(given: Any, wait_s: float) -> None:
    assert ServiceUnavailableError("429", given).wait_s == wait_s


@pytest.mark.parametrize(
    ("wait_s", "rests_s"),
    [(0, [1, 2, 4, 8, 16, 20, 20]), (5, [5, 10, 20, 20]), (3600, [20, 20])],
)
async def test_rest_doubles_up_to_a_limit(clock: Clock, wait_s: float, rests_s: list[int]) -> None:
    outages = ServiceOutages()
    for _ in rests_s:
        _fail(outages, wait_s)
        _fail(outages, wait_s)  # another slot
        await outages.rest("vision")
        await outages.rest("resize")
    assert clock.sleeps == rests_s


async def test_success_ends_the_outage_but_not_the_rest(clock: Clock) -> None:
    outages = ServiceOutages()
    _fail(outages, 20)
    with pytest.raises(ServiceUnavailableError, match="429"):
        await outages.check("vision")
    outages.end("vision", "good")
    await outages.check("vision")
    await outages.rest("vision")
    _fail(outages, 5)
    await outages.rest("vision")
    assert clock.sleeps == [20, 5]


async def test_rest_grows_only_if_several_owners_fail(clock: Clock) -> None:
    world = World()
    for owner in ("ada", "ada", "ada", "bob", "ada", "ada"):
        world.failures["first"].append(ServiceUnavailableError("500"))
        await world.accept(make_photo(owner=owner))
        await world.deliver("first", world.publisher.queues["first"].pop())
    assert clock.sleeps == [5, 5, 5, 10, 20]


async def test_photo_that_fails_while_others_pass_rests_nothing(clock: Clock) -> None:
    outages = ServiceOutages()
    _fail(outages, owner="ada", photo_id="bad")
    await outages.rest("vision")
    outages.end("vision", "good")
    for _ in range(3):
        _fail(outages, owner="ada", photo_id="bad")
        await outages.rest("vision")
        await outages.check("vision")
    assert clock.sleeps == [5]

    for owner, photo_id in (("bob", "b"), ("eve", "e"), ("ada", "bad")):  # a real outage
        _fail(outages, owner=owner, photo_id=photo_id)
        await outages.rest("vision")
    assert clock.sleeps == [5, 5, 10, 20]


def test_outage_expires_if_no_photo_returns(clock: Clock) -> None:
    outages = ServiceOutages()
    _fail(outages)
    clock.now += MAX_RETRY_S
    assert outages.stages == {"vision"}
    clock.now += RETRY_MARGIN_S
    assert not outages.stages


async def test_photo_outlasts_the_usual_attempts(world: World, clock: Clock) -> None:
    world.failures["second"].extend(ServiceUnavailableError("429") for _ in range(6))
    photo = make_photo()
    await world.accept(photo)
    await world.run()
    done = await world.photos.get(photo.id)
    assert (done.status, done.stages["second"].attempts) == (PhotoStatus.DONE, 7)
    assert world.publisher.delays_s == [*DELAYS_S, *[DELAYS_S[-1]] * 3]
    assert clock.sleeps == [5, 10, 20, 20, 20, 20]
    assert not world.pauses.outages.stages


async def test_photo_becomes_a_dead_letter_after_the_last_attempt() -> None:
    world = World()
    failures = (ServiceUnavailableError("429") for _ in range(MAX_WAITING_ATTEMPTS))
    world.failures["first"].extend(failures)
    await world.accept(make_photo())
    await world.run(limit=MAX_WAITING_ATTEMPTS + 1)
    (letter,) = world.publisher.dead["first"]
    assert letter.headers["x-error-code"] == "service_unavailable"
    assert letter.headers["x-attempt"] == MAX_WAITING_ATTEMPTS


@pytest.mark.parametrize("elapsed_s", [0, 30], ids=["during the rest", "after the rest"])
async def test_fused_process_stops_before_the_stage(clock: Clock, elapsed_s: float) -> None:
    world = World(fused=True)
    world.failures["second"].append(ServiceUnavailableError("429"))
    await world.accept(make_photo())
    await world.deliver("first", world.publisher.queues["first"].popleft())
    clock.now += elapsed_s
    photo = make_photo()
    await world.accept(photo)
    await world.deliver("first", world.publisher.queues["first"].popleft())
    stages = (await world.photos.get(photo.id)).stages
    assert stages["first"].status is StageStatus.DONE
    assert stages["second"].status is StageStatus.PENDING
    assert clock.sleeps == []


@pytest.mark.parametrize("error", [ServiceUnavailableError, RefusedByStageError])
def test_end_users_do_not_see_the_reason(error: Any) -> None:
    reason = stage_error(error("vision.internal said no"))
    shown = visible(reason, EndUser(owner="ada"))
    assert (shown.code, shown.message) == (error.code, error.meaning())
