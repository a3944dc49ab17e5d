"""A deletion leaves no texts in dead letters or tombstones."""

import asyncio
from collections.abc import Collection
from dataclasses import dataclass, field
from unittest.mock import AsyncMock

import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.messages.dead_letters.records import DeadLetterRecord
from photo_pipeline.domain.photo import Erasure, Photo, utc_now
from photo_pipeline.domain.rules.changes import photo_deleted, photo_done, photo_edited
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.pipeline.broker.deliveries import Delivery
from photo_pipeline.reconcile import outbox
from photo_pipeline.reconcile.dead_letters import DeadLetterRecorder
from photo_pipeline.reconcile.deleted_texts import FULL_SCAN_INTERVAL, DeletedTexts
from support.api import api_over
from support.fakes.dead_letters import FakeDeadLetters, died, make_dead_letter
from support.pipeline import World, make_photo, outcome_event
from support.waiting import DEADLINE_S

NOTIFY = "processed_images.notify"
SECRET = "Ada in hospital"  # noqa: S105  # a caption


async def _failed_webhook(world: World, stage: str = NOTIFY) -> tuple[Photo, DeadLetterRecord]:
    photo = make_photo(caption=SECRET, folder=SECRET, uploaded_by=SECRET, metadata={"a": SECRET})
    timeline = (*photo.timeline, photo_done(at=utc_now()).entry)
    photo = photo.model_copy(update={"timeline": timeline, "revision": 2})
    await world.photos.insert(photo)
    headers = died("webhook_failed", message=f"400: {SECRET}", traceback=SECRET)
    record = make_dead_letter(
        photo, stage=stage, body=outcome_event(photo).encode(), headers=headers
    )
    return photo, record


@dataclass
class Queues:
    """Records which messages are removed from RabbitMQ."""

    removed: set[str] = field(default_factory=set)

    async def remove(self, stage: str, ids: Collection[str]) -> int:
        if stage != NOTIFY:
            raise BrokerUnavailableError("no such queue")
        self.removed.update(ids)
        return len(ids)


async def test_deletion_erases_the_dead_letters_of_the_photo(world: World) -> None:
    app = api_over(world)
    (photo, record), (_, other) = await _failed_webhook(world), await _failed_webhook(world)
    for each in (record, other):
        await app[SERVICES].stores.dead_letters.file(each)
    async with TestClient(TestServer(app)) as client:
        await client.delete(f"/photos/{photo.id}")
        await app[SERVICES].background.drain(grace_s=DEADLINE_S)
        for path in (f"/dead/{record.id}", f"/dead?photo_id={photo.id}"):
            text = await (await client.get(path)).text()
            assert "webhook_failed" in text
            assert SECRET not in text
        assert SECRET in await (await client.get(f"/dead/{other.id}")).text()
        refusal = await (await client.post(f"/dead/{record.id}/replay")).json()
        assert refusal["code"] == "dead_letter_obsolete"


