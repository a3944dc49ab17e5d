"""Open the MongoDB client, check the server, and translate its errors."""

import asyncio
import re
from collections.abc import AsyncIterator, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager, nullcontext, suppress
from datetime import timedelta
from typing import Any, Final, Never
from uuid import UUID

import pymongo
import structlog
from bson import Regex
from motor.motor_asyncio import AsyncIOMotorClient, AsyncIOMotorCollection, AsyncIOMotorDatabase
from pymongo import IndexModel, ReadPreference, ReturnDocument
from pymongo.errors import (
    ConfigurationError,
    DocumentTooLarge,
    DuplicateKeyError,
    InvalidURI,
    OperationFailure,
    PyMongoError,
    ServerSelectionTimeoutError,
    WriteError,
)
from pymongo.read_concern import ReadConcern

from photo_pipeline.errors import (
    IndexMissingError,
    IndexRefusedError,
    SettingsError,
    StoreUnavailableError,
)
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.settings.url_in_file import UrlInFile
from photo_pipeline.runtime.text.connection_errors import plain_reason

log = structlog.get_logger()

TIMEOUT_MS: Final = 5000
"""The limit for each operation. Without it, an operation on a frozen server hangs regardless of the
socket timeout. It is short, so that a worker fails before RabbitMQ or a health check times out."""

CLOSE_TIMEOUT_MS: Final = 500
"""How long closing the client may block the event loop while it waits for a server. This is set as
the server selection timeout, which TIMEOUT_MS overrides for all other operations."""

READINESS_S: Final = 1.5
"""The timeout of a readiness check's ping. It ends before the check, which then reports why."""

INDEXING_TIMEOUT_S: Final = 3600.0
MAX_INDEXES: Final = 64  # MongoDB's limit for one collection

READ_URL_INTERVAL_S: Final = 5.0  # a new password in the URL's file is used within this time

_MAX_ERROR_CHARS: Final = 300
_DETAILS: Final = re.compile(r"\[SSL: \w+\] | \(_ssl\.c:\d+\)| \(configured timeouts: [^)]*\)")
"""Details in the driver's error messages that operators do not need."""
_HOST: Final = re.compile(r"(?:^|,)(\S+?:\d+): ")

# The codes mean: document too large, too large after the update, and refused by a validator.
_DOCUMENT_ERROR_CODES: Final = frozenset({10334, 17419, 121})
_BAD_HINT: Final = 2

Document = dict[str, Any]
Database = AsyncIOMotorDatabase[Document]
Collection = AsyncIOMotorCollection[Document]
Fields = Document | Sequence[str] | None  # a projection
type Order = Sequence[tuple[str, int]] | None


@contextmanager
def mongo_errors() -> Iterator[None]:
    """Turn the driver's errors into StoreUnavailableError, except those about one document.

    All other errors (shutdown, a new primary, a lost cursor, refused authentication) are faults of
    the server and not of the photo, so a retry can succeed once the server is repaired.
    """
    try:
        yield
    except WriteError, DocumentTooLarge:
        raise
    except OperationFailure as error:
        if error.code in _DOCUMENT_ERROR_CODES:
            raise
        if error.code == _BAD_HINT:
            raise IndexMissingError(f"MongoDB: {_one_line(error)}") from error
        raise StoreUnavailableError(f"MongoDB: {_one_line(error)}") from error
    except ServerSelectionTimeoutError as error:
        # The driver raises this only if it never sent the operation, so it surely had no effect.
        raise StoreUnavailableError(f"MongoDB: {_one_line(error)}", in_doubt=False) from error
    except PyMongoError as error:
        raise StoreUnavailableError(f"MongoDB: {_one_line(error)}") from error


def _one_line(error: PyMongoError) -> str:
    # The driver appends a dump of the topology or of the response; the text before it is the cause.
    cause, *_ = re.split(", (?:Timeout|full error):", str(error), maxsplit=1)
    text = _DETAILS.sub("", cause)
    before_hosts, *parts = _HOST.split(text)  # parts: host, reason, host, reason, …
    begins_with_host = bool(parts) and not before_hosts
    if not begins_with_host:
        return plain_reason(text)[:_MAX_ERROR_CHARS]
    hosts = parts[::2]
    reasons = parts[1::2]
    pairs = zip(hosts, reasons, strict=True)
    return "; ".join(f"{host}: {plain_reason(reason)}" for host, reason in pairs)[:_MAX_ERROR_CHARS]


def one_or_any(value: object) -> object:
    """Return the condition that a field equals *value*, or any of the values in a tuple."""
    return {"$in": list(value)} if isinstance(value, tuple) else value


