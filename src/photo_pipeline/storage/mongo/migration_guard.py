"""Refuse a query that would miss photos, because a migration has not reached them yet.

An incomplete result does harm: a job spares photos, and a client that finds no photo uploads its
file as a new one, which may be a public twin.
"""

import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import partial
from typing import Final

from photo_pipeline.domain.rules.index_keys import (
    BASIC_REVISION,
    exact_key_of,
    filename_key,
    text_of,
)
from photo_pipeline.domain.rules.publication import PUBLISHED_AT
from photo_pipeline.domain.rules.removal.trash import SAVED_FIELDS
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.texts.licence import LICENCE
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.client import Database, Document, find_one
from photo_pipeline.storage.mongo.queries.upload_order import UploadOrder
from photo_pipeline.storage.mongo.search_keys import MongoSearchKeys
from photo_pipeline.storage.photos import Selection

CHECK_INTERVAL_S: Final = 5.0  # only a restore makes a finished migration unfinished
END: Final = "end"  # the position of a finished migration

INDEXES: Final = "indexes"
SEARCH_KEYS: Final = "search keys"


@dataclass(frozen=True, slots=True, kw_only=True)
class OldDocuments:
    """The documents that a migration must change. Its progress is stored under ``name``."""

    name: str
    collection: str = "photos"
    query: Document

    async def are_migrated(self, database: Database) -> bool:
        """Return whether the migration has ended, or has nothing left to do, as on a new site."""
        after = await MongoBookmark(database, self.name).position()
        if after == END:
            return True
        following = {} if after is None else {"_id": {"$gt": after}}
        return await find_one(database[self.collection], following | self.query, ["_id"]) is None


WITHOUT_PUBLICATION: Final = OldDocuments(
    name="times of publication", query={"tracks_publication": None, PUBLISHED_AT: None}
)
WITH_UNCHECKED_TEXTS: Final = OldDocuments(
    name="licences",
    query={
        "unchecked_texts": None,
        f"{SAVED_FIELDS}.unchecked_texts": None,  # a deletion moves the field there
        "$or": [{"status": {"$ne": PhotoStatus.DELETED}}, {"trash": {"$ne": None}}],
    },
)


class MigrationGuard:
    """Every query for a ``Selection`` begins with ``require``."""

    def __init__(self, database: Database) -> None:
        self._database = database
        self._order = UploadOrder(database)
        self._keys = MongoSearchKeys(database)
        self._next_checks: dict[tuple[str, int | None], float] = {}

    async def require(self, selection: Selection, *, may_take_long: bool = False) -> None:
        """Raise StoreUnavailableError if *selection* depends on an unfinished migration.

        A caller that *may_take_long* adds missing sort keys even to a large library.
        """
        await self._check(INDEXES, partial(self._order.complete, may_take_long=may_take_long))
        if revision := _needed_revision(selection):
            await self._check(SEARCH_KEYS, partial(self._keys.is_complete, revision), revision)
        for old in _needed_migrations(selection):
            await self._check(old.name, partial(old.are_migrated, self._database))

    async def _check(
        self, name: str, is_finished: Callable[[], Awaitable[bool]], revision: int | None = None
    ) -> None:
        if time.monotonic() < self._next_checks.get((name, revision), 0.0):
            return
        if not await is_finished():
            raise StoreUnavailableError(
                f"this request needs the migration {name!r}, which reconcile has not finished yet"
            )
        self._next_checks[name, revision] = time.monotonic() + CHECK_INTERVAL_S


def _needed_revision(selection: Selection) -> int | None:
    """Return the revision of the search keys from which *selection* finds all its photos."""
    revisions = [exact_key_of(key).since for keys in selection.keys for key in keys]
    has_words = selection.words or selection.excluded
    has_tags = selection.any_tag is not None or selection.all_tags  # they are renewed with the keys
    if has_words or has_tags or selection.outdated is not None:
        revisions.append(BASIC_REVISION)
    if selection.by_name:  # the sort key of the name came with its search key
        revisions.append(filename_key.since)
    return max(revisions, default=None)


def _needed_migrations(selection: Selection) -> list[OldDocuments]:
    needed = []
    if selection.by_published:
        needed.append(WITHOUT_PUBLICATION)
    texts = {text_of(key) for keys in selection.keys for key in keys}
    if selection.for_visitors and LICENCE in texts:  # they find only licences that they may read
        needed.append(WITH_UNCHECKED_TEXTS)
    return needed
