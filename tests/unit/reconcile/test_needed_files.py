"""Every kind of file stays for as long as its photo, a restore or the archive needs it."""

import asyncio
from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import (
    CLOSED,
    Candidate,
    FormerOriginal,
    Photo,
    Replacement,
    Trash,
    utc_now,
)
from photo_pipeline.domain.rules.removal.trash import photo_trashed
from photo_pipeline.domain.values.status import PhotoStatus, ReplacementStatus
from photo_pipeline.reconcile.orphaned_files import sweep
from photo_pipeline.reconcile.retained_files import remove_archived
from photo_pipeline.storage.operations.file_removal import remove_deleted
from photo_pipeline.storage.upload_records import upload_record_key
from support.pipeline import World, make_photo
from support.renditions import slot_with

pytestmark = pytest.mark.mongodb

OF_PHOTO = {"original", "rendition", "upload record", "archived original", "unarchived original"}
ALL_FILES = OF_PHOTO | {"candidate", "leftover"}


async def with_all_files(world: World, status: PhotoStatus) -> tuple[Photo, dict[str, str]]:
    """Store a photo whose original is being replaced again; return it with its keys by kind."""
    photo = make_photo(status=status)
    keys = {kind: f"{photo.original}.{kind}" for kind in ALL_FILES}
    keys["upload record"] = upload_record_key(photo.id)

    def file(kind: str) -> dict[str, object]:
        return vars(photo) | {"original": keys[kind]}

    (rendition,) = slot_with("first", ["one"]).renditions
    renditions = (rendition.model_copy(update={"key": keys["rendition"]}),)
    slot = photo.stages["first"].model_copy(update={"renditions": renditions})
    fields = {
        "original": keys["original"],
        "stages": {**photo.stages, "first": slot},
        "candidate": Candidate(**file("candidate")),
        "replacement": Replacement(status=ReplacementStatus.PENDING, at=utc_now(), run=1),
        "former_originals": (
            FormerOriginal(**file("archived original"), awaits_archive=False),
            FormerOriginal(**file("unarchived original"), awaits_archive=True),
        ),
    }
    photo = photo.model_copy(update=fields)
    await world.photos.insert(photo)
    await world.blobs.write_all(dict.fromkeys(keys.values(), b"bytes"))
    return photo, keys


async def delete(world: World, photo: Photo, trash: Trash | None) -> Photo:
    deletion = photo_trashed(photo, trash, at=utc_now())
    return (await world.photos.apply(photo.id, photo.run, deletion)).photo


async def sweep_files(world: World, photo: Photo) -> None:
    aged = {photo.id: list(world.blobs.data)}
    await sweep(aged, world.photos, world.blobs, world.metrics, asyncio.Event())


def remaining(world: World, keys: dict[str, str]) -> set[str]:
    return {kind for kind, key in keys.items() if key in world.blobs.data}


@pytest.mark.parametrize(
    ("status", "kept"),
    [
        (PhotoStatus.QUEUED, ALL_FILES),
        (PhotoStatus.PROCESSING, ALL_FILES),
        (PhotoStatus.DONE, OF_PHOTO),
        (PhotoStatus.FAILED, OF_PHOTO),
    ],
)
async def test_sweep_keeps_the_files_of_a_photo(
    world: World, status: PhotoStatus, kept: set[str]
) -> None:
    photo, keys = await with_all_files(world, status)

    await sweep_files(world, photo)

    assert remaining(world, keys) == kept


@pytest.mark.parametrize("is_restorable", [True, False], ids=["restorable", "retained"])
async def test_trash_keeps_all_files_for_a_restore(world: World, is_restorable: bool) -> None:
    photo, keys = await with_all_files(world, PhotoStatus.PROCESSING)
    until = utc_now() + timedelta(days=1) if is_restorable else CLOSED
    tombstone = await delete(world, photo, Trash(until=until))

    await remove_deleted(tombstone, world.photos, world.blobs)
    await sweep_files(world, photo)

    assert remaining(world, keys) == OF_PHOTO | {"candidate"}


async def test_final_deletion_keeps_no_file(world: World) -> None:
    photo, keys = await with_all_files(world, PhotoStatus.PROCESSING)
    await delete(world, photo, None)

    await sweep_files(world, photo)

    assert remaining(world, keys) == set()


async def test_former_original_stays_until_it_is_archived(world: World) -> None:
    _, keys = await with_all_files(world, PhotoStatus.DONE)

    await remove_archived(world.photos, world.blobs, asyncio.Event())

    assert remaining(world, keys) == ALL_FILES - {"archived original"}
