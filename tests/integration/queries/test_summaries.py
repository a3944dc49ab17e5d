"""The summaries that MongoDB reads in part equal those of whole photos."""

import gc
import tracemalloc
from dataclasses import replace
from itertools import product

import pytest
from bson import json_util

from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.values.status import NOT_DELETED, PhotoStatus
from photo_pipeline.domain.views.summary import summary
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import Signer
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Selection
from released.archives import stored_by
from released.releases import RELEASES
from support.pipeline import make_photo

URL = PublicUrl("https://example.org", Signer(secrets=(b"a secret of this test",)))

VARIANTS = (
    {},
    {"owner": "ada", "title": "Harbour", "taken_at": "2019-07-14T00:30:00", "metadata": {"a": [1]}},
    {"creator": "Ada", "copyright": "© Ada", "keywords": ["harbour"]},
    {"edit": {"rotate": 180}},
    {"edit": {"crop": [0, 0, 0.5, 0.5]}, "stages.resize.facts.edited": True},
    {"preset.serve": "signed", "stages.resize.facts.transparent": True},
)
"""Fields that the stored photos of the releases lack; they are set without a new revision."""


@pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.name)
async def test_summaries_follow_every_change(release, database: Database) -> None:
    stored = json_util.loads((stored_by(release) / "documents.json").read_text())
    await database["photos"].insert_many(stored["photos"])
    photos = MongoPhotos(database)
    for fields, by_taken in product(VARIANTS, (False, True)):
        await database["photos"].update_many({"stages.resize": {"$exists": True}}, {"$set": fields})
        selection = Selection(statuses=tuple(PhotoStatus), by_taken=by_taken)
        whole = await photos.page(selection, 100)
        assert len(whole) == len(stored["photos"])
        expected = [(each.sort_key, summary(each, URL)) for each in whole]
        listed = await photos.summaries(selection, 100, URL)
        assert [(each.sort_key, each.item) for each in listed] == expected


async def test_kept_summaries_are_signed_again_and_skip_unreadable_documents(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    stored = json_util.loads((stored_by(RELEASES[-1]) / "documents.json").read_text())["photos"]
    await database["photos"].insert_many(stored)
    await database["photos"].update_many({}, {"$set": {"preset.serve": "signed", "private": False}})
    unreadable = max(each["_id"] for each in stored)
    await database["photos"].update_one({"_id": unreadable}, {"$set": {"width": "wide"}})
    photos, limit = MongoPhotos(database), len(stored) - 1
    # Otherwise the clean renditions that redirect visitors would have no signature.
    url = PublicUrl(URL.text, replace(URL.signer, signs_private=True))
    for expiry in (2_000_000_000, 2_000_043_200):
        monkeypatch.setattr(Signer, "expiry", lambda _, expiry=expiry: expiry)
        listed = await photos.summaries(Selection(statuses=tuple(PhotoStatus)), limit, url)
        assert len(listed) == limit
        assert {f"exp={expiry}" in r.url for each in listed for r in each.item.renditions} == {True}


async def test_a_preset_that_was_stored_without_its_version_keeps_it(database: Database) -> None:
    preset = Preset(name="logo", stages={"watermark": {"image": "A" * 2000}})
    await MongoPhotos(database).insert(make_photo(preset=preset))
    await database["photos"].update_many({}, {"$unset": {"preset.version": ""}})
    (listed,) = await MongoPhotos(database).summaries(Selection(statuses=NOT_DELETED), 1, URL)
    assert listed.item.preset_version == preset.version


async def test_logos_inside_of_documents_do_not_stay_in_memory(database: Database) -> None:
    """A stored photo may have its logo inline."""
    photos, count, logo = MongoPhotos(database), 20, "A" * 500_000
    for _ in range(count):
        await photos.insert(make_photo())
    await database["photos"].update_many({}, {"$set": {"preset.stages.watermark.image": logo}})
    tracemalloc.start()
    try:
        assert len(await photos.summaries(Selection(statuses=NOT_DELETED), count, URL)) == count
        await database.command("ping")  # the event loop still refers to the last result
        gc.collect()
        assert tracemalloc.get_traced_memory()[0] < count * len(logo) / 2
    finally:
        tracemalloc.stop()
