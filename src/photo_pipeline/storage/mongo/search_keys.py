"""Give search keys to stored photos whose keys are missing or outdated.

Search keys are the indexed words and values by which a photo is found, in its field ``found_by``.
The keys of labels are also renewed when PHOTO_ALLOWED_LABELS has changed.
"""

from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime
from typing import Any, Final

import structlog
from bson.errors import InvalidId
from pymongo import ASCENDING, UpdateOne

from photo_pipeline.domain.photo import DETECT
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.index_keys import (
    KEYS_REVISION,
    PRESET,
    SOURCES,
    keys_of,
    keys_version,
    source_fields,
)
from photo_pipeline.domain.values.search.label_rules import allowed_labels
from photo_pipeline.domain.values.search.published_order import EPOCH
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.errors import IndexMissingError
from photo_pipeline.storage.mongo.client import (
    Database,
    Document,
    find_all,
    find_one,
    mongo_errors,
    update_one,
)
from photo_pipeline.storage.mongo.long_values import LongValues
from photo_pipeline.storage.mongo.photo_changes import search_fields
from photo_pipeline.storage.mongo.queries.paging import read_pages
from photo_pipeline.storage.mongo.queries.photo_indexes import (
    BY_KEY,
    KEYS,
    NAME_KEY,
    OLD_KEYS,
    WITH_OLD_KEYS,
    WITHOUT_KEYS,
)

log = structlog.get_logger()

BATCH_SIZE: Final = 200
"""This many documents are read within 20 ms, so that other work hardly waits."""

_FACTS: Final = ("tags", "labels", "groups", "objects", "faces.box")  # they make ``found.tags``
TAG_FACTS: Final = tuple(f"stages.{DETECT}.facts.{fact}" for fact in _FACTS)
_SOURCE_FIELDS: Final = source_fields(SOURCES)
_FIELDS: Final = (*_SOURCE_FIELDS, "listed_as", "found_by", NAME_KEY, "revision", *TAG_FACTS)
_LABEL_SCAN: Final = {"_id": "allowed labels"}
"""This document has the allowed ``labels`` of the latest scan, and the id ``after`` which the scan
resumes. That id is null when the scan has ended."""
_UNREADABLE: Final = (ValueError, LookupError, TypeError, AttributeError, InvalidId)


