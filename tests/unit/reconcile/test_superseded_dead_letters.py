"""A later successful run closes the dead letters of a stage."""

import asyncio
from datetime import timedelta
from functools import partial
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.domain.messages.dead_letters.records import CaseState, DeadLetterRecord
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.reconcile.superseded_dead_letters import BOOKMARK, SupersededDeadLetters
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.events import dead_letters
from photo_pipeline.storage.mongo.reruns import successful_reruns
from support.fakes.dead_letters import died, make_dead_letter
from support.mongo_stores import RealPhotos
from support.pipeline import make_photo

LONG_AGO = timedelta(days=60)


def _new_task(photos: RealPhotos) -> SupersededDeadLetters:
    return SupersededDeadLetters(
        dead_letters=dead_letters.MongoDeadLetters(photos.database),
        photos=photos,
        successful_reruns=partial(successful_reruns, photos.database),
        remove_dead_messages=AsyncMock(),
        bookmark=MongoBookmark(photos.database, BOOKMARK),
    )


@pytest.fixture
def task() -> SupersededDeadLetters:
    return _new_task(RealPhotos())


async def _file_dead_letter(
    task: SupersededDeadLetters,
    status: str = "done",
    run: int = 2,
    stage: str = "first",
    age: timedelta = LONG_AGO,
) -> DeadLetterRecord:
    """Record a dead letter of the first run of a photo that has long had *status* and *run*."""
    photo = make_photo()
    state = {"status": PhotoStatus(status), "run": run, "finished_at": utc_now() - LONG_AGO}
    await task.photos.insert(photo.model_copy(update=state))
    record = make_dead_letter(
        photo, stage=stage, headers=died("unreadable_image"), at=utc_now() - age
    )
    await task.dead_letters.file(record)
    return record


@pytest.mark.parametrize(
    ("status", "run", "stage"),
    [
        ("failed", 2, "first"),
        ("processing", 2, "first"),
        ("done", 1, "first"),  # as after a replacement that has failed
        ("done", 2, "processed_images.notify"),
    ],
)
async def test_only_a_later_success_closes_a_record(
    task: SupersededDeadLetters, status: str, run: int, stage: str
) -> None:
    kept = await _file_dead_letter(task, status, run, stage)
    superseded = await _file_dead_letter(task)
    assert await task(asyncio.Event()) == 1
    assert (await task.dead_letters.get(kept.id)).state is CaseState.OPEN
    (entry,) = (await task.dead_letters.get(superseded.id)).history
    assert (entry.action, entry.run) == (CaseState.REPLAYED, 2)
    task.remove_dead_messages.assert_awaited_once_with("first", [superseded.id])


async def test_record_stays_open_until_its_message_is_removed(task: SupersededDeadLetters) -> None:
    await _file_dead_letter(task)
    task.remove_dead_messages.side_effect = [BrokerUnavailableError("down"), 1]
    assert [await task(asyncio.Event()) for _ in range(3)] == [0, 1, 0]


async def test_scan_covers_all_batches_unless_it_is_stopped(
    task: SupersededDeadLetters, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(dead_letters, "_BATCH", 2)
    for _ in range(7):
        await _file_dead_letter(task)
    stop = asyncio.Event()
    stop.set()
    assert await task(stop) == 2
    assert await task(asyncio.Event()) == 5


async def test_old_record_is_read_again_only_after_a_success(
    task: SupersededDeadLetters, monkeypatch: pytest.MonkeyPatch
) -> None:
    record = await _file_dead_letter(task, "failed", run=1)
    assert await task(asyncio.Event()) == 0
    runs = AsyncMock(wraps=task.photos.runs)
    monkeypatch.setattr(task.photos, "runs", runs)
    restarted = _new_task(task.photos)

    assert await restarted(asyncio.Event()) == 0
    runs.assert_not_awaited()

    with task.photos.editing(record.photo_id) as document:
        document |= {"status": "done", "run": 2, "finished_at": utc_now()}
    assert await restarted(asyncio.Event()) == 1


async def test_record_that_is_filed_after_the_success_is_closed(
    task: SupersededDeadLetters,
) -> None:
    assert await task(asyncio.Event()) == 0
    await _file_dead_letter(task, age=timedelta(0))
    assert await task(asyncio.Event()) == 1