async def test_reconcile_erases_them_after_a_crash(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(outbox, "MIN_AGE_S", -1)
    store, (photo, record) = FakeDeadLetters(), await _failed_webhook(world)
    await store.file(record)
    world.entomb(photo.id)
    publisher, stop = world.publisher, asyncio.Event()
    await outbox.flush_outbox(
        world.photos, world.blobs, publisher, world.metrics, stop, dead_letters=store
    )
    assert SECRET not in repr(store.records)


@pytest.mark.parametrize("during_filing", [False, True])
async def test_dead_letter_that_arrives_after_the_deletion_is_erased(
    world: World, monkeypatch: pytest.MonkeyPatch, *, during_filing: bool
) -> None:
    store, (photo, record) = FakeDeadLetters(), await _failed_webhook(world)
    file = store.file

    async def delete_and_file(record: DeadLetterRecord) -> bool:
        world.entomb(photo.id)
        return await file(record)

    if during_filing:
        monkeypatch.setattr(store, "file", delete_and_file)
    else:
        world.entomb(photo.id)
    recorder = DeadLetterRecorder(
        dead_letters=store,
        photos=world.photos,
        remove_dead_messages=Queues().remove,
        metrics=world.metrics,
    )
    await recorder(
        Delivery(
            body=record.message.body,
            headers=died(),
            message_id="m",
            correlation_id=None,
            redelivered=False,
            routing_key=NOTIFY,
        )
    )
    assert list(store.records) == [record.id]
    assert SECRET not in repr(store.records)


async def test_dead_letter_that_arrives_after_an_erasure_is_discarded(world: World) -> None:
    photo = make_photo(status=PhotoStatus.DELETED, erasure=Erasure(job=1))
    await world.photos.insert(photo)
    discard = AsyncMock()
    recorder = DeadLetterRecorder(
        dead_letters=FakeDeadLetters(),
        photos=world.photos,
        remove_dead_messages=Queues().remove,
        metrics=world.metrics,
        discard=discard,
    )
    await recorder(
        Delivery(
            body=SECRET.encode(),
            headers=died(),
            message_id="m",
            correlation_id=photo.id,
            redelivered=False,
            routing_key=NOTIFY,
        )
    )
    discard.assert_awaited_once_with(await world.photos.get(photo.id))


async def test_periodic_task_erases_old_records_and_removes_their_messages(world: World) -> None:
    store, queues = FakeDeadLetters(), Queues()
    stages = ("processed_images.removed", NOTIFY, NOTIFY)
    orphaned, old, recent = [await _failed_webhook(world, stage) for stage in stages]
    for _, record in (orphaned, old, recent):
        await store.file(record)
    for photo, _ in (orphaned, old):
        world.entomb(photo.id)
    task = DeletedTexts(
        dead_letters=store,
        photos=world.photos,
        remove_dead_messages=queues.remove,
    )
    assert await task(asyncio.Event()) == 2
    assert [SECRET in repr(record) for record in store.records.values()] == [False, False, True]
    assert queues.removed == {old[1].id}
    await store.erase([recent[0].id], utc_now())
    await task(asyncio.Event())
    assert queues.removed == {old[1].id, recent[1].id}


async def test_deletion_clears_a_concurrent_edit(world: World) -> None:
    photo = make_photo()
    await world.photos.insert(photo)
    deletion = photo_deleted(photo, at=utc_now())
    for change in (photo_edited(photo, {"caption": SECRET}, at=utc_now()), deletion):
        assert (await world.photos.apply(photo.id, photo.run, change)).applied
    assert SECRET not in repr(await world.photos.get(photo.id))


def _task(world: World, store: FakeDeadLetters, queues: Queues) -> DeletedTexts:
    return DeletedTexts(
        dead_letters=store,
        photos=world.photos,
        remove_dead_messages=queues.remove,
    )


async def test_stopped_scan_is_repeated_by_the_next_call(world: World) -> None:
    store, queues, (photo, record) = FakeDeadLetters(), Queues(), await _failed_webhook(world)
    await store.file(record)
    world.entomb(photo.id)
    task, stop = _task(world, store, queues), asyncio.Event()
    stop.set()
    assert await task(stop) == 0
    assert await task(asyncio.Event()) == 1
    assert queues.removed == {record.id}


async def test_no_message_is_removed_after_a_stop(world: World) -> None:
    store, queues, (photo, record) = FakeDeadLetters(), Queues(), await _failed_webhook(world)
    await store.file(record)
    task, stop = _task(world, store, queues), asyncio.Event()
    await task(stop)
    await store.erase([photo.id], utc_now())
    stop.set()
    await task(stop)
    assert queues.removed == set()


async def test_next_full_scan_finds_deletions_of_an_earlier_release(world: World) -> None:
    store, (photo, record) = FakeDeadLetters(), await _failed_webhook(world)
    await store.file(record)
    task, stop = _task(world, store, Queues()), asyncio.Event()
    await task(stop)
    world.entomb(photo.id)
    assert await task(stop) == 0
    task.scanned_at -= 2 * FULL_SCAN_INTERVAL
    assert await task(stop) == 1
    assert SECRET not in repr(store.records)


async def test_repeated_deletion_publishes_one_event(world: World) -> None:
    app, photo = api_over(world), make_photo()
    await world.accept(photo)
    async with TestClient(TestServer(app)) as client:
        for _ in range(2):
            async with client.delete(f"/photos/{photo.id}") as response:
                assert (response.status, (await response.json())["status"]) == (202, "deleted")
        await app[SERVICES].background.drain(grace_s=DEADLINE_S)
    assert [event.type for event in world.publisher.outcomes] == ["photo.deleted"]


@pytest.mark.parametrize("removal_fails", [False, True])
async def test_damaged_uploads_are_scanned_again_only_after_a_failed_removal(
    world: World, *, removal_fails: bool
) -> None:
    store, photo = FakeDeadLetters(), make_photo()
    await store.file(make_dead_letter(photo, headers=died("unreadable_image")))
    await store.erase([photo.id], utc_now() - FULL_SCAN_INTERVAL)
    remove = AsyncMock(side_effect=[BrokerUnavailableError("down"), 1] if removal_fails else [1])
    task = DeletedTexts(dead_letters=store, photos=world.photos, remove_dead_messages=remove)
    for _ in range(3):
        await task(asyncio.Event())
        task.scanned_at -= 2 * FULL_SCAN_INTERVAL
    assert remove.await_count == (2 if removal_fails else 1)
