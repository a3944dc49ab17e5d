"""Store owners in MongoDB."""

from base64 import b64encode
from collections.abc import Collection, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any, Final

from photo_pipeline.domain.values.owners import StoredOwner, owner_hash, replacement_of, upload_of
from photo_pipeline.domain.values.pictures.personal_watermark import logo_digest
from photo_pipeline.domain.values.search.name_patterns import name_patterns
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.client import Database, Document
from photo_pipeline.storage.mongo.owners.former_logos import FormerLogos
from photo_pipeline.storage.mongo.owners.usage import WITHOUT_LOGO, OwnerUsage, is_busy

REVOCATION_LIFETIME: Final = timedelta(days=1)  # longer than any upload takes


class MongoOwners:
    """The store of owners. An owner gets a record with the first photo, or with ``put``."""

    def __init__(self, database: Database) -> None:
        self._collection = database["owners"]
        self._revocations = database["revocations"]
        self._credentials = database["tokens"], database["shares"], database["upload_addresses"]
        self._former_logos = FormerLogos(database)
        self._usage = OwnerUsage(database)
        self.reserve = self._usage.reserve
        self.hold = self._usage.hold

    async def ensure_indexes(self) -> None:
        await client.expire(self._revocations, "at", REVOCATION_LIFETIME)

    async def get(self, owner: str) -> StoredOwner | None:
        """Return an owner's record as it is stored, or None."""
        found = await client.find_one(self._collection, {"_id": owner})
        return None if found is None else StoredOwner.model_validate(found)

    async def describe(self, owner: str) -> StoredOwner | None:
        """Return an owner with verified usage, or None. Any logo is replaced by ``b""``."""
        if (found := await self._usage.read(owner)) is None:
            return None
        verified = await self._usage.verify(found, recount_old=True)
        return StoredOwner.model_validate(verified)

    async def page(
        self, after: str | None, limit: int, *, ids: Sequence[str] = (), name: str | None = None
    ) -> list[StoredOwner]:
        """Return at most *limit* owners as ``describe`` does, sorted by id.

        *ids* and the words of a *name* narrow the list. No index serves the search for a name.
        """
        conditions: list[Document] = []
        if after is not None:
            conditions.append({"_id": {"$gt": after}})
        if ids:
            conditions.append({"_id": {"$in": list(ids)}})
        if name is not None:
            patterns = name_patterns(name)
            conditions += [{"name": {"$regex": each, "$options": "i"}} for each in patterns]
        matching: Document = {"$and": conditions} if conditions else {}
        found = await client.find_all(
            self._collection, matching, WITHOUT_LOGO, sort=[("_id", 1)], limit=limit
        )
        return [StoredOwner.model_validate(await self._usage.verify(each)) for each in found]

    async def names(self, ids: Collection[str]) -> dict[str, str]:
        """Return the names of those owners who have one, by id."""
        if not ids:
            return {}
        named: Document = {"_id": {"$in": list(ids)}, "name": {"$type": "string"}}
        found = await client.find_all(self._collection, named, {"name": True})
        return {each["_id"]: each["name"] for each in found}

    async def put(self, owner: str, fields: Mapping[str, Any]) -> None:
        """Set these *fields* of an owner, and keep the others."""
        await self._usage.create(owner)
        replaced_logo = await self._replaced_logo(owner, fields)
        if replaced_logo:
            await self._former_logos.add(owner, replaced_logo)
        if fields:
            await client.update_one(self._collection, {"_id": owner}, {"$set": dict(fields)})
        if replaced_logo:
            await self._former_logos.remove_unused(owner)

    async def _replaced_logo(self, owner: str, fields: Mapping[str, Any]) -> bytes | None:
        """Return the owner's logo if *fields* replace or remove it."""
        if "logo" not in fields:
            return None
        stored = await self.get(owner)
        if stored is None or stored.logo == fields["logo"]:
            return None
        return stored.logo

    async def drawn_logo(self, owner: str, digest: str) -> str | None:
        """Return the owner's current or former logo with this ``logo_digest``, in base64."""
        stored = await self.get(owner)
        if stored and stored.logo:
            current = b64encode(stored.logo).decode()
            if logo_digest(current) == digest:
                return current
        return await self._former_logos.get(owner, digest)

    async def max_per_day(self, owner: str) -> int | None:
        """Return the daily limit that was set for *owner*, or None."""
        found = await self._usage.read(owner)
        return found.get("max_per_day") if found else None

    async def is_banned(self, owner: str | None) -> bool:
        """Return whether there is an *owner*, whose daily limit was set to 0."""
        return owner is not None and await self.max_per_day(owner) == 0

    async def daily_limits(self, owners: Sequence[str]) -> Mapping[str, int]:
        """Return ``max_per_day`` for those *owners* who have this limit."""
        limited = {"_id": {"$in": list(owners)}, "max_per_day": {"$ne": None}}
        found = await client.find_all(self._collection, limited, ["max_per_day"], limit=len(owners))
        return {each["_id"]: each["max_per_day"] for each in found}

    async def check_quota(self, owner: str, size: int, *, replaces: bool = False) -> None:
        """Raise QuotaExceededError if the owner has no room for an upload of *size* bytes.

        If the upload *replaces* a file, *size* is the number of additional bytes.

        Idle resumable uploads do not count, because ``reserve`` would end them to make room. This
        check itself ends no upload.
        """
        if found := await self._usage.read(owner):
            await self._usage.check(found, replacement_of(size) if replaces else upload_of(size))

    async def revoke(self, owner: str) -> None:
        """Revoke the owner's tokens, shares, sessions, streams, upload URLs and uploads.

        This is idempotent. An upload that is already being stored continues; ``busy`` is true until
        it ends.
        """
        with client.mongo_errors():
            for collection in self._credentials:
                await collection.delete_many({"owner": owner})
            # Take the time after the deletion, so every request that was let in began before it.
            revoked = [{"$set": {"at": {"$max": ["$at", "$$NOW"]}}}]
            await self._revocations.update_one({"_id": owner_hash(owner)}, revoked, upsert=True)

    async def revoked_since(self, owner: str, since: datetime) -> bool:
        """Return whether ``revoke`` was called at *since* or later."""
        revoked = {"_id": owner_hash(owner), "at": {"$gte": since}}
        return await client.find_one(self._revocations, revoked) is not None

    async def busy(self, owner: str) -> bool:
        """Return whether a reservation for the owner is in progress."""
        found = await self._usage.read(owner)
        return found is not None and is_busy(found)
