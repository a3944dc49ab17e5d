"""Pause a stage by its name."""

import pytest

from support.api import Client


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
