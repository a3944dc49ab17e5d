"""A backup names lost originals and keeps their last copies, in a folder and in a bucket."""

import hashlib
import os
from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest

from photo_pipeline.backup import lost_originals
from photo_pipeline.backup.missing_files import restore_missing_files
from photo_pipeline.domain.photo import CLOSED, Photo, Preservation, Trash, utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.storage.blobs import archived_original_key, replacement_key
from photo_pipeline.storage.identity.purpose import ARCHIVE
from photo_pipeline.storage.local.files import FileBlobs
from photo_pipeline.storage.mongo.installation import original_checks
from support.backed_up_site import Site, backed_up_site  # noqa: F401

pytestmark = pytest.mark.slow_variants

BOTH = pytest.mark.parametrize("site", ["folder", "bucket"], indirect=True)
IN_FOLDER = pytest.mark.parametrize("site", ["folder"], indirect=True)
FAULTS = {
    "removed": "missing",
    "emptied": "damaged",
    "truncated": "damaged",
    "overwritten": "damaged",
}
NEXT_WEEK = utc_now() + timedelta(days=7)


async def damage(site: Site, photo: Photo, how: str) -> bytes:
    """Damage the original of *photo*, and return its former bytes."""
    original = await site.blobs.read(photo.original)
    data = {"emptied": b"", "truncated": original[:100], "overwritten": original[::-1]}.get(how)
    if data is None:
        await site.blobs.delete(photo.original)
    elif site.folder:
        path = site.folder / photo.original
        before = path.stat()
        path.write_bytes(data)
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))  # as rsync does
    else:
        site.bucket.put(photo.original, data)
    return original


async def change_document(site: Site, photo: Photo, **fields: object) -> None:
    await site.database["photos"].update_one({"_id": photo.id}, {"$set": fields})


@BOTH
@pytest.mark.parametrize("how", FAULTS)
async def test_last_copy_is_kept_until_it_is_back(site: Site, capsys, how: str) -> None:
    photo = await site.upload()
    await site.back_up()
    await site.back_up()
    original = await damage(site, photo, how)

    for _ in range(2):
        new = await site.upload()
        assert await site.back_up() == 1
        assert new.original in site.newest
        assert f"{photo.id}: {photo.original} is {FAULTS[how]}" in capsys.readouterr().err
        assert "recover --missing-files" in await site.warning()
        site.heartbeat.assert_not_awaited()
        snapshots = site.repository.content.values()
        *_, last_copy = (each for each in snapshots if each.get(photo.original) == original)
        (kept,) = site.kept
        assert kept is last_copy

    assert await restore_missing_files(site.settings, dry_run=True) == 0
    assert f"{photo.original} is {FAULTS[how]}" in capsys.readouterr().out
    assert await restore_missing_files(site.settings) == 0
    assert await site.blobs.read(photo.original) == original
    assert await site.back_up() == 0
    assert not site.kept
    assert await site.warning() is None


@IN_FOLDER
async def test_each_original_keeps_its_own_snapshot(site: Site) -> None:
    originals = {}
    for photo in [await site.upload() for _ in range(2)]:
        await site.back_up()
        originals[photo.original] = await damage(site, photo, "overwritten")

    await site.back_up()

    assert [files[key] for files, key in zip(site.kept, originals, strict=True)] == [
        *originals.values()
    ]


@pytest.mark.slow
@IN_FOLDER
async def test_snapshots_are_searched_once_unless_the_result_is_gone(site: Site) -> None:
    photo = await site.upload()
    for _ in range(2):
        await site.back_up()
    first, second = site.repository.content
    await damage(site, photo, "removed")

    for _ in range(2):
        await site.back_up()
    assert site.repository.downloaded == [photo.original]

    del site.repository.content[second]
    await site.back_up()
    assert site.kept[0] is site.repository.content[first]

    await site.database.drop_collection("original_checks")  # as in a dump of an earlier release
    await site.back_up()
    assert site.kept[0] is site.repository.content[first]


@BOTH
@pytest.mark.parametrize("how", ["removed", "overwritten"])
@pytest.mark.parametrize("trash", [None, Trash(until=NEXT_WEEK)], ids=["final", "trash"])
async def test_original_without_a_copy_fails_until_its_photo_is_deleted(site, capsys, how, trash):
    photo, _ = await site.upload(), await site.upload()
    await damage(site, photo, how)

    assert await site.back_up() == 1
    assert f"{photo.id}: no snapshot has its original" in capsys.readouterr().err
    assert not site.kept
    assert await restore_missing_files(site.settings) == 1

    await site.delete(photo, trash)
    assert await site.back_up() == 0
    assert await site.warning() is None


@BOTH
@pytest.mark.parametrize("until", [NEXT_WEEK, CLOSED], ids=["trash", "preserved"])
async def test_deleted_photo_keeps_its_last_copy_until_it_is_gone(site: Site, until) -> None:
    photo = await site.upload()
    await site.back_up()
    if until == CLOSED:
        await site.photos.retention.preserve(photo.id, Preservation(until=NEXT_WEEK, at=utc_now()))
    await site.delete(photo, Trash(until=until))
    original = await damage(site, photo, "overwritten")

    assert await site.back_up() == 1
    assert [files[photo.original] for files in site.kept] == [original]

    await change_document(site, photo, **{"trash.until": CLOSED, "preservation": None})
    assert await site.back_up() == 0
    assert not site.kept


