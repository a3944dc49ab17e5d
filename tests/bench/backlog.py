"""Fill the queue of the first stage with very many small photos."""

import asyncio
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import islice
from typing import Any, Final

import aio_pika
from aio_pika.abc import AbstractChannel
from pymongo import WriteConcern

from photo_pipeline.domain.messages.bodies import first_message
from photo_pipeline.domain.photo import Photo, new_photo_id, utc_now
from photo_pipeline.pipeline.broker.publisher import as_message
from photo_pipeline.pipeline.broker.topology import Names
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos

BATCH_SIZE: Final = 2000
POLL_INTERVAL_S: Final = 0.05


@dataclass(frozen=True, slots=True)
class Space:
    """The settings of one pipeline with its own queues and database."""

    environment: Mapping[str, str]

    @classmethod
    def of(cls, name: str, environment: Mapping[str, str]) -> Space:
        """Return the space *name* on the servers in *environment*."""
        base_url, _, query = environment["PHOTO_MONGO_URL"].partition("?")
        database = f"{base_url.rpartition('/')[0]}/{name}?{query}"
        own = {"PHOTO_MONGO_URL": database, "PHOTO_TOPOLOGY_PREFIX": f"{name}."}
        return cls({**environment, **own})

    @property
    def queue(self) -> str:
        """The queue of the first stage."""
        return Names(self.environment["PHOTO_TOPOLOGY_PREFIX"]).stage_queue("resize")


async def multiply(space: Space, photo_id: str, count: int) -> None:
    """Queue *count* copies of a photo, as if they had been uploaded.

    They share its files, but each has its own status document and message. For speed this waits
    neither for a majority nor for confirms, but at the end for all messages.
    """
    async with (
        open_database(space.environment["PHOTO_MONGO_URL"]) as database,
        await aio_pika.connect(space.environment["PHOTO_AMQP_URL"]) as broker,
    ):
        store = MongoPhotos(database)
        await store.ensure_indexes()  # as reconcile does
        photo = await store.get(photo_id)
        photos = database["photos"].with_options(write_concern=WriteConcern(w=1))
        body = first_message(photo).encode()
        properties = as_message(body).properties
        channel = await broker.channel(publisher_confirms=False)
        # Do not wait for each message to be sent: at most one batch is buffered.
        publish: Any = (await channel.get_underlay_channel()).basic_publish
        wanted = await _length(channel, space.queue) + count
        documents = islice(_copies(photo), count)
        while batch := list(islice(documents, BATCH_SIZE)):
            await photos.insert_many(batch, ordered=False)
            for document in batch:
                own = body.replace(photo_id.encode(), document["_id"].encode(), 1)
                await publish(own, routing_key=space.queue, properties=properties, wait=False)
        while await _length(channel, space.queue) < wanted:
            await asyncio.sleep(POLL_INTERVAL_S)


async def _length(channel: AbstractChannel, queue: str) -> int:
    return (await channel.declare_queue(queue, passive=True)).declaration_result.message_count or 0


def _copies(photo: Photo) -> Iterator[dict[str, Any]]:
    example = photo.model_dump(mode="python", by_alias=True, exclude={"owed_since"})
    while True:
        now = utc_now()
        first = {**example["stages"]["resize"], "queued_at": now}
        yield {
            **example,
            "_id": new_photo_id(),
            "created_at": now,
            "updated_at": now,
            "position": {**example["position"], "since": now},
            "stages": {**example["stages"], "resize": first},
        }
