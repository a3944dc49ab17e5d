"""The list of migrations."""

from functools import partial
from typing import Final

from photo_pipeline.migrations import (
    clean_renditions,
    job_terms,
    licences,
    publication_times,
    search_keys,
    tombstones,
)
from photo_pipeline.migrations.scan import Migration
from photo_pipeline.runtime.periodic import PeriodicTask
from photo_pipeline.storage.mongo.client import Database, find_one
from photo_pipeline.storage.mongo.migration_guard import INDEXES, SEARCH_KEYS
from photo_pipeline.storage.mongo.queries.upload_order import UploadOrder
from photo_pipeline.storage.mongo.search_keys import MongoSearchKeys

MIGRATIONS: Final[tuple[Migration, ...]] = (
    tombstones.MIGRATION,
    job_terms.MIGRATION,
    publication_times.MIGRATION,
    licences.MIGRATION,
)
"""They run side by side, so none may depend on another."""

INTERVAL_S: Final = 15.0  # how soon a migration resumes after an outage or a recovery


def migration_tasks(database: Database) -> list[PeriodicTask]:
    """Return the periodic tasks that run the migrations in ``reconcile``."""
    tasks = [
        PeriodicTask(each.old.name, INTERVAL_S, partial(each.run, database, each.migrate))
        for each in MIGRATIONS
    ]
    renew_keys = search_keys.reindex_task(MongoSearchKeys(database))
    return [*tasks, PeriodicTask(SEARCH_KEYS, search_keys.INTERVAL_S, renew_keys)]


async def unfinished_migrations(database: Database) -> list[str]:
    """Return the names of the migrations that have not reached all photos yet."""
    if await find_one(database["photos"], {}, ["_id"]) is None:
        return []
    scans = (*MIGRATIONS, *clean_renditions.SCANS)
    names = [scan.old.name for scan in scans if not await scan.has_ended(database)]
    if not await UploadOrder(database).is_complete():
        names.append(INDEXES)  # without them, a look at the search keys could read all photos
    elif not await MongoSearchKeys(database).is_complete():
        names.append(SEARCH_KEYS)
    return names