class MongoSearchKeys:
    """The search keys in the collection ``photos``."""

    def __init__(self, database: Database) -> None:
        self._collection = database["photos"]
        self._installation = database["installation"]
        self._long_values = LongValues(database)

    async def is_complete(self, revision: int = KEYS_REVISION) -> bool:
        """Return whether all photos have keys of *revision*, or of a later one."""
        earlier = [keys_version(each) for each in range(1, revision)]
        if await find_one(self._collection, {KEYS: {"$in": [None, *earlier]}}, ["_id"]):
            return False
        # The very first keys have no version, so no index tells them from other outdated keys.
        # But they belong to the oldest photos, with which the index OLD_KEYS begins.
        oldest_if_earlier: list[Document] = [
            {"$match": {**WITH_OLD_KEYS, "created_at": {"$gte": EPOCH}}},
            {"$limit": 1},
            {"$match": {f"{KEYS}.0": {"$gt": keys_version(revision)}}},
        ]
        with mongo_errors():
            return not await self._collection.aggregate(oldest_if_earlier).to_list(1)

    async def compute(self, documents: Sequence[Document], *, unlimited: bool) -> list[set[str]]:
        """Compute the current search keys of each of *documents*, without storing them."""
        await self._long_values.attach(documents)
        return [_computed_keys(document, unlimited=unlimited) for document in documents]

    async def add_missing(self) -> int:
        """Update at most BATCH_SIZE photos with missing or outdated keys; return their number."""
        documents = await self._find(WITHOUT_KEYS, BY_KEY)
        if not documents:
            documents = await self._find(WITH_OLD_KEYS, OLD_KEYS)
        return await self._correct(documents)

    async def correct_since(self, since: datetime) -> int:
        """Correct the keys of photos that have changed since *since*; return their number."""
        changed = {"updated_at": {"$gte": since}}
        order = [("updated_at", ASCENDING)]
        corrected = 0
        async for page in read_pages(self._collection, changed, order, _FIELDS, size=BATCH_SIZE):
            corrected += await self._correct(page)
        return corrected

    async def apply_allowed_labels(self) -> int | None:
        """Check the next BATCH_SIZE photos after the allowed labels have changed.

        Return how many were corrected, or None if all photos have been checked.
        """
        labels = sorted(allowed_labels())
        with mongo_errors():
            scan = await self._installation.find_one(_LABEL_SCAN) or {"labels": [], "after": None}
            if scan["labels"] != labels:  # the setting has changed, so restart the scan
                scan = {"labels": labels, "after": ""}
                await self._installation.update_one(_LABEL_SCAN, {"$set": scan}, upsert=True)
            if scan["after"] is None:
                return None
            following = self._collection.find({"_id": {"$gt": scan["after"]}}, _FIELDS)
            documents = await following.sort("_id").limit(BATCH_SIZE).to_list(BATCH_SIZE)
        corrected = await self._correct(documents)
        after = documents[-1]["_id"] if documents else None
        # This changes nothing if a process with other labels has restarted the scan meanwhile.
        await update_one(self._installation, {**_LABEL_SCAN, **scan}, {"$set": {"after": after}})
        if after is None:
            log.info("labels.reindexed", allowed=len(labels))
        return corrected

    async def _find(self, query: Document, index: str) -> list[Document]:
        """Return some documents, or none if *index* is not built: a scan would take too long."""
        with suppress(IndexMissingError):
            return await find_all(self._collection, query, _FIELDS, hint=index, limit=BATCH_SIZE)
        return []

    async def _correct(self, documents: list[Document]) -> int:
        """Update the *documents* whose stored keys or tags are outdated; return their number."""
        await self._long_values.attach(documents)
        updates = []
        for document in documents:
            new_fields = _current_search_fields(document)
            has_other_keys = any(
                document.get(name) != new_fields.get(name) for name in ("found_by", NAME_KEY)
            )
            if has_other_keys or _has_other_tags(document, new_fields):
                # If the photo changes meanwhile, the next call corrects its keys.
                # An erasure and the migrations keep the revision, so compare what they change.
                names = ("_id", "revision", "filename", "details")
                unchanged = {name: document.get(name) for name in names}
                unchanged["preset.version"] = _preset_version(document)
                updates.append(UpdateOne(unchanged, {"$set": new_fields}))
        if updates:
            with mongo_errors():
                await self._collection.bulk_write(updates, ordered=False)
        return len(updates)


def _preset_version(document: Document) -> str | None:
    preset = document.get(PRESET)
    return preset.get("version") if isinstance(preset, dict) else None


def _has_other_tags(document: Document, correct: Document) -> bool:
    """Return whether the stored tags differ from the *correct* tags.

    Equal search keys do not imply equal tags: `rifle` adds no key to those of `assault rifle`.
    """
    if "found.tags" not in correct:
        return False
    return list(correct["found.tags"]) != list(document["found"].get("tags", ()))


def _computed_keys(document: Document, *, unlimited: bool) -> set[str]:
    try:
        if PRESET in document and "version" not in document[PRESET]:
            document = {**document, PRESET: Preset.model_validate(document[PRESET]).document()}
        return {key for keys in keys_of(document, unlimited=unlimited) for key in keys}
    except _UNREADABLE as error:
        log.error("photo.unreadable", photo_id=document["_id"], error=str(error))
        return set()


def _current_search_fields(document: Document) -> dict[str, Any]:
    """Return the ``$set`` fields with a photo's current search keys, tags and preset version."""
    try:
        preset = Preset.model_validate(document["preset"]).document()
        updated_document = {**document, "preset": preset}
        new_fields = {"preset.version": preset["version"]}
        facts = document.get("stages", {}).get(DETECT, {}).get("facts")
        if facts and document.get("found"):  # the stored tags may include withheld labels
            new_fields["found.tags"] = IndexedFacts.of(facts).tags
            updated_document["found"] = {**document["found"], "tags": new_fields["found.tags"]}
        return search_fields(updated_document) | new_fields
    except _UNREADABLE as error:
        log.error("photo.unreadable", photo_id=document["_id"], error=str(error))
        return {"found_by": [{"keys": [""]}]}  # a dummy key, so that `add_missing` skips the photo
