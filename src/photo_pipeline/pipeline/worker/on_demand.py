"""Make on-demand sizes when they are first requested.

Sizes and uploads share the sandbox's child processes. So while uploads arrive, the worker pauses
between sizes. The cost of a size is its number of pixels, in units of MIN_PIXELS.
"""

import asyncio
import json
import time
from collections.abc import Iterator, Mapping
from contextlib import aclosing, contextmanager, suppress
from dataclasses import dataclass, field, replace
from typing import Any, Final, NamedTuple, Never

import structlog
from cachetools import LRUCache

from photo_pipeline.domain.messages.bodies import SizeMessage
from photo_pipeline.domain.photo import RESIZE, Photo
from photo_pipeline.domain.rules.sizes.on_demand import Size, SizedPicture, sized_picture
from photo_pipeline.domain.rules.sizes.size_sources import SizeSource, sources
from photo_pipeline.domain.values.pictures.framing import FRAMING
from photo_pipeline.domain.values.stage import ORIGINAL, Output
from photo_pipeline.errors import MalformedMessageError, PhotoPipelineError
from photo_pipeline.pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.pipeline.worker.crop_watermark import watermarked_crop
from photo_pipeline.pipeline.worker.sandbox.executor import Sandbox, Step
from photo_pipeline.pipeline.worker.sandbox.pool import ChildPool
from photo_pipeline.storage.blobs import Blobs, size_key, stored_size
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.size_uses import MongoSizeUses
from photo_pipeline.storage.originals import open_original
from photo_pipeline.storage.sizes import make_room

log = structlog.get_logger()

MAX_WAITING: Final = 1000  # beyond this, the largest size is dropped
MAX_FRAMINGS: Final = 500  # the size of the cache in ``_with_framing``
MIN_PIXELS: Final = 150_000  # the unit of cost: smaller pictures are hardly quicker to make
MAX_TIME_SHARE: Final = 0.25
"""During uploads, the worker pauses so that sizes get only this share of a child's time."""
HEAD_START_S: Final = 3.0
"""A size may start HEAD_START_S / cost seconds before a pause ends, so small sizes wait less."""
THROTTLE_POLL_INTERVAL_S: Final = 0.1

# It is a flood if requests have been waiting without a break for too long, or if too many wait.
FLOOD_AFTER_S: Final = 10.0
FLOOD_ABOVE_SIZES: Final = 50
UPLOADS_IDLE_S: Final = 2.0  # the pauses end after this time without uploads
UPLOADS_IDLE_IN_FLOOD_S: Final = 10.0


class _Throttle:
    """Follow each size with a pause, so that uploads keep most of the time of *pool*."""

    def __init__(self, pool: ChildPool) -> None:
        self._pool = pool
        self._pause_ends_at = 0.0

    def expire_pause(self, now: float, *, is_flood: bool) -> None:
        """End the pause if it has elapsed, or if uploads have stopped."""
        min_idle_s = UPLOADS_IDLE_IN_FLOOD_S if is_flood else UPLOADS_IDLE_S
        uploads_have_stopped = now - self._pool.last_upload_at > min_idle_s
        if uploads_have_stopped or self._pause_ends_at < now:
            self._pause_ends_at = now

    def allows(self, cost: float, now: float) -> bool:
        """Return whether a size of this *cost* may start."""
        pause_left_s = self._pause_ends_at - now
        return pause_left_s <= HEAD_START_S / cost

    @contextmanager
    def measuring(self) -> Iterator[None]:
        """Extend the pause in proportion to the time that the block takes in the pool."""
        work_before_s = self._pool.non_upload_work_s
        yield
        work_s = self._pool.non_upload_work_s - work_before_s
        self._pause_ends_at += work_s / MAX_TIME_SHARE


class _WaitingSize(NamedTuple):
    arrived_at: float
    cost: float


