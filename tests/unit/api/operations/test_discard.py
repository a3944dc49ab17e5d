"""Discarding a group of dead letters, in as many requests as it takes."""

from datetime import timedelta

import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.endpoints.dead_letters import discard
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.messages.dead_letters.records import CaseState
from photo_pipeline.domain.photo import utc_now
from support.api import api_over
from support.fakes.dead_letters import died, make_dead_letter
from support.pipeline import World, make_photo


async def test_a_group_is_discarded_oldest_first(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(discard, "MAX_DISCARDED", 2)
    app = api_over(World())
    store = app[SERVICES].stores.dead_letters
    times = [utc_now() + timedelta(seconds=number) for number in range(3)]
    group = [make_dead_letter(make_photo(), at=at) for at in times]
    other = make_dead_letter(make_photo(), headers=died("another_error"))
    for record in (*group, other):
        await store.file(record)
    discarded: list[str] = []
    async with TestClient(TestServer(app)) as client:
        for more in (True, False):
            body = {"fingerprint": group[0].fingerprint}
            async with client.post("/dead/discard", json=body) as response:
                result = await response.json()
            assert result["more"] is more
            discarded += result["discarded"]
    assert discarded == [record.id for record in group]
    assert {(await store.get(record.id)).state for record in group} == {CaseState.DISCARDED}
    assert (await store.get(other.id)).state is CaseState.OPEN


async def test_only_the_named_dead_letters_are_discarded() -> None:
    app = api_over(World())
    store = app[SERVICES].stores.dead_letters
    first, second, later = (make_dead_letter(make_photo()) for _ in range(3))
    for record in (first, second, later):
        await store.file(record)
    async with TestClient(TestServer(app)) as client:
        body = {"ids": [first.id, second.id, "unknown"]}
        async with client.post("/dead/discard", json=body) as response:
            result = await response.json()
    assert (sorted(result["discarded"]), result["more"]) == (sorted([first.id, second.id]), False)
    assert (await store.get(later.id)).state is CaseState.OPEN


@pytest.mark.parametrize("body", [{}, {"ids": []}, {"ids": ["a"], "fingerprint": "b"}])
async def test_a_request_needs_exactly_one_selection(body: dict[str, object]) -> None:
    async with TestClient(TestServer(api_over(World()))) as client:
        response = await client.post("/dead/discard", json=body)
        problem = await response.json()
    assert response.status == 400
    assert "needs either fingerprint or ids" in problem["detail"]
