"""A cluster's restore refuses what would lose or publish photos, before it changes anything."""

from datetime import timedelta
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import BackupError
from photo_pipeline.settings import read_settings
from photo_pipeline.tools.backup.repository import BackupSnapshot, Repository
from photo_pipeline.tools.site.cluster import restore_cluster


def snapshot(name: str, *tags: str, day: int = 0, path: str = "/photos") -> BackupSnapshot:
    time = utc_now() + timedelta(day)
    tags = ("storage=abc", *tags)
    return BackupSnapshot(id=name, short_id=name, time=time, tags=tags, paths=(Path(path),))


@pytest.mark.parametrize(
    ("snapshots", "cause"),
    [
        ([snapshot("1", "photos=none")], "had its photos in a bucket"),
        ([snapshot("1", path="/bucket-copy/abc")], "had its photos in a bucket"),
        ([snapshot("1", "generation=1-a"), snapshot("2", "generation=0-0", day=2)], "two servers"),
    ],
)
async def test_restore_is_refused(snapshots, cause, tmp_path, monkeypatch) -> None:
    repository = Mock(snapshots=AsyncMock(return_value=snapshots))  # quick tests lack restic
    monkeypatch.setattr(Repository, "from_environment", lambda: repository)
    settings = read_settings({"PHOTO_STORAGE_URL": tmp_path.as_uri()})
    with pytest.raises(BackupError, match=cause):
        await restore_cluster(settings, None, yes=True)
    assert not list(tmp_path.iterdir())
