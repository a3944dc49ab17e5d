"""Make on-demand sizes: once, small ones first, and none outlives a deletion or an edit."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from dataclasses import dataclass, field
from itertools import count
from pathlib import PurePosixPath
from types import SimpleNamespace
from typing import Any, cast
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.domain.messages.bodies import SizeMessage
from photo_pipeline.domain.photo import RESIZE, Photo, utc_now
from photo_pipeline.domain.rules.changes import photo_deleted
from photo_pipeline.domain.rules.runs.editing import with_edit
from photo_pipeline.domain.rules.sizes.on_demand import SizedPicture
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.stage import Output, Picture
from photo_pipeline.errors import MemoryLimitError
from photo_pipeline.pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.pipeline.worker import on_demand
from photo_pipeline.pipeline.worker.on_demand import Sizes
from photo_pipeline.pipeline.worker.sandbox.executor import Step
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.storage.blobs import is_size
from photo_pipeline.storage.operations.file_removal import remove_deleted
from photo_pipeline.storage.sizes import MAX_CUSTOM_SIZES, MIN_BUDGET_BYTES, budget_bytes
from support.fakes.fixtures import photo_with_sizes  # noqa: F401
from support.fakes.stores import FakeSizeUses
from support.pipeline import World
from support.waiting import until


@dataclass
class QuickSandbox:
    """Finishes a picture after awaiting *meanwhile*, and counts that as half a second of work."""

    meanwhile: Callable[[], Awaitable[object]] | None = None
    made: list[str] = field(default_factory=list)
    last_upload_at: float = float("-inf")
    non_upload_work_s: float = 0
    data: bytes = b"x"

    @property
    def pools(self) -> dict[str, QuickSandbox]:
        return {RESIZE: self}

    async def run_all(self, _: Any, steps: list[Step], **__: Any) -> AsyncIterator[Output]:
        self.made.append(steps[0].parameters["renditions"][0]["name"])
        self.non_upload_work_s += 0.5
        if self.meanwhile:
            await self.meanwhile()
        picture = Picture(name="w1", data=self.data, width=1, height=1, format="png")
        yield Output(pictures=(picture,))


def worker(world: World, sandbox: QuickSandbox, uses: Any = None, name: str = "") -> Sizes:
    executor = cast("Any", sandbox)
    return Sizes(world.photos, world.blobs, executor, uses or FakeSizeUses(), worker=name)


def message(photo: Photo, name: str) -> SizeMessage:
    return SizeMessage(photo_id=photo.id, size=name, format="png")


async def deliver(sizes: Sizes, photo: Photo, names: Iterable[str]) -> None:
    for body in (b"malformed", *(message(photo, name).encode() for name in names)):
        delivery = Delivery(
            body=body, headers={}, message_id=None, correlation_id=None, redelivered=False
        )
        assert await sizes(delivery) is Settlement.ACK


def stored(world: World) -> set[str]:
    return {PurePosixPath(key).stem for key in world.blobs.data if is_size(key)}


async def run_until_stored(sizes: Sizes, world: World, name: str) -> None:
    def is_stored() -> bool:
        return name in stored(world)

    async with run_in_background(sizes.run()):
        await until(is_stored)


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    """The worker's clock, on which each reading takes a millisecond."""
    clock = SimpleNamespace(monotonic=count(0, 0.001).__next__)
    monkeypatch.setattr(on_demand, "time", clock)
    return clock


@pytest.mark.usefixtures("clock")
async def test_small_sizes_overtake_large_ones(world: World, photo: Photo) -> None:
    sizes = worker(world, sandbox := QuickSandbox())
    await deliver(sizes, photo, ["w960", "w828", "w160", "w960", "w160"])
    await run_until_stored(sizes, world, "w960")
    assert sandbox.made == ["w160", "w828", "w960"]


async def test_small_sizes_do_not_starve_a_large_one(
    world: World, photo: Photo, clock: SimpleNamespace
) -> None:
    sizes = worker(world, sandbox := QuickSandbox())
    await deliver(sizes, photo, ["w960"])
    clock.monotonic = count(10, 0.001).__next__
    await deliver(sizes, photo, ["w160"])
    await run_until_stored(sizes, world, "w160")
    assert sandbox.made == ["w960", "w160"]


