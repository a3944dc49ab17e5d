"""List the distinct values of an array field from its index.

An aggregation would read every photo, because a multikey index cannot cover a query. This jumps
from one value to the next in the index.
"""

from photo_pipeline.storage.mongo.client import Collection, Document, mongo_errors
from photo_pipeline.storage.mongo.queries.sharding import is_sharded


async def distinct_keys(
    photos: Collection, field: str, prefix: str, limit: int | None, *, at_once: int = 1
) -> list[str]:
    """Return the values of *field* that begin with *prefix*, at most *limit*, in order.

    *at_once* is the number of index keys per query. More than 1 is faster, but may miss values,
    because a query returns only the first matching key of each photo.
    """
    # With shards, only the lowest key of each query is used. More keys would be wasted work,
    # because a shard reads the document of each key.
    if is_sharded(photos):
        at_once = 1
    distinct_values: dict[str, None] = {}  # an ordered set
    after: Document = {"$gte": prefix}
    with mongo_errors():
        while limit is None or len(distinct_values) < limit:
            page = await _keys(photos, field, after, at_once)
            is_last_page = len(page) < at_once
            if page and is_sharded(photos):
                lowest_value = await _lowest_of_all_shards(photos, field, after, min(page))
                page = [lowest_value]
                is_last_page = False  # other shards may have more values
            distinct_values |= dict.fromkeys(value for value in page if value.startswith(prefix))
            if is_last_page or not page[-1].startswith(prefix):
                break
            after = {"$gt": page[-1]}
    return list(distinct_values)[:limit]


async def _keys(photos: Collection, field: str, condition: Document, limit: int) -> list[str]:
    cursor = photos.find({field: condition}, return_key=True).limit(limit)
    # ``return_key`` yields index keys instead of documents; they are empty until the index exists.
    return [key.get(field, "") for key in await cursor.to_list(limit)]


async def _lowest_of_all_shards(
    photos: Collection, field: str, after: Document, lowest: str
) -> str:
    """Return the lowest value of all shards; *lowest* is the lowest value of one shard."""
    # mongos returns the keys of whichever shard responds. Each query rules out one more shard.
    while lowest:
        lower = await _keys(photos, field, {"$elemMatch": after | {"$lt": lowest}}, limit=1)
        if not lower:
            break
        lowest = lower[0]
    return lowest