@dataclass(frozen=True, slots=True)
class Sizes:
    """Take requests from RabbitMQ at once, before they expire, and make the sizes one by one.

    Failures are only logged, and a shutdown forgets the requests, because the API repeats them.
    """

    photos: MongoPhotos
    blobs: Blobs
    executor: Sandbox
    uses: MongoSizeUses
    owners: MongoOwners | None = None
    worker: str = ""
    waiting: dict[SizeMessage, _WaitingSize] = field(default_factory=dict)
    _arrival: asyncio.Event = field(default_factory=asyncio.Event)
    _framings: LRUCache[str, Mapping[str, Any] | None] = field(
        default_factory=lambda: LRUCache(MAX_FRAMINGS)
    )

    async def __call__(self, delivery: Delivery) -> Settlement:
        with suppress(MalformedMessageError):
            request = SizeMessage.decode(delivery.body)
            size = Size.parse(request.size) or Size()
            cost = max(size.pixels / MIN_PIXELS, 1)
            self.waiting.setdefault(request, _WaitingSize(time.monotonic(), cost))
            self._arrival.set()
        if len(self.waiting) > MAX_WAITING:
            largest = max(self.waiting, key=self._cost)
            del self.waiting[largest]
        return Settlement.ACK

    def _cost(self, request: SizeMessage) -> float:
        return self.waiting[request].cost

    def _most_urgent(self, now: float) -> SizeMessage:
        """Small sizes overtake large ones, but the waiting time keeps large ones from starving."""
        urgency = {
            request: (now - arrived_at) / cost**2
            for request, (arrived_at, cost) in self.waiting.items()
        }
        return max(urgency, key=urgency.__getitem__)

    async def run(self) -> Never:
        """Make the waiting sizes, the most urgent first, with pauses for uploads."""
        throttle = _Throttle(self.executor.pools[RESIZE])
        while True:
            await self._arrival.wait()
            await self._make_waiting(throttle)
            self._arrival.clear()

    async def _make_waiting(self, throttle: _Throttle) -> None:
        busy_since = time.monotonic()
        while self.waiting:
            now = time.monotonic()
            is_flood = len(self.waiting) > FLOOD_ABOVE_SIZES or now - busy_since > FLOOD_AFTER_S
            throttle.expire_pause(now, is_flood=is_flood)
            request = self._most_urgent(now)
            if throttle.allows(self._cost(request), now):
                del self.waiting[request]
                with throttle.measuring():
                    await self._make_or_log(request)
            else:
                await asyncio.sleep(THROTTLE_POLL_INTERVAL_S)  # then choose again

    async def _make_or_log(self, request: SizeMessage) -> None:
        try:
            await self.make(request)
        except Exception as error:  # noqa: BLE001  # the other sizes must still be made
            report = log.warning if isinstance(error, PhotoPipelineError) else log.exception
            report("size.failed", photo_id=request.photo_id, error=str(error))

    async def make(self, request: SizeMessage) -> None:
        """Make one picture, unless it exists by now or another worker is making it."""
        photo = await self.photos.get(request.photo_id)
        picture = _requested_picture(photo, request)
        if picture is None:
            return
        key = size_key(picture)
        if await stored_size(self.blobs, key) or not await self.uses.claim(key, self.worker):
            return
        data = await self._render(picture)
        await make_room(photo, key, len(data), self.blobs, self.uses)
        await self.blobs.write(key, data)

        # The photo may have been deleted or edited while the size was made.
        current_photo = await self.photos.get(photo.id)
        current_picture = _requested_picture(current_photo, request)
        is_outdated = (
            not current_picture
            or size_key(current_picture) != key
            or current_picture.photo.last_edit != photo.last_edit
        )
        if is_outdated:
            await self.blobs.delete(key)  # the cleanup after a deletion or edit may have missed it
        else:  # make room again, because another worker may have stored a size meanwhile
            await make_room(photo, key, len(data), self.blobs, self.uses)

    async def _run(self, step: Step, inputs: dict[str, bytes]) -> Output:
        async with aclosing(self.executor.run_all(inputs, [step], upload=False)) as outputs:
            return await anext(outputs)

    async def _with_framing(self, picture: SizedPicture) -> SizedPicture:
        """Return *picture* with its framing: the faces and salient areas that position a crop.

        Compute the framing if the photo's run has not recorded all of it.
        """
        source = picture.framing_source
        if source is None:
            return picture
        cache_key = json.dumps([source.sha256, picture.recorded_framing, picture.photo.faces])
        if cache_key not in self._framings:
            step = Step(RESIZE, {**picture.parameters, "framing_only": True})
            data = await self.blobs.read(source.key)
            output = await self._run(step, {ORIGINAL: data})
            self._framings[cache_key] = output.facts.get(FRAMING)
        return replace(picture, found_framing=self._framings[cache_key])

    async def _render(self, picture: SizedPicture) -> bytes:
        picture = await self._with_framing(picture)
        crop = await watermarked_crop(picture, self._run, self.blobs, self.owners)
        *better_sources, own_source = sources(picture)
        for source in better_sources:
            with suppress(PhotoPipelineError):  # a better source may be lost, or exceed a limit
                return await self._resize(picture.photo, source, crop)
        return await self._resize(picture.photo, own_source, crop)

    async def _resize(self, photo: Photo, source: SizeSource, crop: bytes | None) -> bytes:
        """Make a size from *source*, or from the watermarked *crop* with the same parameters."""
        inputs = {name: crop or await self._read(photo, key) for name, key in source.keys.items()}
        step = Step(RESIZE, source.parameters, decoder_version=photo.decoded_as)
        output = await self._run(step, inputs)
        return output.pictures[0].data

    async def _read(self, photo: Photo, key: str) -> bytes:
        if key != photo.original:
            return await self.blobs.read(key)
        with await open_original(photo, self.blobs) as original:
            return await asyncio.to_thread(original.read)


def _requested_picture(photo: Photo, request: SizeMessage) -> SizedPicture | None:
    """Return the picture of *request*, or None if the photo has no such size."""
    size = Size.parse(request.size)
    return sized_picture(photo, size, request.format) if size else None
