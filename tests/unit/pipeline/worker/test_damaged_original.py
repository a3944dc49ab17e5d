"""A worker makes nothing of an original that differs from the upload."""

from io import BytesIO
from unittest.mock import AsyncMock, Mock

import pytest
from PIL import Image

from photo_pipeline.domain.messages.dead_letters.attention import DeadLetterKind
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.runs.job import Result
from photo_pipeline.domain.rules.sizes.on_demand import Size, sized_picture
from photo_pipeline.domain.rules.sizes.size_sources import sources
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.migrations.read_metadata import ReadMetadata
from photo_pipeline.storage.blobs import size_key
from support.api import Client
from support.fakes.fixtures import world_in_every_way  # noqa: F401
from support.pictures import save
from support.pipeline import STAGES, World
from support.size_service import Service, message

OTHER = Preset(name="other", stages={name: {"suffix": "!"} for name in STAGES})


async def assert_refused(world: World, client: Client, before, pictures: dict[str, bytes]) -> None:
    photo = await world.photos.get(before.id)
    assert (photo.status, photo.error.code) == (PhotoStatus.FAILED, "missing_blob")
    assert photo.original in photo.error.message
    assert list(photo.renditions) == list(before.renditions)
    for rendition in photo.renditions:
        async with client.get(f"/photos/{photo.id}/{rendition.name}") as response:
            assert await response.read() == pictures[rendition.key]
    assert sum(map(len, world.publisher.dead.values())) == 1
    record = DeadLetterKind(
        stage="first", code=photo.error.code, is_erased=False, is_deletion_event=False
    )
    assert record.needs_operator


@pytest.mark.parametrize("data", [b"", b"pho", b"ph\0\0o"], ids=["empty", "truncated", "zeros"])
async def test_new_preset_fails_and_keeps_the_pictures(world, client, photo, data: bytes) -> None:
    pictures = dict(world.blobs.data)
    world.blobs.data[photo.original] = data

    await world.reprocess(photo.id, OTHER)
    await world.run()

    await assert_refused(world, client, photo, pictures)


@pytest.mark.parametrize("from_stage", [None, "second"])
@pytest.mark.parametrize("data", [None, b"pho"], ids=["missing", "truncated"])
async def test_run_that_reads_no_original_compares_its_size(world, client, photo, from_stage, data):
    pictures = dict(world.blobs.data)
    del world.blobs.data[photo.original]
    if data:
        world.blobs.data[photo.original] = data

    await world.reprocess(photo.id, from_stage=from_stage)
    await world.run()

    await assert_refused(world, client, photo, pictures)


async def test_on_demand_size_is_made_of_a_rendition_instead() -> None:
    service = Service()
    stored = await service.upload(
        save(Image.new("RGB", (1600, 1200), "white"), "JPEG"), sizes=[640]
    )
    picture = sized_picture(stored, Size(480), "webp")
    assert stored.original in next(sources(picture)).keys.values()
    service.world.blobs.data[stored.original] = save(Image.new("RGB", (1600, 1200)), "JPEG")

    await service.sizes.make(message(picture))

    made = Image.open(BytesIO(service.world.blobs.data[size_key(picture)]))
    assert min(made.convert("L").getextrema()) > 200


async def test_job_reads_no_texts_of_a_damaged_original(world: World, photo) -> None:
    world.blobs.data[photo.original] = b"other"
    read = AsyncMock()

    result = await ReadMetadata(Mock(photos=world.photos, blobs=world.blobs), read)(
        None, photo, None
    )

    assert result.result is Result.FAILED
    read.assert_not_awaited()
