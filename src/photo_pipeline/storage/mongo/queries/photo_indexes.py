"""The indexes of the collection ``photos``.

A direct upload gets its id in advance, with its upload URL. So lists sort such a photo by its field
``listed_as``, an id that was made at the time of the upload.
"""

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import Final

from pymongo import DESCENDING, IndexModel

from photo_pipeline.domain.rules.index_keys import KEYS_VERSION
from photo_pipeline.storage.mongo.client import Document

# A photo whose run has ended has no position, so these indexes stay small.
_AT_A_STAGE: Final[Document] = {"position.stage": {"$exists": True}}

MADE_WITH_AI: Final[Document] = {"origin.ai": True}
WAS_REJECTED: Final[Document] = {"was_rejected": True}
REPORTED: Final[Document] = {"report_count": {"$gt": 0}}
WITHOUT_ALT_TEXT: Final[Document] = {"alt_text": None}  # also matches a missing field

DEFERRED: Final[Document] = {"deferred": True, "background": True}
DEFERRED_KEYS: Final = (*DEFERRED, "owner", "_id")
"""With the fields of the filter among the keys, ``distinct`` jumps from one owner to the next."""

DELETION_JOB: Final = "deletion_job.id"
DELETING_JOBS: Final = "deleted_by.all.job.id"
HIDING_JOBS: Final = "hidden_by.all.job.id"
KEYS: Final = "found_by.keys"
"""Words and exact values by which a photo is found; ``found_by`` has a list per source field."""

WITHOUT_KEYS: Final[Document] = {KEYS: None}
WITH_OLD_KEYS: Final[Document] = {f"{KEYS}.0": {"$gt": KEYS_VERSION}}
"""Photos with outdated search keys. The first key is a version, and older versions are greater."""

SHORT_SORT_KEY: Final = "short_place"
"""The sort key as 12 bytes. The index repeats it for each of a photo's 20 or so search keys, so the
text form would double the size of the index."""

NAME_KEY: Final = "name_key"
"""The sort key of the file name."""

_IN_OWNERS_FOLDER: Final[Document] = {"owner": {"$exists": True}, "folder": {"$gt": ""}}

DECIDED: Final[Document] = {"moderation.by": {"$gt": ""}}
"""Matches photos with a moderator's decision; other verdicts have no ``by``."""

BY_KEY: Final = "by_key"
OLD_KEYS_PREFIX: Final = "keys_before_"
OLD_KEYS: Final = f"{OLD_KEYS_PREFIX}{KEYS_VERSION}"
BY_END: Final = "by_end"
LATE_PHOTOS: Final = "late_photos"
"""An index of direct uploads. Once it exists, lists sort these photos by ``listed_as``.
It exists as soon as all other indexes of this release do."""

BAD_HINT: Final = 2
"""MongoDB's code for a query whose index does not exist, or is not complete."""


def _with(field: str) -> Document:
    return {field: {"$exists": True}}


def _newest_first(*fields: str, only: Document | None = None) -> Iterator[IndexModel]:
    """Yield the indexes for lists of photos with a value of *fields*.

    The second index is for direct uploads, which are sorted by ``listed_as`` instead of their id.
    """
    partial = {} if only is None else {"partialFilterExpression": only}
    yield IndexModel([*fields, ("_id", DESCENDING)], **partial)
    direct = {**(only or {}), **_with("listed_as")}
    yield IndexModel([*fields, ("listed_as", DESCENDING)], partialFilterExpression=direct)


_LATEST_TAKEN: Final = ("status", ("taken_at", DESCENDING), ("_id", DESCENDING))
_LATEST_DECISION: Final = ("moderation.verdict", ("moderation.at", DESCENDING), ("_id", DESCENDING))

