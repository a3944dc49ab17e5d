"""Owners are listed by id and found by name, in MongoDB and in its fake alike."""

import unicodedata

import pytest

from photo_pipeline.domain.values.search.folding import fold
from photo_pipeline.domain.values.search.name_patterns import MAX_QUERY_LENGTH
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners

NAMES = {
    "a": "Ada Lovelace",
    "b": "José Müller-Ørsted",
    "c": unicodedata.normalize("NFD", "Müller (Studio)"),
    "d": "Ελένη",
    "e": "山田太郎",
    "f,g": None,
}
FOUND = {
    "ada": "a",
    "LOVE ad": "a",
    "lace": "",
    "ada muller": "",
    "jose orsted": "b",
    "muller": "bc",
    "MÜLL": "bc",
    "(studio": "c",
    "ελενη": "d",
    "太郎": "e",
    ".*": "",
    "\0": "",
    "": "",
}


@pytest.fixture
async def owners(database: Database) -> MongoOwners:
    store = MongoOwners(database)
    for owner, name in NAMES.items():
        await store.put(owner, {"name": name})
    return store


async def test_name_is_found_by_the_beginnings_of_its_words(owners: MongoOwners) -> None:
    for query, expected in FOUND.items():
        found = await owners.page(None, 9, name=query)
        assert "".join(owner.id for owner in found) == expected, query
    assert [owner.id for owner in await owners.page("b", 9, name="muller")] == ["c"]


async def test_longest_queries_find_their_name(owners: MongoOwners) -> None:
    for word in (*"aeiouαηιυωи山𠀀_7", "oα", "o ", "ὼ-"):  # noqa: RUF001
        query = word * (MAX_QUERY_LENGTH // len(word))
        await owners.put("long", {"name": query.title()})
        assert [owner.id for owner in await owners.page("g", 9, name=query)] == ["long"], word


async def test_every_spelling_of_a_letter_is_found(owners: MongoOwners) -> None:
    characters = map(chr, (*range(0x41, 0x530), *range(0x1E00, 0x2000)))
    letters = "".join(each for each in characters if each.isalpha() and len(fold(each)) == 1)
    for start in range(0, len(letters), MAX_QUERY_LENGTH):
        name = letters[start : start + MAX_QUERY_LENGTH]
        await owners.put("long", {"name": name})
        query = "".join(map(fold, name))
        assert [owner.id for owner in await owners.page("g", 9, name=query)] == ["long"], name


async def test_owners_and_names_are_read_by_id(owners: MongoOwners) -> None:
    ids = ["f,g", "a", "unknown"]
    assert [owner.id for owner in await owners.page(None, 9, ids=ids)] == ["a", "f,g"]
    assert await owners.names(ids) == {"a": "Ada Lovelace"}
