"""Return to a server that a restore has superseded: ``photo-pipeline recover --take-over``."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final

from photo_pipeline.backup.programs import show
from photo_pipeline.backup.repository import Repository, superseding_snapshot
from photo_pipeline.backup.run import back_up
from photo_pipeline.domain.values.names import DEFAULT_PRESET
from photo_pipeline.errors import BackupError
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.roles.storages import open_verified, storage_identity
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.storage.identity import comparison
from photo_pipeline.storage.identity.generation import Generations
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.mongo.client import open_database

NOTICE_S: Final = 3 * comparison.CHECK_INTERVAL_S
"""The other server's roles notice the change in this time, and finish their writes."""

_NOT_SUPERSEDED: Final = (
    "no other server has superseded this one; nothing was changed.\n"
    "If you have restored the site on another server, shut that one down, because its first backup "
    "would supersede this one"
)
_WITH_SHARED_STORAGE: Final = (
    "another server has restored this site, and uses the same photo storage. Taking over stops "
    "that server's roles, repeats its takedowns, and adopts its uploads.\n"
    "Its other changes will be lost: texts, metadata, approvals, reports, and its settings and keys"
)
_WITHOUT_SHARED_STORAGE: Final = (
    "another server has restored this site into a photo storage of its own, and has made snapshot "
    "{snapshot}.\n"
    "All its uploads and changes will be lost, and so will its takedowns and bans: photos that "
    "were hidden, rejected, covered or deleted there are still public here.\n"
    "To keep them, back up there, and run here: photo-pipeline recover --from-backup latest --yes"
)


async def take_over(
    settings: Settings,
    recover: Callable[[], Awaitable[int]],
    *,
    preset: str | None,
    yes: bool,
    dry_run: bool = False,
) -> int:
    """Make this database the site's again, and return the exit status."""
    read_plans(settings).presets.named(preset or DEFAULT_PRESET)  # fail before anything changes
    url = settings.store.storage_url
    async with open_database(settings.store.mongo_url) as database:
        if problem := await storage_identity(url, PHOTOS, database).find_unfinished_restore():
            raise problem.error(str(problem))
        generations = Generations(await open_verified(url, PHOTOS, database), database)
        shares_storage = await generations.is_superseded()
        losses = _WITH_SHARED_STORAGE if shares_storage else await _describe_snapshot(generations)
        if losses is None:
            print(_NOT_SUPERSEDED)  # noqa: T201  # the result
            return 0
        if dry_run:
            print(f"{losses}\nnothing was changed")  # noqa: T201  # the result
            return 0
        if not yes:
            raise BackupError(f"{losses}\nNothing was changed. To take over, add --yes")
        show(losses)
        if shares_storage:
            status = await _take_storage(generations, recover)
        else:
            status = await back_up(settings, keep_s=None, take_over=True)
            show("stop the other server yourself: its backups fail, but its roles still run")
    ending = ", with the problems above" if status else ""
    print(f"this server has taken over the site{ending}")  # noqa: T201
    return status


async def _describe_snapshot(generations: Generations) -> str | None:
    """Return what is lost if this server overrides a later restore that has only made backups."""
    snapshots = await Repository.from_environment().snapshots()
    snapshot = superseding_snapshot(snapshots, await generations.current())
    return _WITHOUT_SHARED_STORAGE.format(snapshot=snapshot) if snapshot else None


async def _take_storage(generations: Generations, recover: Callable[[], Awaitable[int]]) -> int:
    """Begin a new generation in the storage, recover, and then adopt it in the database.

    Both servers count as superseded until the last step, so the command can be repeated.
    """
    generation = await generations.next()
    await generations.write_to_storage(generation)
    show(f"waiting {NOTICE_S:.0f} s, until the other server's roles have stopped their work")
    await asyncio.sleep(NOTICE_S)
    show("repeating the other server's changes")
    status = await recover()
    await generations.write_to_database(generation)
    return status
