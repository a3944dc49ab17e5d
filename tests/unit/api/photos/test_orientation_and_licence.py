"""The keys of ``orientation`` and ``licence`` follow each change, and no job misses a photo."""

import asyncio
from collections.abc import Mapping

import pytest

from photo_pipeline.domain.rules.index_keys import KEYS_VERSION, SIZE, SOURCES
from photo_pipeline.domain.values.search.orientation import orientation_of
from photo_pipeline.migrations.search_keys import reindex_task
from photo_pipeline.storage.mongo.search_keys import MongoSearchKeys
from support.api import Client
from support.pipeline import World, make_photo

LICENCE = "https://creativecommons.org/licenses/by/4.0/"


@pytest.mark.parametrize(
    ("width", "height", "expected"),
    [(105, 100, "square"), (100, 105, "square"), (106, 100, "landscape"), (100, 106, "portrait")],
)
def test_sides_of_a_square_differ_by_five_percent(width: int, height: int, expected: str) -> None:
    assert orientation_of(width, height) == expected


async def listed(client: Client, terms: Mapping[str, str]) -> set[str]:
    async with client.get("/photos", params=terms) as response:
        assert response.status == 200, await response.text()
        return {item["id"] for item in (await response.json())["items"]}


async def in_job(client: Client, world: World, terms: Mapping[str, str]) -> set[str]:
    body = {"action": "hide", "photos": terms, "state": "paused"}
    async with client.post("/jobs", json=body) as response:
        assert response.status == 202, await response.text()
        job = await world.jobs.get(int((await response.json())["id"]))
    return set(await world.jobs.photo_ids(job))


async def store_former_keys(world: World, photo_id: str) -> None:
    """Give a photo the keys of the version that had neither term."""
    photos = world.photos.database["photos"]
    document = await photos.find_one({"_id": photo_id})
    sources = document["found_by"][: SOURCES.index(SIZE)]
    for source in sources:
        others = [key for key in source["keys"] if key and key != KEYS_VERSION and key[0] != "<"]
        source["keys"] = ["!96", *others] if others else [""]
    await photos.update_one({"_id": photo_id}, {"$set": {"found_by": sources}})


@pytest.mark.mongodb
@pytest.mark.parametrize("terms", [{"orientation": "portrait"}, {"licence": LICENCE}])
async def test_job_misses_no_photo_while_keys_are_renewed(client, world: World, terms) -> None:
    renewed = make_photo(width=2, height=3, details={"licence": LICENCE})
    outdated = make_photo(width=2, height=3, details={"licence": LICENCE})
    with_statement = make_photo(width=2, height=3, details={"web_statement": LICENCE})
    other = make_photo(width=3, height=2, details={"licence": "https://example.org/terms"})
    for photo in (renewed, outdated, with_statement, other):
        await world.photos.insert(photo)
        if photo is not renewed:
            await store_former_keys(world, photo.id)
    expected = {renewed.id, outdated.id, with_statement.id}

    assert await in_job(client, world, terms) == expected

    keys = MongoSearchKeys(world.photos.database)
    await reindex_task(keys)(asyncio.Event())
    assert await keys.is_complete()
    assert await listed(client, terms) == expected
    assert await in_job(client, world, terms) == expected


@pytest.mark.mongodb
async def test_edit_changes_what_the_terms_find(client: Client, world: World) -> None:
    photo = make_photo(width=300, height=200)
    await world.blobs.write(photo.original, b"photo")
    await world.accept(photo)
    await world.run()

    for changes in ({"licence": LICENCE}, {"edit": {"rotate": 90}}):
        async with client.patch(f"/photos/{photo.id}", json=changes) as response:
            assert response.ok, await response.text()

    assert await listed(client, {"orientation": "landscape,square"}) == set()
    assert await listed(client, {"orientation": "portrait", "license": LICENCE}) == {photo.id}


@pytest.mark.parametrize("query", ["licence=", "licence=by", "orientation=", "orientation=wide"])
async def test_unusable_value_is_refused(client: Client, query: str) -> None:
    async with client.get(f"/photos?{query}") as response:
        assert response.status == 400
