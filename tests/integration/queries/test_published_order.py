"""Lists by the time of publication, and public lists behind many photos that are not public."""

from collections.abc import AsyncIterator
from copy import replace
from datetime import timedelta
from typing import Any

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.index_keys import folder_key
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.search.published_order import PublishedKey
from photo_pipeline.domain.values.status import NOT_DELETED, PhotoStatus
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.storage import estimates
from photo_pipeline.storage.mongo.client import Database, Document, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries import horizon
from photo_pipeline.storage.photos import Selection
from support.many_photos import fill
from support.servers.processes import new_space

pytestmark = pytest.mark.usefixtures("no_recent_changes")

OLDER = 200
PER_KIND = 150
PAGE = 20
START = utc_now().replace(microsecond=0) - timedelta(days=1)
LATELY = START + timedelta(hours=1)
NOT_PUBLIC: tuple[Document, ...] = (
    {"private": True, "published_at": None},
    {"private": True, "published_at": LATELY},
    {"moderation": Moderation(gate=Gate.HOLD, verdict=Verdict.REVIEW).model_dump()},
    {
        "status": PhotoStatus.QUEUED,
        "moderation": Moderation(gate=Gate.HOLD, verdict=Verdict.PENDING).model_dump(),
        "published_at": None,
    },
    {"status": PhotoStatus.DELETED, "published_at": LATELY},
)
FEED = Selection(statuses=NOT_DELETED, by_published=True)


def _fields_of(number: int) -> Document:
    """The newest photos are not public. The others were published in another order, with ties."""
    if number >= OLDER:
        newest = {"owner": "ada", "taken_at": "2030-01-01T00:00:00", "published_at": LATELY}
        return newest | NOT_PUBLIC[number % len(NOT_PUBLIC)]
    return {
        "published_at": START + timedelta(milliseconds=number * 7 % 30),
        "owner": "ada" if number % 2 else "ben",
        "folder": f"{number % 3}",
    }


@pytest.fixture(scope="module")
async def library(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Database]:
    space = new_space(servers, tmp_path_factory.mktemp("published"))
    async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
        many = OLDER + PER_KIND * len(NOT_PUBLIC)
        await fill(database, many, rare=1, history=False, fields_of=_fields_of)
        unpublished = {"$nor": [{"published_at": {"$gte": START, "$lte": LATELY}}]}
        await database["photos"].update_many(unpublished, {"$unset": {"published_at": ""}})
        await MongoPhotos(database).ensure_indexes()
        yield database
        await database.client.drop_database(database.name)


async def _positions(database: Database) -> dict[str, PublishedKey]:
    published = database["photos"].find({"published_at": {"$exists": True}}, ["published_at"])
    return {
        each["_id"]: PublishedKey(each["published_at"], each["_id"]) async for each in published
    }


async def _all_pages(database: Database, selection: Selection) -> AsyncIterator[list[str]]:
    """Yield the pages, each up to its horizon and through the text form of its cursor."""
    photos = MongoPhotos(database)
    while True:
        until = await photos.horizon(selection)
        ids = [photo.id for photo in await photos.page(replace(selection, until=until), PAGE)]
        end = (await _positions(database))[ids[-1]] if len(ids) == PAGE else until
        yield ids
        if end is None:
            return
        selection = replace(selection, after_published=PublishedKey.parse(end.cursor))


@pytest.mark.parametrize("is_large", [False, True])
@pytest.mark.parametrize(
    "terms",
    [
        {"public": True},
        {"owners": ("ada", "nobody")},
        {"statuses": (PhotoStatus.DELETED,)},
        {"keys": ((folder_key("1"),),), "owners": ("ben",)},
        {"words": ("jpg",), "excluded": (("harbour",),), "faces": 1},
        {"end": "halfway", "public": True},
    ],
    ids="-".join,
)
async def test_pages_have_the_published_photos_of_a_search_in_order(
    library: Database, monkeypatch: pytest.MonkeyPatch, terms: dict[str, Any], is_large: bool
) -> None:
    positions = await _positions(library)
    selection = replace(FEED, **terms)
    if selection.end:  # the ids depend on when the library was filled
        selection = replace(selection, end=sorted(positions)[OLDER // 2])
    matching = await MongoPhotos(library).page(replace(selection, by_published=False), 1000)
    published = [photo.id for photo in matching if photo.id in positions]
    if is_large:
        monkeypatch.setattr(estimates, "EXACT_UP_TO", 100)
        monkeypatch.setattr(horizon, "MAX_CANDIDATES", 30)

    listed = [photo_id async for page in _all_pages(library, selection) for photo_id in page]

    assert listed
    assert listed == sorted(published, key=positions.get, reverse=True)
    assert await MongoPhotos(library).counts.selected(selection) == len(listed)


async def test_publication_during_paging_repeats_and_skips_no_photo(library: Database) -> None:
    selection = replace(FEED, owners=("ada",), statuses=(PhotoStatus.DONE,))
    before = [photo_id async for page in _all_pages(library, selection) for photo_id in page]
    draft = {"owner": "ada", "private": True, "published_at": None}
    now = utc_now()
    listed = []
    try:
        async for page in _all_pages(library, selection):
            listed += page
            await library["photos"].update_one(draft, {"$set": {"published_at": now}})
    finally:
        await library["photos"].update_many({"published_at": now}, {"$unset": {"published_at": ""}})
    assert listed == before


@pytest.mark.parametrize("owners", [None, ("ada",)], ids=["feed", "profile"])
@pytest.mark.parametrize("order", ["newest", "by_taken", "by_published"])
async def test_public_list_reads_no_photo_in_front_of_it(
    library: Database, order: str, owners: tuple[str, ...] | None
) -> None:
    selection = Selection(statuses=NOT_DELETED, public=True, owners=owners)
    if order != "newest":
        selection = replace(selection, **{order: True})

    plans = await _plans(library, selection)

    assert sum(plan["docsExamined"] for plan in plans) <= 2 * PAGE
    assert not any(plan.get("fromMultiPlanner") for plan in plans if "sort" in plan["command"])


async def test_newest_public_photos_skip_no_key_of_other_photos(library: Database) -> None:
    plans = await _plans(library, Selection(statuses=NOT_DELETED, public=True))
    assert sum(plan["keysExamined"] for plan in plans) <= 2 * PAGE


@pytest.mark.parametrize("terms", [{"any_tag": "tag-1"}, {"keys": ((folder_key("1"),),)}])
async def test_published_list_of_one_term_reads_only_its_photos(
    library: Database, terms: dict[str, Any]
) -> None:
    plans = await _plans(library, replace(FEED, **terms))
    assert sum(plan["docsExamined"] for plan in plans) <= 2 * PAGE
    assert not any(plan.get("hasSortStage") for plan in plans)


async def _plans(database: Database, selection: Selection) -> list[Document]:
    """Return what MongoDB's profiler says about the queries for the first page."""
    await database.command("profile", 2)
    page = await MongoPhotos(database).page(selection, PAGE)
    await database.command("profile", 0)
    plans = await database["system.profile"].find({"command.find": "photos"}).to_list()
    await database["system.profile"].drop()
    assert page
    return plans
