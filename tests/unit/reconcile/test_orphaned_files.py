"""Only files that no status document refers to are deleted."""

import asyncio
from datetime import timedelta
from pathlib import Path
from unittest.mock import AsyncMock
from uuid import UUID

import pytest
import structlog

from photo_pipeline.domain.photo import Photo, created_at, new_photo_id, utc_now
from photo_pipeline.domain.rules.changes import photo_deleted
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import BlobUnavailableError
from photo_pipeline.reconcile import orphaned_files
from photo_pipeline.reconcile.orphaned_files import AGE, AGE_UNKNOWN, sweep, sweep_task
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage import inventory
from photo_pipeline.storage.blobs import _SIZES, IDENTITIES, SHARDS, original_key, rendition_key
from photo_pipeline.storage.local.files import FileBlobs
from photo_pipeline.storage.upload_records import write_upload_record
from support.fakes.blobs import FakeBlobs
from support.fakes.bookmarks import FakeBookmark
from support.fakes.stores import FakeSizeUses
from support.mongo_stores import RealPhotos
from support.pipeline import World, make_photo

OLD = utc_now() - AGE - timedelta(hours=1)


def _id_of(age: timedelta) -> str:
    """Return a photo id that is *age* old."""
    random = UUID(new_photo_id()).int & ((1 << 80) - 1)
    return str(UUID(int=int((utc_now() - age).timestamp() * 1000) << 80 | random))


async def _sweep_all(photos: RealPhotos, blobs: FakeBlobs, uses: FakeSizeUses | None = None) -> int:
    task = sweep_task(photos, blobs, Metrics(), FakeBookmark(), uses or FakeSizeUses())
    return sum([await task(asyncio.Event()) for _ in SHARDS])


async def _old(blobs: FakeBlobs, *keys: str) -> None:
    for key in keys:
        await blobs.write(key, b"bytes")
        blobs.written_at[key] = OLD


@pytest.fixture
async def done() -> tuple[World, Photo]:
    """A photo that went through the pipeline long ago."""
    world = World(mongodb=True)
    photo = make_photo()
    await world.accept(photo)
    await world.run()
    await _old(world.blobs, *world.blobs.data)
    return world, await world.photos.get(photo.id)


def test_photo_id_encodes_its_creation_time() -> None:
    assert abs(created_at(new_photo_id()) - utc_now()) < timedelta(seconds=5)
    for text in ("not-an-id", "6ba7b810-9dad-11d1-80b4-00c04fd430c8"):
        with pytest.raises(ValueError, match=r"UUID"):
            created_at(text)


async def test_files_of_a_status_document_stay(done: tuple[World, Photo]) -> None:
    world, photo = done
    kept = dict(world.blobs.data)
    assert len(kept) == 1 + len(list(photo.renditions))
    assert await _sweep_all(world.photos, world.blobs) == 0
    assert world.blobs.data == kept


async def test_an_old_rendition_of_an_earlier_run_is_deleted(
    done: tuple[World, Photo],
) -> None:
    world, photo = done
    replaced, young = (rendition_key(photo.id, r, "one", "jpg") for r in ("before", "now"))
    await _old(world.blobs, replaced)
    await world.blobs.write(young, b"bytes")
    assert await _sweep_all(world.photos, world.blobs) == 1
    assert replaced not in world.blobs.data
    assert young in world.blobs.data


async def test_nothing_is_deleted_during_a_run(done: tuple[World, Photo]) -> None:
    world, photo = done
    await _old(world.blobs, rendition_key(photo.id, "before", "one", "jpg"))
    await world.reprocess(photo.id)
    assert await _sweep_all(world.photos, world.blobs) == 0


async def test_all_files_of_a_deleted_photo_are_deleted(done: tuple[World, Photo]) -> None:
    world, photo = done
    await world.photos.apply(photo.id, photo.run, photo_deleted(photo, at=utc_now()))
    assert await _sweep_all(world.photos, world.blobs) > 1
    assert world.blobs.data == {}


async def test_files_without_a_status_document_are_deleted_after_a_week() -> None:
    photos, blobs = RealPhotos(), FakeBlobs()
    older = make_photo().model_copy(update={"id": _id_of(AGE_UNKNOWN * 3)})
    await photos.insert(older)
    forgotten, recent = _id_of(AGE_UNKNOWN * 2), _id_of(AGE_UNKNOWN / 2)
    await _old(blobs, original_key(forgotten, "a.jpg"), original_key(recent, "a.jpg"))
    assert await _sweep_all(photos, blobs) == 1
    assert list(blobs.data) == [original_key(recent, "a.jpg")]


async def test_accepted_upload_that_a_restored_database_lacks_is_kept() -> None:
    photos, blobs = RealPhotos(), FakeBlobs()
    await photos.insert(make_photo().model_copy(update={"id": _id_of(AGE_UNKNOWN * 3)}))
    accepted = make_photo().model_copy(update={"id": _id_of(AGE_UNKNOWN * 2)})
    original = original_key(accepted.id, "a.jpg")
    await _old(blobs, original, rendition_key(accepted.id, "recipe", "one", "jpg"))
    await write_upload_record(accepted, blobs)
    assert await _sweep_all(photos, blobs) == 0

    await blobs.delete(original)  # nothing can bring the photo back now
    assert await _sweep_all(photos, blobs) == 1


