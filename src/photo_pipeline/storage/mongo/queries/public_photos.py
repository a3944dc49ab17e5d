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
from photo_pipeline.domain.values.stage import DELIVERY, EDITED, WIDENED_PALETTE
from photo_pipeline.storage.mongo.client import Document


def _list(path: str) -> Document:
    """Return the expression for a list that may be missing. A null would fail the whole query."""
    return {"$ifNull": [path, []]}


# A preset lists its reserved pictures and stages among the withheld ones too.
_UNRESTRICTED_STAGES: Final[Document] = {
    "$setDifference": [_list("$pipeline"), _list("$preset.withheld_stages")]
}
_IF_DELIVERY: Final[Document] = {  # the rule of ``Rendition.is_delivery``
    "$cond": [{"$size": _list("$$stage.v.renditions.crc32")}, [DELIVERY], []]
}
_RESTRICTED_NAMES: Final[Document] = {"$concatArrays": [_list("$preset.withheld"), _IF_DELIVERY]}
_UNRESTRICTED_NAMES: Final[Document] = {
    "$setDifference": [_list("$$stage.v.renditions.name"), _RESTRICTED_NAMES]
}

# The next two expressions are the rule of ``inherited_by_name``.
_NEEDS_WATERMARK: Final[Document] = {
    "$and": [
        {"$eq": ["$$stage.k", DETECT]},
        {"$in": ["$preset.stages.watermark.unmarked", list(UNWATERMARKED)]},
    ]
}
_HAS_WATERMARK: Final[Document] = {
    "$regexMatch": {"input": "$$this", "regex": f"{WATERMARKED_AND_BLURRED}$"}
}

# The rule of ``clean_restriction``.
_IS_NOT_REDIRECTED: Final[Document] = {
    "$or": [
        {"$ne": ["$preset.stages.watermark.unmarked", REDIRECTED]},
        {"$eq": ["$$stage.k", "watermark"]},
        {"$in": ["$$this", _list("$preset.visitor_renditions")]},
        _HAS_WATERMARK,
    ]
}

_IS_PUBLIC_NAME: Final[Document] = {"$cond": [_NEEDS_WATERMARK, _HAS_WATERMARK, _IS_NOT_REDIRECTED]}
_IS_PUBLIC_STAGE: Final[Document] = {
    "$and": [
        {"$in": ["$$stage.k", _UNRESTRICTED_STAGES]},
        {"$anyElementTrue": [{"$map": {"input": _UNRESTRICTED_NAMES, "in": _IS_PUBLIC_NAME}}]},
    ]
}
_STAGES: Final[Document] = {"$objectToArray": "$stages"}  # `k` is the name, and `v` the results
_HAS_PUBLIC_STAGE: Final[Document] = {
    "$anyElementTrue": [{"$map": {"input": _STAGES, "as": "stage", "in": _IS_PUBLIC_STAGE}}]
}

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

HAS_UNRESTRICTED_RENDITION: Final[Document] = {
    "moderation.verdict": {"$in": [None, *sorted(RELEASED)]},
    "$nor": [_IGNORES_EDIT, _IGNORES_PALETTE],
    "$expr": _HAS_PUBLIC_STAGE,
}
"""The access of some rendition is PUBLIC or SIGNED."""

_IS_PUBLIC: Final[Document] = {
    "private": {"$ne": True},  # not in $nor, where an index could not check it
    "$nor": [_IS_SIGNED],
    "$and": [HAS_UNRESTRICTED_RENDITION],
}


def public_condition(*, public: bool) -> Document:
    """Return the condition for the photos that are public, or for all others."""
    return _IS_PUBLIC if public else {"$nor": [_IS_PUBLIC]}
