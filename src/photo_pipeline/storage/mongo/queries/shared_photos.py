"""The condition for the photos of a share.

This is ``Share.shows`` as a query; ``tests/integration/queries/test_public.py`` compares the two.
"""

from typing import Final

from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.storage.mongo.client import Document
from photo_pipeline.storage.mongo.queries.public_photos import (
    HAS_UNRESTRICTED_RENDITION,
    public_condition,
)

_AGAINST_GUESTS: Final[Document] = {  # every date is greater than a missing one
    "$filter": {
        "input": {"$ifNull": ["$hidden_by.all", []]},
        "cond": {"$gt": ["$$this.at", "$hidden_by.shown_to_guests_at"]},
    }
}


def shared_condition(share: Share) -> Document:
    """Return the condition for the photos that *share* shows."""
    in_folder = {
        "owner": share.owner,
        "folder": share.folder,
        "status": {"$ne": PhotoStatus.DELETED},
    }
    if not share.for_guests:
        return {"$and": [in_folder, public_condition(public=True)]}
    return {"$and": [in_folder, HAS_UNRESTRICTED_RENDITION, {"$nor": [_taken_down(share)]}]}


def _taken_down(share: Share) -> Document:
    """Return the condition of ``Share._is_taken_down``."""
    latest = {"$max": "$$claims.at"}
    reasons: list[Document] = [
        {"$anyElementTrue": "$$claims.job"},
        {"$and": [{"$gte": [latest, share.created_at]}, {"$gt": [latest, "$created_at"]}]},
    ]
    if share.obeys_earlier_requests:
        reasons += [
            {"$eq": ["$hidden_by.hidden_again", True]},
            {"$gt": [{"$size": "$$claims"}, 1]},
            {"$gt": [latest, {"$ifNull": ["$hidden_by.changed_at", None]}]},
        ]
    any_reason = {"$let": {"vars": {"claims": _AGAINST_GUESTS}, "in": {"$or": reasons}}}
    return {"private": True, "$expr": any_reason}
