"""``check`` notices a lost database, and ``recover`` names the uploads of a lost storage."""

from collections.abc import AsyncIterator
from datetime import timedelta
from pathlib import Path

import pytest

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.removal.takedowns import Takedown, TakedownKind
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.settings import Settings, read_settings
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.blobs import archived_folder, archived_original_key
from photo_pipeline.storage.identity.notes import key_of, note_for
from photo_pipeline.storage.identity.purpose import ARCHIVE, PHOTOS
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation.backups import record_backup
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.tools.check.finding import Severity
from photo_pipeline.tools.check.storages import check_storage
from photo_pipeline.tools.recovery.run import recover
from photo_pipeline.workflows.takedowns import record_takedowns
from support.pipeline import make_photo
from support.servers.shared_database import separate_database


@pytest.fixture
def settings(tmp_path: Path):
    with separate_database() as url:
        yield read_settings(
            {
                "PHOTO_MONGO_URL": url,
                "PHOTO_STORAGE_URL": (tmp_path / "photos").as_uri(),
                "PHOTO_ARCHIVE_URL": (tmp_path / "archive").as_uri(),
                "PHOTO_STORAGE_RESERVE_BYTES": "0",
            }
        )


@pytest.fixture
async def database(settings: Settings) -> AsyncIterator[Database]:
    async with open_database(settings.store.mongo_url) as database:
        yield database


async def upload(settings: Settings, database: Database) -> Photo:
    photo = make_photo()
    await open_blobs(settings.store.storage_url).write(photo.original, bytes(photo.bytes))
    await MongoPhotos(database).insert(photo)
    return photo


async def test_empty_database_beside_another_ones_storage_is_reported(settings, database) -> None:
    url = settings.store.storage_url
    await storage_identity(url, PHOTOS, database).refresh()
    assert (await check_storage(settings)).verdict is Severity.OK

    await open_blobs(url).write(key_of("lost"), note_for("shop", "old-server"))

    finding = await check_storage(settings)
    assert finding.verdict is Severity.WARNING
    assert "shop, recorded by old-server" in finding.text
    assert "recover --from-backup" in finding.remedy
    await upload(settings, database)
    assert (await check_storage(settings)).verdict is Severity.OK


@pytest.mark.parametrize("backup_has_photos", [True, False])
async def test_uploads_that_only_the_archive_has_are_named(
    settings, database, capsys, *, backup_has_photos: bool
) -> None:
    await storage_identity(settings.store.storage_url, PHOTOS, database).refresh()
    await storage_identity(settings.archive.archive_url, ARCHIVE, database).refresh()
    kept = []
    if backup_has_photos:
        kept.append(await upload(settings, database))
    else:
        await record_backup(database, utc_now() - timedelta(days=3), "repository")
    lost, deleted = make_photo(), make_photo()
    for photo in (*kept, lost, deleted):
        await open_blobs(settings.archive.archive_url).write(archived_original_key(photo), b"copy")
    deletion = Takedown(subject=deleted.id, kind=TakedownKind.DELETED, at=utc_now())
    await record_takedowns([deletion], open_blobs(settings.store.storage_url))

    assert await recover(settings, preset=None, from_backup=True) == 0

    named = [line for line in capsys.readouterr().out.splitlines() if "in the archive" in line]
    assert named == [f"{lost.id}: only in the archive, in {archived_folder(lost)}"]
    assert await database["photos"].count_documents({"_id": lost.id}) == 0
