"""A request that needs an unfinished migration is refused, and no other request is."""

import asyncio
from collections.abc import Mapping
from typing import Any

import pytest

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.index_keys import KEYS_VERSION, SIZE, SOURCES, keys_version
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.migrations import search_keys
from photo_pipeline.migrations.registry import migration_tasks
from photo_pipeline.storage.mongo import migration_guard
from photo_pipeline.storage.mongo.migration_guard import MigrationGuard
from photo_pipeline.storage.photos import Selection
from support.api import Client
from support.pipeline import World, make_photo

pytestmark = pytest.mark.mongodb

LICENCE = "https://creativecommons.org/licenses/by/4.0/"
SINCE_1_1 = ("orientation=portrait", f"licence={LICENCE}")
SINCE_1_0 = ("keyword=cake", "rating=5", "filename=photo.jpg")
SINCE_0_4 = ("q=cake", "q=-dog", "label=cat", "folder=a", "preset=default", "outdated=true")
FOR_VISITORS = f"view=visitor&licence={LICENCE}"
QUERIES = ("", "owner=ada", "order=published", FOR_VISITORS, *SINCE_1_1, *SINCE_1_0, *SINCE_0_4)


@pytest.fixture(autouse=True)
def no_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search_keys, "PAUSE_S", 0)


async def store(world: World, revision: int | None = None, **fields: Any) -> Photo:
    """Store a photo, with the search keys of an earlier *revision*; those of 0 have no version."""
    photo = make_photo(**{"width": 2, "height": 3, "details": {"licence": LICENCE}, **fields})
    await world.photos.insert(photo)
    if revision is None:
        return photo
    photos = world.photos.database["photos"]
    document = await photos.find_one({"_id": photo.id})
    sources = document["found_by"][: SOURCES.index(SIZE)]
    version = [keys_version(revision)] if revision else []
    for source in sources:
        others = [key for key in source["keys"] if key and key != KEYS_VERSION and key[0] != "<"]
        source["keys"] = [*version, *others] if others else [""]
    await photos.update_one({"_id": photo.id}, {"$set": {"found_by": sources}})
    return photo


async def migrate(world: World) -> None:
    for task in migration_tasks(world.photos.database):
        await task.do(asyncio.Event())


async def is_refused(client: Client, path: str, body: Mapping[str, Any] | None = None) -> bool:
    async with client.request("POST" if body else "GET", path, json=body) as response:
        if response.ok:
            return False
        assert (response.status, response.headers["Retry-After"]) == (503, "5")
        assert "migration" in (await response.json())["detail"]
        return True


async def refused_queries(client: Client) -> set[str]:
    return {query for query in QUERIES if await is_refused(client, f"/photos?{query}")}


async def listed(client: Client, query: str) -> set[str]:
    async with client.get(f"/photos?{query}") as response:
        return {item["id"] for item in (await response.json())["items"]}


@pytest.mark.parametrize("count", [0, 1])
async def test_new_site_without_reconcile_refuses_nothing(client, world, count: int) -> None:
    for _ in range(count):
        await store(world)
    assert await refused_queries(client) == set()


@pytest.mark.parametrize(
    ("revision", "refused"),
    [
        (4, SINCE_1_1),
        (3, (*SINCE_1_1, *SINCE_1_0)),
        (2, (*SINCE_1_1, *SINCE_1_0, *SINCE_0_4)),
        (0, (*SINCE_1_1, *SINCE_1_0, *SINCE_0_4)),
    ],
)
async def test_only_terms_with_later_keys_are_refused(client, world, revision, refused) -> None:
    await store(world, revision)
    await store(world)
    assert await refused_queries(client) == {*refused, FOR_VISITORS}
    assert await is_refused(client, "/labels?prefix=c") is (revision < 3)


@pytest.mark.parametrize(
    ("path", "body"),
    [
        ("/photos?orientation=portrait&count=true", None),
        ("/days?orientation=portrait", None),
        ("/labels?orientation=portrait", None),
        ("/jobs", {"action": "hide", "photos": {"orientation": "portrait"}}),
        ("/jobs", {"action": "delete", "photos": {"licence": LICENCE}}),
        ("/downloads", {"photos": {"orientation": "portrait"}}),
    ],
)
async def test_each_kind_of_request_is_refused(client: Client, world: World, path, body) -> None:
    await store(world, revision=4)
    assert await is_refused(client, path, body)
    assert await world.photos.database["jobs"].find_one() is None


@pytest.mark.parametrize("query", SINCE_1_1)
async def test_renewed_keys_find_all_photos(client: Client, world: World, query: str) -> None:
    found = [
        await store(world, revision=4),
        await store(world, revision=4, details={"web_statement": LICENCE}),
        await store(world),
    ]
    await store(world, revision=4, width=4, details={"licence": "https://example.org/terms"})
    assert await is_refused(client, f"/photos?{query}")
    await migrate(world)
    assert await listed(client, query) == {photo.id for photo in found}


@pytest.mark.parametrize(
    ("old_form", "query"),
    [({"tracks_publication": False}, "order=published"), ({"unchecked_texts": None}, FOR_VISITORS)],
)
async def test_scan_is_awaited_only_by_its_query(client, world, old_form, query: str) -> None:
    await store(world)
    await store(world, **old_form)
    assert await refused_queries(client) == {query}
    await migrate(world)
    assert await refused_queries(client) == set()


async def test_unreadable_photo_keeps_no_migration_from_ending(client, world: World) -> None:
    damaged = {"_id": "damaged", "status": "done", "created_at": utc_now(), "details": {"a": 1}}
    await world.photos.database["photos"].insert_one(damaged)
    assert await refused_queries(client) == set(QUERIES) - {"", "owner=ada"}
    await migrate(world)
    assert await refused_queries(client) == set()


async def test_finished_migration_is_not_asked_for_each_request(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(migration_guard, "CHECK_INTERVAL_S", 3600)
    database = world.photos.database
    guard = MigrationGuard(database)
    selection = Selection(statuses=NOT_DELETED, words=("cake",), by_published=True)
    await guard.require(selection)

    await database.command("profile", 2)
    await guard.require(selection)
    await database.command("profile", 0)

    queries = await database["system.profile"].count_documents({"command.profile": None})
    await database.drop_collection("system.profile")
    assert queries == 0
