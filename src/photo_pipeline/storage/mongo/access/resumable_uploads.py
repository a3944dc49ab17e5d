"""Keep resumable uploads between requests: a record in MongoDB, and parts in the photo storage.

The field ``holder`` names the key or owner that started an upload, and may continue it. An
unfinished upload has a *reservation* of quota, in the field ``holds`` of its owner's document.
"""

import asyncio
from collections.abc import Collection
from datetime import datetime, timedelta
from typing import Annotated, Any, Final

from pydantic import BaseModel, Field
from pymongo import IndexModel

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.client import Database, Document

UPLOAD_LIFETIME: Final = timedelta(days=1)  # the sweep for orphans deletes older parts anyway
MAX_UNFINISHED: Final = 2000  # per owner; this bounds the reservations in the owner's document
IDLE_AFTER_S: Final = 60.0
"""An upload that has received nothing for this long is ended if a new upload needs its quota."""
EXPIRY_INTERVAL_S: Final = 10.0
CLEARED: Final[Document] = {"form": {}, "metadata_header": "", "writer": None}

_LONGEST_IDLE_FIRST: Final = [("active_at", 1), ("_id", 1)]


class ResumableUpload(BaseModel, frozen=True, populate_by_name=True):
    """A resumable upload. Its ``id`` is the id of its photo, which can be inserted only once."""

    id: Annotated[str, Field(alias="_id")]
    holder: str | None  # the key or owner that may continue it; None once it has been ended
    owner: str | None
    length: int
    form: dict[str, Any]  # the fields, as they were validated at creation
    metadata_header: str
    expires_at: datetime = Field(default_factory=lambda: utc_now() + UPLOAD_LIFETIME)
    active_at: datetime = Field(default_factory=utc_now)  # when it last received bytes
    parts: dict[str, int] = Field(default_factory=dict)  # sizes by blob key, in the file's order
    writer: str | None = None  # identifies the one request that may append
    finished: bool = False

    @property
    def offset(self) -> int:
        return self.length if self.finished else sum(self.parts.values())


def end_upload(**values: Any) -> Document:
    """Return the update that ends an upload. Its record stays until its parts are deleted."""
    return {"$set": {**CLEARED, "holder": None, "expires_at": utc_now(), **values}}


class MongoResumableUploads:
    """The records in the collection ``resumable_uploads``."""

    def __init__(self, database: Database) -> None:
        self._uploads = database["resumable_uploads"]
        self._owners = database["owners"]

    async def ensure_indexes(self) -> None:
        # ``reconcile`` removes expired uploads. Without it, MongoDB drops the records a day later.
        await client.expire(self._uploads, "expires_at", UPLOAD_LIFETIME)
        indexes = [IndexModel(["holder", "finished"]), IndexModel("owner")]
        await client.create_indexes(self._uploads, indexes)

    async def add(self, upload: ResumableUpload) -> None:
        await client.insert(self._uploads, upload.model_dump(by_alias=True))

    async def find(self, upload_id: str, holder: str | None) -> ResumableUpload | None:
        """Return an upload that has not ended. Without a *holder*, it may be anybody's."""
        anybody: Document = {"$ne": None}
        ongoing = _held_by(anybody if holder is None else holder)
        found = await client.find_one(self._uploads, {"_id": upload_id, **ongoing})
        return ResumableUpload.model_validate(found) if found else None

    async def unfinished(self, holder: str) -> int:
        with client.mongo_errors():
            return await self._uploads.count_documents({**_held_by(holder), "finished": False})

    async def find_idle(self, upload_ids: Collection[str]) -> list[str]:
        """Return those of the uploads that are idle, the longest idle first."""
        matching = {"_id": {"$in": list(upload_ids)}, **_idle()}
        found = await client.find_all(self._uploads, matching, ["_id"], sort=_LONGEST_IDLE_FIRST)
        return [each["_id"] for each in found]

    async def end_if_idle(self, upload_id: str, owner: str) -> None:
        """End an upload and its reservation, unless it has resumed. ``reconcile`` does the rest."""
        if await client.update_one(self._uploads, {"_id": upload_id, **_idle()}, end_upload()):
            await self.release(upload_id, owner)

    async def discard_longest_idle(self, holder: str, blobs: Blobs) -> bool:
        """Discard one idle upload that *holder* has started; return whether there was one."""
        matching = {"$and": [_held_by(holder), _idle()]}
        with client.mongo_errors():
            ended = await self._uploads.find_one_and_update(
                matching, end_upload(), sort=_LONGEST_IDLE_FIRST
            )
        if ended:
            await self.discard(ended["_id"], blobs)
        return ended is not None

    async def change(self, upload: ResumableUpload, **values: Any) -> bool:
        """Set *values*, unless the upload has ended or changed; return whether they were set.

        If *values* name a ``writer``, that request takes the upload over from any other request.
        All other changes require that the writer is still the same.
        """
        unchanged = {"_id": upload.id, "parts": upload.parts, "finished": False}
        takes_over = bool(values.get("writer"))
        if not takes_over:
            unchanged["writer"] = upload.writer
        unchanged |= _held_by(upload.holder)
        return await client.update_one(self._uploads, unchanged, {"$set": values})

    async def release(self, id_: str, owner: str | None) -> None:
        """Remove the upload's reservation from the quota of *owner*."""
        await client.update_one(self._owners, {"_id": owner}, {"$pull": {"holds": {"photo": id_}}})

    async def discard(self, upload_id: str, blobs: Blobs) -> None:
        """Remove an upload, its reservation and its parts. ``reconcile`` ends a partial removal."""
        with client.mongo_errors():
            if upload := await self._uploads.find_one_and_update({"_id": upload_id}, end_upload()):
                await self.release(upload_id, upload["owner"])
                await asyncio.gather(*map(blobs.delete, upload["parts"]))
                await self._uploads.delete_one({"_id": upload_id})

    async def discard_expired(self, blobs: Blobs, stop: asyncio.Event) -> int:
        """Remove the expired uploads, the latest first.

        The periodic tasks of ``reconcile`` return how many photos they have repaired, so return 0.
        """
        expired = {"expires_at": {"$lte": utc_now()}}
        order = [("expires_at", -1)]
        with client.mongo_errors():
            while not stop.is_set():
                upload = await self._uploads.find_one(expired, sort=order)
                if upload is None:
                    break
                await self.discard(upload["_id"], blobs)
        return 0


def _held_by(holder: str | Document | None) -> Document:
    return {"holder": holder, "expires_at": {"$gt": utc_now()}}


def _idle() -> Document:
    """Return the filter for unfinished uploads that have received nothing for IDLE_AFTER_S."""
    cutoff = utc_now() - timedelta(seconds=IDLE_AFTER_S)
    # Stored uploads may lack ``active_at``, and are then idle from their creation.
    # Their creation time is ``expires_at`` minus UPLOAD_LIFETIME.
    idle_since_creation = {"active_at": None, "expires_at": {"$lte": cutoff + UPLOAD_LIFETIME}}
    return {"finished": False, "$or": [{"active_at": {"$lte": cutoff}}, idle_since_creation]}
