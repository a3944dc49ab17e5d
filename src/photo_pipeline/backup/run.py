"""Back up the database and then the photos, while the roles run: ``photo-pipeline backup``."""

import os
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final, Never, TextIO

from yarl import URL

from photo_pipeline.backup.copy_folder import CopySetting, note_copies, remove_copy
from photo_pipeline.backup.database_dump import find_mongo_tool
from photo_pipeline.backup.findings import rival_warning
from photo_pipeline.backup.folder import only_command, working_folder
from photo_pipeline.backup.heartbeat import send_heartbeat
from photo_pipeline.backup.losses import find_losses
from photo_pipeline.backup.programs import format_size, show
from photo_pipeline.backup.repository import (
    HOST,
    LATEST,
    SITE_HOST,
    BackupSnapshot,
    Repository,
    rival_snapshot,
    superseding_snapshot,
)
from photo_pipeline.backup.site_files import SiteBackup, back_up_site
from photo_pipeline.backup.snapshot import NewSnapshot, SnapshotSource, verified_storage_id
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import (
    BackupError,
    MissingRepositoryError,
    SettingsError,
    reading_setting,
)
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.runtime.settings.restic import (
    BACKUP_FILE,
    overrides_saved_password,
    unexpanded_variables,
)
from photo_pipeline.runtime.text.plurals import counted
from photo_pipeline.runtime.text.user_input import parse_seconds
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.identity.generation import Generation, Generations
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation.backups import (
    WITHOUT_PHOTOS,
    latest_backup,
    record_backup,
    record_problem,
)

OTHER_SERVER_TIMEOUT_S: Final = 3600.0
MIN_KEEP_S: Final = 3600  # restic counts in hours
TROUBLESHOOTING: Final = "https://restic.readthedocs.io/en/stable/077_troubleshooting.html"


def parse_keep(text: str) -> float:
    """Return the seconds of the option ``--keep``; raise SettingsError if it is invalid."""
    with reading_setting("--keep"):
        keep_s = parse_seconds(text)
    if keep_s < MIN_KEEP_S:  # "30" and "6m" may mean days and months, but would remove the history
        raise SettingsError("--keep must be at least 1h; write days with their unit, such as 14d")
    return keep_s


async def back_up(
    settings: Settings,
    *,
    keep_s: float | None,
    heartbeat_url: URL | None = None,
    take_over: bool = False,
) -> int:
    """Make and check a snapshot; return the exit status.

    Then remove the snapshots that are more than *keep_s* older than the new one, except those with
    the last copy of an original.
    With *take_over*, supersede another server that makes backups of this site.
    """
    url = settings.store.storage_url
    folder = working_folder(url)
    repository = Repository.from_environment()
    if repository.folder and repository.folder.is_relative_to(folder):
        raise SettingsError("RESTIC_REPOSITORY is in the photo storage; choose another place")
    copy_setting = CopySetting.read(settings, repository)
    mongodump = await find_mongo_tool("mongodump")
    async with open_database(settings.store.mongo_url) as database:
        storage_id = await verified_storage_id(url, database)
        source = SnapshotSource(
            settings=settings,
            database=database,
            storage_id=storage_id,
            copy_setting=copy_setting,
            mongodump=mongodump,
        )
        with only_command(folder) as lock:
            show("opening the repository")
            snapshots = await _open_repository(repository, database, storage_id)
            await _unlock_repository(repository, lock)
            outdated = await note_copies(copy_setting.copy_of(storage_id), storage_id, database)
            generations = Generations(open_blobs(url), database)
            own_generation = await generations.current()
            later = superseding_snapshot(snapshots, own_generation)
            if later and not take_over:
                await fail_as_superseded(source, repository, own_generation, later)
            rival = rival_snapshot(snapshots)
            generation = own_generation
            if take_over and (later or rival):
                generation = Generation.after([generation, *(one.generation for one in snapshots)])
                rival = None
            rival_name = str(rival) if rival else None
            for warning in _warnings(repository, folder, rival_name):
                show(f"warning: {warning}")
            began_at = utc_now()

            # This comes first, so that restic's own "latest" is the snapshot with the database.
            show("copying the site's files")
            site = await back_up_site(settings, repository)

            snapshot = await source.back_up(repository, generation)
            if generation != own_generation:  # only now, so that a failed attempt changes nothing
                await verified_storage_id(url, database)  # a restore may have begun
                await generations.begin(generation)

            show("checking the repository")
            await _check_repository(repository, database)
            _print_result(snapshot, repository, site)

            losses = await find_losses(source, snapshot, repository, snapshots, outdated)
            problem = _report_problems(losses.problems, site)
            await record_backup(
                database,
                began_at,
                repository.location_hash,
                has_photos=snapshot.has_photos,
                problem=problem,
                rival_snapshot=rival_name,
            )

            if keep_s is not None:
                await _remove_old_snapshots(repository, keep_s, site, losses.kept_ids)
            if problem:
                return 1
            for copy in outdated:  # only now, because it may have had an original's last copy
                remove_copy(copy)
    if heartbeat_url:
        await send_heartbeat(heartbeat_url)
    return 0


