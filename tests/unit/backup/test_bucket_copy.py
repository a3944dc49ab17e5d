"""The copy of a bucket follows deletions but not losses, and lost files return from snapshots."""

import shutil
import stat
from dataclasses import replace
from datetime import timedelta
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.backup import copy_folder, restore
from photo_pipeline.backup.folder import DUMP
from photo_pipeline.backup.missing_files import restore_missing_files
from photo_pipeline.domain.photo import Trash, utc_now
from photo_pipeline.errors import BackupError, RecoveryNeededError, SettingsError, StorageDownError
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.storage.blobs import photo_prefixes, shard_of
from photo_pipeline.storage.identity.generation import FIRST, Generation, Generations
from photo_pipeline.storage.upload_records import (
    read_upload_record,
    upload_record_key,
)
from support.backed_up_site import (
    Site,
    backed_up_site,  # noqa: F401
    files_in,
    keys_of,
)

pytestmark = pytest.mark.slow_variants

RECORD = "takedowns/bans/0a.1700000000000.banned.json"


async def test_snapshot_has_the_bucket_and_only_new_files_are_fetched(site: Site) -> None:
    first = await site.upload()
    site.bucket.put(RECORD, b"{}")
    expected = site.bucket.content
    _, renditions = photo_prefixes(first.id)
    for key in ("tmp/tus-1", "generations/a.txt", f"{renditions}/size-0a/100.jpg"):
        site.bucket.put(key, b"left out")

    assert await site.back_up() == 0
    assert site.newest == files_in(site.copy) == expected
    assert stat.S_IMODE(site.copy.stat().st_mode) == 0o700
    assert await site.warning() is None

    second = await site.upload()
    site.bucket.put(upload_record_key(first.id), b"another owner")
    site.bucket.fetched.clear()
    assert await site.back_up() == 0
    assert set(site.bucket.fetched) & site.newest.keys() == {
        *keys_of(second),
        upload_record_key(first.id),
    }
    site.heartbeat.assert_awaited_once()


async def test_copy_keeps_what_is_lost_but_not_what_is_erased(site: Site, capsys) -> None:
    lost, erased = await site.upload(), await site.upload()
    site.bucket.put(RECORD, b"{}")
    await site.back_up()
    site.bucket.remove(RECORD, *keys_of(lost))
    await site.delete(erased)
    (site.copy / "tmp/part").write_bytes(b"of a killed backup")

    assert await site.back_up() == 1

    assert site.newest.keys() == {RECORD, *keys_of(lost), *site.bucket.content}
    assert erased.id not in str(list(site.copy.rglob("*")))
    assert not (site.copy / "tmp/part").exists()
    assert lost.original in capsys.readouterr().err
    assert "recover --missing-files" in await site.warning()
    site.heartbeat.assert_not_awaited()
    site.repository.forget.assert_awaited_once()


@pytest.mark.slow
async def test_lost_rendition_is_only_a_warning(site: Site, capsys) -> None:
    photo = await site.upload()
    await site.back_up()
    site.bucket.remove(next(photo.renditions).key)

    assert await site.back_up() == 0

    assert keys_of(photo) <= site.newest.keys()
    assert "recover --missing-files" in capsys.readouterr().err


async def test_file_that_replaces_a_listed_one_is_fetched(site: Site) -> None:
    photo = await site.upload()
    folder, _ = photo_prefixes(photo.id)
    site.bucket.put(f"{folder}/first/a.jpg", b"first")

    def replace_file(key: str) -> None:
        if key == f"{folder}/first/a.jpg":
            site.bucket.remove(key)
            site.bucket.put(f"{folder}/second/a.jpg", b"second")

    site.bucket.before_read = replace_file
    assert await site.back_up() == 0
    assert site.newest == site.bucket.content


@pytest.mark.slow
async def test_volume_of_the_image_is_the_default_folder(site: Site) -> None:
    copy_folder.BUCKET_COPY_VOLUME.mkdir(parents=True)
    await site.upload()

    assert await site.back_up() == 0

    assert files_in(copy_folder.BUCKET_COPY_VOLUME / site.storage_id) == site.bucket.content
    assert not site.copy.exists()


async def test_unusable_default_folder_does_not_stop_the_dump(site: Site, tmp_path, capsys) -> None:
    (tmp_path / "cache").touch()

    assert await site.back_up() == 1

    (files,) = site.repository.content.values()
    assert files.keys() == {DUMP}
    assert f"cannot create {site.copy.parent}" in capsys.readouterr().err


