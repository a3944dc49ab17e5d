"""Stored photos with the site's own watermark get the default access of their clean renditions."""

import asyncio
from base64 import b64encode
from copy import deepcopy
from datetime import timedelta

import pytest

from photo_pipeline.api.services.pictures.served_photos import ServedPhotos
from photo_pipeline.backup.recovery.repeating import repeated_restriction
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.presets.preset import Preset, Presets, make_presets
from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecord,
    RecoveryRecordDetails,
    RecoveryRecordKind,
)
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.migrations import clean_renditions, scan
from photo_pipeline.migrations.clean_renditions import CleanRenditionsMigration
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.storage.mongo.long_values import LongValues
from photo_pipeline.storage.mongo.search_keys import MongoSearchKeys
from support.fakes.picture_records import FakePictureRecords
from support.pictures import gaussian_noise, save
from support.waiting import until
from support.watermarked_site import STAGES, WatermarkedSite, grey_photo, watermarked_site

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]

# Noise makes the logo so long that photos store only its hash.
LOGO = b64encode(save(gaussian_noise((60, 30), 60).convert("RGBA"))).decode()
OWN_TEXT = {"text": "© My Shop"}
WATERMARKS = {
    "default": {"text": "Photo Pipeline"},
    "oldest": {"text": "© Photo Pipeline"},
    "shop": OWN_TEXT,
    "logo": {"image": LOGO},
    "one-look": {"text": "Photo Pipeline", "renditions": ["2048", {"name": "1280", **OWN_TEXT}]},
    "owners": {"text": "Photo Pipeline", "owner_logo": True},
    "credit": OWN_TEXT,
    "retired": OWN_TEXT,
}
FILE = {name: {"watermark": table} for name, table in WATERMARKS.items() if name != "retired"}
FILE |= {"credit": {"watermark": OWN_TEXT | {"unmarked": "served"}}}


def old_presets() -> Presets:
    """Return the presets as they were stored before `unmarked` had its default."""
    tables = {
        name: {"watermark": each | {"unmarked": "served"}} for name, each in WATERMARKS.items()
    }
    presets = make_presets(tables, STAGES)
    return Presets({each.name: each.changed(visitor_renditions=None) for each in presets})


@pytest.fixture
async def site(monkeypatch):
    """A site that stores the old form until ``upgrade``."""
    monkeypatch.setattr(scan, "PAUSE_S", 0)
    async with watermarked_site({}) as site:
        site.services.plans.presets = old_presets()
        yield site


def upgrade(site: WatermarkedSite, file=FILE) -> CleanRenditionsMigration:
    site.services.plans.presets = make_presets(file, STAGES)
    return CleanRenditionsMigration(site.world.photos.database, site.services.plans)


def stored(site: WatermarkedSite, photo_id: str):
    return site.world.photos.database.delegate["photos"].find_one({"_id": photo_id})


async def visitor_gets(site: WatermarkedSite, photo_id: str, name: str = "2048"):
    return await site.seen_by(site.visitor, f"/photos/{photo_id}/{name}")


@pytest.mark.parametrize("preset", ["shop", "logo", "one-look", "retired"])
async def test_own_watermark_protects_and_only_caches_hear_of_it(site, preset) -> None:
    photo_id = await site.publish(preset=preset)
    before = stored(site, photo_id)
    publisher = site.world.publisher
    announced = deepcopy((publisher.outcomes, publisher.hints))
    assert await visitor_gets(site, photo_id) == "clean"

    await upgrade(site).run()

    assert await visitor_gets(site, photo_id) == "watermarked"
    assert await visitor_gets(site, photo_id, "640") == "clean"
    assert await site.seen_by(site.key, f"/photos/{photo_id}/2048") == "clean"
    after = stored(site, photo_id)
    changed = {name for name in after if after[name] != before.get(name)}
    assert changed == {"preset", "found_by", "purge"}
    assert after["purge"]["waiting"] == ["*"]
    assert (publisher.outcomes, publisher.hints) == announced
    assert not any(publisher.queues.values())


@pytest.mark.parametrize("preset", ["shop", "logo"])
async def test_migrated_photo_has_the_preset_of_a_new_upload(site, preset) -> None:
    photo_id = await site.publish(preset=preset)

    await upgrade(site).run()

    photo = await site.world.photos.get(photo_id)
    assert photo.preset.document() == site.services.plans.presets.named(preset).document()
    assert (await site.key.json("/photos?outdated=true"))["items"] == []


@pytest.mark.parametrize("preset", ["default", "oldest", "owners"])
async def test_our_own_name_protects_nothing(site, preset) -> None:
    photo_id = await site.publish(preset=preset)
    before = stored(site, photo_id)

    await upgrade(site).run()

    assert stored(site, photo_id) == before
    assert await visitor_gets(site, photo_id) == "clean"


