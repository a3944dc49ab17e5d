"""Look into a repository, and extract the site's files, with only ``backup.env``."""

import os
import stat
from pathlib import Path

import pytest

from photo_pipeline.backup.repository import Repository, check_repository
from photo_pipeline.backup.site_files import extract_site_files
from photo_pipeline.errors import BackupError
from support.snapshots import file_versions

pytestmark = pytest.mark.slow  # they need restic

MODES = {"settings.env": 0o640, "keys": 0o660, "logos": 0o2750, "logos/my logo.png": 0o444}


@pytest.fixture(scope="module")
async def backup_env(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """Return the variables of a repository with two snapshots of a site."""
    folder = tmp_path_factory.mktemp("backup")
    variables = {"RESTIC_REPOSITORY": f"{folder}/repository", "RESTIC_PASSWORD": "word"}
    repository = Repository.from_backup_env(variables | {"HOME": str(folder)})
    await repository.create()
    site = folder / "site"
    (site / "logos").mkdir(parents=True)
    (site / "settings.env").write_text("old")
    await repository.back_up_site(site, excluded=())
    for name, mode in MODES.items():
        if name != "logos":
            (site / name).write_text(name)
        (site / name).chmod(mode)
    (site / "logo.png").symlink_to("logos/my logo.png")
    await repository.back_up_site(site, excluded=())
    return variables


async def test_newest_files_get_their_modes_and_the_folders_group(
    backup_env: dict[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    target = tmp_path / "my site"
    target.mkdir()
    group_id = 10001 if os.geteuid() == 0 else max([os.getegid(), *os.getgroups()])
    os.chown(target, -1, group_id)
    target.chmod(0o2750)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("RESTIC_PASSWORD_FILE", "of another repository")
    stored = file_versions(Path(backup_env["RESTIC_REPOSITORY"]))

    await extract_site_files(backup_env, target)

    assert (target / "settings.env").read_text() == "settings.env"
    assert (target / "logo.png").read_text() == "logos/my logo.png"
    assert {name: stat.S_IMODE((target / name).stat().st_mode) for name in MODES} == MODES
    assert {path.lstat().st_gid for path in target.rglob("*")} == {group_id}
    assert stat.S_IMODE(target.stat().st_mode) == 0o2750
    assert file_versions(Path(backup_env["RESTIC_REPOSITORY"])) == stored
    assert list(tmp_path.iterdir()) == [target]  # no cache


async def test_wrong_password_is_named(backup_env: dict[str, str]) -> None:
    with pytest.raises(BackupError, match="RESTIC_PASSWORD is not the password"):
        await check_repository(backup_env | {"RESTIC_PASSWORD": "other"})


async def test_repository_without_the_site_is_named(tmp_path: Path) -> None:
    variables = {"RESTIC_REPOSITORY": f"{tmp_path}/repository", "RESTIC_PASSWORD": "word"}
    assert not await check_repository(variables)
    with pytest.raises(BackupError, match="correct RESTIC_REPOSITORY"):
        await extract_site_files(variables, tmp_path)
    assert not list(tmp_path.iterdir())

    await Repository.from_backup_env(variables).create()

    assert await check_repository(variables)
    with pytest.raises(BackupError, match="no snapshot of the site's files"):
        await extract_site_files(variables, tmp_path)
