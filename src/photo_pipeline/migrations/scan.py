"""Go through a collection once, and record the progress in the database.

A scan resumes after a kill, and costs one lookup when it has ended. A restored backup brings its
own progress, so its documents are migrated too.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Final

import structlog
from pydantic import ValidationError

from photo_pipeline.runtime.lifecycle import wait_for_stop
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.client import Database, Document, find_all
from photo_pipeline.storage.mongo.migration_guard import END, OldDocuments

log = structlog.get_logger()

PAGE_SIZE: Final = 500
PAUSE_S: Final = 0.025  # after each page, so that MongoDB has time for requests

_BY_ID: Final = [("_id", 1)]

type MigratePage = Callable[[Database, Sequence[Document]], Awaitable[int]]
"""Migrate some documents, and return how many have changed.

It gets a page again after a kill, or at the same time in another process. Other roles change the
documents meanwhile, so an update must expect the values on which it depends. An unreadable
document may raise ValidationError.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class MigrationScan:
    """One pass over the ``old`` documents."""

    old: OldDocuments
    fields: Sequence[str] | None  # None reads whole documents

    async def has_ended(self, database: Database) -> bool:
        return bool(await MongoBookmark(database, self.old.name).position() == END)

    async def run(self, database: Database, migrate: MigratePage, stop: asyncio.Event) -> int:
        """Migrate the remaining documents; return how many have changed."""
        bookmark = MongoBookmark(database, self.old.name)
        collection = database[self.old.collection]
        changed = 0
        while (after := await bookmark.position()) != END:
            following = {} if after is None else {"_id": {"$gt": after}}
            page = await find_all(collection, following, ["_id"], sort=_BY_ID, limit=PAGE_SIZE)
            changed += await self.migrate_among(page, database, migrate)
            is_last_page = len(page) < PAGE_SIZE
            await bookmark.advance(after, END if is_last_page else page[-1]["_id"])
            if is_last_page or await wait_for_stop(stop, PAUSE_S):
                break
        return changed

    async def migrate_among(
        self, page: Sequence[Document], database: Database, migrate: MigratePage
    ) -> int:
        """Migrate the matching documents among the ids of *page*.

        Few documents may match, so one query for all of them could exceed its time limit.
        """
        query = {"_id": {"$in": [document["_id"] for document in page]}, **self.old.query}
        collection = database[self.old.collection]
        documents = await find_all(collection, query, self.fields, sort=_BY_ID, hint=_BY_ID)
        return await _migrate_readable(database, documents, migrate) if documents else 0


async def _migrate_readable(
    database: Database, documents: Sequence[Document], migrate: MigratePage
) -> int:
    """Skip the unreadable *documents*, so that the migration ends."""
    try:
        return await migrate(database, documents)
    except ValidationError as error:
        if len(documents) > 1:
            return sum([await _migrate_readable(database, [each], migrate) for each in documents])
        log.error("migration.unreadable", id=documents[0]["_id"], error=str(error))
        return 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Migration(MigrationScan):
    """A scan that needs nothing but the database, so that ``reconcile`` can run it."""

    migrate: MigratePage
