"""The indexes of the collection ``photos``."""

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import Final

from pymongo import ASCENDING, DESCENDING, IndexModel

from photo_pipeline.domain.search.index_keys import KEYS_VERSION
from photo_pipeline.storage.mongo.client import Document

# A photo whose run has ended has no position, so these indexes stay small.
_AT_A_STAGE: Final[Document] = {"position.stage": {"$exists": True}}

MADE_WITH_AI: Final[Document] = {"origin.ai": True}
WITHOUT_ALT_TEXT: Final[Document] = {"alt_text": None}  # or without the field

KEYS: Final = "found_by.keys"
"""Words and exact values by which a photo is found; ``found_by`` has an item for each source."""

WITHOUT_KEYS: Final[Document] = {KEYS: None}
WITH_OLD_KEYS: Final[Document] = {f"{KEYS}.0": {"$gt": KEYS_VERSION}}
"""Photos with a source whose keys an earlier release has written."""

SHORT_SORT_KEY: Final = "short_place"
"""The sort key as 12 bytes. A photo has about 20 keys, so text would double their index."""

DECIDED: Final[Document] = {"moderation.by": {"$gt": ""}}
"""Photos with a moderator's decision: only then is there a name."""

BY_KEY: Final = "by_key"
OLD_KEYS: Final = f"keys_before_{KEYS_VERSION}"
BY_END: Final = "by_end"
LATE_PHOTOS: Final = "late_photos"
"""The name of an index that exists as soon as all others of this release do."""


def _newest_first(*fields: str, only: Document | None = None) -> Iterator[IndexModel]:
    """Yield the indexes for lists of photos with a value of *fields*.

    The second is for the few whose sort key is not their id.
    """
    keys = [(field, ASCENDING) for field in fields]
    partial = {} if only is None else {"partialFilterExpression": only}
    yield IndexModel([*keys, ("_id", DESCENDING)], **partial)
    late = {**(only or {}), "listed_as": {"$exists": True}}
    yield IndexModel([*keys, ("listed_as", DESCENDING)], partialFilterExpression=late)


_LATEST_DECISION: Final = (
    ("moderation.verdict", ASCENDING),
    ("moderation.at", DESCENDING),
    ("_id", DESCENDING),
)

INDEXES: Final[Sequence[IndexModel]] = (
    IndexModel("owed_since", partialFilterExpression={"owed_since": {"$exists": True}}),
    IndexModel(
        [("background", ASCENDING), ("_id", ASCENDING)],
        partialFilterExpression={"background": True},
    ),
    IndexModel("updated_at"),
    IndexModel([("sha256", ASCENDING), ("_id", DESCENDING)]),
    *_newest_first("status"),
    *_newest_first("found.tags", only={"found.tags": {"$exists": True}}),
    # Also photos without keys, so that they are found and get some.
    IndexModel([(KEYS, ASCENDING), (SHORT_SORT_KEY, DESCENDING)], name=BY_KEY),
    IndexModel("created_at", name=OLD_KEYS, partialFilterExpression=WITH_OLD_KEYS),  # mostly empty
    IndexModel(
        [("batch", ASCENDING), ("status", ASCENDING)],
        partialFilterExpression={"batch": {"$exists": True}},
    ),
    *_newest_first("found.faces", only={"found.faces": {"$exists": True}}),
    *_newest_first("found.colours", only={"found.colours": {"$exists": True}}),
    *_newest_first("origin.ai", only=MADE_WITH_AI),
    *_newest_first("alt_text", only=WITHOUT_ALT_TEXT),
    *_newest_first("position.stage", "status", only=_AT_A_STAGE),
    *_newest_first("error.code", only={"error.code": {"$exists": True}}),
    *_newest_first("error.fingerprint", only={"error.fingerprint": {"$exists": True}}),
    IndexModel(  # covers the counts of recently finished photos
        [("status", ASCENDING), ("finished_at", DESCENDING), ("run", ASCENDING), ("created_at", 1)],
        name=BY_END,
        partialFilterExpression={"finished_at": {"$gt": datetime.fromtimestamp(0, UTC)}},
    ),
    IndexModel(  # to count the photos that were uploaded on another day than their ids were made
        [("_id", DESCENDING), ("listed_as", DESCENDING), ("status", ASCENDING)],
        name=LATE_PHOTOS,
        partialFilterExpression={"listed_as": {"$exists": True}},
    ),
    # Covers the first query of near_duplicates, so that it reads no documents of the many photos
    # that share a part of the hash.
    IndexModel(
        [("found.bands", ASCENDING), ("found.hash", ASCENDING), ("_id", ASCENDING)],
        partialFilterExpression={"found.bands": {"$exists": True}},
    ),
    IndexModel(
        [("moderation.verdict", ASCENDING), ("_id", ASCENDING)],
        partialFilterExpression={"moderation.verdict": {"$exists": True}},
    ),
    *(
        IndexModel(
            [*by, *_LATEST_DECISION],
            name=f"decisions{'_by' if by else ''}",
            partialFilterExpression=DECIDED,
        )
        for by in ([], [("moderation.by", ASCENDING)])
    ),
    IndexModel(
        [("uploaded_by", ASCENDING), ("moderation.verdict", ASCENDING)],
        partialFilterExpression={
            "uploaded_by": {"$gt": ""},
            "moderation.verdict": {"$exists": True},
        },
    ),
    IndexModel(
        [
            ("position.status", ASCENDING),
            ("position.stage", ASCENDING),
            ("status", ASCENDING),
            ("position.since", ASCENDING),
        ],
        partialFilterExpression=_AT_A_STAGE,
    ),
)
