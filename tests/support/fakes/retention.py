"""The trash and the former originals in memory."""

from collections.abc import AsyncIterator
from datetime import datetime
from typing import Any

from photo_pipeline.domain.photo import CLOSED, Photo, Preservation, utc_now


class FakeRetention:
    """The methods that the API and the workers call, on the *documents* of ``FakePhotos``."""

    def __init__(self, documents: dict[str, dict[str, Any]]) -> None:
        self._documents = documents

    async def expired(self, now: datetime) -> AsyncIterator[str]:
        for photo_id, document in list(self._documents.items()):
            has_ended = document.get("trash") and document["trash"]["until"] <= now
            if has_ended and not _is_preserved(document, now):
                yield photo_id

    async def begin_emptying(self, tombstone: Photo) -> bool:
        document = self._in_trash(tombstone)
        if document is None:
            return False
        document["trash"] |= {"until": CLOSED, "by_owner": False}
        if _is_preserved(document, utc_now()):
            return False
        document["trash"].pop("fields", None)
        return True

    async def preserve(
        self, photo_id: str, preservation: Preservation, *, only_extend: bool = False
    ) -> bool:
        document = self._documents[photo_id]
        if document["status"] == "deleted" and not (document.get("trash") or {}).get("fields"):
            return False
        if only_extend and _is_preserved(document, preservation.until):
            return False
        document["preservation"] = preservation.model_dump()
        return True

    async def end_emptying(self, tombstone: Photo) -> None:
        if document := self._in_trash(tombstone):
            del document["trash"]

    async def withdraw_from_owner(self, tombstone: Photo) -> None:
        document = self._documents[tombstone.id]
        if document["run"] == tombstone.run and document.get("trash"):
            document["trash"]["by_owner"] = False

    async def forget_former_original(self, photo_id: str, key: str) -> None:
        document = self._documents[photo_id]
        formers = document.get("former_originals", ())
        document["former_originals"] = [each for each in formers if each["original"] != key]

    def _in_trash(self, tombstone: Photo) -> dict[str, Any] | None:
        document = self._documents[tombstone.id]
        is_unchanged = document["revision"] == tombstone.revision
        return document if is_unchanged and document.get("trash") else None


def _is_preserved(document: dict[str, Any], now: datetime) -> bool:
    until = (document.get("preservation") or {}).get("until")
    return until is not None and until > now