@pytest.mark.slow
async def test_without_room_only_the_database_is_saved(site: Site, monkeypatch, capsys) -> None:
    photos = [await site.upload() for _ in range(3)]
    await site.back_up()
    with_photos = site.newest
    erased = max(photos, key=lambda photo: shard_of(photo.id))
    await site.delete(erased)
    late = [await site.upload() for _ in range(2)]
    new_bytes = sum(len(site.bucket.content[key]) for photo in late for key in keys_of(photo))
    needed_bytes = new_bytes + site.settings.http.storage_reserve_bytes

    with monkeypatch.context() as patch:
        patch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=needed_bytes - 1))
        assert [await site.back_up() for _ in range(2)] == [1, 1]

    *_, newest = site.repository.content
    assert not newest.has_photos
    assert site.repository.content[newest].keys() == {DUMP}
    assert site.kept == [with_photos | {DUMP: b""}]
    assert not (keys_of(erased) | {DUMP}).union(*map(keys_of, late)) & files_in(site.copy).keys()
    site.heartbeat.assert_not_awaited()
    for message in (capsys.readouterr().err, await site.warning()):
        assert f"({needed_bytes:,} bytes) in {site.copy}" in message
        assert "Make room" in message
        assert "BACKUP_PHOTOS=elsewhere" in message

    assert await site.back_up() == 0
    assert site.newest == site.bucket.content
    assert not site.kept


@pytest.mark.slow
@pytest.mark.parametrize("code", ["InvalidObjectState", "AccessDenied"])
async def test_unreadable_objects_stop_nothing_else(site: Site, capsys, code: str) -> None:
    erased = await site.upload()
    await site.back_up()
    await site.delete(erased)
    frozen, other = await site.upload(), await site.upload()
    rendition = next(other.renditions).key
    site.bucket.refused = dict.fromkeys((frozen.original, rendition), code)

    assert await site.back_up() == 1

    assert site.newest.keys() == site.bucket.content.keys() - {frozen.original, rendition}
    errors = capsys.readouterr().err
    assert f"{frozen.id}: {frozen.original} is unreadable" in errors
    assert f"unreadable files (1), such as {rendition}" in errors
    site.bucket.refused.clear()
    assert await site.back_up() == 0


@pytest.mark.slow
async def test_outage_during_the_copy_names_no_photo(site: Site, capsys) -> None:
    photo = await site.upload()

    def refuse_everything(key: str) -> None:
        if key == photo.original:
            site.bucket.refused = dict.fromkeys((key, ""), "AccessDenied")

    site.bucket.before_read = refuse_everything
    with pytest.raises(StorageDownError):
        await site.back_up()

    assert photo.id not in capsys.readouterr().err
    site.repository.forget.assert_not_awaited()


async def test_overwritten_original_does_not_replace_its_copy(site: Site) -> None:
    photo = await site.upload()
    await site.back_up()
    original = site.newest[photo.original]
    site.bucket.put(photo.original, original[::-1])

    assert await site.back_up() == 1

    assert site.newest[photo.original] == original
    assert not site.repository.downloaded


async def test_older_snapshot_is_kept_if_the_copy_is_lost_too(site: Site) -> None:
    photo = await site.upload()
    await site.back_up()
    site.bucket.remove(photo.original)
    await site.back_up()
    shutil.rmtree(site.copy)

    assert await site.back_up() == 1

    _, second, _ = site.repository.content.values()
    (kept,) = site.kept
    assert kept is second


async def test_restore_that_begins_during_the_copy_prevents_the_snapshot(site: Site) -> None:
    photo = await site.upload()

    def begin_restore(key: str) -> None:
        if key == photo.original:
            site.bucket.put("restoring.txt", b"of another server")

    site.bucket.before_read = begin_restore
    for command in (site.back_up, lambda: restore_missing_files(site.settings)):
        with pytest.raises(RecoveryNeededError):
            await command()
    assert not site.repository.content


@pytest.mark.parametrize("value", ["elsewhere", "{}"])
async def test_former_copy_is_removed_only_by_a_backup_without_losses(site, tmp_path, value):
    photo = await site.upload()
    await site.back_up()
    original = site.newest[photo.original]
    (tmp_path / "other").mkdir()
    site.repository.environment["BACKUP_PHOTOS"] = value.format(tmp_path / "other")
    site.bucket.put(photo.original, original[::-1])

    assert await site.back_up() == 1
    assert files_in(site.copy)[photo.original] == original
    assert [files[photo.original] for files in site.kept] == [original]

    assert await restore_missing_files(site.settings) == 0
    assert await site.back_up() == 0
    assert not site.copy.exists()
    assert bool(site.newest) is (value != "elsewhere")
    assert await site.warning() is None


async def test_copy_of_another_site_stays(site: Site) -> None:
    other = site.copy.with_name("0" * 32)
    other.mkdir(parents=True)
    assert await site.back_up() == 0
    assert other.exists()


@pytest.mark.slow
async def test_site_that_copies_its_bucket_itself_downloads_no_photo(site: Site) -> None:
    site.repository.environment["BACKUP_PHOTOS"] = "elsewhere"
    photo = await site.upload()
    site.bucket.fetched.clear()

    assert await site.back_up() == 0

    assert not keys_of(photo) & {*site.bucket.fetched, *site.newest}
    assert await site.warning() is None


