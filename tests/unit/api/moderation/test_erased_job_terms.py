"""An erasure removes personal search terms from jobs, however they were spelt."""

import asyncio
import json
from dataclasses import replace

import pytest

from photo_pipeline.api.services import SERVICES
from photo_pipeline.migrations.job_terms import MIGRATION
from photo_pipeline.storage.mongo import jobs as mongo_jobs
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures
from support.api import api_over
from support.fakes.keyed_api import operator  # noqa: F401
from support.pipeline import make_photo

pytestmark = pytest.mark.mongodb

NAME = "Jane Example"


@pytest.fixture
def app(world):
    app = api_over(world)
    stores = replace(app[SERVICES].all_stores, erasures=MongoErasures(world.photos.database))
    app[SERVICES] = replace(app[SERVICES], all_stores=stores)
    return app


async def store_terms(world, job, terms, **fields) -> None:
    """Give *job* the *terms* as they were sent, which is how stored jobs may have them."""
    stored = {"photos": json.dumps(terms), **fields}
    await world.photos.database["jobs"].update_one({"_id": int(job["id"])}, {"$set": stored})


async def shown(key, job) -> dict:
    return await key.json(f"/jobs/{job['id']}")


async def erase(key, photo) -> None:
    assert await key.status(f"/photos/{photo.id}?erase=true", "DELETE") == 202


async def migrate(world) -> int:
    return await MIGRATION.run(world.photos.database, MIGRATION.migrate, asyncio.Event())


@pytest.mark.parametrize(
    ("sent", "stored"),
    [
        ({"key_word": NAME, "Colour": "red"}, {"keyword": NAME, "color": "red"}),
        ({"Keyword[0]": "a", "key word": ["b", "c"]}, {"keyword": ["a", "b", "c"]}),
        ({"metadata.key": 7, "metadata": {"Row": 1}}, {"metadata.key": 7, "metadata": {"Row": 1}}),
    ],
)
async def test_job_has_the_standard_names_of_its_terms(key, sent, stored) -> None:
    job = await key.start_job("hide", sent)

    assert (await shown(key, job))["photos"] == stored


async def test_erasure_finds_a_job_that_ended_long_ago(world, key, monkeypatch) -> None:
    monkeypatch.setattr(mongo_jobs, "LIST_AGE", -mongo_jobs.LIST_AGE)
    photo = make_photo(keywords=(NAME,))
    await world.photos.insert(photo)
    personal = await key.start_job("hide", {"keyword": NAME})
    harmless = await key.start_job("hide", {"ids": [photo.id]})
    for job in (personal, harmless):
        await key.json(f"/jobs/{job['id']}", "POST", json={"state": "stopped"})
    assert await world.jobs.drop_lists() == 1

    await erase(key, photo)

    assert (await shown(key, personal))["photos"] == {"keyword": "erased"}
    assert await world.jobs.drop_lists() == 1


@pytest.mark.parametrize("spelling", ["keyword", "key_word", "Key-Word[]", " keyword", "key.word"])
async def test_erasure_removes_a_term_in_any_spelling(world, key, spelling) -> None:
    photo = make_photo(keywords=(NAME,))
    await world.photos.insert(photo)
    job = await key.start_job("hide", {spelling: NAME})
    await store_terms(world, job, {spelling: NAME, "Taken-From": "2001"})

    await erase(key, photo)

    terms = (await shown(key, job))["photos"]
    assert terms.pop("Taken-From") == "2001"
    assert list(terms.values()) == ["erased"]


async def test_erasure_removes_the_ambiguous_words(world, key) -> None:
    photo = make_photo(title="4jane")
    await world.photos.insert(photo)
    job = await key.start_job("reprocess", {"q": "-4jane"})
    assert job["ambiguous_words"]

    await erase(key, photo)

    assert "jane" not in json.dumps(await shown(key, job))


async def test_terms_that_earlier_erasures_have_left_are_erased_once(world, key) -> None:
    left, words, untouched, usual = [await key.start_job("hide", {"owner": "ada"}) for _ in "1234"]
    await store_terms(world, left, {"key_word": NAME, "rating": 5}, terms_hash=None)
    await store_terms(world, words, {"q": "erased"}, terms_hash=None, ambiguous_words=["-4jane"])
    await store_terms(world, untouched, {"key_word": NAME})
    await store_terms(world, usual, {"Keyword": NAME}, terms_hash=None)

    assert await migrate(world) == 2

    assert (await shown(key, left))["photos"] == {"key_word": "erased", "rating": 5}
    assert "jane" not in json.dumps(await shown(key, words))
    assert (await shown(key, untouched))["photos"] == {"key_word": NAME}
    assert (await shown(key, usual))["photos"] == {"Keyword": NAME}
    await store_terms(world, left, {"key_word": NAME})
    assert await migrate(world) == 0
