"""Count the uploads that wait for their turn, and pause a stage by its name."""

from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import utc_now
from support.api import Client
from support.pipeline import World, make_photo


@pytest.mark.mongodb
async def test_background_uploads_are_counted(client: Client, world: World) -> None:
    await world.photos.insert(make_photo())
    async with client.get("/queues") as response:
        assert (await response.json())["background"] == {"photos": 0, "oldest_s": None}
    for hours in (2, 1):
        created_at = utc_now() - timedelta(hours=hours)
        await world.photos.insert(make_photo(background=True, created_at=created_at))
    async with client.get("/queues") as response:
        background = (await response.json())["background"]
    assert background == {"photos": 2, "oldest_s": pytest.approx(7200, abs=60)}


@pytest.mark.parametrize("name", ["second", "Second"])
async def test_stage_is_paused_and_resumed(client: Client, name: str) -> None:
    for paused in (True, True, False):
        async with client.post(f"/queues/{name}", json={"paused": paused}) as response:
            assert response.status == 200
            assert await response.json() == {"stage": "second", "paused": paused}


async def test_a_wrong_name_or_body_is_refused(client: Client) -> None:
    async with client.post("/queues/secnd", json={"paused": True}) as response:
        problem = await response.json()
        assert (response.status, problem["code"]) == (422, "unknown_stage")
        assert "did you mean second?" in problem["detail"]
    for body in ({}, {"paused": "perhaps"}, {"pause": True}):
        async with client.post("/queues/second", json=body) as response:
            assert response.status == 400
