"""Read photos by the time of their publication: the latest first, and ties by upload time.

The indexes of this order have only the photos that have ever been public.
"""

from typing import Final

from pymongo import DESCENDING

from photo_pipeline.domain.rules.publication import PUBLISHED_AT
from photo_pipeline.domain.values.search.published_order import EPOCH, PublishedKey
from photo_pipeline.storage.mongo.client import Document
from photo_pipeline.storage.mongo.photo_changes import short_sort_key
from photo_pipeline.storage.mongo.queries.photo_indexes import SHORT_SORT_KEY

LATEST_PUBLISHED: Final = [(PUBLISHED_AT, DESCENDING), (SHORT_SORT_KEY, DESCENDING)]


def published_between(
    matching: Document, after: PublishedKey | None, until: PublishedKey | None
) -> Document:
    """Return the query for the photos that follow *after*, down to the time of *until*."""
    times = {"$gte": until.published_at if until else EPOCH}
    if after is None:
        return {**matching, PUBLISHED_AT: times}
    already_listed = {
        PUBLISHED_AT: after.published_at,
        SHORT_SORT_KEY: {"$gte": short_sort_key(after.sort_key)},
    }
    return {
        **matching,
        PUBLISHED_AT: {**times, "$lte": after.published_at},
        "$nor": [*matching.get("$nor", ()), already_listed],
    }
