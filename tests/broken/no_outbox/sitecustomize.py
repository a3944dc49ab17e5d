"""Break the pipeline on purpose: never flush the outbox.

The soak test must fail with it. Python runs this file at its start if its folder is on PYTHONPATH.
Nothing imports it.
"""

import asyncio
import sys
from collections.abc import AsyncIterator
from datetime import datetime

if "--role" in sys.orig_argv:
    from photo_pipeline.domain.photo import Photo
    from photo_pipeline.pipeline import outbox as dispatching
    from photo_pipeline.pipeline.broker.publisher import Publisher
    from photo_pipeline.storage.mongo.photos import MongoPhotos

    dispatch = dispatching.dispatch

    async def dispatch_later(photo: Photo, photos: MongoPhotos, publisher: Publisher) -> None:
        await asyncio.sleep(2)  # turns a rare loss into a certain one
        await dispatch(photo, photos, publisher)

    async def empty_outbox(self: MongoPhotos, before: datetime) -> AsyncIterator[Photo]:
        photos: tuple[Photo, ...] = ()
        for photo in photos:
            yield photo

    dispatching.dispatch = dispatch_later
    MongoPhotos.pending_outbox = empty_outbox
