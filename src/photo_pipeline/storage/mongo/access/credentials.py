"""Store the credentials that expire: tokens, shares, sessions, upload URLs and download links."""

import re
from collections.abc import Collection, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Annotated, Any, Final, override

from pydantic import BaseModel, BeforeValidator, Field
from pymongo import ASCENDING, IndexModel

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.domain.values.names import DEFAULT_PRESET
from photo_pipeline.storage.mongo import client

SESSION_LIFETIME: Final = timedelta(hours=12)  # a working day

MAX_SESSIONS_PER_TOKEN: Final = 100

MAX_DOWNLOADS_PER_OWNER: Final = 100

SHARES: Final = "shares"  # the collection
SHARE_ID_DIGITS: Final = 32  # of the SHA-256 of its token; 128 bits cannot be brute-forced
_SHARE_ID: Final = re.compile(f"[0-9a-f]{{{SHARE_ID_DIGITS}}}")

EXPIRED_URL_RETENTION: Final = timedelta(days=1)
"""An expired upload URL is kept for this long. Its token still gives access to the photo's status,
and a late upload gets the error that the URL has expired."""


class StoredUploadUrl(BaseModel, frozen=True, populate_by_name=True):
    """An upload URL and its limits.

    The store of photos accepts ``photo_id`` only once, so the URL is single-use in all processes.
    """

    photo_id: Annotated[str, Field(alias="_id")]
    token: str  # the SHA-256 of the URL's secret part, in hex
    preset: str | None
    metadata: Mapping[str, Any]
    max_bytes: int
    expires_at: datetime
    batch: str | None = None
    sender: str = ""  # the key or person who requested the URL
    key_id: str | None = None  # None if the sender is no key; stored URLs may lack it
    max_per_day: int | None = None  # the daily limit of the sender's key
    owner: str | None = None
    private: bool | None = None  # None if the upload decides
    texts: Mapping[str, str] = Field(default_factory=dict)  # the upload cannot change these


class Download(BaseModel, frozen=True, populate_by_name=True):
    """A prepared download: the named ``picture`` of each of the ``photos``, in one file.

    With ``share``, it is a download link, whose ``id`` is the SHA-256 of its secret.
    """

    id: Annotated[str, Field(alias="_id")]
    photos: tuple[str, ...]
    picture: str
    expires_at: datetime
    owner_hash: str | None = None  # the owner of the token or the share, for erasure
    only_public: bool = False  # its terms had public=true
    filename: str | None = None  # the name of the ZIP file
    share: str | None = None
    fetched_etags: tuple[str, ...] = ()  # of the ZIP files that a link has sent from their start


class StoredToken(BaseModel, frozen=True, populate_by_name=True):
    """An owner's token."""

    digest: Annotated[str, Field(alias="_id")]  # the SHA-256 of the token, in hex
    owner: str
    scopes: tuple[str, ...]
    # A stored token may have null, and then has the default preset.
    preset: Annotated[str, BeforeValidator(lambda name: name or DEFAULT_PRESET)]
    expires_at: datetime
    issuer: str | None  # the key or person that made the token; None without access control
    key_id: str | None = None  # of the issuer's key; stored tokens may lack it
    by_person: bool
    max_per_day: int | None  # the daily limit of the issuer's key
    fixed: Mapping[str, Any] = Field(default_factory=dict)  # photo fields that the issuer has set


class _ExpiringRecords[M: BaseModel]:
    """A collection whose records are kept for *retention* after their ``expires_at``."""

    def __init__(
        self,
        collection: client.Collection,
        model: type[M],
        by_owner: IndexModel,
        retention: timedelta = timedelta(),
    ) -> None:
        self._collection = collection
        self._model = model
        self._by_owner = by_owner
        self._retention = retention

    async def ensure_indexes(self) -> None:
        await client.expire(self._collection, "expires_at", self._retention)
        await client.create_indexes(self._collection, [self._by_owner])

    async def add(self, record: M) -> None:
        with client.mongo_errors():
            await self._collection.insert_one(record.model_dump(by_alias=True))

    async def find(self, id_: str) -> M | None:
        """Return a record, or None if it is unknown, expired or removed."""
        found = await _find_unexpired(self._collection, id_, "expires_at", self._retention)
        return None if found is None else self._model.model_validate(found)

    async def existing(self, ids: Sequence[str]) -> Mapping[str, bool]:
        """Return True for each record that ``find`` would return."""
        return await _existing(self._collection, ids, "expires_at", self._retention)


class MongoTokens(_ExpiringRecords[StoredToken]):
    """The tokens of owners, by their digests, until they expire or are revoked."""

    def __init__(self, database: client.Database) -> None:
        super().__init__(database["tokens"], StoredToken, IndexModel("owner"))


