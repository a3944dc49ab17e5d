"""List and fill a bucket with rclone."""

import os
import re
import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from photo_pipeline.backup.programs import OnLine, ProgramResult, run_program, show
from photo_pipeline.errors import MoveError
from photo_pipeline.storage.s3.connection import S3Folder

_SYNC_OPTIONS: Final = (
    # Compare by listings, with one request for 1,000 files; they take 1 kB of memory for each file.
    # By default, rclone sends a request for each folder, and one for each file's date.
    *("--fast-list", "--use-server-modtime"),
    # Skip a file that was copied long after its last change, and compare the MD5 of all others.
    *("--update", "--modify-window=1h", "--checksum"),
    *("--transfers=16", "--checkers=64"),
    *("--stats=30s", "--stats-one-line", "--stats-log-level=NOTICE"),
)
_ERROR: Final = re.compile(r"^ERROR ?: (?!Attempt \d|.*not deleting (files|directories))")
"""Matches the errors of single files and folders, but not the lines that sum them up."""
_VANISHED: Final = re.compile(r'no such file or directory|directory not found|hash differ "" vs')
"""A file has no hash if it vanishes while rclone reads it."""
_STATISTICS: Final = re.compile(r"NOTICE: +([1-9].* ETA .*)")  # once something is copied


async def list_top(bucket: S3Folder) -> list[str]:
    """Return the names at the top of *bucket*; those of folders end with a slash."""
    names: list[str] = []
    result = await _run(bucket, ["lsf", _remote(bucket)], on_output=names.append)
    if result.status:
        raise MoveError(
            f"rclone cannot list the bucket; check its name, endpoint, region and key:\n"
            f"{result.reason}"
        )
    return names


async def synchronize(
    folder: Path, bucket: S3Folder, filters: Sequence[str], *, is_in_use: bool
) -> None:
    """Make *bucket* equal to *folder*, by **deleting** what the folder lacks.

    *filters* are rules of rclone. If the folder *is_in_use*, files may vanish during the copy.
    """
    rules = [f"--filter={rule}" for rule in filters]
    arguments = ["sync", str(folder), _remote(bucket), *rules, *_SYNC_OPTIONS]
    result = await _run(bucket, arguments, on_error=_show_progress)
    if not result.status:
        return
    errors = [line for line in result.errors if _ERROR.match(line)]
    only_vanished = errors and all(map(_VANISHED.search, errors))
    if is_in_use and only_vanished and result.status > 0:
        return
    raise MoveError(
        f"the copy is incomplete, and the site keeps its volume; repeat the command to resume:\n"
        f"{result.reason}"
    )


def _show_progress(line: str) -> None:
    if statistics := _STATISTICS.match(line):
        show(statistics[1])


def _remote(bucket: S3Folder) -> str:
    return f":s3:{bucket.bucket}/{bucket.folder}"


async def _run(
    bucket: S3Folder,
    arguments: Sequence[str],
    *,
    on_output: OnLine = lambda _: None,
    on_error: OnLine = lambda _: None,
) -> ProgramResult:
    program = shutil.which("rclone")
    if program is None:
        raise MoveError("rclone is missing; build the image again, or install Debian's rclone")
    command = [program, *arguments, "--log-format="]
    environment = _environment(bucket)
    return await run_program(
        command, environment=environment, on_output=on_output, on_error=on_error
    )


def _environment(bucket: S3Folder) -> dict[str, str]:
    """Return the variables that configure rclone; a command line would show the secret."""
    inherited = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(("AWS_", "RCLONE_"))  # these may be meant for the backup
    }
    if bucket.path_style:
        endpoint = bucket.bucket_url.removesuffix(f"/{bucket.bucket}")
    else:
        endpoint = bucket.bucket_url.replace(f"://{bucket.bucket}.", "://", 1)
    credentials = bucket.credentials.get_blocking()
    return inherited | {
        "RCLONE_CONFIG": os.devnull,
        "RCLONE_S3_PROVIDER": "Other",
        "RCLONE_S3_ENDPOINT": endpoint,
        "RCLONE_S3_REGION": bucket.region,
        "RCLONE_S3_FORCE_PATH_STYLE": str(bucket.path_style).lower(),
        "RCLONE_S3_ACCESS_KEY_ID": credentials.key_id,
        "RCLONE_S3_SECRET_ACCESS_KEY": credentials.secret,
        "RCLONE_S3_NO_CHECK_BUCKET": "true",
        # rclone 1.60 would ask for each new object by its version id, which Cloudflare R2 returns
        # but refuses. The server still verifies the MD5 of each file.
        "RCLONE_S3_NO_HEAD": "true",
    }
