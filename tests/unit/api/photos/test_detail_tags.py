"""A deletion does not select by detail tags. Lists, exclusions and other jobs do."""

from typing import Any

import pytest

from photo_pipeline.domain.photo import Photo
from support.api import Client
from support.details import DELETED, tagged_photos
from support.pipeline import World

pytestmark = pytest.mark.mongodb


@pytest.fixture
async def tagged(world: World) -> dict[str, Photo]:
    photos = tagged_photos()
    for photo in photos.values():
        await world.photos.insert(photo)
    return photos


async def _total(client: Client, action: str, terms: dict[str, Any]) -> int:
    body = {"action": action, "photos": terms, "state": "paused"}
    async with client.post("/jobs", json=body) as response:
        assert response.status == 202
        return (await response.json())["total"]


@pytest.mark.usefixtures("tagged")
async def test_deletion_ignores_detail_tags(client: Client) -> None:
    for terms, names in DELETED:
        assert await _total(client, "delete", terms) == len(names), terms


@pytest.mark.parametrize("term", ["label", "q"])
async def test_lists_and_other_jobs_find_detail_tags(
    client: Client, tagged: dict[str, Photo], term: str
) -> None:
    async with client.get("/photos", params={term: "window"}) as response:
        ids = [item["id"] for item in (await response.json())["items"]]
    assert len(ids) == len(tagged)
    assert await _total(client, "hide", {term: "window"}) == len(tagged)
    assert await _total(client, "delete", {"ids": ids}) == len(tagged)
