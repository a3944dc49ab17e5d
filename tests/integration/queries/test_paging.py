"""Large results are read with a query for each page, and from the primary."""

from collections.abc import AsyncIterator
from datetime import timedelta
from typing import Any

import pytest
from pymongo import ASCENDING, DESCENDING, ReadPreference

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.index_keys import preset_key
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries.paging import read_pages
from photo_pipeline.storage.mongo.search_keys import MongoSearchKeys
from photo_pipeline.storage.photos import Selection
from support.pipeline import make_photo

PHOTOS = 1100  # more than a page of any size


@pytest.mark.parametrize("direction", [ASCENDING, DESCENDING])
async def test_pages_have_each_document_once_despite_equal_values(
    database: Database, direction: int
) -> None:
    values = [1, 1, 2, 2, 2, 2, 2, 2, 2, 3, 4, 4]
    await database["some"].insert_many({"_id": n, "a": {"b": b}} for n, b in enumerate(values))
    pages = read_pages(database["some"], {}, [("a.b", direction)], (), size=3)
    found = [document async for page in pages for document in page]
    assert [each["a"]["b"] for each in found] == values[::direction]
    assert len({each["_id"] for each in found}) == len(values)


async def test_no_cursor_outlives_a_page(database: Database) -> None:
    photos, photo = MongoPhotos(database), make_photo()
    await photos.ensure_indexes()
    await photos.insert(photo)
    stored: Any = await database["photos"].find_one()
    copies = ({**stored, "_id": f"{photo.id[:-4]}x{n:04}"} for n in range(PHOTOS - 1))
    await database["photos"].insert_many(copies)  # all with the same times and short sort key
    before, later = photo.created_at - timedelta(seconds=1), utc_now() + timedelta(seconds=1)

    async def count(found: AsyncIterator[Any]) -> int:
        return sum([len(each) if isinstance(each, list) else 1 async for each in found])

    await database.command("profile", 2, filter={"op": "getmore"})
    for keys in ((), ((preset_key("default"),),)):
        assert await count(photos.ids(Selection(statuses=NOT_DELETED, keys=keys))) == PHOTOS
    assert await count(photos.revisions_since(before)) == PHOTOS
    assert await count(photos.pending_outbox(later)) == PHOTOS
    assert await MongoSearchKeys(database).correct_since(before) == 0
    await database.command("profile", 0)
    assert await database["system.profile"].count_documents({"op": "getmore"}) == 0


@pytest.mark.parametrize("more", ["", "&maxStalenessSeconds=90&readPreferenceTags=dc:east"])
async def test_url_cannot_send_reads_to_a_secondary(more: str) -> None:
    url = f"mongodb://127.0.0.1:1/photos?readPreference=secondaryPreferred{more}"
    async with open_database(url) as database:
        assert database["photos"].read_preference == ReadPreference.PRIMARY
