"""A list shows the same of brief photos as of whole ones."""

from dataclasses import replace
from itertools import product

import pytest
from bson import json_util

from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.domain.views.summary import summary
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Selection
from photo_pipeline.urls.public_url import PublicUrl
from photo_pipeline.urls.signed_urls import Signer
from released.releases import RELEASES

URL = PublicUrl("https://example.org", Signer(secrets=(b"a secret of this test",)))

VARIANTS = (
    {},
    {"owner": "ada", "title": "Harbour", "taken_at": "2019-07-14T00:30:00", "metadata": {"a": [1]}},
    {"edit": {"rotate": 180}},
    {"edit": {"crop": [0, 0, 0.5, 0.5]}, "stages.resize.facts.edited": True},
    {"preset.serve": "signed", "stages.resize.facts.transparent": True},
)
"""Fields that the stored photos of the releases lack."""


@pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.name)
async def test_summaries_of_brief_and_whole_photos_are_equal(release, database: Database) -> None:
    stored = json_util.loads((release / "stored" / "documents.json").read_text())
    await database["photos"].insert_many(stored["photos"])
    photos = MongoPhotos(database)
    for fields, by_taken in product(VARIANTS, (False, True)):
        await database["photos"].update_many({"stages.resize": {"$exists": True}}, {"$set": fields})
        selection = Selection(statuses=tuple(PhotoStatus), by_taken=by_taken)
        whole = await photos.page(selection, 100)
        brief = await photos.page(replace(selection, brief=True), 100)
        assert len(whole) == len(stored["photos"])
        assert [summary(each, URL) for each in brief] == [summary(each, URL) for each in whole]
        assert not any(each.timeline for each in brief)
