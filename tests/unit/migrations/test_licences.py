"""The upgrade gives stored photos one licence, and publishes no text that a gate would flag."""

import asyncio
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import pytest
from bson import json_util

from photo_pipeline.domain.rules.index_keys import EXACT_KEYS
from photo_pipeline.domain.rules.published_texts import PUBLISHED_DETAILS, visitor_texts
from photo_pipeline.domain.rules.removal.trash import as_if_restored, new_trash
from photo_pipeline.domain.values.texts.fields import TextLayers
from photo_pipeline.migrations.licences import MIGRATION
from photo_pipeline.storage.mongo import search_keys
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.search_keys import MongoSearchKeys
from photo_pipeline.storage.photos import mark_deleted
from released.archives import stored_by
from released.releases import RELEASES
from support.licences import CC_BY, LICENSED, OWN, RESERVED, licensed_jpeg
from support.servers.shared_database import empty_database
from support.text_site import (  # noqa: F401
    CHECKS,
    TextSite,
    all_stages_in_one_process,
    jpeg,
    preset,
    text_site,
)

pytestmark = pytest.mark.mongodb

SPAM = "Free money"


@pytest.fixture(autouse=True)
def _keep_rights(site: TextSite) -> None:
    site.change_presets(default=preset("copyright", "creator", "licence", **CHECKS))


async def store_unchecked(site: TextSite, **sources: Any) -> None:
    """Give the photo these texts as earlier releases stored them: merged one by one."""
    layers = TextLayers(**sources)
    details = {**layers.embedded, **layers.given}
    fields = {"embedded": layers.embedded, "details": details, **layers.stored}
    update = {"$set": fields, "$unset": {"unchecked_texts": ""}}
    await site.world.photos.database["photos"].update_one({"_id": site.id}, update)


async def migrate(site: TextSite) -> None:
    await MIGRATION.run(site.world.photos.database, MIGRATION.migrate, asyncio.Event())


async def shown(site: TextSite) -> dict[str, str]:
    texts = visitor_texts(await site.photo())
    return {name: texts[name] for name in PUBLISHED_DETAILS if name in texts}


@pytest.mark.parametrize(
    ("sources", "expected"),
    [
        ({"embedded": LICENSED, "upload": RESERVED}, RESERVED),
        ({"upload": {**LICENSED, **RESERVED}, "mixed": True}, RESERVED),
        ({"embedded": LICENSED, "edits": {"usage_terms": ""}}, {}),
        ({"embedded": {"web_statement": CC_BY}}, {"licence": CC_BY}),
        ({"embedded": {"licence": CC_BY, "credit": SPAM}}, {"licence": CC_BY}),
        ({"embedded": {"licence": OWN}, "edits": {"credit": "Agency"}}, {"credit": "Agency"}),
    ],
)
async def test_visitors_get_one_checked_licence(
    site: TextSite, sources: dict[str, Any], expected: dict[str, str]
) -> None:
    await site.upload()
    await store_unchecked(site, **sources)
    before = await site.photo()
    assert await shown(site) == {}

    await migrate(site)

    after = await site.photo()
    assert await shown(site) == expected
    assert (after.revision, after.run, after.public) == (before.revision, before.run, True)


@pytest.mark.parametrize(("is_edited_later", "expected"), [(False, {"credit": SPAM}), (True, {})])
async def test_approval_covers_only_earlier_texts(
    site: TextSite, is_edited_later: bool, expected: dict[str, str]
) -> None:
    await site.upload()
    await site.review("approve")
    if is_edited_later:
        await site.edit(credit="Agency")
    await store_unchecked(site, edits={"credit": SPAM})
    await migrate(site)
    assert await shown(site) == expected


