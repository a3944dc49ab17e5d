"""Read the records for serving pictures from the primary of MongoDB, or from a secondary."""

import asyncio
from collections.abc import Callable, Collection, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import Any, Final

import bson
import pymongo
from bson.raw_bson import RawBSONDocument
from pymongo.client_session import ClientSession
from pymongo.errors import ServerSelectionTimeoutError
from pymongo.read_concern import ReadConcern
from pymongo.read_preferences import Secondary
from pymongo.server_description import ServerDescription
from pymongo.server_type import SERVER_TYPE

from photo_pipeline.clock import unix_time
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.storage.mongo.access.credentials import SHARES, unexpired_shares
from photo_pipeline.storage.mongo.client import Database, mongo_errors

FIRST_TRY_S: Final = 0.3
PING_S: Final = 1.0
"""A frozen replica set member simply does not respond. So if a read takes longer than FIRST_TRY_S,
the member is pinged, which needs neither disk nor locks. If it responds, the read is repeated with
the usual time limit. A standalone server has no fallback, so it always gets the usual limit."""

MAX_LAG_S: Final = 90
"""The driver avoids a secondary that is further behind. MongoDB accepts no lower limit."""

MAX_WRITE_AGE_S: Final = 300
"""A secondary whose last write is older is not used. Without a primary, the driver measures lag
only against other secondaries, so it cannot detect that a member is cut off. An idle primary still
writes every ten seconds."""

_STAGE_FIELDS: Final = ("renditions.receipt", "queued_at", "started_at", "finished_at", "worker")
_DETECT_FACTS: Final = ("detectors", "timings_ms", "tags", "colours", "exposure", "groups", "text")
LEFT_OUT: Final = (
    *("timeline", "found", "metadata", "caption", "keywords", "details", "camera"),
    *("embedded", "text_layers", "texts", "candidate", "replacement", "counted_references"),
    *(f"stages.{stage}.{field}" for stage in PIPELINE for field in _STAGE_FIELDS),
    *(f"stages.detect.facts.{fact}" for fact in _DETECT_FACTS),
)
"""Serving a picture does not need these fields. All other fields are read, including new ones."""

_THREADS: Final = 8  # enough for the concurrent reads, pings and readiness probes
_PROJECTION: Final = dict.fromkeys((*LEFT_OUT, "found_by"), False)
# These server types are secondaries, or can route a read to a secondary.
_REACH_SECONDARIES: Final = (SERVER_TYPE.RSSecondary, SERVER_TYPE.Mongos, SERVER_TYPE.LoadBalancer)


