"""Owners take turns: which uploads are deferred, and that each of them starts, and only once."""

import asyncio
from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any

import pytest

from photo_pipeline.domain.messages.bodies import WorkMessage
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.removal.trash import new_trash, photo_restored, photo_trashed
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.pipeline.broker.queue_counts import QueueCount
from photo_pipeline.reconcile.jobs import deferred_uploads
from photo_pipeline.reconcile.jobs.background_uploads import BackgroundStarter
from photo_pipeline.reconcile.jobs.deferred_uploads import OwnerTurns
from photo_pipeline.reconcile.jobs.feeder import Feeder
from photo_pipeline.reconcile.jobs.stage_queues import StageQueues
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.deferred_uploads import (
    ANNOUNCEMENT_LIFETIME,
    MongoDeferredUploads,
)
from photo_pipeline.storage.mongo.installation.health_reports import MongoHealthReports
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.fakes.publisher import FakePublisher
from support.pipeline import make_photo
from support.waiting import until

pytestmark = pytest.mark.smoke

LIMIT = 2


@dataclass
class Site:
    """A database, and queues that are long unless a test empties them."""

    database: Database
    photos: MongoPhotos
    deferred: MongoDeferredUploads
    publisher: FakePublisher = field(default_factory=FakePublisher)
    stopped_stages: set[str] = field(default_factory=set)
    queue_length: int = 1000
    consumers: int = 1

    def turns(self, limit: int = LIMIT) -> OwnerTurns:
        """Return the task of a new ``reconcile`` process."""
        return OwnerTurns(
            deferred=self.deferred,
            photos=self.photos,
            publisher=self.publisher,
            limit=limit,
        )

    def feeder(self, turns: OwnerTurns) -> Feeder:
        background = BackgroundStarter(self.photos, self.publisher)
        return Feeder(
            deferred=self.deferred, queues=self.queues(), turns=turns, background=background
        )

    def queues(self) -> StageQueues:
        names = {stage: stage for stage in PIPELINE}
        return StageQueues(
            names, self._count_queues, MongoHealthReports(self.database).failed_checks
        )

    async def _count_queues(self, queues: Iterable[str]) -> dict[str, QueueCount]:
        stopped = QueueCount(1000, 0)
        running = QueueCount(self.queue_length, self.consumers)
        return {name: stopped if name in self.stopped_stages else running for name in queues}

    async def add(self, count: int, **fields: Any) -> list[Photo]:
        photos = [make_photo(PIPELINE, **fields) for _ in range(count)]
        for photo in photos:
            await self.photos.insert(photo)
        return photos

    async def defer(self, count: int, owner: str | None = "ada") -> list[str]:
        return [
            each.id for each in await self.add(count, background=True, deferred=True, owner=owner)
        ]

    async def round(self, *processes: OwnerTurns) -> list[str]:
        """Run one round in each process at once, and return the ids of the published photos."""
        owners = await self.deferred.owners()
        workload = await self.queues().workload()
        stop = asyncio.Event()
        await asyncio.gather(*(turns.start_round(owners, workload, stop) for turns in processes))
        messages = self.publisher.queues.pop("resize", ())
        return sorted(WorkMessage.decode(message).photo_id for message in messages)

    async def set(self, photo_id: str, fields: dict[str, Any]) -> None:
        await self.database["photos"].update_one({"_id": photo_id}, {"$set": fields})


@pytest.fixture
def site(indexed_database: Database, emptied_photos: MongoPhotos) -> Site:
    return Site(indexed_database, emptied_photos, MongoDeferredUploads(indexed_database))


async def test_upload_is_deferred_behind_unfinished_photos_of_its_owner(site: Site) -> None:
    await site.deferred.announce()
    await site.add(1, owner="ada", batch="party")
    await site.add(LIMIT, owner="ada", status=PhotoStatus.DONE)
    assert not await site.deferred.must_defer("ada", None, LIMIT)
    await site.defer(1)
    assert await site.deferred.must_defer("ada", None, LIMIT)
    assert not await site.deferred.must_defer("ada", None, 0)
    assert not await site.deferred.must_defer("bob", None, LIMIT)


async def test_batch_counts_only_without_an_owner(site: Site) -> None:
    await site.deferred.announce()
    await site.add(LIMIT, batch="party")
    assert await site.deferred.must_defer(None, "party", LIMIT)
    assert not await site.deferred.must_defer("bob", "party", LIMIT)
    assert not await site.deferred.must_defer(None, "wedding", LIMIT)
    assert not await site.deferred.must_defer(None, None, LIMIT)


