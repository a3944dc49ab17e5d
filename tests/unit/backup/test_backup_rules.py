"""The rules of ``backup`` and ``recover --from-backup`` that need no restic."""

import tempfile
from datetime import timedelta
from pathlib import Path
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.backup import repository, restore
from photo_pipeline.backup.bucket import fill_bucket
from photo_pipeline.backup.folder import working_folder
from photo_pipeline.backup.programs import ProgramResult
from photo_pipeline.backup.repository import BackupSnapshot, BackupSummary, Repository
from photo_pipeline.domain.photo import new_photo_id, utc_now
from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecord,
    RecoveryRecordDetails,
    RecoveryRecordKind,
)
from photo_pipeline.errors import BackupError
from photo_pipeline.runtime.settings import read_settings, with_settings_file
from photo_pipeline.runtime.settings.restic import (
    overrides_saved_password,
    restic_environment,
    unexpanded_variables,
)
from photo_pipeline.storage.blobs import original_key
from photo_pipeline.storage.local.files import FileBlobs
from photo_pipeline.storage.operations.recovery_records import write_recovery_records

SAVED = {"RESTIC_REPOSITORY": "/saved", "RESTIC_PASSWORD": "saved", "AWS_ACCESS_KEY_ID": "backups"}


@pytest.fixture
def environment(tmp_path: Path) -> dict[str, str]:
    """Return the environment of a process that has read its settings."""
    settings = "AWS_ACCESS_KEY_ID=photos\nAWS_SESSION_TOKEN=photos\nRESTIC_PASSWORD_FILE=other"
    (tmp_path / "settings.env").write_text(settings)
    (tmp_path / "backup.env").write_text("\n".join(map("=".join, SAVED.items())))
    return with_settings_file({"PHOTO_SETTINGS_FILE": str(tmp_path / "settings.env")})


def test_backup_file_overrides_only_the_settings_file(environment) -> None:
    own = {"AWS_ACCESS_KEY_ID": "own"}
    assert restic_environment(environment) == SAVED
    assert restic_environment(environment | own) == SAVED | own


@pytest.mark.parametrize(
    ("own", "overrides"),
    [
        ({}, False),
        ({"RESTIC_PASSWORD": "saved"}, False),
        ({"RESTIC_PASSWORD": "other"}, True),
        ({"RESTIC_PASSWORD_COMMAND": "pass other"}, True),
        ({"RESTIC_PASSWORD": "other", "RESTIC_REPOSITORY": "/other"}, False),
    ],
)
def test_other_password_for_the_saved_repository_is_noticed(environment, own, overrides) -> None:
    assert overrides_saved_password(environment | own) is overrides


def test_command_in_a_value_is_noticed(environment, tmp_path: Path) -> None:
    assert unexpanded_variables(environment | {"PS1": "$(pwd)"}) == []
    (tmp_path / "backup.env").write_text("RESTIC_PASSWORD=$(openssl rand -hex 32)")
    assert unexpanded_variables(environment) == ["RESTIC_PASSWORD"]


@pytest.mark.parametrize(
    ("location", "name"),
    [
        ("rest:https://ada:h@u,sh@example.net/b", "rest:https://example.net/b"),
        ("rclone::s3,secret_access_key=hush:b", "rclone::s3"),
        ("sftp:ada@example.net:/b", "sftp:ada@example.net:/b"),
        ("/mnt/a,b", "/mnt/a,b"),
    ],
)
def test_name_of_a_repository_has_no_password(location: str, name: str, tmp_path: Path) -> None:
    (tmp_path / "name").write_text(f"{location}\n")
    assert Repository("restic", {"RESTIC_REPOSITORY": location}).name == name
    assert Repository("restic", {"RESTIC_REPOSITORY_FILE": f"{tmp_path}/name"}).name == name


@pytest.mark.parametrize("status", [0, 1])
async def test_failed_removal_is_reported_without_a_stack_trace(monkeypatch, status: int) -> None:
    reason = "unable to remove <snapshot/1a2b3c4d5e> from the repository"
    trace = ["main.main", "restic/main.go:98", "runtime.goexit", "runtime/asm_amd64.s:1594"] * 2
    result = ProgramResult(status, [reason, *trace])
    monkeypatch.setattr(repository, "run_program", AsyncMock(return_value=result))

    with pytest.raises(BackupError, match=f"^restic forget failed: {reason}$"):
        await Repository("restic", {}).forget(3600, ["host"])