@pytest.mark.parametrize(
    ("value", "message"),
    [
        ("yes", "not the absolute path"),
        (".", "not the absolute path"),
        ("{}/missing", "not the absolute path"),
        ("{}/photos/inside", "overlaps the volume photos"),
        ("{}/link", "overlaps the volume photos"),
        ("{}", "overlaps the volume photos"),
        ("{}/archive", "overlaps the archive"),
        ("{}/temporary", "overlaps the backup's temporary folder"),
    ],
)
async def test_unsuitable_folder_is_refused(site, tmp_path, monkeypatch, value, message) -> None:
    for name in ("photos/inside", "archive"):
        (tmp_path / name).mkdir(parents=True)
    (tmp_path / "link").symlink_to("photos")
    monkeypatch.setattr(copy_folder, "PHOTOS_VOLUME", tmp_path / "photos")
    archive = site.settings.archive.model_copy(update={"archive_url": f"file://{tmp_path}/archive"})
    site.settings = replace(site.settings, archive=archive)
    site.repository.environment["BACKUP_PHOTOS"] = value.format(tmp_path)

    with pytest.raises(SettingsError, match=message):
        await site.back_up()

    without_bucket = read_settings({"PHOTO_STORAGE_URL": (tmp_path / "photos").as_uri()})
    assert copy_folder.CopySetting.read(without_bucket, site.repository).folder is None


@pytest.mark.slow
async def test_empty_bucket_gets_only_what_the_database_needs(site: Site) -> None:
    kept, trashed, erased = [await site.upload() for _ in range(3)]
    site.bucket.put(RECORD, b"{}")
    await site.back_up()
    await site.delete(trashed, Trash(until=utc_now() + timedelta(days=7)))
    await site.delete(erased)
    await site.database["photos"].update_one({"_id": kept.id}, {"$set": {"owner": "bob"}})
    documents = await site.database["photos"].find().to_list(None)
    site.bucket.remove(*site.bucket.content)

    assert await restore_missing_files(site.settings, dry_run=True) == 0
    assert not site.bucket.content
    assert await restore_missing_files(site.settings) == 0

    assert set(site.repository.downloaded) == {RECORD, *keys_of(kept), *keys_of(trashed)}
    assert site.bucket.content[kept.original] == site.newest[kept.original]
    assert (await read_upload_record(kept.id, site.blobs)).owner == "bob"
    assert any(key.startswith("takedowns/") and erased.id in key for key in site.bucket.content)
    assert await site.database["photos"].find().to_list(None) == documents
    assert await site.back_up() == 0


async def test_photo_that_is_erased_while_it_returns_leaves_no_file(site, monkeypatch) -> None:
    photo = await site.upload()
    await site.back_up()
    site.bucket.remove(photo.original)
    put = type(site.blobs)._put

    async def erase_first(blobs, key: str, *arguments, **options) -> None:
        if key == photo.original:
            await site.delete(photo)
        await put(blobs, key, *arguments, **options)

    monkeypatch.setattr(type(site.blobs), "_put", erase_first)
    await restore_missing_files(site.settings)

    assert not keys_of(photo) & site.bucket.content.keys()


async def test_records_of_another_server_do_not_return(site: Site) -> None:
    await site.back_up()
    site.repository.add({RECORD: b"{}"}, f"storage={site.storage_id}", "generation=1-a")

    await restore_missing_files(site.settings)

    assert RECORD not in site.bucket.content


@pytest.mark.slow
async def test_restore_downloads_only_what_the_bucket_lacks(site, tmp_path, monkeypatch) -> None:
    photo, _ = await site.upload(), await site.upload()
    await site.back_up()
    site.bucket.remove(photo.original)
    monkeypatch.setattr(restore, "restore_dump", AsyncMock())
    (made,) = site.repository.content

    await restore._restore_lacking_files(site.repository, made, tmp_path, site.blobs)

    assert site.repository.downloaded == [photo.original]
    assert site.bucket.content == site.newest


@pytest.mark.parametrize(("own", "makes_snapshot"), [(FIRST, True), (Generation(1, "b"), False)])
async def test_superseded_server_makes_no_snapshot_that_is_latest(site, own, makes_snapshot):
    photo = await site.upload()
    await Generations(site.blobs, site.database).begin(own)
    await site.back_up()
    later = site.repository.add({}, f"storage={site.storage_id}", "generation=1-a")

    with pytest.raises(BackupError, match="backup --take-over"):
        await site.back_up()

    assert (photo.original in site.newest) is makes_snapshot
    assert restore.choose_snapshot(await site.repository.snapshots(), "latest") == later
    assert "backup --take-over" in await site.warning()
    site.heartbeat.assert_not_awaited()
    site.repository.forget.assert_not_awaited()

    assert await site.back_up(take_over=True) == 0
    assert (await Generations(site.blobs, site.database).current()).number == 2
    assert await site.warning() is None


@pytest.mark.slow
async def test_later_server_warns_of_the_earlier_one_until_it_takes_over(site: Site) -> None:
    await Generations(site.blobs, site.database).begin(Generation(1, "a"))
    site.repository.add({}, f"storage={site.storage_id}", "generation=1-a", days=-3)
    earlier = site.repository.add({}, f"storage={site.storage_id}", "generation=0-0", days=-1)

    assert await site.back_up() == 0
    assert str(earlier) in await site.warning()

    await site.back_up(take_over=True)
    assert await site.warning() is None
    await site.back_up()
    assert await site.warning() is None