def starts_with(prefix: str) -> Regex[str]:
    """Return the condition that a text begins with *prefix*, which reads one range of an index.

    A ``re.Pattern`` would have the flag ``u``, with which MongoDB 7.0 reads the whole index.
    """
    return Regex(f"^{re.escape(prefix)}")


async def find_one(
    collection: Collection, query: Document, fields: Fields = None, *, sort: Order = None
) -> Document | None:
    with mongo_errors():
        return await collection.find_one(query, fields, sort=sort)


async def find_acknowledged(collection: Collection, query: Document) -> Document | None:
    """Like ``find_one``, but also find a document that the former primary has just inserted.

    A new primary hides its latest documents until it knows that a majority has them.
    """
    if document := await find_one(collection, query):
        return document
    driver = collection.database.delegate.client
    if driver.topology_description.topology_type_name == "Single":
        return None
    unconfirmed = collection.with_options(read_concern=ReadConcern("local"))
    with mongo_errors(), driver.start_session(causal_consistency=True) as session:
        if await unconfirmed.find_one(query, ["_id"], session=session) is None:
            return None
        return await collection.find_one(query, session=session)  # waits for the majority


async def find_all(
    collection: Collection,
    query: Document,
    fields: Fields = None,
    *,
    sort: Order = None,
    limit: int | None = None,
    hint: Order | str = None,
) -> list[Document]:
    size = limit or 0  # 0 means no limit, and the server's batch size
    cursor = collection.find(query, fields, sort=sort, limit=size, batch_size=size, hint=hint)
    with mongo_errors():
        return await cursor.to_list(limit)


async def update_one(
    collection: Collection, matching: Document, update: Document, *, upsert: bool = False
) -> bool:
    """Update a *matching* document; return whether there was one."""
    with mongo_errors():
        result = await collection.update_one(matching, update, upsert=upsert)
    return result.matched_count == 1


async def delete_one(collection: Collection, matching: Document) -> bool:
    """Delete a *matching* document; return whether there was one."""
    with mongo_errors():
        result = await collection.delete_one(matching)
    return result.deleted_count == 1


async def insert(collection: Collection, document: Document) -> bool:
    """Insert *document* unless its id exists; return whether it was inserted."""
    try:
        with mongo_errors():
            await collection.insert_one(document)
    except DuplicateKeyError:
        return False
    return True


async def upsert(collection: Collection, id_: str, update: Document | list[Document]) -> Document:
    """Update or create the document *id_*, and return its new state. Retry once after a race."""
    options: Document = {"upsert": True, "return_document": ReturnDocument.AFTER}
    with mongo_errors():
        with suppress(DuplicateKeyError):  # a concurrent upsert was first, so now the id exists
            return await collection.find_one_and_update({"_id": id_}, update, **options)
        return await collection.find_one_and_update({"_id": id_}, update, **options)


async def upsert_if(collection: Collection, matching: Document, update: Document) -> bool:
    """Update or create the document with the id in *matching*; False if it does not match."""
    try:
        await update_one(collection, matching, update, upsert=True)
    except DuplicateKeyError:  # the filter did not match, and the upsert hit the existing id
        return False
    return True


async def collection_uuid(database: Database, name: str) -> str | None:
    """Return the id that MongoDB has given the collection *name* at its creation."""
    with mongo_errors():
        response = await database.command("listCollections", filter={"name": name})
    for collection in response["cursor"]["firstBatch"]:
        uuid = collection.get("info", {}).get("uuid")  # its type depends on an option of the URL
        if uuid is not None:
            return uuid.hex if isinstance(uuid, UUID) else bytes(uuid).hex()
    return None


async def take_lease(
    collection: Collection, id_: str, process: str, for_s: float, **fields: object
) -> bool:
    """Take or renew a lease, and store *fields* with it; return False if another process has it.

    MongoDB's own clock decides, so the lease is exclusive even while a host's clock jumps.
    """
    is_holder = {"$eq": ["$process", {"$literal": process}]}
    has_expired = {"$lte": ["$until", "$$NOW"]}  # also true for a new document
    values = {"$literal": {**fields, "process": process}}
    until = {"until": {"$add": ["$$NOW", round(for_s * 1000)]}}
    new_lease = {"$mergeObjects": ["$$ROOT", values, until]}
    is_available = {"$or": [is_holder, has_expired]}
    # The condition is part of the update, because the filter of an upsert cannot use $$NOW.
    update = [{"$replaceWith": {"$cond": [is_available, new_lease, "$$ROOT"]}}]
    lease = await upsert(collection, id_, update)
    return bool(lease["process"] == process)


