"""The steps that ``./photo-pipeline`` and ``deploy/restore-site`` run in the image.

They are no interface for other programs. Nothing is imported before it is needed, because one
command runs several steps.
"""

import io
import json
import sys
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Annotated, Final, Literal

from cyclopts import App, Parameter

from photo_pipeline.cli import report_errors, stop_at_sigterm
from photo_pipeline.cli.arguments import Flag, app, format_error
from photo_pipeline.runtime.site_folder import PHOTOS_VOLUME

if TYPE_CHECKING:
    from photo_pipeline.site.env_file import EnvFile

WITH_PROBLEMS: Final = 3  # the scripts have these exit statuses too
ALREADY_DONE: Final = 4
UNUSED_DATABASE: Final = 5
PATIENCE: Final = "20s"  # the servers of a busy site may miss the time limit of one check

steps = App(name="./photo-pipeline", error_formatter=format_error, version_flags=())
Passed = Annotated[str, Parameter(allow_leading_hyphen=True)]


@steps.command
def ready() -> None:
    """Do nothing. An image that lacks this step must be built."""


@steps.command
def install(
    *,
    local: Annotated[bool, Parameter(negative=())] = False,
    url: str | None = None,
    backup: str | None = None,
    origin: Annotated[list[str] | None, Parameter(negative=())] = None,
    storage: str | None = None,
) -> None:
    """Write the files of a new site."""
    from photo_pipeline.errors import SettingsError
    from photo_pipeline.site import installation

    if local:
        if url or backup or storage:
            raise SettingsError("--local takes only --origin; for a public site, leave out --local")
        installation.install_local(origin or ())
    elif url and backup:
        installation.install(url, origin or (), backup, storage)
    else:
        raise SettingsError("a public site needs --url and --backup; to try a site, use --local")


@steps.command
def is_local() -> int:
    """Succeed if the site is only for this machine, and has no repository for backups."""
    from photo_pipeline.site import local

    return 0 if local.is_local_site() else 1


@steps.command
def fetch_site() -> None:
    """Write the files of a lost site; standard input has its backup.env."""
    from photo_pipeline.site import installation

    installation.fetch_site(_read_backup_settings())


@steps.command
def prepare() -> None:
    """Write .env.new from the settings; standard input has the names that the shell exports."""
    from photo_pipeline.site import preparation

    preparation.prepare()
    check_shell()


@steps.command
def check_shell() -> None:
    """Warn of each setting among the exported names on standard input."""
    from photo_pipeline.site.shell import shell_warnings

    for warning in shell_warnings(sys.stdin.read().split()):
        print(warning)  # noqa: T201  # the result


@steps.command
def check_ports(own_ports: str) -> None:
    """Refuse a port that another program uses; standard input has Compose's configuration."""
    from photo_pipeline.site.ports import refuse_taken_ports

    refuse_taken_ports(sys.stdin.read(), own_ports)


@steps.command
def preflight(role: str) -> int:
    """Run check. A mistake in a file is reported once, and not by each check that reads it."""
    from photo_pipeline.cli.commands import check
    from photo_pipeline.cli.environment import check_start, run_async, set_up
    from photo_pipeline.site.lost_data import is_database_unused

    settings = set_up(quiet=True)
    has_api = role in ("api", "all")
    check_start(["api"] if has_api else [], settings)
    with redirect_stderr(io.StringIO()):  # it would announce each failure before the report does
        status = check(role=role, brief=True, wait=PATIENCE)
    if status == 0 and has_api and run_async(is_database_unused(settings.store)):
        return UNUSED_DATABASE
    return status


@steps.command
def refuse_lost_data() -> None:
    """Refuse an unused database if the repository has snapshots."""
    import asyncio
    import os

    from photo_pipeline.site.lost_data import refuse_if_backed_up

    asyncio.run(refuse_if_backed_up(os.environ))


@steps.command
def restore(
    *,
    snapshot: Annotated[str | None, Parameter(alias="--from-backup")] = None,
    yes: bool = False,
    database_only: Flag = False,
    preset: str | None = None,
    skip_job: Annotated[list[int] | None, Parameter(negative=())] = None,
    skip_deletions: str | None = None,
    kubernetes: tuple[str, str] | None = None,
) -> int:
    """Restore the database and the photos, and print the next steps.

    *kubernetes* is a cluster's namespace and overlay. The other options are those of recover.
    """
    import os

    from photo_pipeline.backup.recovery.skipping import parse_period
    from photo_pipeline.cli.environment import run_interruptible, set_up
    from photo_pipeline.site.compose_files import OPTIONS
    from photo_pipeline.site.next_steps import Platform
    from photo_pipeline.site.restore import restore_site

    if kubernetes:
        platform = Platform.kubernetes(*kubernetes)
    else:
        platform = Platform.docker(os.environ.get(OPTIONS, ""))
    period = None if skip_deletions is None else parse_period(skip_deletions)
    restoring = restore_site(
        set_up(quiet=True),
        platform,
        snapshot,
        yes=yes,
        database_only=database_only,
        preset=preset,
        skip_deletions=period,
        skip_jobs=skip_job or (),
    )
    status = run_interruptible(restoring)
    return WITH_PROBLEMS if status == 1 else status


