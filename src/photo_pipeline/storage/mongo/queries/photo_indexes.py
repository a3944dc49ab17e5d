"""All indexes of the collection ``photos``. MongoDB allows 64, and twelve are left for operators.

An index keeps its definition. To change it, give it a new name, and add the old one to _REPLACED.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from pymongo import DESCENDING, IndexModel
from pymongo.errors import OperationFailure

from photo_pipeline.domain.rules.index_keys import KEYS_VERSION
from photo_pipeline.domain.rules.publication import PUBLISHED_AT
from photo_pipeline.domain.rules.removal.trash import SAVED_FIELDS
from photo_pipeline.domain.values.search.published_order import EPOCH
from photo_pipeline.domain.values.texts.fields import TAKEN_AT
from photo_pipeline.storage.mongo import client, retention
from photo_pipeline.storage.mongo.client import Collection, Document, mongo_errors
from photo_pipeline.storage.mongo.events.purges import PURGE_PENDING, PURGE_WAITING, TAKEDOWNS_FIRST
from photo_pipeline.storage.mongo.queries.public_photos import NEITHER_PRIVATE_NOR_HELD

# A photo whose run has ended has no position, so these indexes stay small.
_AT_A_STAGE: Final[Document] = {"position.stage": {"$exists": True}}

MADE_WITH_AI: Final[Document] = {"origin.ai": True}
WAS_REJECTED: Final[Document] = {"was_rejected": True}
REPORTED: Final[Document] = {"report_count": {"$gt": 0}}
WITHOUT_ALT_TEXT: Final[Document] = {"alt_text": None}  # also matches a missing field
ERASURE_IN_ARCHIVE: Final[Document] = {"erasure.in_archive": True}

DEFERRED: Final[Document] = {"deferred": True, "background": True}
DEFERRED_KEYS: Final = (*DEFERRED, "owner", "_id")
"""With the fields of the filter among the keys, ``distinct`` jumps from one owner to the next."""

DELETION_JOB: Final = "deletion_job.id"
DELETING_JOBS: Final = "deleted_by.all.job.id"
HIDING_JOBS: Final = "hidden_by.all.job.id"
TAGS: Final = "found.tags"
KEYS: Final = "found_by.keys"
"""Words and exact values by which a photo is found; ``found_by`` has a list per source field."""

WITHOUT_KEYS: Final[Document] = {KEYS: None}
WITH_OLD_KEYS: Final[Document] = {f"{KEYS}.0": {"$gt": KEYS_VERSION}}
"""Photos with outdated search keys. The first key is a version, and older versions are greater."""

SHORT_SORT_KEY: Final = "short_place"
"""The sort key as 12 bytes, by which all lists in upload order are sorted. An index repeats it for
each of a photo's 20 or so search keys, so the text form would double the size of that index."""

PUBLISHED: Final[Document] = {PUBLISHED_AT: {"$gte": EPOCH}}

NAME_KEY: Final = "name_key"
"""The sort key of the file name."""

_IN_OWNERS_FOLDER: Final[Document] = {"owner": {"$exists": True}, "folder": {"$gt": ""}}

DECIDED: Final[Document] = {"moderation.by": {"$gt": ""}}
"""Matches photos with a moderator's decision; other verdicts have no ``by``."""

_DECIDED_IN_TRASH: Final[Document] = {f"{SAVED_FIELDS}.moderation.by": {"$gt": ""}}

BY_STATUS: Final = "newest_by_status"
UNRESTRICTED_BY_STATUS: Final = "newest_unrestricted"
BY_KEY: Final = "by_key"
BY_VALUE: Final = "newest_by_value"
BY_END: Final = "by_end"
_OLD_KEYS_PREFIX: Final = "keys_before_"
OLD_KEYS: Final = f"{_OLD_KEYS_PREFIX}{KEYS_VERSION}"

VALUES: Final = (
    *("found.faces", "found.colours", "origin.ai", "error.code", "error.fingerprint"),
    *(DELETION_JOB, HIDING_JOBS),
)
"""The fields of the wildcard index BY_VALUE, which cannot find a missing value."""

RESTRICTIONS: Final = ("private", "moderation.verdict")
"""With these last in an index, a public list skips private and held photos unread."""

_INDEX_NOT_FOUND: Final = 27  # MongoDB's error code


def _with(field: str) -> Document:
    return {field: {"$exists": True}}


def _index(name: str, *keys: str | tuple[str, int], only: Document | None = None) -> IndexModel:
    partial = {} if only is None else {"partialFilterExpression": only}
    return IndexModel(list(keys), name=name, **partial)


_NEWEST: Final = (SHORT_SORT_KEY, DESCENDING)
_BY_UPLOAD: Final = ("status", _NEWEST, "_id", *RESTRICTIONS)  # a job reads only the ids
_BY_TAKEN: Final = ("status", (TAKEN_AT, DESCENDING), ("_id", DESCENDING), *RESTRICTIONS)
_LATEST_PUBLISHED: Final = ((PUBLISHED_AT, DESCENDING), _NEWEST)
_BY_PUBLICATION: Final = ("status", *_LATEST_PUBLISHED, *RESTRICTIONS)
_WILDCARD: Final = IndexModel(
    ["$**", _NEWEST], name=BY_VALUE, wildcardProjection=dict.fromkeys(VALUES, 1)
)