class MongoShares(_ExpiringRecords[Share]):
    """The shares, until they end."""

    def __init__(self, database: client.Database) -> None:
        super().__init__(database[SHARES], Share, IndexModel("owner"))

    @override
    async def find(self, id_: str) -> Share | None:
        return await super().find(id_) if _SHARE_ID.fullmatch(id_) else None

    async def remove(self, share_id: str) -> bool:
        """Remove a share; return whether ``find`` would have returned it."""
        return await client.delete_one(self._collection, unexpired_shares([share_id]))

    async def count(self) -> int:
        """Count the shares that have not expired."""
        with client.mongo_errors():
            return await self._collection.count_documents(_unexpired("expires_at", timedelta()))

    async def remove_all(self) -> None:
        with client.mongo_errors():
            await self._collection.delete_many({})


class MongoSessions:
    """Maps browser sessions to API keys, both by their hashes."""

    def __init__(self, database: client.Database) -> None:
        self._collection = database["sessions"]

    async def ensure_indexes(self) -> None:
        await client.expire(self._collection, "created_at", SESSION_LIFETIME)
        await client.create_indexes(self._collection, [IndexModel("key")])

    async def begin(self, session: str, key: str) -> None:
        """Begin a session for *key*, or renew it."""
        began = {"key": key, "created_at": utc_now()}
        with client.mongo_errors():
            await self._collection.replace_one({"_id": session}, began, upsert=True)

    async def trim(self, key: str) -> None:
        """Keep only the newest MAX_SESSIONS_PER_TOKEN sessions of *key*, a token's hash."""
        await client.keep_newest(
            self._collection, {"key": key}, "created_at", MAX_SESSIONS_PER_TOKEN
        )

    async def key_of(self, session: str) -> str | None:
        """Return the key of a session, or None if it has ended."""
        found = await _find_unexpired(self._collection, session, "created_at", SESSION_LIFETIME)
        return None if found is None else str(found["key"])

    async def existing(self, sessions: Sequence[str]) -> Mapping[str, bool]:
        """Return True for each session that has not ended."""
        return await _existing(self._collection, sessions, "created_at", SESSION_LIFETIME)

    async def end(self, session: str) -> None:
        """End a session; without effect if it has ended already."""
        await client.delete_one(self._collection, {"_id": session})


class MongoUploadUrls(_ExpiringRecords[StoredUploadUrl]):
    """The upload URLs, by the ids of their photos."""

    def __init__(self, database: client.Database) -> None:
        by_owner = IndexModel("owner", partialFilterExpression={"owner": {"$gt": ""}})
        collection = database["upload_addresses"]
        super().__init__(collection, StoredUploadUrl, by_owner, EXPIRED_URL_RETENTION)


class MongoDownloads(_ExpiringRecords[Download]):
    """The prepared downloads and the download links."""

    def __init__(self, database: client.Database) -> None:
        super().__init__(database["downloads"], Download, IndexModel("owner_hash"))

    @override
    async def add(self, record: Download) -> None:
        await super().add(record)
        if record.owner_hash and not record.share:
            own = {"owner_hash": record.owner_hash, "share": None}
            await client.keep_newest(self._collection, own, "expires_at", MAX_DOWNLOADS_PER_OWNER)

    async def note_fetch(self, download_id: str, etag: str) -> None:
        """Add *etag* to the ``fetched_etags`` of a link."""
        update = {"$addToSet": {"fetched_etags": etag}}
        await client.update_one(self._collection, {"_id": download_id}, update)


async def _find_unexpired(
    collection: client.Collection, id_: str, field: str, lifetime: timedelta
) -> client.Document | None:
    return await client.find_one(collection, {"_id": id_, **_unexpired(field, lifetime)})


async def _existing(
    collection: client.Collection, ids: Sequence[str], field: str, lifetime: timedelta
) -> Mapping[str, bool]:
    matching = {"_id": {"$in": list(ids)}, **_unexpired(field, lifetime)}
    by_id = [("_id", ASCENDING)]
    found = await client.find_all(collection, matching, ["_id"], limit=len(ids), hint=by_id)
    return {each["_id"]: True for each in found}


def unexpired_shares(share_ids: Collection[str]) -> client.Document:
    """Return the query for these shares, without the ids that MongoDB might refuse."""
    valid_ids = [each for each in share_ids if _SHARE_ID.fullmatch(each)]
    return {"_id": {"$in": valid_ids}, **_unexpired("expires_at", timedelta())}


def _unexpired(field: str, lifetime: timedelta) -> client.Document:
    # MongoDB removes expired documents only about once a minute.
    return {field: {"$gt": utc_now() - lifetime}}