@steps.command(help_flags=())
def recover(*arguments: Passed) -> int:
    """Run that command, with an exit status that tells listed problems from a refusal."""
    status = _run_command("recover", *arguments)
    return WITH_PROBLEMS if status == 1 else status


@steps.command(help_flags=())
def key(file: Path, /, *arguments: Passed) -> int:
    """Run that command, and append its line to *file*."""
    from photo_pipeline.site.clone import note
    from photo_pipeline.site.keys import append_key

    if {"--help", "-h"}.intersection(arguments):
        return _run_command("key", *arguments)
    with redirect_stdout(io.StringIO()) as output:
        status = _run_command("key", *arguments)
    if status != 0:
        return status
    line = output.getvalue().strip()
    if "--json" in arguments:
        print(line)  # noqa: T201  # the result
        line = json.loads(line)["line"]
    append_key(file, line)
    note(f"added its line to {file}; the API accepts the key within seconds")
    return 0


@steps.command
def rehearse() -> int:
    """Restore and check the newest backup; standard input has its backup.env."""
    from photo_pipeline.backup import rehearsal
    from photo_pipeline.cli.environment import run_interruptible
    from photo_pipeline.cli.process_setup import prepare_process
    from photo_pipeline.site.rehearsal import rehearsal_settings

    with TemporaryDirectory() as folder:
        settings = rehearsal_settings(_read_backup_settings(), Path(folder))
        prepare_process(settings, quiet=True, plain=True)
        return run_interruptible(rehearsal.rehearse(settings))


@steps.command
def plan_move(bucket: str, endpoint: str, region: str = "us-east-1") -> int:
    """Get the bucket's key, and note its URL."""
    from photo_pipeline.site import growing

    must_copy = growing.plan_move(bucket, endpoint, region)
    return 0 if must_copy else ALREADY_DONE


@steps.command
def move(
    part: Literal["copy", "finish", "retire", "clear"], url: str, *, volume: Path = PHOTOS_VOLUME
) -> None:
    """Run one part of the move to the bucket at *url*."""
    import asyncio

    from photo_pipeline.runtime.log import set_up_logging
    from photo_pipeline.runtime.settings import ProcessSettings
    from photo_pipeline.site.move_photos.steps import STEPS, Move

    set_up_logging(ProcessSettings(log_level="warning"))
    asyncio.run(STEPS[part](Move.from_environment(volume, url)))


@steps.command
def use_bucket(url: str) -> None:
    """Write PHOTO_STORAGE_URL."""
    from photo_pipeline.site import growing

    growing.use_bucket(url)


@steps.command
def check_first_machine() -> None:
    """Refuse unless further machines could work for this site."""
    from photo_pipeline.site import growing

    growing.require_first_machine()


@steps.command
def pack() -> None:
    """Print the files that a further machine needs."""
    from photo_pipeline.site import growing

    growing.pack(sys.stdout.buffer)


@steps.command
def unpack() -> None:
    """Store the files that pack has printed."""
    from photo_pipeline.site import growing

    growing.unpack(sys.stdin.buffer)


@steps.command
def print_site() -> None:
    """Print the files of a lost site as a tar archive; standard input has its backup.env."""
    from photo_pipeline.site.restore import pack_site

    pack_site(_read_backup_settings(), sys.stdout.buffer)


def _read_backup_settings() -> EnvFile:
    from photo_pipeline.errors import reading_setting
    from photo_pipeline.runtime.settings.restic import BACKUP_FILE
    from photo_pipeline.runtime.text.user_input import decode_text
    from photo_pipeline.site.env_file import EnvFile

    with reading_setting(BACKUP_FILE):
        text = decode_text(sys.stdin.buffer.read())
    return EnvFile.parse(text, BACKUP_FILE)


def _run_command(*arguments: str) -> int:
    from photo_pipeline.cli import commands  # noqa: F401  # the import registers the commands

    return app(arguments, result_action="return_value") or 0


def main() -> int:
    stop_at_sigterm()
    return report_errors(lambda: steps(sys.argv[1:], result_action="return_value") or 0)


if __name__ == "__main__":
    sys.exit(main())
