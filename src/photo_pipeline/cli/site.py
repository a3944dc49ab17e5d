"""The commands that set up a site, back it up and restore it."""

import os
from functools import partial
from pathlib import Path
from typing import Annotated

from cyclopts import Parameter

from photo_pipeline.cli.arguments import Flag, Json
from photo_pipeline.cli.environment import run_async, run_interruptible, set_up


def init(
    folder: Path,
    *,
    url: str,
    origin: Annotated[list[str] | None, Parameter(negative=())] = None,
    backup: str | None = None,
    json: Json = False,
) -> int:
    """Write the settings, presets and API keys of a new site.

    The site has API keys and no watermark. The command needs no server, and prints the keys only
    once. See docs/start/going-live.md.

    Parameters
    ----------
    folder
        A new or empty folder for the files.
    url
        URL at which clients will reach the API, such as https://photos.example.org
    origin
        Origin of web pages that may call the API, such as https://example.org. May be repeated.
    backup
        Repository of restic for the backups, such as s3:s3.example.net/photo-backups

    Notes
    -----
    | File | Has |
    |---|---|
    | `settings.env` | the settings; name this file in `PHOTO_SETTINGS_FILE` |
    | `presets.toml` | your presets, beginning with `default` and a watermark to uncomment |
    | `keys` | the hashes of the keys `website`, `visitor`, `moderator` and `admin` |
    | `Caddyfile` | a proxy with TLS |
    | `backup.env` | the repository and the password of the backups |
    | `console.key` | the key of `deploy/run-job`; only for `site` in a Kubernetes overlay |

    The folder's group can read all files except the last two. `--json` prints
    `{"keys": {"website": …, "visitor": …, "moderator": …, "admin": …}}`.
    """
    from photo_pipeline.site.init import init_site

    return init_site(folder, url=url, origins=origin or (), repository=backup, as_json=json)


def backup(*, keep: str = "14d", daily: str | None = None, take_over: Flag = False) -> int:
    """Back up the database, the photos and the site's files with restic, while the roles run.

    RESTIC_REPOSITORY, RESTIC_PASSWORD and restic's other variables come from the environment, or
    else from backup.env beside the file that PHOTO_SETTINGS_FILE names. The first backup creates
    the repository. The exit status is 0 only if the snapshot is complete, the repository has
    passed its check, no original is lost, and the old snapshots are removed.

    Parameters
    ----------
    keep
        Remove the snapshots that are this much older than the new one; at least 1h. A snapshot
        with the last copy of a lost original stays.
    daily
        Keep running until SIGINT or SIGTERM, and back up every day at this time in UTC, such as
        03:17. There is no backup at the start, and a failed backup does not end the command.
    take_over
        Back up although another server has restored this site and has made a backup, as after a
        rehearsal there. From then on, that server's backups fail instead. This also ends the
        warning of an earlier server that has kept running.

    Notes
    -----
    After each backup with exit status 0, the command sends a GET request to `BACKUP_HEARTBEAT_URL`,
    if the environment or the settings file sets it. Let a monitor alert you when these requests
    stop. A failed request causes a warning, but does not change the exit status.

    If an original is missing, damaged or unreadable, the command saves the rest, names the photo,
    and exits with status 1. To repair it, run `recover --missing-files`.

    Photos in S3 are copied to a local folder first; `BACKUP_PHOTOS` names another one, or is
    `elsewhere`. The backup never has the archive. To restore it, run `recover --from-backup`. See
    docs/operations/backup.md.
    """
    from photo_pipeline.backup.daily import back_up_daily, parse_time_of_day
    from photo_pipeline.backup.heartbeat import read_heartbeat_url
    from photo_pipeline.backup.repository import Repository
    from photo_pipeline.backup.run import back_up, parse_keep
    from photo_pipeline.errors import SettingsError, reading_setting

    if take_over and daily is not None:
        raise SettingsError("--take-over is for a single backup; leave out --daily")
    keep_s = parse_keep(keep)
    environment = dict(os.environ)  # set_up adds today's values from the settings file
    settings = set_up(quiet=True)
    heartbeat_url = read_heartbeat_url(os.environ)
    if daily is None:
        once = back_up(settings, keep_s=keep_s, heartbeat_url=heartbeat_url, take_over=take_over)
        return run_interruptible(once)
    with reading_setting("--daily"):
        at = parse_time_of_day(daily)
    Repository.from_environment()  # report a missing variable now, and not at night
    run_async(back_up_daily(at, [f"--keep={keep}"], environment))
    return 0


