"""The condition for the photos of a share.

This is ``Share.shows`` as a query; ``tests/integration/queries/test_public.py`` compares the two.
"""

from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.storage.mongo.client import Document
from photo_pipeline.storage.mongo.queries.photo_indexes import HIDING_JOBS
from photo_pipeline.storage.mongo.queries.public_photos import (
    HAS_UNRESTRICTED_RENDITION,
    public_condition,
)


def shared_condition(share: Share) -> Document:
    """Return the condition for the photos that *share* shows."""
    in_folder = {
        "owner": share.owner,
        "folder": share.folder,
        "status": {"$ne": PhotoStatus.DELETED},
    }
    if not share.for_guests:
        return {"$and": [in_folder, public_condition(public=True)]}
    return {"$and": [in_folder, HAS_UNRESTRICTED_RENDITION, {"$nor": _takedowns(share)}]}


def _takedowns(share: Share) -> list[Document]:
    """Return the alternative conditions of ``Share._is_taken_down``."""
    by_job = {"private": True, HIDING_JOBS: {"$exists": True}}
    by_request = {
        "private": True,
        "hidden_by.all.at": {"$gte": share.created_at},
        "$expr": {"$gt": [{"$max": "$hidden_by.all.at"}, "$created_at"]},
    }
    return [by_job, by_request]
