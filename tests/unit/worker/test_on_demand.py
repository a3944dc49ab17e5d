"""Make an on-demand size while its photo is deleted."""

from collections.abc import AsyncIterator
from typing import Any, cast

from photo_pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.domain.changes import photo_deleted
from photo_pipeline.domain.messages import SizeMessage
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.stage import Output, Picture
from photo_pipeline.outbox import erase_bytes
from photo_pipeline.worker.on_demand import Sizes
from photo_pipeline.worker.sandbox.executor import Sandbox
from support.pipeline import World, make_photo


class DeletingSandbox:
    """Finishes a picture after the deletion of its photo."""

    def __init__(self, world: World, photo: Photo) -> None:
        self.world, self.photo = world, photo

    async def run_all(self, *_: Any, **__: Any) -> AsyncIterator[Output]:
        photos = self.world.photos
        await photos.apply(self.photo.id, self.photo.run, photo_deleted(self.photo, at=utc_now()))
        await erase_bytes(self.photo.id, self.world.blobs)
        made = Picture(name="w160", data=b"small", width=160, height=120, format="jpeg")
        yield Output(pictures=(made,))

    def is_busy(self, _: str) -> bool:
        return False


async def test_no_picture_of_a_deleted_photo_stays() -> None:
    world = World()
    await world.accept(photo := make_photo(width=1000, height=800))
    await world.run()
    photo = await world.photos.get(photo.id)
    slot = photo.stages["first"]
    shown = slot.renditions[0].model_copy(update={"in_srcset": True, "width": 1000, "height": 800})
    stages = {**photo.stages, "first": slot.model_copy(update={"renditions": (shown,)})}
    await world.photos.become(photo := photo.model_copy(update={"stages": stages}))

    executor = cast("Sandbox", DeletingSandbox(world, photo))
    sizes = Sizes(photos=world.photos, blobs=world.blobs, executor=executor)
    message = SizeMessage(photo_id=photo.id, size="w160", format="jpeg")
    delivery = Delivery(
        body=message.encode(), headers={}, message_id=None, correlation_id=None, redelivered=False
    )
    assert await sizes(delivery) is Settlement.ACK
    assert world.blobs.data == {}
