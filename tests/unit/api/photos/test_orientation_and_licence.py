"""The keys of ``orientation`` and ``licence`` follow each change."""

from collections.abc import Mapping

import pytest

from photo_pipeline.domain.values.search.orientation import orientation_of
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
