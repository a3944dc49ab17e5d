"""What the subscriber ``monitor`` measures."""

from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.pipeline.outbox import start_background
from photo_pipeline.pipeline.subscribers import load
from photo_pipeline.runtime.settings import read_settings
from support.pipeline import World, make_photo
from support.subscribers import make_tools

pytestmark = pytest.mark.mongodb


async def test_background_wait_is_excluded_from_processing_time(world: World) -> None:
    photo = make_photo(background=True)
    yesterday = utc_now() - timedelta(days=1)
    accepted = photo.timeline[0].model_copy(update={"at": yesterday})
    photo = photo.model_copy(update={"created_at": yesterday, "timeline": (accepted,)})
    world.blobs.data[photo.original] = b"photo"
    await world.photos.insert(photo)
    await start_background(photo, world.photos, world.publisher)
    await world.run()
    tools = make_tools(
        read_settings({}), photos=world.photos, blobs=world.blobs, metrics=world.metrics
    )
    async with load("monitor").open(tools) as handle:
        assert callable(handle)
        await handle(world.publisher.outcomes[0])
    seconds = world.metrics.registry.get_sample_value(
        "photo_outcome_seconds_sum", {"status": "done"}
    )
    assert seconds is not None
    assert seconds < timedelta(hours=1).total_seconds()