async def keep_newest(collection: Collection, matching: Document, field: str, count: int) -> None:
    """Delete the *matching* documents, except the *count* with the latest time in *field*."""
    with mongo_errors():
        older = collection.find(matching, ["_id"]).sort(field, -1).skip(count)
        if ids := [each["_id"] async for each in older]:
            await collection.delete_many({"_id": {"$in": ids}})


async def create_indexes(collection: Collection, indexes: Sequence[IndexModel]) -> None:
    """Create missing *indexes*, with a time limit of INDEXING_TIMEOUT_S.

    On a large collection TIMEOUT_MS would be too short: the server would discard the unfinished
    index each time. ``pymongo.timeout(None)`` would not help: it falls back to TIMEOUT_MS.

    Raises StoreUnavailableError, or its subclass IndexRefusedError.
    """
    database: Database = collection.database  # type: ignore[assignment]  # Motor's types lack it
    await check(database)  # without a server, fail now instead of after the long timeout
    with mongo_errors(), pymongo.timeout(INDEXING_TIMEOUT_S):
        try:
            await collection.create_indexes(list(indexes))
        except OperationFailure as error:  # a lost connection or primary raises another class
            raise IndexRefusedError(_index_refusal(collection, error)) from error


def _index_refusal(collection: Collection, error: OperationFailure) -> str:
    refusal = f"MongoDB refuses an index of the collection {collection.name}"
    if "too many indexes" in str(error):  # MongoDB has no error code for this cause alone
        return f"{refusal}: a collection can have at most {MAX_INDEXES}; drop indexes of your own"
    return f"{refusal}: {_one_line(error)}"


async def expire(collection: Collection, field: str, lifetime: timedelta) -> None:
    """Let MongoDB remove each document when the time in its *field* is *lifetime* ago."""
    expiry = IndexModel(field, expireAfterSeconds=int(lifetime.total_seconds()))
    await create_indexes(collection, [expiry])


@asynccontextmanager
async def open_database(url: str) -> AsyncIterator[Database]:
    """Yield the database that *url* names; the client connects on first use."""
    database = _connect(url).get_default_database()
    url_watch = run_in_background(_follow(url, database)) if isinstance(url, UrlInFile) else None
    try:
        async with url_watch or nullcontext():
            yield database
    finally:
        database.delegate.client.close()


def _connect(url: str) -> AsyncIOMotorClient[Document]:
    """Return a client for *url*.

    A write is acknowledged once a majority has it in its journal, so it survives the loss of a
    server. A read returns only data that a majority has. Otherwise a worker could acknowledge a
    message because its photo is done, and then lose that status together with the primary.
    Reads go to the primary whatever *url* says, because a secondary may lack a new photo.
    """
    try:
        return AsyncIOMotorClient(
            url,
            tz_aware=True,
            timeoutMS=TIMEOUT_MS,
            serverSelectionTimeoutMS=CLOSE_TIMEOUT_MS,
            w="majority",
            journal=True,
            readConcernLevel="majority",
            read_preference=ReadPreference.PRIMARY,
            appname="photo-pipeline",
        )
    except ConfigurationError, InvalidURI, ValueError:
        # Leave out the driver's message, which may quote the password.
        raise SettingsError("PHOTO_MONGO_URL: not a valid MongoDB URL") from None


async def _follow(url: UrlInFile, database: Database) -> Never:
    """Log in again whenever the file with *url* changes, for example to a new password."""
    used_url = str(url)
    logged_error = ""
    while True:
        await asyncio.sleep(READ_URL_INTERVAL_S)
        if (new_url := url.latest()) == used_url:
            continue
        try:
            new_client = await _log_in(new_url)
        except (SettingsError, StoreUnavailableError) as error:  # it may become valid later
            if error.message != logged_error:
                log.warning("mongodb.new_url_refused", error=error.message)
            logged_error = error.message
            continue
        # The driver cannot change a client's password. But collections get the client from their
        # database for each operation, so replacing it there is enough.
        old_client = database.delegate.client
        database.delegate._client = new_client.delegate  # noqa: SLF001
        await asyncio.to_thread(old_client.close)
        used_url = new_url
        logged_error = ""
        log.info("mongodb.new_url_used")


async def _log_in(url: str) -> AsyncIOMotorClient[Document]:
    client = _connect(url)
    try:
        await check(client.get_default_database())
    except StoreUnavailableError:
        client.close()
        raise
    return client


async def check(database: Database, *, within_s: float | None = None) -> None:
    """Raise StoreUnavailableError unless the server responds within *within_s* or TIMEOUT_MS."""
    with mongo_errors(), pymongo.timeout(within_s):
        await database.command("ping")
