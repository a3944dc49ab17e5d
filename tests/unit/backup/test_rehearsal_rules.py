"""What a rehearsal refuses, and how it explains a failure."""

from pathlib import Path

import pytest

from photo_pipeline.backup import rehearsal
from photo_pipeline.backup.repository import Repository
from photo_pipeline.errors import BackupError, SettingsError
from photo_pipeline.runtime.settings import read_settings


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("PHOTO_STORAGE_URL", "{folder}/live"),
        ("PHOTO_STORAGE_URL", "s3://photos"),
        ("PHOTO_ARCHIVE_URL", "{folder}/live"),
    ],
)
async def test_storages_of_a_site_are_refused(tmp_path: Path, monkeypatch, name, value) -> None:
    (tmp_path / "empty").mkdir()
    (tmp_path / "live/originals").mkdir(parents=True)
    (tmp_path / "live/originals/photo.jpg").touch()
    monkeypatch.setattr(rehearsal, "open_database", pytest.fail)
    variables = {"PHOTO_STORAGE_URL": f"{tmp_path}/empty", name: value.format(folder=tmp_path)}

    with pytest.raises(SettingsError, match=f"a rehearsal .* {name}"):
        await rehearsal.rehearse(read_settings(variables))


@pytest.mark.slow  # it needs restic
async def test_failure_after_pruning_is_not_reported_as_damage(tmp_path: Path) -> None:
    variables = {"RESTIC_REPOSITORY": f"{tmp_path}/repository", "RESTIC_PASSWORD": "word"}
    repository = Repository.from_backup_env(variables)
    await repository.create()
    (tmp_path / "site").mkdir()
    (tmp_path / "site/file").write_text("text")
    await repository.back_up(tmp_path / "site", excluded=(), database="photos", storage_id="id")
    (snapshot,) = await repository.snapshots()

    async def restore(*, is_pruned: bool) -> None:
        async with rehearsal.noticing_pruning(repository):
            if is_pruned:
                await repository._run("forget", "--prune", snapshot.id)
            await repository.restore(snapshot, tmp_path / "restored", ())

    with pytest.raises(BackupError, match="Repeat the rehearsal when that backup has ended"):
        await restore(is_pruned=True)
    with pytest.raises(BackupError) as raised:
        await restore(is_pruned=False)
    assert "Repeat" not in raised.value.message