async def test_logo_of_an_owner_protects(site) -> None:
    await site.key.json("/owners/ada", "PUT", json={"logo": LOGO})
    photo_id = await site.publish(preset="owners", owner="ada")

    await upgrade(site).run()

    assert await visitor_gets(site, photo_id) == "watermarked"


async def test_new_file_without_a_watermark_of_a_photo_with_an_owners_logo(site) -> None:
    await site.key.json("/owners/ada", "PUT", json={"logo": LOGO})
    photo_id = await site.publish(preset="owners", owner="ada")
    file = {"owners": {"watermark": False}}
    plain = make_presets(file, STAGES).named("owners").changed(visitor_renditions=None)
    site.services.plans.presets = Presets({"owners": plain})
    assert await site.key.replace_file(photo_id, grey_photo((800, 600))) == 202
    await site.services.background.drain(60)
    candidate = stored(site, photo_id)["candidate"]

    await upgrade(site, file).run()

    assert await visitor_gets(site, photo_id) == "watermarked"
    assert stored(site, photo_id)["candidate"] == candidate


async def test_choice_of_served_outlasts_its_line_in_the_file(site) -> None:
    old_photo = await site.publish(preset="credit")
    before = stored(site, old_photo)
    await upgrade(site).run()
    new_photo = await site.publish(preset="credit")

    await upgrade(site, file={}).run()

    assert await visitor_gets(site, old_photo) == "clean"
    assert await visitor_gets(site, new_photo) == "clean"
    assert stored(site, old_photo).get("purge") == before.get("purge")


async def test_preset_without_the_parameter_is_served_until_it_is_migrated(site) -> None:
    photo_ids = [await site.publish(preset=name) for name in ("default", "shop")]
    missing = {"$unset": {"preset.stages.watermark.unmarked": "", "preset.version": ""}}
    site.world.photos.database.delegate["photos"].update_many({}, missing)

    await upgrade(site).run()

    assert [await visitor_gets(site, each) for each in photo_ids] == ["clean", "watermarked"]


async def test_queued_photo_is_protected_when_it_is_done(site) -> None:
    photo_id = await site.queue(preset="shop")

    await upgrade(site).run()
    await site.world.run()

    assert await visitor_gets(site, photo_id) == "watermarked"


async def test_photo_that_becomes_due_after_the_first_pass_is_migrated(site, monkeypatch) -> None:
    monkeypatch.setattr(clean_renditions, "CHECK_INTERVAL_S", 0.01)
    await site.key.json("/owners/ada", "PUT", json={"logo": LOGO})
    late = await site.queue(preset="owners", owner="ada")
    last = await site.queue(preset="shop")

    def is_migrated(photo_id: str) -> bool:
        return "visitor_renditions" in stored(site, photo_id)["preset"]

    async with run_in_background(upgrade(site).keep_running()):
        await until(lambda: is_migrated(last))
        assert not is_migrated(late)
        await site.world.run()
        await until(lambda: is_migrated(late))

    assert await visitor_gets(site, late) == "watermarked"


async def test_restart_reads_only_the_photos_that_have_changed(site, monkeypatch) -> None:
    monkeypatch.setattr(clean_renditions, "OVERLAP", timedelta(0))
    await site.key.json("/owners/ada", "PUT", json={"logo": LOGO})
    unchanged = await site.publish(preset="default")
    late = await site.queue(preset="owners", owner="ada")
    await upgrade(site).run()
    await site.world.run()  # while no API runs
    due = {"preset.stages.watermark.text": "Mine", "updated_at": utc_now() - timedelta(days=1)}
    await site.world.photos.database["photos"].update_one({"_id": unchanged}, {"$set": due})

    await upgrade(site).run()

    assert "visitor_renditions" in stored(site, late)["preset"]
    assert "visitor_renditions" not in stored(site, unchanged)["preset"]


async def test_renewal_of_search_keys_does_not_undo_a_migration(site, monkeypatch) -> None:
    photo_id = await site.publish(preset="shop")
    before = stored(site, photo_id)
    database = site.world.photos.database
    outdated = {"$set": {"found_by.0.keys": ["!97"]}}
    database.delegate["photos"].update_one({"_id": photo_id}, outdated)
    migration = upgrade(site)

    async def migrate_meanwhile(*_: object) -> None:
        monkeypatch.undo()
        await migration.migrate_photo(photo_id)

    monkeypatch.setattr(LongValues, "attach", migrate_meanwhile)  # between reading and writing
    for _ in range(2):
        await MongoSearchKeys(database).correct_since(before["created_at"])

    after = stored(site, photo_id)
    assert after["preset"]["version"] == site.services.plans.presets.named("shop").version
    assert after["found_by"][0] == before["found_by"][0]


