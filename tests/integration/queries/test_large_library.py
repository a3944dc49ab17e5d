"""In a large library a request does bounded work, and its cursors lead to the exact results.

The bounds are made small here; ``tests/bench/library.py`` measures the real ones.
"""

import math
import random
from collections.abc import AsyncIterator
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

import pytest
from aiohttp.test_utils import TestClient, TestServer
from pymongo import UpdateOne

from photo_pipeline.api.endpoints.photos import days, listing
from photo_pipeline.api.services.search import ordered_pages
from photo_pipeline.domain.photo import Photo, created_at, first_id
from photo_pipeline.domain.values.status import NOT_DELETED, PhotoStatus
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.storage import estimates
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from photo_pipeline.storage.mongo.photo_changes import short_sort_key
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries import horizon, library, near_hashes, photo_counts
from photo_pipeline.storage.mongo.queries.photo_indexes import SHORT_SORT_KEY
from photo_pipeline.storage.owner_views.photos import OwnerPhotos
from photo_pipeline.storage.photos import Selection
from support import many_photos
from support.api import Client
from support.servers.processes import new_space

MANY = 2000
CANDIDATES = 50
NO_HIT = "match=all&color=red&color=green&color=blue"  # each photo has two colours
FEW_HITS = "match=all&color=red&color=green&faces=1"


@dataclass(frozen=True, slots=True)
class Library:
    """MANY photos of about two weeks, and an API that takes them for a small library."""

    database: Database
    rare: Photo
    small: Client


@pytest.fixture(scope="module")
async def stored(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Library]:
    space = new_space(servers, tmp_path_factory.mktemp("large"))
    async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
        interval = timedelta(minutes=10)
        rare = await many_photos.fill(database, MANY, rare=2, history=False, interval=interval)
        await _make_some_direct_uploads(database)
        photos = MongoPhotos(database)
        await photos.ensure_indexes()
        async with TestClient(TestServer(many_photos.api_of(photos))) as client:
            yield Library(database, rare, client)
        await database.client.drop_database(database.name)


