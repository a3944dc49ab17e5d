"""Make on-demand sizes: their number is limited, and none outlives a deletion or an edit."""

from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import Any, cast

from photo_pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.domain.changes import photo_deleted
from photo_pipeline.domain.messages import SizeMessage
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.pictures.edit import PhotoEdit
from photo_pipeline.domain.runs.editing import with_edit
from photo_pipeline.domain.stage import Output, Picture
from photo_pipeline.outbox import erase_bytes
from photo_pipeline.storage.blobs import is_size
from photo_pipeline.storage.sizes import MAX_CUSTOM_SIZES
from photo_pipeline.worker.on_demand import Sizes
from photo_pipeline.worker.sandbox.executor import Sandbox
from support.pipeline import World, make_photo, resizable_photo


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


@dataclass
class QuickSandbox:
    """Finishes a picture after awaiting *meanwhile*."""

    meanwhile: Callable[[], Awaitable[object]] | None = None

    async def run_all(self, *_: Any, **__: Any) -> AsyncIterator[Output]:
        if self.meanwhile:
            await self.meanwhile()
        yield Output(pictures=(Picture(name="w1", data=b"x", width=1, height=1, format="png"),))

    def is_busy(self, _: str) -> bool:
        return False


async def make(world: World, photo: Photo, names: list[str], sandbox: QuickSandbox) -> set[str]:
    """Make the sizes *names*, and return the names of all stored sizes."""
    sizes = Sizes(photos=world.photos, blobs=world.blobs, executor=cast("Sandbox", sandbox))
    for name in names:
        body = SizeMessage(photo_id=photo.id, size=name, format="png").encode()
        await sizes(
            Delivery(body=body, headers={}, message_id=None, correlation_id=None, redelivered=False)
        )
    return {PurePosixPath(key).stem for key in world.blobs.data if is_size(key)}


async def test_new_custom_size_replaces_the_oldest_but_no_public_one(world: World) -> None:
    public, boxes = ["w160", "w1000"], [f"{n + 1}x40" for n in range(MAX_CUSTOM_SIZES)]
    names = [*public, "h50", "w161", *boxes]
    stored = await make(world, await resizable_photo(world), names, QuickSandbox())
    assert stored == {*public, *boxes}


async def test_no_size_stays_if_the_photo_is_edited_meanwhile(world: World) -> None:
    photo = await resizable_photo(world)
    edited = with_edit(photo, PhotoEdit(rotate=90), None, at=utc_now())
    assert not await make(world, photo, ["w160"], QuickSandbox(lambda: world.photos.become(edited)))
