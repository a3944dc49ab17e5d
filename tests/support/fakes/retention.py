"""The trash and the former originals in memory."""

from collections.abc import AsyncIterator
from datetime import datetime
from typing import Any

from photo_pipeline.domain.photo import Photo
from photo_pipeline.storage.retention import EMPTYING


class FakeRetention:
    """The methods that the API and the workers call, on the *documents* of ``FakePhotos``."""

    def __init__(self, documents: dict[str, dict[str, Any]]) -> None:
        self._documents = documents

    async def expired(self, now: datetime) -> AsyncIterator[str]:
        for photo_id, document in list(self._documents.items()):
            if document.get("trash") and document["trash"]["until"] <= now:
                yield photo_id

    async def begin_emptying(self, tombstone: Photo) -> bool:
        document = self._in_trash(tombstone)
        if document:
            document["trash"] = {"until": EMPTYING}
        return document is not None

    async def end_emptying(self, tombstone: Photo) -> None:
        if document := self._in_trash(tombstone):
            del document["trash"]

    async def withdraw_from_owner(self, tombstone: Photo) -> None:
        if document := self._in_trash(tombstone):
            document["trash"]["by_owner"] = False

    async def forget_former_original(self, photo_id: str, key: str) -> None:
        document = self._documents[photo_id]
        formers = document.get("former_originals", ())
        document["former_originals"] = [each for each in formers if each["original"] != key]

    def _in_trash(self, tombstone: Photo) -> dict[str, Any] | None:
        document = self._documents[tombstone.id]
        is_unchanged = document["revision"] == tombstone.revision
        return document if is_unchanged and document.get("trash") else None