async def test_full_queue_drops_the_largest_size(
    world: World, photo: Photo, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(on_demand, "MAX_WAITING", 2)
    await deliver(sizes := worker(world, QuickSandbox()), photo, ["w640", "w960", "w160"])
    assert {request.size for request in sizes.waiting} == {"w640", "w160"}


@pytest.mark.usefixtures("clock")
async def test_after_an_upload_large_sizes_pause_but_a_small_one_passes(
    world: World, photo: Photo, monkeypatch: pytest.MonkeyPatch
) -> None:
    sizes = worker(world, sandbox := QuickSandbox(last_upload_at=0))
    pauses: list[list[str]] = []

    async def pause(_: float) -> None:
        pauses.append([*sandbox.made])
        if len(pauses) == 1:
            await deliver(sizes, photo, ["w160"])
        elif "w160" in sandbox.made:
            sandbox.last_upload_at = -60

    monkeypatch.setattr(on_demand, "asyncio", SimpleNamespace(sleep=pause))
    await deliver(sizes, photo, ["w828", "w960"])
    await run_until_stored(sizes, world, "w960")
    assert (pauses[0], pauses[-1]) == (["w828"], ["w828", "w160"])


@pytest.mark.usefixtures("clock")
async def test_failure_does_not_stop_other_sizes(world: World, photo: Photo) -> None:
    sizes = worker(world, QuickSandbox(AsyncMock(side_effect=[ValueError, None])))
    await deliver(sizes, photo, ["w160", "w320"])
    await run_until_stored(sizes, world, "w320")


async def test_size_is_made_from_its_rendition_if_a_better_source_fails(
    world: World, photo: Photo, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(SizedPicture, "has_better_original", True)
    sandbox = QuickSandbox(AsyncMock(side_effect=[MemoryLimitError("too large"), None]))
    await worker(world, sandbox).make(message(photo, "w960"))
    assert (sandbox.made, stored(world)) == (["w960", "w960"], {"w960"})


async def test_two_workers_make_a_size_once(world: World, photo: Photo) -> None:
    sandbox, uses = QuickSandbox(lambda: asyncio.sleep(0)), FakeSizeUses()
    workers = [worker(world, sandbox, uses, name) for name in "ab"]
    await asyncio.gather(*(each.make(message(photo, "w160")) for each in workers))
    assert sandbox.made == ["w160"]


async def test_no_picture_of_a_deleted_photo_stays(world: World, photo: Photo) -> None:
    async def delete() -> None:
        await world.photos.apply(photo.id, photo.run, photo_deleted(photo, at=utc_now()))
        await remove_deleted(await world.photos.get(photo.id), world.photos, world.blobs)

    await worker(world, sandbox := QuickSandbox(delete)).make(message(photo, "w160"))
    assert (sandbox.made, world.blobs.data) == (["w160"], {})


@pytest.mark.slow
async def test_new_custom_size_replaces_the_oldest_but_no_public_one(
    world: World, photo: Photo
) -> None:
    public, boxes = ["w160", "w1000"], [f"{n + 1}x40" for n in range(MAX_CUSTOM_SIZES)]
    for name in (*public, "h50", "w161", *boxes):
        await worker(world, QuickSandbox()).make(message(photo, name))
    assert stored(world) == {*public, *boxes}


async def test_sizes_stay_within_the_budget_and_those_in_use_stay_longest(
    world: World, photo: Photo
) -> None:
    uses = FakeSizeUses()
    sandbox = QuickSandbox(data=bytes(MIN_BUDGET_BYTES // 3))
    await worker(world, sandbox, uses).make(message(photo, "w160"))
    await uses.record([key for key in world.blobs.data if is_size(key)])
    for name in ("w320", "w480", "w640", "w750"):
        await worker(world, sandbox, uses).make(message(photo, name))
    assert stored(world) == {"w160", "w640", "w750"}


async def test_size_beyond_the_budget_is_the_only_one_stored(world: World, photo: Photo) -> None:
    await worker(world, QuickSandbox()).make(message(photo, "w160"))
    await worker(world, QuickSandbox(data=bytes(MIN_BUDGET_BYTES + 1))).make(message(photo, "w960"))
    assert stored(world) == {"w960"}


def test_budget_grows_with_the_files_of_a_photo(photo: Photo) -> None:
    large = photo.model_copy(update={"bytes": MIN_BUDGET_BYTES})
    rendition_bytes = sum(rendition.bytes for rendition in photo.renditions)
    assert budget_bytes(large) == 10 * (MIN_BUDGET_BYTES + rendition_bytes)


async def test_no_size_stays_if_the_photo_is_edited_meanwhile(world: World, photo: Photo) -> None:
    edited = with_edit(photo, PhotoEdit(rotate=90), None, at=utc_now())
    sandbox = QuickSandbox(lambda: world.photos.become(edited))
    await worker(world, sandbox).make(message(photo, "w160"))
    assert not stored(world)