INDEXES: Final[Sequence[IndexModel]] = (
    IndexModel("owed_since", partialFilterExpression=_with("owed_since")),
    IndexModel(["background", "_id"], partialFilterExpression={"background": True}),
    IndexModel(DEFERRED_KEYS, partialFilterExpression=DEFERRED),
    IndexModel("updated_at"),
    IndexModel(["sha256", ("_id", DESCENDING)]),
    *_newest_first("status"),
    *_newest_first("owner", "status", only=_with("owner")),
    IndexModel(["owner", "status", "bytes"], partialFilterExpression=_with("owner")),  # for quotas
    IndexModel(["owner", "found.tags"], partialFilterExpression=_with("owner")),
    IndexModel(["owner", "batch", "_id"], partialFilterExpression=_with("owner")),
    *_newest_first("found.tags", only=_with("found.tags")),
    # Includes photos without keys, so that ``reconcile`` can find them and add keys.
    IndexModel([KEYS, (SHORT_SORT_KEY, DESCENDING)], name=BY_KEY),
    IndexModel("created_at", name=OLD_KEYS, partialFilterExpression=WITH_OLD_KEYS),  # mostly empty
    # Includes photos without a date, which sort last.
    IndexModel(_LATEST_TAKEN, name="by_taken"),
    IndexModel(
        ["owner", *_LATEST_TAKEN], name="by_owner_taken", partialFilterExpression=_with("owner")
    ),
    IndexModel(  # also covers the sort of a folder by upload time
        ["owner", "folder", "taken_at", "_id", SHORT_SORT_KEY],
        name="folder_by_taken",
        partialFilterExpression=_IN_OWNERS_FOLDER,
    ),
    IndexModel(
        ["owner", "folder", NAME_KEY, "_id"],
        name="folder_by_name",
        partialFilterExpression=_IN_OWNERS_FOLDER,
    ),
    IndexModel(["batch", "status"], partialFilterExpression=_with("batch")),
    *_newest_first("found.faces", only=_with("found.faces")),
    *_newest_first("found.colours", only=_with("found.colours")),
    *_newest_first("origin.ai", only=MADE_WITH_AI),
    *_newest_first("alt_text", only=WITHOUT_ALT_TEXT),
    *_newest_first("position.stage", "status", only=_AT_A_STAGE),
    *_newest_first("error.code", only=_with("error.code")),
    *_newest_first("error.fingerprint", only=_with("error.fingerprint")),
    *_newest_first(DELETION_JOB, only=_with(DELETION_JOB)),
    IndexModel([HIDING_JOBS, ("_id", DESCENDING)], partialFilterExpression=_with(HIDING_JOBS)),
    IndexModel(  # covers the counts of recently finished photos
        ["status", ("finished_at", DESCENDING), "run", "created_at"],
        name=BY_END,
        partialFilterExpression={"finished_at": {"$gt": datetime.fromtimestamp(0, UTC)}},
    ),
    IndexModel(  # counts direct uploads, whose ids may be from an earlier day
        [("_id", DESCENDING), ("listed_as", DESCENDING), "status"],
        name=LATE_PHOTOS,
        partialFilterExpression=_with("listed_as"),
    ),
    # Covers the first query of near_duplicates, so that it reads no documents of the many photos
    # that share a part of the hash.
    IndexModel(["found.bands", "found.hash", "_id"], partialFilterExpression=_with("found.bands")),
    IndexModel(["moderation.verdict", "_id"], partialFilterExpression=_with("moderation.verdict")),
    IndexModel(["report_kinds", "_id"], partialFilterExpression=REPORTED),
    IndexModel(_LATEST_DECISION, name="decisions", partialFilterExpression=DECIDED),
    IndexModel(
        ["moderation.by", *_LATEST_DECISION], name="decisions_by", partialFilterExpression=DECIDED
    ),
    IndexModel(["owner", "was_rejected"], partialFilterExpression=WAS_REJECTED),
    IndexModel(  # also counts the photos of an owner that wait for a moderator
        ["owner", *_LATEST_DECISION],
        name="verdicts_of_owner",
        partialFilterExpression={**_with("owner"), **_with("moderation.verdict")},
    ),
    IndexModel(
        ["uploaded_by", "moderation.verdict"],
        partialFilterExpression={"uploaded_by": {"$gt": ""}, **_with("moderation.verdict")},
    ),
    IndexModel(
        ["position.status", "position.stage", "status", "position.since"],
        partialFilterExpression=_AT_A_STAGE,
    ),
)
