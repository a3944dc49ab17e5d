"""Find the photos whose perceptual hashes are near a given hash."""

import asyncio
from collections.abc import Sequence
from typing import Final

from pymongo import ASCENDING, DESCENDING

from photo_pipeline.domain.values.search.terms import BANDS, MAX_DUPLICATE_DISTANCE, hamming
from photo_pipeline.storage.estimates import Incomplete
from photo_pipeline.storage.mongo.client import Collection, Document, mongo_errors

MAX_COMPARED: Final = 21_000
"""About 1.3 % of all photos are candidates for a hash, so this suffices for 1.6 million photos."""

_BATCH: Final = 1000  # Decoding a batch blocks the event loop, so it must be small.
_HASH: Final = "found.hash"


async def near_ids(
    photos: Collection, hash_: str, bands: Sequence[str], *, bounded: bool
) -> list[str]:
    """Return the ids of photos whose hash is near *hash_*: the nearest first, then the newest.

    Candidates share one of the *bands* (slices) of the hash. If *bounded* is true and there are too
    many, compare only the neighbours of *hash_* in the index. These share its first bits too, so
    the search still finds all equal hashes and most similar hashes.
    """
    candidates = {"found.bands": {"$in": list(bands)}}
    with mongo_errors():
        if bounded and await photos.count_documents(candidates, limit=MAX_COMPARED) >= MAX_COMPARED:
            return Incomplete(_ranked(await _neighbour_distances(photos, hash_, bands)))
        return _ranked(await _distances(photos, hash_, candidates))


async def _neighbour_distances(
    photos: Collection, hash_: str, bands: Sequence[str]
) -> dict[str, int]:
    """Return ``_distances`` for the photos just above and below *hash_* in each band's index."""
    limit = MAX_COMPARED // (2 * BANDS)
    searches = []
    for band in bands:
        for comparison, order in (("$gte", ASCENDING), ("$lt", DESCENDING)):
            neighbours = {"found.bands": band, _HASH: {comparison: hash_}}
            searches.append(_distances(photos, hash_, neighbours, order, limit))
    distances: dict[str, int] = {}
    for band_distances in await asyncio.gather(*searches):
        distances |= band_distances
    return distances


async def _distances(
    photos: Collection, hash_: str, query: Document, order: int | None = None, limit: int = 0
) -> dict[str, int]:
    """Return the Hamming distance of each similar photo in *query*, reading only the index."""
    sort = [(_HASH, order)] if order else None
    cursor = photos.find(query, [_HASH], sort=sort, limit=limit, batch_size=_BATCH)
    distances = {}
    async for other in cursor:
        distance = hamming(other["found"]["hash"], hash_)
        if distance <= MAX_DUPLICATE_DISTANCE:
            distances[other["_id"]] = distance
    return distances


def _ranked(distances: dict[str, int]) -> list[str]:
    newest_first = sorted(distances, reverse=True)
    return sorted(newest_first, key=distances.__getitem__)  # the sort is stable
