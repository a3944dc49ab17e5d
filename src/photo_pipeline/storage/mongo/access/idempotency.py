"""Store idempotency keys in MongoDB.

The id of a record is the plain key. The record belongs to the sender who claimed the key first.
Another sender who uses the same key gets a separate record, whose id includes the sender.
"""

from datetime import timedelta
from typing import Final

from photo_pipeline.errors import KeyReusedError
from photo_pipeline.storage.mongo.client import Database, Document, expire, find_all, upsert

_CLAIMED: Final[Document] = {"fingerprint": {"$ne": None}}
"""Matches claimed keys. A stored record may lack the hash, if its upload has only begun.
``claim`` completes such a record and keeps its photo id, because that upload may have stored its
photo."""

KEY_LIFETIME: Final = timedelta(hours=24)
"""How long an idempotency key is kept. Clients do not retry with one key for longer."""


class MongoIdempotencyKeys:
    """Binds each idempotency key to the request hash of one upload, and to its photo id.

    The request hash is stored in the field ``fingerprint``.

    Each *sender* has separate keys. Without access control, the sender is "".
    """

    def __init__(self, database: Database) -> None:
        self._collection = database["idempotency_keys"]

    async def ensure_indexes(self) -> None:
        await expire(self._collection, "created_at", KEY_LIFETIME)

    async def find(self, key: str, fingerprint: str, sender: str = "") -> str | None:
        """Return the photo id of an upload that has claimed *key*, or None.

        Raises KeyReusedError if another upload of this sender has claimed it.
        """
        ids = [key, _own_id(key, sender)]
        records = await find_all(self._collection, {"_id": {"$in": ids}, **_CLAIMED})
        own = [record for record in records if _belongs(record, fingerprint, sender)]
        return _photo_id(own[0], fingerprint) if own else None

    async def claim(self, key: str, fingerprint: str, photo_id: str, sender: str = "") -> str:
        """Claim *key* for an upload; return the photo id that is bound to it.

        The first claim binds its *photo_id*, and later claims get that id. Raises KeyReusedError if
        another upload of this sender has claimed the key.
        """
        record = await self._upsert(key, fingerprint, photo_id, sender)
        if not _belongs(record, fingerprint, sender):
            record = await self._upsert(_own_id(key, sender), fingerprint, photo_id, sender)
        return _photo_id(record, fingerprint)

    async def _upsert(self, id_: str, fingerprint: str, photo_id: str, sender: str) -> Document:
        """Return the record *id_*; create it for this upload if it is missing."""
        is_new = {"$eq": [{"$ifNull": ["$fingerprint", None]}, None]}
        keep_or_set: Document = {
            "photo_id": {"$ifNull": ["$photo_id", photo_id]},
            "fingerprint": {"$ifNull": ["$fingerprint", fingerprint]},
            "created_at": {"$ifNull": ["$created_at", "$$NOW"]},
            "sender": {"$cond": [is_new, {"$literal": sender}, "$sender"]},
        }
        return await upsert(self._collection, id_, [{"$set": keep_or_set}])


def _own_id(key: str, sender: str) -> str:
    return f"{sender}\n{key}"  # unambiguous, because a key cannot contain a line break


def _belongs(record: Document, fingerprint: str, sender: str) -> bool:
    """Return whether *record* is about an upload of *sender*.

    A stored record may lack the sender, as it does without access control. Such a record belongs
    to whoever repeats the same upload.
    """
    if not sender:  # without access control, all records are shared
        return True
    if claimed_by := record.get("sender"):
        return bool(claimed_by == sender)
    return bool(record["fingerprint"] == fingerprint)


def _photo_id(record: Document, fingerprint: str) -> str:
    if record["fingerprint"] != fingerprint:
        raise KeyReusedError("another upload has used this Idempotency-Key")
    photo_id: str = record["photo_id"]
    return photo_id
