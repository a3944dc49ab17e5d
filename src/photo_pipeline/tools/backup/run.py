"""Back up the database and then the photos, while the roles run: ``photo-pipeline backup``."""

import os
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final, TextIO

from yarl import URL

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import (
    BackupError,
    MissingRepositoryError,
    SettingsError,
    reading_setting,
)
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.settings import Settings
from photo_pipeline.settings.restic import (
    BACKUP_FILE,
    overrides_saved_password,
    unexpanded_variables,
)
from photo_pipeline.storage.backends import local_folder, open_blobs
from photo_pipeline.storage.identity.generation import Generation, Generations
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation.backups import (
    WITHOUT_PHOTOS,
    data_bytes,
    latest_backup,
    record_backup,
    record_problem,
)
from photo_pipeline.text.user_input import parse_seconds
from photo_pipeline.tools.backup.database_dump import dump_database, find_mongo_tool
from photo_pipeline.tools.backup.folder import (
    DUMP,
    NOT_BACKED_UP,
    NOT_RESTORED,
    create_takedowns_folder,
    only_command,
    require_space,
    working_folder,
)
from photo_pipeline.tools.backup.heartbeat import send_heartbeat
from photo_pipeline.tools.backup.programs import format_size, show
from photo_pipeline.tools.backup.repository import (
    HOST,
    SITE_HOST,
    BackupSnapshot,
    BackupSummary,
    Repository,
    superseding_snapshot,
)
from photo_pipeline.tools.backup.site_files import SiteBackup, back_up_site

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
    """Make and check a snapshot, remove those that are *keep_s* older; return the exit status.

    With *take_over*, supersede a later restore that has made backups, instead of refusing.
    """
    store = settings.store
    has_photos = local_folder(store.storage_url) is not None
    folder = working_folder(store.storage_url)
    repository = Repository.from_environment()
    if repository.folder and repository.folder.is_relative_to(folder):
        raise SettingsError("RESTIC_REPOSITORY is in the photo storage; choose another place")
    mongodump = await find_mongo_tool("mongodump")
    async with open_database(store.mongo_url) as database:
        storage_id = await _verified_storage_id(store.storage_url, database)
        with only_command(folder) as lock:
            show("opening the repository")
            snapshots = await _open_repository(repository, database, storage_id)
            generations = Generations(open_blobs(store.storage_url), database)
            own_generation = await generations.current()
            generation = await choose_generation(
                own_generation, snapshots, database, take_over=take_over
            )
            await _unlock_repository(repository, lock)
            for warning in _warnings(repository, folder):
                show(f"warning: {warning}")
            began_at = utc_now()

            # This comes first, so that restic's own "latest" is the snapshot with the database.
            show("copying the site's files")
            site = await back_up_site(settings, repository)

            show("dumping the database")
            require_space(folder, await data_bytes(database), "the dump of the database")
            (folder / DUMP).touch(mode=0o600)
            await dump_database(mongodump, store.mongo_url, folder / DUMP)

            show("copying the dump and the photos" if has_photos else "copying the dump")
            if has_photos:
                create_takedowns_folder(folder)
            summary = await repository.back_up(
                folder,
                excluded=(*NOT_BACKED_UP, NOT_RESTORED),
                database=database.name,
                storage_id=storage_id,
                has_photos=has_photos,
                generation=generation,
            )
            if generation != own_generation:  # only now, so that a failed attempt changes nothing
                await _verified_storage_id(store.storage_url, database)  # a restore may have begun
                await generations.begin(generation)
            (folder / DUMP).unlink()

            show("checking the repository")
            await _check_repository(repository, database)
            await record_backup(database, began_at, repository.location_hash, has_photos=has_photos)
            _print_result(summary, repository, site, has_photos=has_photos)
            if site.error:
                show(site.error)
                await record_problem(database, "it lacks some of the site's files")

            if keep_s is not None:
                show("removing old snapshots")
                # An incomplete snapshot of the site must not make the whole ones expire.
                hosts = [HOST] if site.error else [HOST, SITE_HOST]
                await _remove_old_snapshots(repository, keep_s, hosts)
    if site.error:
        return 1
    if heartbeat_url:
        await send_heartbeat(heartbeat_url)
    return 0


async def choose_generation(
    own: Generation, snapshots: Sequence[BackupSnapshot], database: Database, *, take_over: bool
) -> Generation:
    """Return the generation for a new snapshot; raise BackupError if *own* is superseded."""
    later = superseding_snapshot(snapshots, own)
    if later is None:
        return own
    if take_over:
        return Generation.after(each.generation for each in snapshots)
    problem = (
        f"another server has restored this site, and has made snapshot {later}. If that was only "
        "a rehearsal, resume the backups here with photo-pipeline backup --take-over. If the site "
        "has moved, shut down this server, or bring the site back with photo-pipeline recover "
        "--take-over"
    )
    await record_problem(database, f"backups are refused, because {problem}")
    raise BackupError(f"no backup was made, because {problem}")


def _warnings(repository: Repository, folder: Path) -> Iterator[str]:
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


def _print_result(
    summary: BackupSummary, repository: Repository, site: SiteBackup, *, has_photos: bool
) -> None:
    total = format_size(summary.total_bytes)
    added = format_size(summary.added_bytes)
    content = f"{summary.files:,} files, {total}, of which {added} are new"
    lines = [
        f"snapshot {summary.snapshot_id}: {content}",
        f"repository: {repository.name}",
        f"site: {site.description}",
    ]
    if not has_photos:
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


async def _remove_old_snapshots(repository: Repository, keep_s: float, hosts: list[str]) -> None:
    try:
        await repository.forget(keep_s, hosts)
    except BackupError as error:
        raise BackupError(
            f"{error.message}\nThe new snapshot is complete, but old snapshots or their data "
            "remain, which may have erased photos; see docs/operations/backup.md#old-snapshots"
        ) from None


async def _verified_storage_id(url: str, database: Database) -> str:
    """Return the storage's id; raise an error unless database and storage make a whole site."""
    identity = storage_identity(url, PHOTOS, database)
    if problem := await identity.find_mismatch(may_claim=False):
        raise problem.error(str(problem))
    record = await identity.records.find()
    if record is None:
        raise BackupError(
            f"there is nothing to back up, because no role has used the database {database.name}; "
            "check PHOTO_MONGO_URL"
        )
    return record.id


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