@pytest.mark.parametrize("in_trash", [False, True])
async def test_candidate_is_protected_after_the_swap(site, in_trash) -> None:
    photo_id = await site.publish(preset="shop")
    assert await site.key.replace_file(photo_id, grey_photo((800, 600))) == 202
    if in_trash:
        await site.key.json(f"/photos/{photo_id}", "DELETE", 202)
    await site.services.background.drain(60)

    await upgrade(site).run()

    if in_trash:
        assert await site.key.status(f"/photos/{photo_id}/restore", "POST") < 300
        await site.services.background.drain(60)
    await site.world.run()
    assert (await site.world.photos.get(photo_id)).width == 800
    assert await visitor_gets(site, photo_id) == "watermarked"


@pytest.mark.parametrize("preset_in_trash", [None, "logo"])
async def test_restored_photo_is_protected(site, preset_in_trash) -> None:
    photo_id = await site.publish(preset="shop")
    await site.key.json(f"/photos/{photo_id}", "DELETE", 202)
    if preset_in_trash:
        preset = old_presets().named(preset_in_trash).document()
        saved = {"$set": {"trash.fields.preset": preset}}
        site.world.photos.database.delegate["photos"].update_one({"_id": photo_id}, saved)

    await upgrade(site).run()

    assert await site.key.status(f"/photos/{photo_id}/restore", "POST") < 300
    assert await visitor_gets(site, photo_id) == "watermarked"


@pytest.mark.parametrize("fields", [{}, {"to": "logo"}])
async def test_plan_of_a_job_is_migrated(site, fields) -> None:
    photo_id = await site.publish(preset="shop")
    body = {"action": "reprocess", "photos": {"ids": [photo_id]}, **fields}
    job = await site.key.json("/jobs", "POST", 202, json=body)

    await upgrade(site).run()

    plan = await site.world.jobs.plan(int(job["id"]))
    planned = plan.for_photo(await site.world.photos.get(photo_id)).preset
    assert planned.document() == site.services.plans.presets.named(planned.name).document()
    assert plan.presets["default"].preset.visitor_renditions is None


async def test_migration_resumes_after_a_kill(site, monkeypatch) -> None:
    photo_ids = [await site.publish(preset="shop") for _ in range(3)]
    monkeypatch.setattr(scan, "PAGE_SIZE", 1)

    async def die(*_: object) -> None:
        raise asyncio.CancelledError

    with monkeypatch.context() as patch, pytest.raises(asyncio.CancelledError):  # noqa: PT012
        patch.setattr(scan, "wait_for_stop", die)  # after the first page
        await upgrade(site).run()
    assert [await visitor_gets(site, each) for each in photo_ids] == [
        "watermarked",
        "clean",
        "clean",
    ]
    first = stored(site, photo_ids[0])

    await upgrade(site).run()

    assert [await visitor_gets(site, each) for each in photo_ids] == ["watermarked"] * 3
    assert stored(site, photo_ids[0]) == first


async def test_request_for_a_picture_migrates_its_photo_first(site) -> None:
    photo_id = await site.publish(preset="shop")
    served = ServedPhotos(FakePictureRecords(site.world.photos), migration=upgrade(site))

    photo = (await served.get(photo_id)).photo

    assert photo.redirects
    assert stored(site, photo_id)["purge"]["waiting"] == ["*"]


async def test_without_the_primary_only_photos_that_need_no_migration_are_served(site) -> None:
    own, ours = [await site.publish(preset=name) for name in ("shop", "default")]
    records = FakePictureRecords(site.world.photos)
    records.secondary, records.primary = records.primary, None
    served = ServedPhotos(records, migration=upgrade(site))

    assert (await served.get(ours)).stale
    with pytest.raises(StoreUnavailableError):
        await served.get(own)


def record_of(photo_id: str, preset: Preset) -> RecoveryRecord:
    details = RecoveryRecordDetails(
        preset=preset.name, preset_version=preset.version, private=False
    )
    return RecoveryRecord(
        subject=photo_id, kind=RecoveryRecordKind.RESTRICTED, at=utc_now(), details=details
    )


async def test_recovery_record_from_either_side_of_the_migration_changes_nothing(site) -> None:
    photo_id = await site.publish(preset="retired")
    before = await site.world.photos.get(photo_id)
    await upgrade(site).run()
    after = await site.world.photos.get(photo_id)

    assert repeated_restriction(after, record_of(photo_id, before.preset), None, None) == []
    assert repeated_restriction(before, record_of(photo_id, after.preset), None, None) == []
    other_preset = record_of(photo_id, old_presets().named("logo"))
    assert repeated_restriction(after, other_preset, None, None) != []
