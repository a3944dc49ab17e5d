"""The job action that reads the embedded metadata of a stored photo, without another run."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import BinaryIO

from photo_pipeline.domain.rules.changes import metadata_read
from photo_pipeline.domain.rules.removal.recovery_records import decision_time
from photo_pipeline.domain.rules.runs.job import ActivePhoto, PhotoResult, Result, StoredJob
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.texts.fields import TAKEN_AT, Texts
from photo_pipeline.errors import BlobUnavailableError, PhotoPipelineError
from photo_pipeline.pipeline.outbox import Outbox
from photo_pipeline.reconcile.jobs.actions import DONE, SKIPPED
from photo_pipeline.storage.originals import open_original
from photo_pipeline.storage.photos import find_photo


@dataclass(frozen=True, slots=True)
class ReadMetadata:
    """Record what *read* finds in each original. Reads are serial, so uploads hardly wait."""

    outbox: Outbox
    read: Callable[[BinaryIO], Awaitable[Texts]]
    _lock: asyncio.Lock = field(default_factory=asyncio.Lock)

    async def __call__(self, _: StoredJob, active: ActivePhoto, __: object) -> PhotoResult | None:
        """Return the photo's result, or None to try again because the photo has changed."""
        async with self._lock:
            photo = await find_photo(self.outbox.photos, active.id)
            if photo is None or photo.status is PhotoStatus.DELETED:
                return SKIPPED
            try:
                with await open_original(photo, self.outbox.blobs) as original:
                    embedded = await self.read(original)
            except BlobUnavailableError:
                raise
            except PhotoPipelineError as error:  # retrying a crash would stall the job for ever
                return PhotoResult(Result.FAILED, error.message)
        change = metadata_read(photo, embedded, at=decision_time(photo))
        # An earlier release may have derived these fields from the same texts, and left parts out.
        shown = photo.model_dump(include={TAKEN_AT, "camera"})
        if embedded == photo.embedded and shown.items() <= change.sets.items():
            return SKIPPED
        result = await self.outbox.photos.apply(photo.id, photo.run, change)
        if not result.applied:
            return None
        await self.outbox.publish(result.photo)
        return DONE
