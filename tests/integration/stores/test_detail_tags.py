"""The queries of a deletion leave out detail tags: with an index, without one, and in the trash."""

from collections.abc import AsyncIterator, Sequence
from types import SimpleNamespace
from typing import cast

import pytest

from photo_pipeline.api.services import Services
from photo_pipeline.api.services.search.photo_choice import (
    PhotoChoice,
    choose_photos,
    choose_with_trash,
)
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.rules.removal.trash import new_trash
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import mark_deleted
from support.details import DELETED, tagged_photos
from support.pipeline import STAGES

pytestmark = pytest.mark.smoke

PLANS = Plans(make_presets({}, STAGES), STAGES)


async def test_deletion_ignores_detail_tags(database: Database) -> None:
    photos = MongoPhotos(database)
    await photos.ensure_indexes()
    stores = SimpleNamespace(photos=photos)
    services = cast(
        "Services",
        SimpleNamespace(stores=stores, all_stores=stores, plans=PLANS, settings=read_settings({})),
    )
    names_by_id = {}
    for name, photo in tagged_photos().items():
        await photos.insert(photo)
        names_by_id[photo.id] = name

    async def names(chunks: AsyncIterator[Sequence[str]]) -> set[str]:
        return {names_by_id[photo_id] async for chunk in chunks for photo_id in chunk}

    for terms, expected in DELETED:
        selected = choose_photos(PhotoChoice.parse(terms, services), services, deleting=True)
        assert await names(selected) == expected, terms
    selected = choose_photos(PhotoChoice.parse({"q": "window"}, services), services)
    assert len(await names(selected)) == len(names_by_id)

    for photo_id in names_by_id:
        await mark_deleted(photos, photo_id, trash=new_trash(3600))
    for terms, expected in DELETED:
        choice = PhotoChoice.parse(terms, services)
        _, selected = await choose_with_trash(choice, services, deleting=True, since=utc_now())
        assert await names(selected) == expected, terms
    choice = PhotoChoice.parse({"label": "window"}, services)
    _, selected = await choose_with_trash(choice, services, deleting=False, since=utc_now())
    assert len(await names(selected)) == len(names_by_id)
