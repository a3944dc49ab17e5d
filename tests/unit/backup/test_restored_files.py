"""A restore damages no file that the storage still has, whatever room its disk has."""

import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest

from photo_pipeline.backup import restore
from photo_pipeline.backup.repository import BackupSnapshot, Repository
from photo_pipeline.errors import BackupError

pytestmark = pytest.mark.slow  # it needs restic

FILES = {
    "database.archive": "dump",
    "originals/0a/photo/file.jpg": "first",
    "originals/f3/photo/file.jpg": "second",
    "takedowns/count/id.1": "count",
    "storage-ids/id.txt": "id",
}
SIZE = sum(map(len, FILES.values()))
LATER = {"originals/0a/later/file.jpg": "later"}


def write(folder: Path, files: dict[str, str]) -> Path:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder


def content(folder: Path) -> dict[str, str]:
    files = (path for path in folder.rglob("*") if path.is_file())
    return {str(path.relative_to(folder)): path.read_text() for path in files}


@pytest.fixture(scope="module")
async def backup(tmp_path_factory: pytest.TempPathFactory) -> tuple[Repository, BackupSnapshot]:
    folder = tmp_path_factory.mktemp("backup")
    variables = {"RESTIC_REPOSITORY": f"{folder}/repository", "RESTIC_PASSWORD": "word"}
    repository = Repository(shutil.which("restic"), variables | {"HOME": str(folder)})
    await repository.create()
    photos = write(folder / "photos", FILES | {"tmp/part": "temporary"})
    await repository.back_up(photos, excluded=["tmp"], database="photos", storage_id="id")
    (snapshot,) = await repository.snapshots()
    return repository, snapshot


def with_free_bytes(monkeypatch: pytest.MonkeyPatch, free: int) -> None:
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=free, used=0))


async def test_disk_without_room_for_a_copy_is_filled_in_parts(
    backup, tmp_path: Path, monkeypatch, capsys
) -> None:
    write(tmp_path, LATER | {"originals/0a/photo/file.jpg": "damaged"})
    with_free_bytes(monkeypatch, SIZE // 2)

    await restore._restore_files(*backup, tmp_path)

    assert content(tmp_path) == FILES | LATER
    assert "part 17 of 17" in capsys.readouterr().err


async def test_full_disk_is_named(backup, tmp_path: Path, monkeypatch) -> None:
    with_free_bytes(monkeypatch, SIZE - 1)

    with pytest.raises(BackupError, match="no space left: the restore needs"):
        await restore._restore_files(*backup, tmp_path)

    assert content(tmp_path) == {}


async def test_damaged_repository_leaves_the_files_alone(backup, tmp_path: Path) -> None:
    repository, snapshot = backup
    copy = shutil.copytree(repository.location, tmp_path / "repository")
    smallest_pack = min(copy.glob("data/*/*"), key=lambda pack: pack.stat().st_size)
    smallest_pack.chmod(0o600)
    smallest_pack.write_bytes(bytes(smallest_pack.stat().st_size))
    variables = {**repository.environment, "RESTIC_REPOSITORY": str(copy)}
    storage = write(tmp_path / "photos", FILES)

    with pytest.raises(BackupError, match="restic restore failed"):
        await restore._restore_files(Repository(repository.program, variables), snapshot, storage)

    assert content(storage) == FILES