async def test_flagged_text_returns_with_an_approval_or_a_correction(site: TextSite) -> None:
    await site.upload()
    await store_unchecked(site, edits={"credit": SPAM, "usage_terms": SPAM})
    await migrate(site)
    await site.edit(title="Harbour", credit=SPAM)
    assert (await site.verdict(), await shown(site)) == ("passed", {})
    await site.edit(run=False, credit="Agency")
    assert await shown(site) == {"credit": "Agency"}
    await site.send("GET", "/photos/{}")
    await site.review("approve")
    assert await shown(site) == {"credit": "Agency", "usage_terms": SPAM}


async def test_renewal_of_keys_does_not_bring_back_a_replaced_licence(
    site: TextSite, monkeypatch: pytest.MonkeyPatch
) -> None:
    await site.upload()
    await store_unchecked(site, embedded=LICENSED, upload=RESERVED)
    photos = site.world.photos.database["photos"]
    await photos.update_many({}, {"$set": {"found_by.0.keys": ["!96"]}})
    keys = MongoSearchKeys(photos.database)
    outdated = await photos.find().to_list()
    await migrate(site)

    with monkeypatch.context() as patch:  # the renewal has read the photo before that
        patch.setattr(search_keys, "find_all", AsyncMock(return_value=outdated))
        await keys.add_missing()
    await keys.add_missing()

    assert await keys.is_complete()
    assert EXACT_KEYS["licence"](CC_BY) not in await photos.distinct("found_by.keys")


async def test_key_can_confirm_a_flagged_licence(site: TextSite) -> None:
    await site.upload()
    await store_unchecked(site, embedded={"licence": OWN})
    await migrate(site)
    await site.edit(licence=OWN)
    assert (await site.verdict(), await shown(site)) == ("passed", {"licence": OWN})


async def test_new_file_replaces_a_flagged_licence(site: TextSite) -> None:
    await site.upload()
    await store_unchecked(site, embedded={"licence": OWN})
    await migrate(site)
    await site.replace_file(licensed_jpeg({"licence": CC_BY}))
    assert await shown(site) == {"licence": CC_BY}


async def test_text_that_a_later_run_reads_is_checked(site: TextSite) -> None:
    """Early releases stored no texts of the file, and an edit now makes the worker read them."""
    site.change_presets(default=preset(**CHECKS), kept=preset("creator", **CHECKS))
    await site.upload(licensed_jpeg({"credit": SPAM}), preset="kept")
    passed = {"moderation.verdict": "passed", "moderation.flags": [], "moderation.reason": None}
    unread = dict.fromkeys(("embedded", "details", "unchecked_texts"), "")
    await site.world.photos.database["photos"].update_one({}, {"$set": passed, "$unset": unread})
    await migrate(site)
    await site.edit(creator="Ada")
    assert await site.verdict() == "review"


async def test_photo_returns_from_the_trash_with_one_licence(site: TextSite) -> None:
    await site.upload()
    await store_unchecked(site, embedded={**LICENSED, "credit": SPAM}, upload=RESERVED)
    await mark_deleted(site.world.photos, site.id, new_trash(3600))
    await migrate(site)
    assert (await site.photo()).details is None
    await site.send("POST", "/photos/{}/restore", 202)
    assert await shown(site) == RESERVED


@pytest.mark.slow_variants
@pytest.mark.parametrize("release", RELEASES[::-1], ids=lambda release: release.name)
async def test_released_photos_keep_their_details(release: Path) -> None:
    documents = json_util.loads((stored_by(release) / "documents.json").read_text())["photos"]
    database = empty_database()
    await database["photos"].insert_many([*documents, {"_id": "unreadable", "details": {}}])
    photos = MongoPhotos(database)
    before = [as_if_restored(await photos.get(document["_id"])) for document in documents]

    await MIGRATION.run(database, MIGRATION.migrate, asyncio.Event())

    for old in before:
        new = as_if_restored(await photos.get(old.id))
        assert (new.details or {}).items() >= (old.details or {}).items()
        migrated = {"details", "unchecked_texts", "trash", "published_at"}
        assert new.model_dump(exclude=migrated) == old.model_dump(exclude=migrated)
        assert new.unchecked_texts is not None or new.status == "deleted"
    assert await MIGRATION.has_ended(database)