def recover(
    *,
    from_backup: str | None = None,
    database_only: Flag = False,
    missing_files: Flag = False,
    take_over: Flag = False,
    preset: str | None = None,
    yes: bool = False,
    dry_run: bool = False,
    skip_job: Annotated[list[int] | None, Parameter(negative=())] = None,
    skip_deletions: str | None = None,
) -> int:
    """Restore a backup, or repair photos after you have restored one with other tools.

    Run it before you start the roles. It repeats the rejections, edits, replacements, restrictions,
    deletions and erasures since the backup, and removes the files of deleted photos that are not in
    the trash. Missing originals are copied from the archive, if PHOTO_ARCHIVE_URL is set, and
    missing renditions are made again. Photos that were uploaded after the backup of the database
    get a new status document: they keep their ids, URLs, owners and presets, but lose the metadata
    sent with them. A photo that might otherwise be more public than it was becomes private.
    All shares are closed.

    Parameters
    ----------
    from_backup
        First restore this snapshot of the command "backup": an id, or latest.
    database_only
        With --from-backup, restore no photo's file, because the photo storage is intact.
    missing_files
        Only copy missing files and damaged originals back from the snapshots. The database is not
        replaced, and the roles may keep running.
    take_over
        Bring the site back to this server, after another one has restored its backup. Without
        --yes, only name what would be lost.
    preset
        Preset for the recreated status documents, instead of the one that each photo had.
    yes
        With --from-backup, replace a database that has photos. With --take-over, accept the losses.
        Otherwise, create status documents and apply recovery records even if the photos also belong
        to another database.
    dry_run
        Show what would happen, including the jobs and periods of deletions, and change nothing.
        With --from-backup, only list the snapshots. With --take-over, only name the losses. With
        --missing-files, only list the lost originals.
    skip_job
        Leave out the deletions of the job with this id for good. Photos that somebody else has
        deleted too stay deleted. Repeat the option for several jobs.
    skip_deletions
        Leave out the deletions of the period FROM..TO for good, such as
        2026-12-24T14:00Z..2026-12-24T14:30Z. Days and times without a zone are in UTC. Erasures and
        rejections are still repeated.

    Notes
    -----
    `recover` lists the originals that it cannot find. Copy each to the path that it prints, or
    delete the photo and upload it again. See docs/operations/restore.md.

    With `--from-backup`, it refuses a database or a storage that running roles use. To find that
    out, it may wait for 90 seconds. The restored database supersedes the one that it came from.
    """
    from photo_pipeline.backup.missing_files import restore_missing_files
    from photo_pipeline.backup.recovery.run import recover as recover_photos
    from photo_pipeline.backup.recovery.skipping import parse_period
    from photo_pipeline.backup.restore import list_snapshots, restore
    from photo_pipeline.backup.take_over import take_over as take_over_site
    from photo_pipeline.errors import SettingsError

    if database_only and from_backup is None:
        raise SettingsError("--database-only needs --from-backup")
    if take_over and from_backup is not None:
        raise SettingsError("a restore always takes over the site; leave out --take-over")
    if missing_files:
        if from_backup or take_over or preset or skip_job or skip_deletions:
            raise SettingsError("--missing-files keeps the database; leave out the other options")
        return run_interruptible(restore_missing_files(set_up(quiet=True), dry_run=dry_run))
    period = None if skip_deletions is None else parse_period(skip_deletions)
    settings = set_up(quiet=True)
    recovery = partial(
        recover_photos, settings, preset=preset, skip_deletions=period, skip_jobs=skip_job or ()
    )
    after_restore = partial(recovery, from_backup=True)
    if take_over:
        taking_over = take_over_site(
            settings, after_restore, preset=preset, yes=yes, dry_run=dry_run
        )
        return run_interruptible(taking_over)
    if from_backup is None:
        return run_async(recovery(yes=yes, dry_run=dry_run))
    if dry_run:
        return run_async(list_snapshots())
    restoring = restore(
        settings, from_backup, after_restore, preset=preset, yes=yes, database_only=database_only
    )
    return run_interruptible(restoring)