async def _make_some_direct_uploads(database: Database) -> None:
    chance, updates = random.Random(3), []  # noqa: S311
    for photo_id in chance.sample(sorted(await database["photos"].distinct("_id")), MANY // 5):
        later = first_id(created_at(photo_id) + timedelta(seconds=chance.uniform(1, 90_000)))
        listed_as = later[:14] + photo_id[14:]
        late = {"listed_as": listed_as, SHORT_SORT_KEY: short_sort_key(listed_as), "batch": "late"}
        updates.append(UpdateOne({"_id": photo_id}, {"$set": late}))
    await database["photos"].bulk_write(updates)


@pytest.fixture
async def large(stored: Library) -> AsyncIterator[Client]:
    """Another API process, which takes the library for large after ``_lower_bounds``."""
    async with TestClient(TestServer(many_photos.api_of(MongoPhotos(stored.database)))) as client:
        yield client


def _lower_bounds(monkeypatch: pytest.MonkeyPatch, candidates: int = CANDIDATES) -> None:
    monkeypatch.setattr(ordered_pages, "MAX_SEARCH_S", math.inf)  # however slow this machine is
    monkeypatch.setattr(estimates, "EXACT_UP_TO", 100)
    monkeypatch.setattr(horizon, "MAX_CANDIDATES", candidates)
    monkeypatch.setattr(library, "SAMPLE_SIZE", 2 * MANY)  # all photos, so that nothing is random
    monkeypatch.setattr(near_hashes, "MAX_COMPARED", 14)
    monkeypatch.setattr(photo_counts, "MAX_TAG_KEYS", 220)
    monkeypatch.setattr(photo_counts, "MAX_BATCH_KEYS", 100)


async def _get(client: Client, url: str) -> Any:
    async with client.get(url) as response:
        assert response.status == 200, await response.text()
        return await response.json()


async def _pages(client: Client, url: str) -> list[Any]:
    pages = [await _get(client, url)]
    while cursor := pages[-1]["next_cursor"]:
        assert len(pages) < MANY // 10
        pages.append(await _get(client, f"{url}&cursor={cursor}"))
    return pages


def _items(pages: list[Any]) -> list[Any]:
    return [item for page in pages for item in page["items"]]


async def _examined(database: Database, client: Client, url: str) -> tuple[Any, int]:
    """Return the response, and the most index keys or documents that one query has read."""
    await database.command("profile", 2)
    response = await _get(client, url)
    await database.command("profile", 0)
    plans = await database["system.profile"].find().to_list(None)
    await database["system.profile"].drop()
    return response, max(p.get(n, 0) for p in plans for n in ("keysExamined", "docsExamined"))


@pytest.mark.parametrize(
    ("url", "candidates"),
    [
        (f"/photos?{FEW_HITS}&limit=3", CANDIDATES),
        (f"/photos?{FEW_HITS}&order=oldest", CANDIDATES),
        (f"/photos?{FEW_HITS}&order=taken&limit=4", MANY // 10),
        (f"/photos?{FEW_HITS}&order=taken_asc&limit=4", MANY // 10),
        (f"/photos?{FEW_HITS}&q=jpg", MANY // 10),
        (f"/photos?{FEW_HITS}&q=jpg&order=oldest", MANY // 10),
        (f'/photos?{FEW_HITS}&q=-"1"', CANDIDATES),
        (f"/photos?{FEW_HITS}&taken_from=2010", CANDIDATES),
        ("/photos?owner=owner-3&color=red&order=taken", CANDIDATES),
        ("/photos?owner=owner-3&color=red&order=taken_asc", CANDIDATES),
        ("/photos?owner=owner-3&color=red,green", CANDIDATES),
        (f"/days?{FEW_HITS}", CANDIDATES),
        (f"/days?{FEW_HITS}&by=taken", CANDIDATES),
        (f"/days?{FEW_HITS}&limit=1", CANDIDATES),
        (f"/days?{FEW_HITS}&by=taken&limit=2", MANY // 20),
    ],
)
async def test_pages_have_the_results_of_a_small_library(
    url: str, candidates: int, stored: Library, large: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Searches whose index has all photos get more *candidates*, and still pass ten horizons."""
    expected = await _pages(stored.small, url)
    _lower_bounds(monkeypatch, candidates)
    full = await _pages(large, url)
    assert [page["items"] for page in full] == [page["items"] for page in expected]
    found = await _pages(large, f"{url}&partial=true")
    assert _items(found) == _items(expected) != []
    assert found[-1].get("undated") == expected[-1].get("undated")
    assert any("incomplete" in page for page in found)
    assert not any("incomplete" in page for page in (*expected, *full))


@pytest.mark.parametrize("path", ["/photos", "/days"])
async def test_search_without_a_hit_runs_to_its_end_or_its_time_limit(
    path: str, large: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    _lower_bounds(monkeypatch)
    assert await _get(large, f"{path}?{NO_HIT}") == {"items": [], "next_cursor": None}
    monkeypatch.setattr(ordered_pages, "MAX_SEARCH_S", 0)
    page = await _get(large, f"{path}?{NO_HIT}&limit=1")
    assert (page["items"], page["incomplete"]) == ([], True)
    assert page["next_cursor"]


@pytest.mark.parametrize("path", ["/photos", "/days"])
async def test_full_last_page_has_no_cursor(
    path: str, stored: Library, large: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The last hit is followed by several horizons without one."""
    newest, *_ = await stored.database["photos"].find().sort("_id", -1).to_list(1)
    await stored.database["photos"].update_one(
        {"_id": newest["_id"]}, {"$set": {"found.colours": ["red", "green", "blue"]}}
    )
    try:
        _lower_bounds(monkeypatch)
        page = await _get(large, f"{path}?{NO_HIT}&limit=1")
    finally:
        await stored.database["photos"].replace_one({"_id": newest["_id"]}, newest)
    assert (len(page["items"]), page["next_cursor"]) == (1, None)


@pytest.mark.parametrize(
    "more", ["", "&order=oldest", "&order=taken", "&order=taken_asc", "&q=jpg"]
)
@pytest.mark.usefixtures("no_recent_changes")
async def test_partial_search_without_a_hit_stops_with_a_cursor(
    more: str, stored: Library, large: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    _lower_bounds(monkeypatch)
    url = f"/photos?{NO_HIT}{more}&partial=true"
    page, examined = await _examined(stored.database, large, url)
    assert (page["items"], page["incomplete"]) == ([], True)
    assert examined <= 2 * CANDIDATES
    assert page["next_cursor"]


async def test_partial_page_is_empty_only_after_several_horizons(
    stored: Library, large: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    _lower_bounds(monkeypatch)
    reds = await stored.database["photos"].count_documents({"found.colours": "red"})
    pages = await _pages(large, f"/photos?{NO_HIT}&partial=true")
    assert 1 < len(pages) <= reds / (listing.MAX_HORIZONS * CANDIDATES) + 1


@pytest.mark.parametrize("rare", ["label=rare", "q=harbour", "taken_from=2012-03&taken_to=2012-04"])
@pytest.mark.parametrize("order", ["newest", "taken"])
async def test_search_with_a_rare_term_ends_on_its_first_page(
    rare: str, order: str, stored: Library, large: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    url = f"/photos?{rare}&q=jpg&order={order}"
    expected = await _get(stored.small, url)
    _lower_bounds(monkeypatch)
    assert await _get(large, url) == expected
    assert expected["items"]


async def test_selection_for_a_job_is_complete(
    stored: Library, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def select() -> list[str]:
        selection = Selection(statuses=NOT_DELETED, all_colours=("red", "green"))
        pages = MongoPhotos(stored.database).ids(selection)
        return sorted([photo_id async for some in pages for photo_id in some])

    expected = await select()
    _lower_bounds(monkeypatch)
    assert await select() == expected != []


@pytest.mark.usefixtures("no_recent_changes")
async def test_counts_above_the_bound_are_estimated(
    stored: Library, large: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    exact = await _get(stored.small, "/counts")
    _lower_bounds(monkeypatch)
    found, examined = await _examined(stored.database, large, "/counts")
    assert "estimated" not in exact
    assert found == {**exact, "estimated": True}
    assert examined < 200


async def test_several_common_statuses_share_the_library_as_in_the_sample(
    stored: Library, monkeypatch: pytest.MonkeyPatch
) -> None:
    counts = MongoPhotos(stored.database).counts
    exact = await counts.by_status()
    _lower_bounds(monkeypatch)
    monkeypatch.setattr(estimates, "EXACT_UP_TO", exact[PhotoStatus.PROCESSING] - 2)
    found = await counts.by_status()
    assert found == pytest.approx(exact, abs=2)
    assert isinstance(found[PhotoStatus.PROCESSING], estimates.Estimate)


async def test_common_labels_and_large_batches_are_estimated(
    stored: Library, large: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    exact = (await _get(stored.small, "/labels?prefix=tag-1"))["labels"]
    batch = await MongoPhotos(stored.database).counts.of_batches(["late"])
    _lower_bounds(monkeypatch)
    found = (await _get(large, "/labels?prefix=tag-1"))["labels"]
    assert found == [{**label, "estimated": True} for label in exact]
    assert (await _get(large, "/labels?prefix=rare"))["labels"] == [{"name": "rare", "photos": 4}]
    estimated = await MongoPhotos(stored.database).counts.of_batches(["late"])
    assert estimated == batch
    assert isinstance(estimated["late"][PhotoStatus.DONE], estimates.Estimate)


async def test_large_owner_is_estimated_from_own_photos_only(
    stored: Library, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def count() -> dict[str, int]:
        counts = OwnerPhotos(MongoPhotos(stored.database), ("owner-3",)).counts
        statuses = {str(status): n for status, n in (await counts.by_status()).items()}
        return {**statuses, **await counts.by_tag("tag-")}

    await MongoOwners(stored.database).put("owner-3", {})
    exact = await count()
    _lower_bounds(monkeypatch)
    found = await count()
    assert found == exact
    assert isinstance(found[PhotoStatus.DONE], estimates.Estimate)
    assert estimates.any_estimated(n for name, n in found.items() if name.startswith("tag-"))


async def test_only_a_partial_page_of_days_ends_when_it_has_counted_enough(
    stored: Library, monkeypatch: pytest.MonkeyPatch
) -> None:
    (expected,) = await _pages(stored.small, "/days?limit=200")
    monkeypatch.setattr(days, "MAX_COUNTED", MANY // 4)
    monkeypatch.setattr(ordered_pages, "MAX_SEARCH_S", math.inf)
    assert await _pages(stored.small, "/days?limit=199") == [expected]
    found = await _pages(stored.small, "/days?limit=200&partial=true")
    assert _items(found) == expected["items"]
    assert len(found) > 2


async def test_equal_hashes_are_found_among_too_many_candidates(
    stored: Library, large: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    url = f"/photos/{stored.rare.id}/duplicates"
    exact = await _get(stored.small, url)
    _lower_bounds(monkeypatch)
    monkeypatch.setattr(near_hashes, "BANDS", 1)  # so that each side has room for the equal ones
    assert await _get(large, url) == {**exact, "incomplete": True}
    assert exact["near"]
