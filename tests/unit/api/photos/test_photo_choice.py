"""Terms that select nothing, or are too many, never reach the database."""

from typing import Any

import pytest

from photo_pipeline.api.services.search.photo_choice import MAX_IDS
from photo_pipeline.api.services.search.photo_query import MAX_EXACT_VALUES, PhotoTerms
from photo_pipeline.runtime.http.validation import MAX_VALUES
from support.api import Client
from support.pipeline import World, make_photo

pytestmark = pytest.mark.slow_variants

TOO_MANY = list(map(str, range(MAX_EXACT_VALUES + 1)))


@pytest.mark.parametrize(
    ("terms", "reason"),
    [
        ({"match": "any"}, "match: needs a label or a color"),
        ({"folder": TOO_MANY}, "folder: must have at most 10000 values"),
        ({"batch": TOO_MANY}, "batch: must have at most 10000 values"),
        ({"metadata": {"a": TOO_MANY[1:], "b": 1}}, "must have at most 10000 values"),
        ({"metadata": dict.fromkeys(TOO_MANY[: MAX_VALUES + 1], 1)}, "must have at most 50 names"),
    ],
)
async def test_unusable_terms_are_refused(client: Client, terms: Any, reason: str) -> None:
    for path, more in (("/jobs", {"action": "delete"}), ("/downloads", {})):
        async with client.post(path, json={"photos": terms, **more}) as response:
            assert response.status == 400
            assert reason in (await response.json())["detail"]


@pytest.mark.slow
@pytest.mark.mongodb
@pytest.mark.parametrize("term", ["metadata.order", "batch"])
async def test_term_takes_as_many_values_as_ids(client: Client, world: World, term: str) -> None:
    await world.photos.insert(make_photo(batch="7", metadata={"order": 7}))
    body = {"action": "delete", "photos": {term: list(map(str, range(MAX_IDS)))}}
    async with client.post("/jobs", json=body) as response:
        assert (response.status, (await response.json())["total"]) == (202, 1)


@pytest.mark.mongodb
async def test_no_empty_term_selects_a_photo(client: Client, world: World) -> None:
    await world.photos.insert(make_photo())
    for name, field in PhotoTerms.model_fields.items():
        for empty in ("", " ", ",", "/", '""', [], [""], {}, None, False):
            body = {"action": "delete", "photos": {field.alias or name: empty}}
            async with client.post("/jobs", json=body) as response:
                assert response.status == 400 or (await response.json())["total"] == 0, body


@pytest.mark.mongodb
@pytest.mark.parametrize("action", ["delete", "unhide"])
async def test_folder_in_another_case_is_not_deleted_or_published(
    client: Client, world: World, action: str
) -> None:
    await world.photos.insert(make_photo(folder="Iceland", private=True))
    body = {"action": action, "photos": {"folder": "iceland"}, "state": "paused"}
    async with client.post("/jobs", json=body) as response:
        assert response.status == 400
        assert "did you mean 'Iceland'?" in (await response.json())["detail"]


@pytest.mark.mongodb
async def test_folder_in_another_case_is_hidden(client: Client, world: World) -> None:
    await world.photos.insert(make_photo(folder="Iceland"))
    body = {"action": "hide", "photos": {"folder": "iceland"}}
    async with client.post("/jobs", json=body) as response:
        assert (response.status, (await response.json())["total"]) == (202, 1)