@pytest.mark.parametrize(
    ("vanished", "snapshot_id"),
    [
        ("originals/ab/replaced/old.jpg", "second"),
        ("originals/ab/deleted/old.jpg", "first"),
        ("renditions/ab/replaced/640.jpg", "first"),
    ],
)
async def test_missed_original_needs_another_pass(tmp_path, monkeypatch, vanished, snapshot_id):
    await FileBlobs(tmp_path).write("originals/ab/replaced/new/photo.jpg", b"photo")
    first = BackupSummary("first", 1, 1, 1, vanished=[tmp_path / vanished])
    second = BackupSummary("second", 1, 1, 1, vanished=[])
    monkeypatch.setattr(Repository, "_back_up", AsyncMock(side_effect=[first, second]))

    restic = Repository("restic", {})
    summary = await restic.back_up(tmp_path, excluded=(), database="photos", storage_id="own")

    assert summary.snapshot_id == snapshot_id


@pytest.mark.parametrize(("lock_timeout_s", "message"), [(0, "already locked"), (3600, "is full")])
async def test_snapshot_waits_for_a_lock_only_on_request(monkeypatch, lock_timeout_s, message):
    locked = "unable to create lock in backend: repository is already locked exclusively by PID 7"
    results = [ProgramResult(1, [locked]), ProgramResult(1, ["the disk is full"])]
    monkeypatch.setattr(repository, "run_program", AsyncMock(side_effect=results))
    monkeypatch.setattr(repository, "LOCK_RETRY_INTERVAL_S", 0)

    restic = Repository("restic", {}, lock_timeout_s=lock_timeout_s)
    with pytest.raises(BackupError, match=message):
        await restic.back_up(Path("/"), excluded=(), database="photos", storage_id="own")


def test_dump_for_a_bucket_goes_only_into_a_private_folder(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    folder = working_folder("s3://photos")
    assert working_folder("s3://photos") == folder != working_folder("s3://others")

    folder.chmod(0o755)

    with pytest.raises(BackupError, match="not a private folder"):
        working_folder("s3://photos")


@pytest.mark.parametrize("database_only", [False, True])
async def test_database_alone_needs_its_storage(tmp_path: Path, monkeypatch, database_only) -> None:
    tags = ("storage=own",) if database_only else ("storage=own", "photos=none")
    snapshot = BackupSnapshot(id="1", short_id="1", time=utc_now(), tags=tags)
    with_snapshot = AsyncMock(snapshots=AsyncMock(return_value=[snapshot]))
    monkeypatch.setattr(Repository, "from_environment", lambda: with_snapshot)
    monkeypatch.setattr(restore, "find_mongo_tool", AsyncMock())
    monkeypatch.setattr(restore, "open_database", pytest.fail)
    await FileBlobs(tmp_path).write("storage-ids/foreign.txt", b"id")
    settings = read_settings({"PHOTO_STORAGE_URL": tmp_path.as_uri()})

    with pytest.raises(BackupError, match=r"lacks storage-ids/own\.txt"):
        await restore.restore(
            settings, "latest", AsyncMock(), preset=None, yes=True, database_only=database_only
        )


@pytest.mark.parametrize(
    ("kinds", "is_copied"),
    [
        ("", True),
        ("deleted", True),  # the operator may skip the deletion
        ("erased", False),
        ("erased-by-owner", False),
        ("owner-erased", False),
        ("owner-erased spared", True),
        ("erased preserved", True),
    ],
)
async def test_bucket_gets_what_it_lacks_unless_erased(tmp_path: Path, kinds, is_copied) -> None:
    snapshot = FileBlobs(tmp_path / "snapshot")
    bucket = FileBlobs(tmp_path / "bucket")
    photo_id = new_photo_id()
    lacking = original_key(photo_id, "a.jpg")
    present = original_key(new_photo_id(), "b.jpg")
    await snapshot.write_all(dict.fromkeys((lacking, present, "database.archive"), b"old"))
    await bucket.write(present, b"newer")
    details = RecoveryRecordDetails(
        photo_ids=(photo_id,), preserve_until=utc_now() + timedelta(days=1)
    )
    for kind in map(RecoveryRecordKind, kinds.split()):
        subject = "ada" if kind is RecoveryRecordKind.OWNER_ERASED else photo_id
        record = RecoveryRecord(subject=subject, kind=kind, at=utc_now(), details=details)
        await write_recovery_records([record], bucket)

    await fill_bucket(tmp_path / "snapshot", bucket)

    assert bool(await bucket.size(lacking)) is is_copied
    assert await bucket.read(present) == b"newer"
    assert await bucket.size("database.archive") is None