async def test_nothing_is_deferred_unless_reconcile_takes_turns(site: Site) -> None:
    await site.add(LIMIT, owner="ada")
    await site.turns(limit=0).announce(asyncio.Event())
    assert not await site.deferred.must_defer("ada", None, LIMIT)
    await site.turns().announce(asyncio.Event())
    assert await site.deferred.must_defer("ada", None, LIMIT)
    expired = utc_now() - ANNOUNCEMENT_LIFETIME
    await site.database["installation"].update_many({}, {"$set": {"at": expired}})
    assert not await site.deferred.must_defer("ada", None, LIMIT)


async def test_each_owner_gets_a_share_of_long_queues(site: Site) -> None:
    await site.add(3, background=True, owner="ada")  # an import
    lines = [await site.defer(3, owner) for owner in ("ada", "bob", None)]
    turns = site.turns()
    assert await site.round(turns) == [photo_id for ids in lines for photo_id in ids[:LIMIT]]
    assert await site.round(turns) == []


@pytest.mark.parametrize(
    ("fields", "stopped_stage", "frees_share"),
    [
        ({"status": "done", "position": None}, None, True),
        ({"status": "failed", "position.status": "failed"}, None, True),
        ({"status": "deleted", "position": None}, None, True),
        ({"position.stage": "detect"}, "detect", True),
        ({"position.stage": "detect", "position.status": "retrying"}, None, True),
        ({"position.stage": "removed-stage"}, None, True),
        ({"position.stage": "detect"}, "watermark", False),
        ({"position.status": "retrying"}, None, False),
        ({}, "resize", False),
    ],
)
async def test_photo_frees_its_share_when_it_ends_or_a_later_stage_holds_it(
    site: Site, fields: dict[str, Any], stopped_stage: str | None, frees_share: bool
) -> None:
    ids = await site.defer(LIMIT + 2)
    turns = site.turns()
    await site.round(turns)
    await site.set(ids[0], fields)
    site.stopped_stages = {stopped_stage}
    assert await site.round(turns) == ([ids[LIMIT]] if frees_share else [])


async def test_photos_that_the_api_has_queued_use_the_share(site: Site) -> None:
    queued = await site.add(LIMIT, owner="ada")
    ids = await site.defer(LIMIT)
    turns = site.turns()
    assert await site.round(turns) == []
    await site.set(queued[0].id, {"status": "done", "position": None})
    assert await site.round(turns) == ids[:1]


async def test_photos_at_a_stopped_stage_leave_the_share_free_after_a_restart(site: Site) -> None:
    for photo in await site.add(LIMIT, owner="ada"):
        await site.set(photo.id, {"position.stage": "detect"})
    site.stopped_stages = {"detect"}
    ids = await site.defer(LIMIT)
    assert await site.round(site.turns()) == ids


