"""MongoDB lists no private, signed or held photo as public.

``queries/test_public.py`` compares the whole condition with ``Photo.access``, but takes too long
for ``make test``.
"""

import pytest

from photo_pipeline.domain.photo import RESIZE
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Selection
from support.pipeline import make_photo
from support.renditions import slot_with

pytestmark = pytest.mark.smoke

PHOTOS = {
    "public": {},
    "private": {"private": True},
    "signed": {"preset": Preset(name="signed", stages={RESIZE: {}}, serve=Serve.SIGNED)},
    "held": {"moderation": Moderation(gate=Gate.HOLD, verdict=Verdict.REVIEW)},
}


async def test_only_the_public_photo_is_listed_as_public(database: Database) -> None:
    photos = MongoPhotos(database)
    stages = {RESIZE: slot_with(RESIZE, ["640"])}
    for name, fields in PHOTOS.items():
        await photos.insert(make_photo([RESIZE], filename=name, stages=stages, **fields))
    for public, expected in ((True, {"public"}), (False, {"private", "signed", "held"})):
        listed = await photos.page(Selection(statuses=NOT_DELETED, public=public), len(PHOTOS))
        assert {photo.filename for photo in listed} == expected