@BOTH
@pytest.mark.parametrize("change", ["erasure", "replacement"])
async def test_change_during_the_check_is_no_loss(site: Site, monkeypatch, change: str) -> None:
    photo = await site.upload()

    async def outdated_pages(database) -> AsyncIterator[list]:
        async for page in original_checks.recorded_originals(database):
            if change == "erasure":
                await site.delete(photo)
            else:
                key = replacement_key(photo.id, "new.jpg", "jpeg")
                await site.blobs.write(key, await site.blobs.read(photo.original))
                await change_document(site, photo, original=key)
                await site.blobs.delete(photo.original)
            yield page

    await damage(site, photo, "overwritten")  # so that the check reads the storage
    monkeypatch.setattr(lost_originals, "recorded_originals", outdated_pages)
    assert await site.back_up() == 0


async def test_upload_after_the_listing_is_no_loss(site: Site, monkeypatch) -> None:
    async def later_pages(database) -> AsyncIterator[list]:
        await site.upload()
        async for page in original_checks.recorded_originals(database):
            yield page

    monkeypatch.setattr(lost_originals, "recorded_originals", later_pages)
    assert await site.back_up() == 0


@pytest.mark.slow
@BOTH
async def test_only_new_originals_are_read(site: Site, monkeypatch) -> None:
    read = []
    original_read = lost_originals.OriginalsCheck._read

    async def counting_read(check, file, blobs):
        read.append(file.key)
        return await original_read(check, file, blobs)

    monkeypatch.setattr(lost_originals.OriginalsCheck, "_read", counting_read)
    monkeypatch.setattr(original_checks, "PART_BYTES", 50)
    photos = []
    for _ in range(2):
        photos.append(await site.upload())
        site.bucket.fetched.clear()
        await site.back_up()
        await site.back_up()

    assert read == [photo.original for photo in photos]
    downloads = [key for key in site.bucket.fetched if key.startswith("originals/")]
    assert downloads == ([] if site.folder else [photos[-1].original])


@IN_FOLDER
@pytest.mark.parametrize("reader", ["restic", "check"])
async def test_unreadable_original_is_lost(site: Site, capsys, reader: str) -> None:
    photo = await site.upload()
    await site.back_up()
    if reader == "restic":
        site.repository.unreadable.append(photo.original)
    else:
        (site.folder / photo.original).unlink()
        (site.folder / photo.original).mkdir()  # root could read a file without permissions

    assert await site.back_up() == 1

    assert f"{photo.id}: {photo.original} is unreadable" in capsys.readouterr().err
    assert [photo.original in files for files in site.kept] == [True]


@IN_FOLDER
async def test_other_unreadable_file_fails_the_backup(site: Site) -> None:
    photo = await site.upload()
    site.repository.unreadable.append(next(photo.renditions).key)

    assert await site.back_up() == 1

    assert site.repository.unreadable[0] in await site.warning()


@IN_FOLDER
async def test_silent_damage_is_repaired_and_its_photo_processed(site: Site, monkeypatch) -> None:
    monkeypatch.setattr(lost_originals.OriginalsCheck, "_version", lambda _, file, __: file.key)
    unnoticed, refused = await site.upload(), await site.upload()
    await site.back_up()
    for photo in (unnoticed, refused):
        await damage(site, photo, "overwritten")
    error = {"code": "missing_blob", "message": "damaged"}
    await change_document(site, refused, status="failed", error=error, finished_at=utc_now())

    assert await site.back_up() == 1
    assert "lost originals (1)" in await site.warning()
    assert await restore_missing_files(site.settings) == 0

    for photo in (unnoticed, refused):
        assert hashlib.sha256(await site.blobs.read(photo.original)).hexdigest() == photo.sha256
    assert (await site.photos.get(refused.id)).status is PhotoStatus.QUEUED


@BOTH
async def test_archive_repairs_what_no_snapshot_has(site: Site, tmp_path: Path) -> None:
    photo = await site.upload()
    original = await damage(site, photo, "overwritten")
    await site.back_up()
    url = (tmp_path / "archive").as_uri()
    await storage_identity(url, ARCHIVE, site.database).refresh()
    await FileBlobs(tmp_path / "archive").write(archived_original_key(photo), original)
    archive = site.settings.archive.model_copy(update={"archive_url": url})
    site.settings = replace(site.settings, archive=archive)

    assert await restore_missing_files(site.settings) == 0

    assert await site.blobs.read(photo.original) == original


@pytest.mark.parametrize("field", ["former_originals", "candidate"])
async def test_copy_keeps_the_other_originals_of_a_photo(site: Site, field: str) -> None:
    photo = await site.upload()
    key = replacement_key(photo.id, "other.jpg", "jpeg")
    site.bucket.put(key, site.bucket.content[photo.original])
    file = photo.model_dump() | {"original": key, "awaits_archive": True}
    await change_document(site, photo, **{field: file if field == "candidate" else [file]})
    if field == "candidate":  # it waits for the photo's return
        await site.delete(photo, Trash(until=NEXT_WEEK))
        await change_document(site, photo, **{"trash.fields.candidate": file})
    await site.back_up()
    site.bucket.put(key, b"overwritten")

    await site.back_up()

    assert site.newest[key] == site.newest[photo.original]