async def test_files_of_another_installation_are_kept() -> None:
    photos, blobs = RealPhotos(), FakeBlobs()
    await photos.insert(make_photo().model_copy(update={"id": _id_of(AGE_UNKNOWN * 3)}))
    await _old(blobs, original_key(_id_of(AGE_UNKNOWN * 2), "a.jpg"))
    await blobs.write_all({f"{IDENTITIES}/{name}.txt": b"" for name in ("ours", "theirs")})
    assert await _sweep_all(photos, blobs) == 0
    await blobs.delete(f"{IDENTITIES}/theirs.txt")
    assert await _sweep_all(photos, blobs) == 1


async def test_nothing_is_deleted_with_the_wrong_database() -> None:
    photos, blobs = RealPhotos(), FakeBlobs()
    await photos.insert(make_photo())  # the first upload to the wrong database
    kept = [original_key(_id_of(AGE_UNKNOWN * n), "a.jpg") for n in range(2, 6)]
    await _old(blobs, *kept, "originals/ab/somebodys-own-file/a.jpg")
    assert await _sweep_all(photos, blobs) == 0
    assert len(blobs.data) == 5


@pytest.mark.slow
async def test_sweep_task_handles_one_shard_per_call() -> None:
    photos, blobs = RealPhotos(), FakeBlobs()
    await photos.insert(make_photo().model_copy(update={"id": _id_of(AGE_UNKNOWN * 3)}))
    for shard in SHARDS:
        await _old(blobs, original_key(_id_of(AGE_UNKNOWN * 2)[:-2] + shard, "a.jpg"))
    task = sweep_task(photos, blobs, Metrics(), FakeBookmark(), FakeSizeUses())
    for left in reversed(range(len(SHARDS))):
        assert await task(asyncio.Event()) == 1
        assert len(blobs.data) == left
    assert PhotoStatus.DELETED not in {p.status for p in await photos._all()}


async def test_on_demand_size_is_deleted_without_a_warning(done: tuple[World, Photo]) -> None:
    world, photo = done
    size, replaced = (rendition_key(photo.id, r, "w320", "jpg") for r in (f"{_SIZES}0", "before"))
    await _old(world.blobs, size, replaced)
    with structlog.testing.capture_logs() as logs:
        assert await _sweep_all(world.photos, world.blobs) == 2
    assert [(entry["event"], entry["key"]) for entry in logs] == [("reconcile.orphan", replaced)]


async def test_size_in_use_stays_until_its_photo_is_deleted(done: tuple[World, Photo]) -> None:
    world, photo = done
    used, unused = (rendition_key(photo.id, f"{_SIZES}0", w, "avif") for w in ("w320", "w640"))
    await _old(world.blobs, used, unused)
    uses = FakeSizeUses()
    await uses.record([used])
    assert await _sweep_all(world.photos, world.blobs, uses) == 1
    assert used in world.blobs.data
    world.entomb(photo.id)
    await _sweep_all(world.photos, world.blobs, uses)
    assert used not in world.blobs.data


async def test_nothing_is_deleted_after_a_stop(done: tuple[World, Photo]) -> None:
    world, photo = done
    world.entomb(photo.id)
    aged, stop = {photo.id: list(world.blobs.data)}, asyncio.Event()
    stop.set()
    assert await sweep(aged, world.photos, world.blobs, Metrics(), stop) == 0
    assert await sweep(aged, world.photos, world.blobs, Metrics(), asyncio.Event()) > 0


async def test_round_ends_at_its_budget_and_another_process_resumes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(inventory, "AGED_PAGE", 2)
    monkeypatch.setattr(orphaned_files, "PHOTOS_PER_ROUND", 4)
    photos, blobs, bookmark = RealPhotos(), FakeBlobs(), FakeBookmark()
    await photos.insert(make_photo().model_copy(update={"id": _id_of(AGE_UNKNOWN * 3)}))
    ids = sorted(_id_of(AGE_UNKNOWN * 2)[:-2] + SHARDS[0] for _ in range(9))
    await _old(blobs, *(original_key(photo_id, "a.jpg") for photo_id in ids))

    async def in_a_new_process() -> tuple[int, str]:
        deleted = await sweep_task(photos, blobs, Metrics(), bookmark, FakeSizeUses())(
            asyncio.Event()
        )
        return deleted, bookmark.position

    assert await in_a_new_process() == (4, f"00/{ids[3]}")
    bookmark.due = False
    assert await in_a_new_process() == (0, f"00/{ids[3]}")
    bookmark.due = True
    assert await in_a_new_process() == (4, f"00/{ids[7]}")
    assert await in_a_new_process() == (1, "01")


async def test_unreadable_folder_does_not_block_the_sweep(tmp_path: Path) -> None:
    (tmp_path / "originals").mkdir()
    shard_folder = tmp_path / "originals" / SHARDS[0]
    shard_folder.symlink_to(shard_folder)  # unlike permissions, a loop also stops root
    bookmark = FakeBookmark()
    task = sweep_task(RealPhotos(), FileBlobs(tmp_path), Metrics(), bookmark, FakeSizeUses())
    with pytest.raises(BlobUnavailableError):
        await task(asyncio.Event())
    assert await task(asyncio.Event()) == 0
    assert bookmark.position == SHARDS[2]


async def test_photo_without_other_files_is_not_read_whole(
    done: tuple[World, Photo], monkeypatch: pytest.MonkeyPatch
) -> None:
    world, photo = done
    keys = await world.photos.picture_keys([photo.id])
    monkeypatch.setattr(world.photos, "picture_keys", AsyncMock(return_value=keys))
    monkeypatch.setattr(world.photos, "get", AsyncMock(side_effect=AssertionError))
    assert await _sweep_all(world.photos, world.blobs) == 0
