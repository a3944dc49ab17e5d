"""Make on-demand sizes when they are first requested."""

import asyncio
import time
from contextlib import aclosing, suppress
from dataclasses import dataclass
from typing import Final

import structlog

from photo_pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.domain.messages import SizeMessage
from photo_pipeline.domain.photo import RESIZE
from photo_pipeline.domain.pictures.on_demand import Size, SizedPicture, sized_picture
from photo_pipeline.domain.pictures.size_sources import SizeSource, sources
from photo_pipeline.domain.stage import ORIGINAL, Output
from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.errors import PhotoPipelineError
from photo_pipeline.storage.blobs import Blobs, size_key
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from photo_pipeline.storage.mongo.size_uses import MongoSizeUses
from photo_pipeline.storage.photos import Photos
from photo_pipeline.storage.sizes import trim_sizes
from photo_pipeline.worker.crop_watermark import watermarked_crop
from photo_pipeline.worker.sandbox.executor import Sandbox, Step

log = structlog.get_logger()

PAUSE_FACTOR: Final = 4
"""While uploads wait, sleep this many times as long as the last resize took. A client that requests
all sizes of all photos then hardly delays uploads."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Sizes:
    """Make one picture for each message, unless it exists by now.

    Failures are only logged: the client has received a stand-in or an error, and will ask again.
    """

    photos: Photos
    blobs: Blobs
    executor: Sandbox
    uses: MongoSizeUses | None = None
    owners: MongoOwners | None = None

    async def __call__(self, delivery: Delivery) -> Settlement:
        if delivery.redelivered:  # the request has probably crashed a worker, so drop it
            return Settlement.ACK
        started = time.monotonic()
        try:
            await self._make(SizeMessage.decode(delivery.body))
        except PhotoPipelineError as error:
            log.warning("size.failed", photo_id=delivery.correlation_id, error=str(error))
        if self.executor.is_busy(RESIZE):
            await asyncio.sleep(PAUSE_FACTOR * (time.monotonic() - started))
        return Settlement.ACK

    async def _make(self, request: SizeMessage) -> None:
        size = Size.parse(request.size)
        photo = await self.photos.get(request.photo_id)
        picture = size and sized_picture(photo, size, request.format)
        if not picture:
            return
        key = size_key(picture)
        if await self.blobs.size(key) is not None:  # the picture exists already
            return
        source, data = await self._read(picture)
        data = await watermarked_crop(picture, self._run, self.blobs, self.owners) or data
        (made,) = (await self._run(Step(RESIZE, source.parameters), {ORIGINAL: data})).pictures
        await self._make_room(picture)
        await self.blobs.write(key, made.data)
        current = await self.photos.get(photo.id)
        if current.status is PhotoStatus.DELETED or current.last_edit != photo.last_edit:
            await self.blobs.delete(key)  # the cleanup after a deletion or edit may have missed it
        else:
            await self._make_room(picture)  # another worker may have stored a size meanwhile

    async def _run(self, step: Step, inputs: dict[str, bytes]) -> Output:
        async with aclosing(self.executor.run_all(inputs, [step], upload=False)) as outputs:
            return await anext(outputs)

    async def _make_room(self, picture: SizedPicture) -> None:
        if picture.size.is_custom(picture.photo):
            await trim_sizes(picture.photo, size_key(picture), self.blobs, self.uses)

    async def _read(self, picture: SizedPicture) -> tuple[SizeSource, bytes]:
        *preferred, fallback = sources(picture)
        for source in preferred:
            with suppress(PhotoPipelineError):  # an original may have moved to cold storage
                return source, await self.blobs.read(source.key)
        return fallback, await self.blobs.read(fallback.key)
