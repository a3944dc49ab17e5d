"""The photos of every release stay in lists and jobs while they are migrated, or those fail."""

import asyncio
from contextlib import suppress
from copy import replace
from pathlib import Path

import pytest
from bson import json_util

from photo_pipeline.domain.rules.index_keys import EXACT_KEYS
from photo_pipeline.domain.values.search.taken_order import FIRST_ID
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.migrations import clean_renditions, scan, search_keys
from photo_pipeline.migrations.registry import migration_tasks, unfinished_migrations
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries.photo_indexes import KEYS, TAGS
from photo_pipeline.storage.photos import Selection
from released.archives import stored_by
from released.releases import RELEASES, since
from support.servers.shared_database import empty_database

pytestmark = [pytest.mark.mongodb, pytest.mark.slow]

ALL = Selection(statuses=tuple(PhotoStatus), begin=FIRST_ID)


async def restore(release: Path) -> tuple[Database, list[str]]:
    """Replace the database by that of *release*; also return its photos, the newest first."""
    database = empty_database()
    collections = json_util.loads((stored_by(release) / "documents.json").read_text())
    for name, documents in collections.items():
        if documents:
            await database[name].insert_many(documents)
    photos = sorted(collections["photos"], key=lambda each: each.get("listed_as") or each["_id"])
    return database, [photo["_id"] for photo in reversed(photos)]


async def assert_complete(database: Database, ids: list[str]) -> None:
    assert [each async for page in MongoPhotos(database).ids(ALL) for each in page] == ids
    assert [photo.id for photo in await MongoPhotos(database).page(ALL, 1000)] == ids


async def migrate(database: Database) -> None:
    for task in migration_tasks(database):
        with suppress(ConnectionAbortedError):
            await task.do(asyncio.Event())


@pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.name)
async def test_no_photo_is_missing_after_a_kill_or_a_restore(
    release: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def die(*_: object) -> None:
        raise ConnectionAbortedError

    of_the_api = [each.old.name for each in clean_renditions.SCANS]
    monkeypatch.setattr(scan, "PAGE_SIZE", 5)
    monkeypatch.setattr(scan, "PAUSE_S", 0)
    for backup in (release, RELEASES[0]):
        database, ids = await restore(backup)
        await assert_complete(database, ids)
        with monkeypatch.context() as patch:
            patch.setattr(scan, "wait_for_stop", die)  # after the first page
            await migrate(database)
        assert "times of publication" in await unfinished_migrations(database)
        await assert_complete(database, ids)

        await migrate(database)

        assert await unfinished_migrations(database) == of_the_api
        await assert_complete(database, ids)


async def searches_of(database: Database) -> dict[str, list[Selection]]:
    """Return by term the searches for the values that the migrated photos have."""
    keys = await database["photos"].distinct(KEYS)
    tags = await database["photos"].distinct(TAGS)
    searches = {
        term: [replace(ALL, keys=((key,),)) for key in keys if key.startswith(exact.prefix)]
        for term, exact in EXACT_KEYS.items()
    }
    for_visitors = [replace(each, for_visitors=True, public=True) for each in searches["licence"]]
    return searches | {
        "licence for visitors": for_visitors,
        "q": [replace(ALL, words=(key,)) for key in keys if key.isalpha()][::10],
        "label": [replace(ALL, any_tag=tag) for tag in tags if tag],
        "published": [replace(ALL, by_published=True)],
    }


async def results_of(
    database: Database, searches: dict[str, list[Selection]]
) -> dict[str, list[list[str]]]:
    """Return the cursors that each search finds, without the terms that are refused."""
    photos = MongoPhotos(database)
    results = {}
    for term, selections in searches.items():
        with suppress(StoreUnavailableError):
            results[term] = [await photos.cursors(each, 1000) for each in selections]
    return results


@pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.name)
async def test_search_is_complete_or_refused(
    release: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(search_keys, "PAUSE_S", 0)
    database, _ = await restore(release)
    await migrate(database)
    searches = await searches_of(database)
    migrated = await results_of(database, searches)
    assert migrated.keys() == searches.keys()

    await restore(release)
    before = await results_of(database, searches)

    assert before == {term: migrated[term] for term in before}
    refused = searches.keys() - before.keys()
    assert {"orientation", "published"} <= refused
    if release in since("5335fa0"):
        assert refused <= {"orientation", "published", "licence", "licence for visitors"}
