"""Reconcile flushes pending outboxes."""

import asyncio
from datetime import timedelta
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.domain.messages.bodies import WorkMessage, first_message
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.changes import photo_deleted
from photo_pipeline.errors import (
    BrokerUnavailableError,
    StorageDownError,
    StoreUnavailableError,
    WrongStorageError,
)
from photo_pipeline.pipeline.outbox import dispatch
from photo_pipeline.reconcile.outbox import MIN_AGE_S, flush_outbox
from photo_pipeline.runtime.metrics import Metrics
from support.fakes.blobs import FakeBlobs
from support.fakes.dead_letters import FakeDeadLetters
from support.fakes.faults import FaultInjector, ProcessKilled
from support.fakes.photos import FakePhotos
from support.fakes.publisher import FakePublisher
from support.pipeline import make_photo

LONG_AGO = timedelta(seconds=MIN_AGE_S + 1)


async def _flush(
    photos: FakePhotos, publisher: FakePublisher, blobs: FakeBlobs | None = None
) -> int:
    return await flush_outbox(
        photos,
        blobs or FakeBlobs(),
        publisher,
        Metrics(),
        asyncio.Event(),
        dead_letters=FakeDeadLetters(),
    )


async def test_only_old_outboxes_are_flushed() -> None:
    photos, publisher = FakePhotos(), FakePublisher()
    old, young = make_photo(created_at=utc_now() - LONG_AGO), make_photo()
    await photos.insert(old)
    await photos.insert(young)
    assert await _flush(photos, publisher) == 1
    assert await _flush(photos, publisher) == 0
    (body,) = publisher.queues["first"]
    assert WorkMessage.decode(body) == first_message(old)


async def test_an_outbox_stays_pending_while_the_broker_is_unavailable() -> None:
    photos, publisher = FakePhotos(), FakePublisher()
    await photos.insert(make_photo(created_at=utc_now() - LONG_AGO))

    async def unavailable(*_: object, **__: object) -> None:
        raise BrokerUnavailableError

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(publisher, "work", unavailable)
        assert await _flush(photos, publisher) == 0
        patch.setattr(publisher, "connected", unavailable)
        with pytest.raises(BrokerUnavailableError):
            await _flush(photos, publisher)
    assert await _flush(photos, publisher) == 1


async def test_one_deletion_is_tried_during_a_storage_outage(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    photos, publisher, blobs = FakePhotos(), FakePublisher(), FakeBlobs()
    for minutes in range(4):
        photo = make_photo(created_at=utc_now() - LONG_AGO - timedelta(minutes=minutes))
        await photos.insert(photo)
        if minutes:
            deleted = photo_deleted(photo, at=utc_now() - LONG_AGO)
            await photos.apply(photo.id, photo.run, deleted)
    tried = []

    async def down(folder: str) -> None:
        tried.append(folder)
        raise StorageDownError("S3: AccessDenied")

    with monkeypatch.context() as patch:
        patch.setattr(blobs, "delete_under", down)
        assert await _flush(photos, publisher, blobs) == 1  # the photo to process
    assert len(tried) == 1
    assert await _flush(photos, publisher, blobs) == 3


@pytest.mark.parametrize(("at", "after"), [(1, False), (1, True), (2, False), (2, True)])
async def test_an_interrupted_dispatch_loses_nothing(at: int, after: bool) -> None:
    injector = FaultInjector()
    photos, publisher = FakePhotos(injector), FakePublisher(injector)
    photo = make_photo(created_at=utc_now() - LONG_AGO)
    await photos.insert(photo)
    photos._injector = publisher.injector = FaultInjector(at, after=after)
    with pytest.raises(ProcessKilled):
        await dispatch(photo, photos, publisher)
    photos._injector = publisher.injector = FaultInjector()
    await _flush(photos, publisher)
    assert {WorkMessage.decode(b).photo_id for b in publisher.queues["first"]} == {photo.id}
    assert [p async for p in photos.pending_outbox(before=utc_now())] == []


async def _two_pending(photos: FakePhotos) -> list[str]:
    """Insert two photos with old outboxes; return their ids, the oldest first."""
    pending = [make_photo(created_at=utc_now() - LONG_AGO * age) for age in (2, 1)]
    for photo in pending:
        await photos.insert(photo)
    return [photo.id for photo in pending]


async def _pending(photos: FakePhotos) -> list[str]:
    return [photo.id async for photo in photos.pending_outbox(before=utc_now())]


async def test_unexpected_error_does_not_block_later_outboxes() -> None:
    photos, publisher = FakePhotos(), FakePublisher()
    oldest, _ = await _two_pending(photos)
    publisher.work = AsyncMock(side_effect=[ValueError("invalid"), None])
    assert await _flush(photos, publisher) == 1
    assert await _pending(photos) == [oldest]


async def test_database_outage_ends_the_flush() -> None:
    photos, publisher = FakePhotos(), FakePublisher()
    ids = await _two_pending(photos)
    photos.queued_again = AsyncMock(side_effect=[StoreUnavailableError(), None])
    with pytest.raises(StoreUnavailableError):
        await _flush(photos, publisher)
    assert await _pending(photos) == ids


async def test_deletion_stays_pending_with_the_wrong_storage() -> None:
    photos, publisher, blobs = FakePhotos(), FakePublisher(), FakeBlobs()
    oldest, _ = await _two_pending(photos)
    photo = await photos.get(oldest)
    await photos.apply(photo.id, photo.run, photo_deleted(photo, at=photo.created_at))
    blobs.delete_under = AsyncMock(side_effect=WrongStorageError())
    assert await _flush(photos, publisher, blobs) == 1
    assert await _pending(photos) == [oldest]
    assert publisher.outcomes == []


async def test_stop_leaves_outboxes_pending() -> None:
    photos, stop = FakePhotos(), asyncio.Event()
    ids = await _two_pending(photos)
    stop.set()
    assert (
        await flush_outbox(
            photos, FakeBlobs(), FakePublisher(), Metrics(), stop, dead_letters=FakeDeadLetters()
        )
        == 0
    )
    assert await _pending(photos) == ids
