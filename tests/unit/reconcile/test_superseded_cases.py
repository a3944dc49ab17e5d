"""A later successful run closes the dead letters of a stage."""

import asyncio
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.domain.dead_letters.case_file import CaseFile, CaseState
from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.reconcile import dead_letters
from photo_pipeline.reconcile.dead_letters import SupersededCases
from support.fakes.dead_letters import FakeDeadLetters, make_case
from support.pipeline import World, make_photo


@pytest.fixture
def task(world: World) -> SupersededCases:
    return SupersededCases(
        dead_letters=FakeDeadLetters(), photos=world.photos, remove_dead_messages=AsyncMock()
    )


async def _file_case(
    task: SupersededCases, status: str = "done", run: int = 2, stage: str = "first"
) -> CaseFile:
    """Record a dead letter of the first run of a photo that now has *status* and *run*."""
    photo = make_photo()
    await task.photos.insert(photo.model_copy(update={"status": PhotoStatus(status), "run": run}))
    case = make_case(photo, stage=stage)
    await task.dead_letters.file(case)
    return case


@pytest.mark.parametrize(
    ("status", "run", "stage"),
    [
        ("failed", 2, "first"),
        ("processing", 2, "first"),
        ("done", 1, "first"),  # as after a replacement that has failed
        ("done", 2, "processed_images.notify"),
    ],
)
async def test_only_a_later_success_closes_a_case(
    task: SupersededCases, status: str, run: int, stage: str
) -> None:
    kept = await _file_case(task, status, run, stage)
    superseded = await _file_case(task)
    assert await task(asyncio.Event()) == 1
    assert (await task.dead_letters.get(kept.id)).state is CaseState.OPEN
    (entry,) = (await task.dead_letters.get(superseded.id)).history
    assert (entry.action, entry.run) == (CaseState.REPLAYED, 2)
    task.remove_dead_messages.assert_awaited_once_with("first", [superseded.id])


async def test_case_stays_open_until_its_message_is_removed(task: SupersededCases) -> None:
    await _file_case(task)
    task.remove_dead_messages.side_effect = [BrokerUnavailableError("down"), 1]
    assert [await task(asyncio.Event()) for _ in range(3)] == [0, 1, 0]


async def test_scan_covers_all_batches_unless_it_is_stopped(
    task: SupersededCases, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(dead_letters, "CLOSE_BATCH", 2)
    monkeypatch.setattr(dead_letters, "CLOSE_PAUSE_S", 0.001)
    for _ in range(7):
        await _file_case(task)
    stop = asyncio.Event()
    stop.set()
    assert await task(stop) == 2
    assert await task(asyncio.Event()) == 5
