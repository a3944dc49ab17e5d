"""The real stages `resize` and `watermark`, and a worker for on-demand sizes, without servers."""

from io import BytesIO
from types import SimpleNamespace
from typing import Any, cast

from PIL import Image

from photo_pipeline.domain.messages.bodies import SizeMessage
from photo_pipeline.domain.photo import RESIZE, Photo, utc_now
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.runs.editing import with_edit
from photo_pipeline.domain.rules.sizes.on_demand import Size, SizedPicture, negotiated_picture
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.pictures.framing import FRAMING_VERSION
from photo_pipeline.domain.values.stage import Box
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.on_demand import Sizes
from photo_pipeline.storage.blobs import size_key
from support.fakes.stores import FakeSizeUses
from support.pipeline import World, make_photo, recorded

STAGES = {name: load(name) for name in (RESIZE, "watermark")}


class Service:
    """The real stages, and a worker for sizes. The face search finds ``faces``."""

    def __init__(self) -> None:
        self.world = World(stages=STAGES)
        run_all = self.world.executor.run_all
        executor = SimpleNamespace(run_all=lambda inputs, steps, **_: run_all(inputs, steps))
        stores = self.world.photos, self.world.blobs
        self.sizes = Sizes(*stores, cast("Any", executor), FakeSizeUses())
        self.faces: tuple[Box, ...] = ()
        self.searches = 0

    def search_faces(self, _: Image.Image) -> tuple[Box, ...]:
        self.searches += 1
        return self.faces

    async def upload(
        self,
        data: bytes,
        edit: PhotoEdit | None = None,
        watermark: object = False,
        **resize: object,
    ) -> Photo:
        table = {RESIZE: {"sizes": [480, 160], **resize}, "watermark": watermark}
        preset = make_presets({"p": table}, STAGES).named("p")
        image = Image.open(BytesIO(data))
        photo = make_photo(
            tuple(preset.stages),
            preset=preset,
            format=(image.format or "").lower(),
            **recorded(data),
            width=image.width,
            height=image.height,
        )
        if edit:
            photo = with_edit(photo, edit, None, at=utc_now())
        await self.world.accept(photo)
        self.world.blobs.data[photo.original] = data
        await self.world.run()
        return await self.world.photos.get(photo.id)

    async def store(self, photo: Photo) -> Photo:
        await self.world.photos.become(photo)
        return photo

    async def download(self, photo: Photo, name: str) -> bytes:
        if rendition := photo.rendition(name):
            return self.world.blobs.data[rendition.key]
        picture = requested(photo, name)
        await self.sizes.make(message(picture))
        return self.world.blobs.data[size_key(picture)]

    async def view(self, photo: Photo, name: str) -> Image.Image:
        return Image.open(BytesIO(await self.download(photo, name))).convert("RGB")


def requested(photo: Photo, name: str) -> SizedPicture:
    size = Size.parse(name)
    assert size
    picture = negotiated_picture(photo, size, ())
    assert picture
    return picture


def message(picture: SizedPicture) -> SizeMessage:
    return SizeMessage(
        photo_id=picture.photo.id,
        size=picture.size.name,
        format=picture.format,
        framing_version=FRAMING_VERSION,
    )