async def fail_as_superseded(
    source: SnapshotSource, repository: Repository, own: Generation, later: BackupSnapshot
) -> Never:
    """Raise BackupError, but first make a snapshot, because this may still be the live site."""
    problem = (
        f"another server has restored this site, and has made snapshot {later}. If that was only "
        "a rehearsal, shut down that server, and resume the backups here with photo-pipeline "
        "backup --take-over. If the site has moved, shut down this server, or bring the site back "
        "with photo-pipeline recover --take-over"
    )
    if later.generation and later.generation.number == own.number:  # it would become the latest
        await record_problem(source.database, f"backups are refused, because {problem}")
        raise BackupError(f"no backup was made, because {problem}")
    await record_problem(source.database, f"later backups do not count, because {problem}")
    # Both servers back up at the same time of day, and the other one locks while it prunes.
    patient = replace(repository, lock_timeout_s=OTHER_SERVER_TIMEOUT_S)
    snapshot = await source.back_up(patient, own)
    raise BackupError(
        f"snapshot {snapshot.summary.snapshot_id} has this server's data, but does not count as "
        f"{LATEST}, because {problem}"
    )


def _report_problems(problems: Sequence[str], site: SiteBackup) -> str | None:
    """Print why the backup fails although it has made a snapshot, and return that text."""
    if site.error:
        show(site.error)
        problems = [*problems, "it lacks some of the site's files"]
    for problem in problems:
        show(f"error: the snapshot was made, but {problem}")
    return ", and ".join(problems) or None


def _warnings(repository: Repository, folder: Path, rival_name: str | None) -> Iterator[str]:
    """Yield the reasons why the backups of *folder* may not help after a loss."""
    if repository.folder and repository.folder.stat().st_dev == folder.stat().st_dev:
        yield (
            f"the repository {repository.name} is on the same disk as {folder}, and would be lost "
            "with it; the name of a remote repository begins with s3: or sftp:"
        )
    if overrides_saved_password(os.environ):
        yield f"the environment overrides RESTIC_PASSWORD, so {BACKUP_FILE} may not open the backup"
    for name in unexpanded_variables(os.environ):
        yield f"{name} begins with $(, but no command is run: restic gets that text as it is"
    if rival_name:
        finding = rival_warning(rival_name)
        yield f"{finding.text}; {finding.remedy}"


def _print_result(snapshot: NewSnapshot, repository: Repository, site: SiteBackup) -> None:
    """Print the result. To ``./photo-pipeline upgrade``, it shows that the database is saved."""
    summary = snapshot.summary
    total = format_size(summary.total_bytes)
    added = format_size(summary.added_bytes)
    content = f"{counted(summary.files, 'file')}, {total}, of which {added} are new"
    lines = [
        f"snapshot {summary.snapshot_id}: {content}",
        f"repository: {repository.name}",
        f"site: {site.description}",
    ]
    if not snapshot.has_photos:
        lines.append(WITHOUT_PHOTOS)
    print("\n".join(lines), flush=True)  # noqa: T201  # the result


async def _check_repository(repository: Repository, database: Database) -> None:
    try:
        await repository.check()
    except BackupError as error:
        await record_problem(database, "the repository has failed its check since")
        raise BackupError(
            f"{error.message}\nThe snapshots in {repository.name} may not be restorable. "
            f"Name a new repository, or repair this one: {TROUBLESHOOTING}"
        ) from None


async def _remove_old_snapshots(
    repository: Repository, keep_s: float, site: SiteBackup, kept_ids: Collection[str]
) -> None:
    show("removing old snapshots")
    # An incomplete snapshot of the site must not make the whole ones expire.
    hosts = [HOST] if site.error else [HOST, SITE_HOST]
    try:
        await repository.forget(keep_s, hosts, kept_ids)
    except BackupError as error:
        raise BackupError(
            f"{error.message}\nThe new snapshot is complete, but old snapshots or their data "
            "remain, which may have erased photos; see docs/operations/backup.md#old-snapshots"
        ) from None


async def _open_repository(
    repository: Repository, database: Database, storage_id: str
) -> list[BackupSnapshot]:
    """Return the snapshots; create a new repository, and refuse a lost or a foreign one."""
    try:
        snapshots = await repository.snapshots()
    except MissingRepositoryError as error:
        latest = await latest_backup(database)
        if latest and repository.location_hash in latest.repositories:
            raise BackupError(
                f"{error.message}\nIt has had backups. Mount its disk, or correct its access key. "
                "If it is lost, name another in RESTIC_REPOSITORY, or run restic init"
            ) from None
        if overrides_saved_password(os.environ):
            raise SettingsError(
                f"{BACKUP_FILE} would not open the new repository, because the environment has "
                "another RESTIC_PASSWORD; remove one of the two passwords"
            ) from None
        show("creating the repository")
        await repository.create()
        return []
    # The snapshot of a new, empty machine would become "latest", and make the real ones expire.
    if snapshots and snapshots[-1].storage_id != storage_id:
        raise BackupError(
            f"the repository belongs to another installation, whose latest snapshot is "
            f"{snapshots[-1]}. Restore it with photo-pipeline recover --from-backup latest, or "
            "name another repository in RESTIC_REPOSITORY"
        )
    return snapshots


async def _unlock_repository(repository: Repository, lock: TextIO) -> None:
    """Remove what a killed backup has left; the *lock* file names the host of the latest backup."""
    lock.seek(0)
    await repository.unlock(ended_host=lock.read())
    lock.truncate(0)
    lock.write(os.uname().nodename)
    lock.flush()