class MongoPictureRecords:
    """Status documents without the fields in LEFT_OUT, and without the logos of their presets.

    A record is the encoded document, so that a reader can see cheaply whether it has changed.
    The class calls PyMongo in its own threads, because during a failover all of Motor's threads
    wait for the primary.
    """

    def __init__(self, database: Database, clock: Callable[[], float] = unix_time) -> None:
        self._clock = clock
        self._database = database.delegate
        self._threads = ThreadPoolExecutor(_THREADS, "pictures")
        self._primary_ping: Future[None] | None = None
        raw = self._database.codec_options.with_options(document_class=RawBSONDocument)
        self._primary = self._database.get_collection("photos", raw)
        # Use "local", because "majority" hides a write until the primary reports it as committed,
        # and the primary may fail before that.
        self._secondary = self._primary.with_options(
            read_preference=Secondary(max_staleness=MAX_LAG_S), read_concern=ReadConcern("local")
        )

    async def read(
        self,
        photo_ids: Collection[str],
        *,
        secondary: bool = False,
        share_ids: Collection[str] = (),
    ) -> Mapping[str, bytes]:
        """Return the records of the photos that exist, by id.

        With *secondary*, read from a MongoDB secondary, which may be minutes behind. Raises
        StoreUnavailableError instead of waiting for the election of a primary.

        The primary also returns the records of those *share_ids* that have not expired. A query of
        their own would make the pictures of guests a third more expensive.
        """
        servers = self._database.client.topology_description.server_descriptions().values()
        has_secondary = any(server.server_type in _REACH_SECONDARIES for server in servers)
        read: Callable[[list[str]], dict[str, bytes]]
        if secondary:
            if not has_secondary:
                raise StoreUnavailableError("MongoDB: no secondary", in_doubt=False)
            read = self._read_secondary
        else:
            self._require_primary(servers)
            read_primary = _read_unless_silent if has_secondary else _read
            read = partial(read_primary, self._primary, share_ids=share_ids)
        loop = asyncio.get_running_loop()
        return await loop.run_in_executor(self._threads, read, list(photo_ids))

    def _require_primary(self, servers: Collection[ServerDescription]) -> None:
        """Without a primary, start to look for one, and raise StoreUnavailableError at once."""
        if not _lacks_primary(servers):
            return
        # Ping in the background: otherwise the driver looks for a primary only every 10 s.
        if self._primary_ping is None or self._primary_ping.done():
            self._primary_ping = self._threads.submit(_ping, self._primary)
        reasons = ",".join(str(server.error) for server in servers if server.error)
        with mongo_errors():  # translate the error that the driver would raise later
            raise ServerSelectionTimeoutError(reasons or "no primary")

    def _read_secondary(self, photo_ids: list[str]) -> dict[str, bytes]:
        with self._database.client.start_session(causal_consistency=False) as session:
            records = _read_unless_silent(self._secondary, photo_ids, session)
            last_write = session.operation_time  # of the member that has responded
        if last_write is None or self._clock() - last_write.time > MAX_WRITE_AGE_S:
            reason = f"MongoDB: the secondary has had no write for over {MAX_WRITE_AGE_S} s"
            raise StoreUnavailableError(reason, in_doubt=False)
        return records

    def decode(self, record: bytes) -> Photo:
        """Return the incomplete photo in *record*, which must never be stored or shown."""
        document = bson.decode(record, self._database.codec_options)
        return Photo.model_validate(document | {"timeline": ()})

    def decode_share(self, record: bytes) -> Share:
        return Share.model_validate(bson.decode(record, self._database.codec_options))


def _lacks_primary(servers: Collection[ServerDescription]) -> bool:
    """Return whether the driver has checked all *servers*, and none accepts writes."""
    return all(
        not server.is_writable and (server.is_server_type_known or server.error)
        for server in servers
    )


def _read_unless_silent(
    collection: Any,
    photo_ids: list[str],
    session: ClientSession | None = None,
    *,
    share_ids: Collection[str] = (),
) -> dict[str, bytes]:
    """Read with a short time limit. If that fails but the server responds to a ping, read again."""
    with suppress(StoreUnavailableError), pymongo.timeout(FIRST_TRY_S):
        return _read(collection, photo_ids, session, share_ids=share_ids)
    _ping(collection)
    return _read(collection, photo_ids, session, share_ids=share_ids)


def _read(
    collection: Any,
    photo_ids: list[str],
    session: ClientSession | None = None,
    *,
    share_ids: Collection[str] = (),
) -> dict[str, bytes]:
    with mongo_errors():
        matching = {"_id": {"$in": photo_ids}}
        # After a full batch, the driver would ask for more.
        batch_size = len(photo_ids) + len(share_ids) + 1
        if share_ids:
            shares = {"coll": SHARES, "pipeline": [{"$match": unexpired_shares(share_ids)}]}
            pipeline = [{"$match": matching}, {"$project": _PROJECTION}, {"$unionWith": shares}]
            found = collection.aggregate(pipeline, batchSize=batch_size, session=session)
        else:
            found = collection.find(matching, _PROJECTION, batch_size=batch_size, session=session)
        return {document["_id"]: bytes(document.raw) for document in found}


def _ping(collection: Any) -> None:
    with mongo_errors(), pymongo.timeout(PING_S):
        collection.database.command("ping", read_preference=collection.read_preference)
