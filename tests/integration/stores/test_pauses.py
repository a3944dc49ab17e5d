"""Pauses of stages: one suite over the fake and the real store."""

import pytest

from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.installation.state import MongoStagePauses
from support.fakes.stores import FakeStagePauses


@pytest.fixture(params=["fake", "mongo"])
async def pauses(request: pytest.FixtureRequest, database: Database) -> MongoStagePauses:
    return FakeStagePauses() if request.param == "fake" else MongoStagePauses(database)


async def test_stage_is_paused_until_resumed(pauses: MongoStagePauses) -> None:
    assert await pauses.paused() == set()
    await pauses.resume("detect")  # which is not paused
    assert await pauses.paused() == set()
    for stage in ("detect", "resize", "detect"):
        await pauses.pause(stage)
    await pauses.resume("detect")
    assert await pauses.paused() == {"resize"}
