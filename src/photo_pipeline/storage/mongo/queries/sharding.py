"""Keep queries on their indexes when the collection ``photos`` is sharded."""

from typing import Final

from pymongo.read_concern import ReadConcern
from pymongo.server_type import SERVER_TYPE

from photo_pipeline.storage.mongo.client import Collection, Document

_ROUTERS: Final = (SERVER_TYPE.Mongos, SERVER_TYPE.LoadBalancer)


def is_sharded(photos: Collection) -> bool:
    """Return whether the client is connected to mongos; False before its first connection."""
    servers = photos.database.delegate.client.topology_description.server_descriptions()
    return any(server.server_type in _ROUTERS for server in servers.values())


def for_counting(photos: Collection) -> Collection:
    """Return *photos* for a count that should read only an index, and need not be exact.

    A shard skips the copies of photos that the balancer has moved to another shard. It recognises
    them by ``_id``, so it reads every document if the index lacks that field. The read concern
    "available" turns this filter off: a moved photo counts twice until MongoDB deletes its copy.
    Adding ``_id`` to the indexes would be exact, but would repeat it for each search key.
    """
    if is_sharded(photos):
        return photos.with_options(read_concern=ReadConcern("available"))
    return photos


def count_stages(query: Document, limit: int | None) -> list[Document]:
    """Return a pipeline that counts up to *limit* photos; it has no result if none matches."""
    stages: list[Document] = [{"$match": query}]
    if limit:
        # mongos applies the limit. Without a projection, the shards would send it each photo's _id.
        stages.append({"$project": {"_id": False, "photo": {"$literal": 1}}})
        stages.append({"$limit": limit})
    return [*stages, {"$count": "photos"}]
