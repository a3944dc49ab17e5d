"""A site notices that it has lost its database or its photo storage."""

from datetime import timedelta
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from photo_pipeline.backup.repository import BackupSnapshot, Repository
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import BackupError, MissingRepositoryError
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.runtime.settings import StoreSettings
from photo_pipeline.site.lost_data import (
    is_database_unused,
    is_storage_lost,
    refuse_if_backed_up,
    refuse_two_servers,
)
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.state import MongoStorageRecords
from support.servers.shared_database import separate_database


def use_repository(monkeypatch: pytest.MonkeyPatch, result: object) -> None:
    """Replace restic, which quick tests cannot expect."""
    repository = Mock(snapshots=AsyncMock(side_effect=[result]))
    monkeypatch.setattr(Repository, "from_backup_env", lambda _: repository)


async def test_database_is_unused_until_a_role_claims_the_storage(tmp_path: Path) -> None:
    with separate_database() as url:
        store = StoreSettings(mongo_url=url)
        async with open_database(url) as database:
            identity = storage_identity(tmp_path.as_uri(), PHOTOS, database)
            await identity.find_mismatch(may_claim=False)  # as check and backup do
            assert await is_database_unused(store)
            await identity.refresh()
        assert not await is_database_unused(store)


async def claim(storage: Path) -> str:
    """Let a new database use *storage*, and return the id that its snapshots would have."""
    with separate_database() as url:
        async with open_database(url) as database:
            await storage_identity(storage.as_uri(), PHOTOS, database).refresh()
            return (await MongoStorageRecords(database).find()).id


async def test_storage_is_lost_also_after_an_empty_site_has_used_it(tmp_path: Path) -> None:
    own, new = tmp_path / "own", tmp_path / "new"
    tags = (f"storage={await claim(own)}",)
    snapshots = [BackupSnapshot(id="1", short_id="1", time=utc_now(), tags=tags)]

    assert not await is_storage_lost(own.as_uri(), snapshots)
    assert await is_storage_lost(new.as_uri(), snapshots)
    await claim(new)
    assert await is_storage_lost(new.as_uri(), snapshots)


def test_restore_names_the_snapshots_of_two_living_servers() -> None:
    snapshots = [
        BackupSnapshot(id=name, short_id=name, time=utc_now() + timedelta(day), tags=(tag,))
        for name, day, tag in (("trial", 0, "generation=1-a"), ("live", 2, "generation=0-0"))
    ]
    refuse_two_servers(snapshots[:1])
    with pytest.raises(BackupError, match=r"(?s)snapshot live .*snapshot trial .*--snapshot"):
        refuse_two_servers(snapshots)


async def test_snapshot_leads_to_the_restore(monkeypatch: pytest.MonkeyPatch) -> None:
    use_repository(monkeypatch, [BackupSnapshot(id="1", short_id="1", time=utc_now())])
    with pytest.raises(BackupError, match="recover --from-backup latest"):
        await refuse_if_backed_up({})


@pytest.mark.parametrize(
    ("result", "warns"),
    [([], False), (MissingRepositoryError("none"), False), (BackupError("unreachable"), True)],
)
async def test_site_starts_unless_a_snapshot_was_seen(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], result: object, warns: bool
) -> None:
    use_repository(monkeypatch, result)
    await refuse_if_backed_up({})
    assert ("starts empty" in capsys.readouterr().err) is warns


async def test_site_without_a_repository_starts_silently(
    capsys: pytest.CaptureFixture[str],
) -> None:
    await refuse_if_backed_up({"RESTIC_REPOSITORY": "", "RESTIC_PASSWORD": "secret"})
    assert not capsys.readouterr().err