async def test_slow_uploader_gets_no_new_share(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(deferred_uploads, "MIN_PAUSE_S", 0)
    turns = site.turns()
    for _ in range(LIMIT):
        await site.defer(1, owner=None)
        assert await site.feeder(turns).run(asyncio.Event()) == 1
    site.publisher.queues.clear()
    await site.defer(1, owner=None)
    assert await site.round(turns) == []


async def test_several_processes_start_each_photo_once(site: Site) -> None:
    ids = await site.defer(LIMIT)
    assert await site.round(site.turns(), site.turns()) == ids


async def test_turning_the_limit_off_starts_the_deferred_photos(site: Site) -> None:
    ids = await site.defer(3 * LIMIT)
    assert await site.round(site.turns(limit=0)) == ids


async def test_photo_of_a_failed_publish_is_in_the_outbox(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def refuse(*_: object, **__: object) -> None:
        raise BrokerUnavailableError

    first, _ = await site.defer(2)
    turns = site.turns(limit=1)
    monkeypatch.setattr(site.publisher, "work", refuse)
    with pytest.raises(BrokerUnavailableError):
        await site.round(turns)
    assert await site.round(turns) == []  # the outage does not move the others into the outbox
    later = utc_now() + timedelta(seconds=1)
    assert [photo.id async for photo in site.photos.pending_outbox(later)] == [first]


async def test_unreadable_photos_do_not_block_later_ones(site: Site) -> None:
    ids = await site.defer(LIMIT + 1)
    for photo_id in ids[:LIMIT]:
        await site.set(photo_id, {"width": "wide"})
    turns = site.turns()
    assert await site.round(turns) + await site.round(turns) == ids[LIMIT:]


async def test_photo_leaves_its_line_while_it_is_in_the_trash(site: Site) -> None:
    (photo,) = await site.add(1, background=True, deferred=True)
    deletion = photo_trashed(photo, new_trash(60), at=utc_now())
    tombstone = (await site.photos.apply(photo.id, photo.run, deletion)).photo
    assert await site.deferred.owners() == set()
    restoration = photo_restored(tombstone, None, at=utc_now())
    await site.photos.apply(photo.id, tombstone.run, *restoration)
    assert await site.round(site.turns()) == [photo.id]


async def test_transferred_photo_gets_the_share_of_its_new_owner(site: Site) -> None:
    ids = await site.defer(LIMIT + 1)
    turns = site.turns()
    await site.round(turns)
    await site.set(ids[-1], {"owner": "bob"})
    assert await site.round(turns) == [ids[-1]]


async def test_start_keeps_the_pending_event_of_a_concurrent_change(site: Site) -> None:
    (photo,) = await site.add(1, background=True, deferred=True)
    await site.set(photo.id, {"revision": 2, "owed_since": photo.created_at})
    assert await site.photos.end_background(photo, utc_now()) is None
    assert (await site.photos.get(photo.id)).owed_since == photo.created_at


async def test_cost_does_not_grow_with_the_deferred_photos(site: Site) -> None:
    await site.deferred.announce()
    for owner in ("ada", None, "bob"):
        await site.defer(100, owner)
    turns = site.turns()
    await site.database.command("profile", 2)
    try:
        await site.round(turns)
        await site.round(turns)
        assert await site.deferred.must_defer("bob", None, LIMIT)
    finally:
        await site.database.command("profile", 0)
    operations = await site.database["system.profile"].find({"ns": {"$regex": "photos$"}}).to_list()
    await site.database["system.profile"].drop()
    assert operations
    for operation in operations:
        examined = max(operation.get("keysExamined", 0), operation.get("docsExamined", 0))
        assert examined <= 20, operation


@pytest.mark.parametrize("deferred", [False, True])
async def test_idle_check_notices_every_background_upload(site: Site, deferred: bool) -> None:
    await site.add(1)
    assert not await site.deferred.any_in_background()
    await site.add(1, background=True, deferred=deferred)
    assert await site.deferred.any_in_background()


async def test_one_owner_fills_idle_workers(site: Site) -> None:
    ids = await site.defer(4 * LIMIT)
    site.queue_length = 0
    site.stopped_stages = {"detect"}  # its long queue does not count
    turns = site.turns()
    started = [photo_id for _ in range(3) for photo_id in await site.round(turns)]
    assert started == ids[: 3 * LIMIT + 1]  # the last round adds a quarter of the active photos
    site.queue_length = LIMIT
    assert await site.round(turns) == []


@pytest.mark.parametrize(("consumers", "frees_share"), [(1, True), (2, False)])
async def test_photo_frees_its_share_if_all_workers_of_its_stage_rest(
    site: Site, consumers: int, frees_share: bool
) -> None:
    ids = await site.defer(LIMIT + 1)
    turns = site.turns()
    await site.round(turns)
    await site.set(ids[0], {"position.stage": "detect"})
    site.consumers = consumers
    reports = MongoHealthReports(site.database)
    await reports.record("worker", {"detect service": "429"})
    started = await site.round(turns)
    await reports.remove("worker")
    assert started == (ids[LIMIT:] if frees_share else [])


async def test_older_import_yields_to_a_burst(site: Site) -> None:
    (imported,) = await site.add(1, background=True)
    await site.defer(3 * LIMIT)
    site.queue_length = 0
    assert await site.feeder(site.turns()).run(asyncio.Event()) == 3 * LIMIT + 1
    assert WorkMessage.decode(site.publisher.queues["resize"][-1]).photo_id == imported.id


async def test_import_continues_while_an_owners_photos_wait_for_a_retry(site: Site) -> None:
    (imported,) = await site.add(1, background=True)
    await site.defer(2 * LIMIT)
    site.queue_length = 0
    turns = site.turns()
    for photo_id in await site.round(turns):
        await site.set(photo_id, {"position.status": "retrying"})
    async with run_in_background(site.feeder(turns).run(asyncio.Event())):
        messages = await until(lambda: site.publisher.queues["resize"])
    assert WorkMessage.decode(messages[0]).photo_id == imported.id


async def test_rounds_are_rare_only_while_the_workers_take_nothing(site: Site) -> None:
    await site.defer(4 * LIMIT)
    turns = site.turns()
    for _ in range(8):
        await site.round(turns)
    assert turns.pause_s == deferred_uploads.MAX_PAUSE_S
    site.queue_length = 0
    for _ in range(3):
        await site.round(turns)
    assert turns.pause_s < deferred_uploads.MAX_PAUSE_S / 10


async def test_stages_of_waiting_and_started_photos_are_found(site: Site) -> None:
    ids = await site.defer(LIMIT + 3)
    await site.round(site.turns())
    await site.set(ids[0], {"position.stage": "detect"})
    assert await site.photos.count_at(frozenset({"detect"}), ids) == 1
    assert await site.photos.background_pipelines(ids[-3], 1) == {ids[-2]: list(PIPELINE)}