LIST_INDEXES: Final[Mapping[str, Mapping[str, IndexModel]]] = {
    SHORT_SORT_KEY: {
        "status": _index(BY_STATUS, *_BY_UPLOAD),
        "owner": _index("newest_by_owner", "owner", *_BY_UPLOAD, only=_with("owner")),
        "position.stage": _index(
            "newest_by_stage", "position.stage", "status", _NEWEST, only=_AT_A_STAGE
        ),
        TAGS: _index("newest_by_tag", TAGS, _NEWEST, only=_with(TAGS)),
        # Includes photos without keys, so that ``reconcile`` can find them and add keys.
        KEYS: _index(BY_KEY, KEYS, _NEWEST),
        "alt_text": _index("newest_without_alt_text", "alt_text", _NEWEST, only=WITHOUT_ALT_TEXT),
        **dict.fromkeys(VALUES, _WILDCARD),
    },
    TAKEN_AT: {  # includes photos without a date, which sort last
        "status": _index("taken_by_status", *_BY_TAKEN),
        "owner": _index("taken_by_owner", "owner", *_BY_TAKEN, only=_with("owner")),
    },
    PUBLISHED_AT: {
        "status": _index("published_by_status", *_BY_PUBLICATION, only=PUBLISHED),
        "owner": _index(
            "published_by_owner", "owner", *_BY_PUBLICATION, only=PUBLISHED | _with("owner")
        ),
        TAGS: _index("published_by_tag", TAGS, *_LATEST_PUBLISHED, only=PUBLISHED),
        KEYS: _index("published_by_key", KEYS, *_LATEST_PUBLISHED, only=PUBLISHED),
    },
}
"""For the field by which a list is sorted, and the field of a term: the index in that order."""

_LATEST_DECISION: Final = ("moderation.verdict", ("moderation.at", DESCENDING), ("_id", DESCENDING))

INDEXES: Final[Sequence[IndexModel]] = (
    *dict.fromkeys(index for by_term in LIST_INDEXES.values() for index in by_term.values()),
    # Skipping a key costs MongoDB a seek, so the feed's index lacks private and held photos.
    _index(UNRESTRICTED_BY_STATUS, "status", _NEWEST, only=NEITHER_PRIVATE_NOR_HELD),
    IndexModel("owed_since", partialFilterExpression=_with("owed_since")),
    IndexModel(["background", "_id"], partialFilterExpression={"background": True}),
    IndexModel(DEFERRED_KEYS, partialFilterExpression=DEFERRED),
    IndexModel("updated_at"),
    IndexModel(["sha256", ("_id", DESCENDING)]),
    IndexModel(["owner", "status", "bytes"], partialFilterExpression=_with("owner")),  # for quotas
    IndexModel(["owner", TAGS], partialFilterExpression=_with("owner")),
    IndexModel(["owner", "batch", "_id"], partialFilterExpression=_with("owner")),
    IndexModel("created_at", name=OLD_KEYS, partialFilterExpression=WITH_OLD_KEYS),  # mostly empty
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
    IndexModel(  # covers the counts of recently finished photos
        ["status", ("finished_at", DESCENDING), "run", "created_at"],
        name=BY_END,
        partialFilterExpression={"finished_at": {"$gt": EPOCH}},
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
    IndexModel([retention.UNTIL, "_id"], partialFilterExpression=_with(retention.UNTIL)),
    IndexModel(["owner", retention.UNTIL, "bytes"], partialFilterExpression=retention.BY_OWNER),
    IndexModel(retention.PRESERVED_UNTIL, partialFilterExpression=_with(retention.PRESERVED_UNTIL)),
    IndexModel(
        [f"{SAVED_FIELDS}.report_kinds", "_id"], partialFilterExpression=retention.REPORTED_IN_TRASH
    ),
    IndexModel([f"{SAVED_FIELDS}.moderation.at", "_id"], partialFilterExpression=_DECIDED_IN_TRASH),
    IndexModel([retention.EMPTIED, "_id"], partialFilterExpression={retention.EMPTIED: True}),
    IndexModel(
        [retention.AWAITS_ARCHIVE, "_id"], partialFilterExpression=_with(retention.AWAITS_ARCHIVE)
    ),
    IndexModel([PURGE_WAITING, *TAKEDOWNS_FIRST], partialFilterExpression=PURGE_PENDING),
    IndexModel("purge.at", partialFilterExpression=PURGE_PENDING),
    IndexModel("erasure.job", partialFilterExpression=PURGE_PENDING),
    IndexModel("erasure.in_archive", partialFilterExpression=ERASURE_IN_ARCHIVE),
)

_FORMER_LISTS: Final = (
    *("status", "owner_1_status", "position.stage_1_status", "alt_text", TAGS),
    *("found.faces", "found.colours", "origin.ai", "error.code", "error.fingerprint", DELETION_JOB),
)
_REPLACED: Final[Mapping[str, Sequence[str]]] = {
    BY_STATUS: (
        *(f"{fields}_1_{key}_-1" for fields in _FORMER_LISTS for key in ("_id", "listed_as")),
        *(f"{HIDING_JOBS}_1__id_-1", "late_photos", "by_taken", "by_owner_taken"),
    ),
}
"""The names of retired indexes, by their successor. They are dropped before it is created, so an
index that gets such a name later is an operator's."""


async def update_indexes(photos: Collection) -> None:
    """Drop the retired indexes, which makes room, and create the missing ones."""
    with mongo_errors():
        for name in _retired(list(await photos.index_information())):
            try:
                await photos.drop_index(name)
            except OperationFailure as error:
                if error.code != _INDEX_NOT_FOUND:  # another process may have dropped it
                    raise
    await client.create_indexes(photos, [index for index in INDEXES if index is not _WILDCARD])
    # MongoDB refuses this index while its featureCompatibilityVersion is below 7.0.
    await client.create_indexes(photos, [_WILDCARD])


def _retired(names: Sequence[str]) -> list[str]:
    retired = {name for name in names if name.startswith(_OLD_KEYS_PREFIX)} - {OLD_KEYS}
    for successor, replaced in _REPLACED.items():
        if successor not in names:
            retired.update(replaced)
    return [name for name in names if name in retired]
