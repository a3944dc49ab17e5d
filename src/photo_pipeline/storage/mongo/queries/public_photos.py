"""The condition for photos of which a visitor gets at least one rendition.

This is ``Photo.public`` as a query; ``tests/integration/queries/test_public.py`` compares the two.
The result is not stored in the status document, because every change of a photo would have to
update it. Some indexes rule out private and held photos; MongoDB reads the others to check them.
"""

from typing import Final

from photo_pipeline.domain.photo import DETECT, RESIZE
from photo_pipeline.domain.presets.preset import Serve
from photo_pipeline.domain.presets.stored import REDIRECTED
from photo_pipeline.domain.presets.visibility import UNWATERMARKED, WATERMARKED_AND_BLURRED
from photo_pipeline.domain.values.moderation import RELEASED
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.stage import DELIVERY, EDITED, WIDENED_PALETTE
from photo_pipeline.storage.mongo.client import Document


def _list(path: str) -> Document:
    """Return the expression for a list that may be missing. A null would fail the whole query."""
    return {"$ifNull": [path, []]}


def _any(items: Document, name: str, *conditions: Document) -> Document:
    """Return the expression for whether an item meets all *conditions*; it stops at the first."""
    first = {"$filter": {"input": items, "as": name, "cond": {"$and": [*conditions]}, "limit": 1}}
    return {"$size": first}


# A preset lists its reserved pictures and stages among the withheld ones too.
_IS_UNRESTRICTED_STAGE: Final[Document] = {
    "$and": [
        {"$in": ["$$stage.k", _list("$pipeline")]},
        {"$not": {"$in": ["$$stage.k", _list("$preset.withheld_stages")]}},
    ]
}
_IS_WITHHELD_NAME: Final[Document] = {"$in": ["$$name", _list("$preset.withheld")]}
_IS_DELIVERY: Final[Document] = {  # the rule of ``Rendition.is_delivery``
    "$and": [{"$eq": ["$$name", DELIVERY]}, {"$size": _list("$$stage.v.renditions.crc32")}]
}

# The next two expressions are the rule of ``inherited_by_name``.
_NEEDS_WATERMARK: Final[Document] = {
    "$and": [
        {"$eq": ["$$stage.k", DETECT]},
        {"$in": ["$preset.stages.watermark.unmarked", list(UNWATERMARKED)]},
    ]
}
_HAS_WATERMARK: Final[Document] = {
    "$regexMatch": {"input": "$$name", "regex": f"{WATERMARKED_AND_BLURRED}$"}
}

# The rule of ``clean_restriction``.
_IS_NOT_REDIRECTED: Final[Document] = {
    "$or": [
        {"$ne": ["$preset.stages.watermark.unmarked", REDIRECTED]},
        {"$eq": ["$$stage.k", "watermark"]},
        {"$in": ["$$name", _list("$preset.visitor_renditions")]},
        _HAS_WATERMARK,
    ]
}

_HAS_PUBLIC_NAME: Final = _any(
    _list("$$stage.v.renditions.name"),
    "name",
    {"$not": _IS_WITHHELD_NAME},
    {"$not": _IS_DELIVERY},
    {"$cond": [_NEEDS_WATERMARK, _HAS_WATERMARK, _IS_NOT_REDIRECTED]},
)
_STAGES: Final[Document] = {"$objectToArray": "$stages"}  # `k` is the name, and `v` the results
_HAS_PUBLIC_STAGE: Final = _any(_STAGES, "stage", _HAS_PUBLIC_NAME, _IS_UNRESTRICTED_STAGE)

_LACKS_RENDITIONS: Final[Document] = {
    **{f"stages.{stage}.renditions.0": {"$exists": False} for stage in PIPELINE},
    "pipeline": {"$not": {"$elemMatch": {"$nin": list(PIPELINE)}}},
}
"""_HAS_PUBLIC_STAGE rules these photos out too, but that makes a backlog of uploads cost more."""

# A private photo's preset may be stored as signed, with its true value in
# `own_serve`. Both fields stay when the photo is published.
_IS_SIGNED: Final[Document] = {
    "preset.serve": Serve.SIGNED,
    "preset.own_serve": {"$ne": Serve.PUBLIC},
}
_IGNORES_EDIT: Final[Document] = {
    "edit": {"$ne": None},
    f"stages.{RESIZE}.facts.width": {"$exists": True},
    f"stages.{RESIZE}.facts.{EDITED}": {"$exists": False},
}
_IGNORES_PALETTE: Final[Document] = {
    f"stages.{RESIZE}.facts.{WIDENED_PALETTE}": {"$exists": True},
    f"stages.{DETECT}.facts": {"$nin": [None, {}]},
    f"stages.{DETECT}.facts.{WIDENED_PALETTE}": {"$exists": False},
}

_NOT_HELD: Final[Document] = {"moderation.verdict": {"$in": [None, *sorted(RELEASED)]}}
_NOT_PRIVATE: Final[Document] = {"private": {"$in": [None, False]}}  # an index's filter has no $ne

NEITHER_PRIVATE_NOR_HELD: Final[Document] = _NOT_PRIVATE | _NOT_HELD

HAS_UNRESTRICTED_RENDITION: Final[Document] = {
    **_NOT_HELD,
    "$nor": [_LACKS_RENDITIONS, _IGNORES_EDIT, _IGNORES_PALETTE],
    "$expr": _HAS_PUBLIC_STAGE,
}
"""The access of some rendition is PUBLIC or SIGNED."""

_IS_PUBLIC: Final[Document] = {
    **_NOT_PRIVATE,
    "$nor": [_IS_SIGNED],
    "$and": [HAS_UNRESTRICTED_RENDITION],
}


def public_condition(*, public: bool) -> Document:
    """Return the condition for the photos that are public, or for all others."""
    return _IS_PUBLIC if public else {"$nor": [_IS_PUBLIC]}
