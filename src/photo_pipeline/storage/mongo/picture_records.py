"""Read the records for serving pictures from the primary of MongoDB, or from a secondary."""

import asyncio
from collections.abc import Collection, Mapping
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Final

import bson
import pymongo
from bson.raw_bson import RawBSONDocument
from pymongo.read_concern import ReadConcern
from pymongo.read_preferences import Secondary
from pymongo.server_type import SERVER_TYPE

from photo_pipeline.domain.photo import Photo
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.storage.mongo.client import Database, mongo_errors
from photo_pipeline.storage.picture_records import LEFT_OUT

TIMEOUT_S: Final = 1.0
"""A frozen server can only be recognized by its silence. A read by id takes a millisecond."""

MAX_LAG_S: Final = 90
"""A secondary that is further behind is not read. MongoDB accepts no lower limit."""

_THREADS: Final = 4  # a read and a check each, for the primary and the secondaries
_PROJECTION: Final = dict.fromkeys((*LEFT_OUT, "found_by"), False)
_REACH_SECONDARIES: Final = (SERVER_TYPE.RSSecondary, SERVER_TYPE.Mongos, SERVER_TYPE.LoadBalancer)


class MongoPictureRecords:
    """The records in the collection ``photos``.

    It calls PyMongo in threads of its own: during a failover, those of Motor are all occupied by
    operations that wait for the primary.
    """

    def __init__(self, database: Database) -> None:
        self._database = database.delegate
        self._threads = ThreadPoolExecutor(_THREADS, "pictures")
        raw = self._database.codec_options.with_options(document_class=RawBSONDocument)
        self._primary = self._database.get_collection("photos", raw)
        # "local", because a secondary learns only later that a majority has a write, and the
        # primary may have failed between the two.
        self._secondary = self._primary.with_options(
            read_preference=Secondary(max_staleness=MAX_LAG_S), read_concern=ReadConcern("local")
        )

    async def read(
        self, photo_ids: Collection[str], *, secondary: bool = False
    ) -> Mapping[str, bytes]:
        self._require_member(secondary=secondary)
        collection = self._secondary if secondary else self._primary
        loop = asyncio.get_running_loop()
        return await loop.run_in_executor(self._threads, _read, collection, list(photo_ids))

    def decode(self, record: bytes) -> Photo:
        document = bson.decode(record, self._database.codec_options)
        return Photo.model_validate(document | {"timeline": ()})

    def _require_member(self, *, secondary: bool) -> None:
        """Raise StoreUnavailableError if the driver knows that there is no such member."""
        servers = self._database.client.topology_description.server_descriptions().values()
        if secondary:
            if not any(server.server_type in _REACH_SECONDARIES for server in servers):
                raise StoreUnavailableError("MongoDB: no secondary", in_doubt=False)
        elif not any(server.is_writable for server in servers) and all(
            server.is_server_type_known or server.error for server in servers
        ):
            raise StoreUnavailableError("MongoDB: no primary", in_doubt=False)


def _read(collection: Any, photo_ids: list[str]) -> dict[str, bytes]:
    with mongo_errors(), pymongo.timeout(TIMEOUT_S):
        found = collection.find(
            {"_id": {"$in": photo_ids}}, _PROJECTION, batch_size=len(photo_ids) + 1
        )
        return {document["_id"]: bytes(document.raw) for document in found}
