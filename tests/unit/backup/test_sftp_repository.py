"""What ssh prints decides nothing about a backup."""

import shlex
from pathlib import Path

import pytest

from photo_pipeline.backup.repository import SITE_HOST, Repository
from photo_pipeline.errors import BackupError

pytestmark = pytest.mark.slow  # they need restic and rclone

BANNER = """\
UNAUTHORIZED USE IS LOGGED
Use without permission is forbidden
Each wrong password is reported, and we are unable to remove it from the log
This server needs tls: 1.3, and says so if a bucket does not exist
Access denied? Try retrying after an hour
"""


def _repository(folder: Path, server: str) -> Repository:
    """Return a repository whose ``ssh`` prints the banner, and then runs the command *server*."""
    ssh = folder / "ssh"
    ssh.write_text(f"#!/bin/sh\nprintf %s {shlex.quote(BANNER)} >&2\n{server}\n")
    ssh.chmod(0o755)
    variables = {
        "RESTIC_REPOSITORY": f"sftp:server.invalid:{folder}/repository",
        "RESTIC_PASSWORD": "word",
        "HOME": str(folder),
        "PATH": f"{folder}:/usr/local/bin:/usr/bin:/bin",
    }
    return Repository.from_backup_env(variables)


async def test_banner_does_not_end_a_backup(tmp_path: Path) -> None:
    repository = _repository(tmp_path, "exec rclone serve sftp --stdio /")
    site = tmp_path / "site"
    site.mkdir()
    (site / "settings.env").write_text("settings")

    await repository.create()
    summary = await repository.back_up_site(site, excluded=())

    (snapshot,) = await repository.snapshots(SITE_HOST)
    assert snapshot.short_id == summary.snapshot_id


async def test_banner_is_not_blamed_for_a_failure(tmp_path: Path) -> None:
    repository = _repository(tmp_path, "exit 255")
    with pytest.raises(BackupError, match=r"^restic snapshots failed: "):
        await repository.snapshots()
