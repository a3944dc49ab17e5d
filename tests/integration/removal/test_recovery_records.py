"""Recovery records: who writes them, and what ``recover`` makes of them."""

from datetime import timedelta
from functools import partial
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.api.services.erasure import start_owner_erasure, start_photo_erasure
from photo_pipeline.backup.recovery.run import recover
from photo_pipeline.domain.messages.bodies import outbox_events
from photo_pipeline.domain.photo import Erasure, utc_now
from photo_pipeline.domain.rules.privacy import Privacy, privacy_of
from photo_pipeline.domain.rules.removal.blocklist import blocklist_entry
from photo_pipeline.domain.rules.removal.recovery_records import (
    decision_time,
    recovery_records_of,
    unblocking_of,
)
from photo_pipeline.domain.rules.review_changes import photo_judged
from photo_pipeline.domain.rules.runs.job import ActivePhoto, JobState
from photo_pipeline.domain.values.actor import NOBODY, Actor
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.pipeline.worker.events.erasure import WithoutErasedData
from photo_pipeline.reconcile import recovery_records
from photo_pipeline.reconcile.jobs.erasure import Erase
from photo_pipeline.runtime.urls.public_url import UNKNOWN
from photo_pipeline.storage import inventory
from photo_pipeline.storage.blobs import RECOVERY_RECORDS
from photo_pipeline.storage.mongo import recovery_records as sources
from photo_pipeline.storage.mongo.installation.state import MongoSubscriberUses
from photo_pipeline.storage.operations.recovery_records import (
    write_recovery_records,
    write_recovery_records_of,
)
from photo_pipeline.storage.photos import mark_deleted
from support.api import PHOTO
from support.copies import hashed, sample
from support.pipeline import World, make_photo
from support.restorable_library import CROP, Library, stored_library  # noqa: F401

pytestmark = pytest.mark.usefixtures("no_detectors")

PUBLIC = Privacy(private=False, private_by_owner=False)
HIDDEN = Privacy(private=True, private_by_owner=False)
HIDDEN_BY_OWNER = Privacy(private=True, private_by_owner=True)


async def test_reconcile_records_the_takedowns_of_an_earlier_release(
    library: Library, monkeypatch: pytest.MonkeyPatch
) -> None:
    kept, rejected, cropped, deleted = [await library.add() for _ in range(4)]
    backup = await library.snapshot()
    await library.judge(rejected, Verdict.REJECTED)
    await library.block(rejected)
    await library.crop(cropped)
    await mark_deleted(library.stores.photos, deleted)
    await library.database["photos"].update_many({}, {"$unset": {"taken_down_at": ""}})
    monkeypatch.setattr(sources, "_PAGE_SIZE", 1)
    monkeypatch.setattr(recovery_records, "PAGES_PER_ROUND", 1)
    assert sum([await library.reconcile() for _ in range(5)]) == 4
    assert (await library.reconcile(), await library.verify()) == (0, 0)

    await library.restore(backup)
    assert await library.verify() == 1
    assert await recover(library.settings, preset=None) == 0
    assert (await library.get(kept)).revision == backup["photos"][0]["revision"]
    assert (await library.get(rejected)).held
    assert list(await library.stores.blocklist.entries([rejected])) == [rejected]
    assert (await library.get(cropped)).edit == CROP
    assert (await library.get(deleted)).status is PhotoStatus.DELETED


async def test_a_storage_from_an_older_backup_gets_its_records_again(library: Library) -> None:
    await library.add()
    await library.judge(await library.add(), Verdict.REJECTED)
    assert await library.reconcile() == 2  # the rejection, and the photo's preset
    await library.blobs.delete_under(RECOVERY_RECORDS)
    await recover(library.settings, preset=None)
    assert await library.reconcile() == 2


async def test_an_edit_replaces_a_run_that_the_backup_has_in_progress(library: Library) -> None:
    photo_id = await library.add(status=PhotoStatus.PROCESSING)
    async with library.lost_changes():
        await library.database["photos"].update_one({}, {"$set": {"status": PhotoStatus.DONE}})
        await library.crop(photo_id)
    photo = await library.get(photo_id)
    assert (photo.edit, photo.status, list(photo.renditions)) == (CROP, PhotoStatus.QUEUED, [])


@pytest.mark.parametrize(
    ("approved_first", "verdict"), [(True, Verdict.REVIEW), (False, Verdict.APPROVED)]
)
async def test_an_approval_counts_only_for_the_picture_that_it_was_about(
    library: Library, approved_first: bool, verdict: Verdict
) -> None:
    photo_id = await library.add()
    await library.judge(photo_id, Verdict.REJECTED)
    async with library.lost_changes():
        if approved_first:
            await library.judge(photo_id, Verdict.APPROVED)
        await library.crop(photo_id)
        if not approved_first:
            await library.judge(photo_id, Verdict.APPROVED)
    photo = await library.get(photo_id)
    assert (photo.moderation.verdict, photo.edit) == (verdict, CROP)


async def test_a_rejection_that_the_backup_has_from_earlier_needs_its_purge(
    library: Library,
) -> None:
    photo_id, purges = await library.add(), library.stores.purges
    await library.judge(photo_id, Verdict.REJECTED)
    await library.database["photos"].update_one({}, {"$set": {"purge.waiting": []}})
    async with library.lost_changes():
        await library.judge(photo_id, Verdict.APPROVED)
        await library.judge(photo_id, Verdict.REJECTED)
    await purges.lead("notify", 1, {})
    assert (await purges.backlog()).pending == 1


async def test_a_photo_uploaded_just_now_is_recovered_and_needs_a_purge(
    library: Library, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(inventory, "MIN_AGE", timedelta(seconds=2))
    async with library.lost_changes():
        photo_id = await library.add()
    assert (await library.get(photo_id)).status is PhotoStatus.QUEUED
    await library.stores.purges.lead("notify", 1, {})
    assert (await library.stores.purges.backlog()).pending == 1


@pytest.mark.parametrize(
    ("before", "after"),
    [(PUBLIC, HIDDEN_BY_OWNER), (HIDDEN_BY_OWNER, HIDDEN), (HIDDEN, PUBLIC)],
)
async def test_privacy_is_repeated_without_a_run(
    library: Library, before: Privacy, after: Privacy
) -> None:
    photo_id = await library.add(**before._asdict())
    async with library.lost_changes():
        await library.set_privacy(photo_id, after)
    photo = await library.get(photo_id)
    assert (privacy_of(photo), photo.run, photo.public) == (after, 1, not after.private)


async def test_a_recreated_photo_is_private_again(library: Library) -> None:
    backup = await library.snapshot()
    photo = make_photo(private=True, taken_down_at=utc_now())
    library.stores.photos.on_takedown(partial(write_recovery_records_of, blobs=library.blobs))
    await library.blobs.write(photo.original, PHOTO)
    await library.stores.photos.insert(photo)
    await library.restore(backup)
    await recover(library.settings, preset="default")
    assert (await library.get(photo.id)).private


async def test_recover_leaves_the_hiding_event_in_the_outbox(library: Library) -> None:
    photos = library.stores.photos
    before = await library.get(await library.add())
    await photos.clear_outbox(before.id, before.run)
    async with library.lost_changes():
        await library.set_privacy(before.id, HIDDEN)
    await photos.clear_outbox(before.id, before.run, seen=before.revision)

    photo = await library.get(before.id)
    assert photo.owed_since is not None
    (event,) = outbox_events(photo, since=photo.owed_since)
    assert (event.type, event.photo.public) == ("photo.hidden", False)
    await photos.clear_outbox(photo.id, photo.run, seen=photo.revision)
    assert (await library.get(photo.id)).owed_since is None


async def test_a_later_record_of_release_0_5_does_not_publish(library: Library) -> None:
    photo_id = await library.add()
    async with library.lost_changes():
        await library.set_privacy(photo_id, HIDDEN)
        photo = await library.get(photo_id)
        (record,) = recovery_records_of(photo)
        details = record.details.model_copy(update={"private": None})
        later = record.model_copy(update={"at": decision_time(photo), "details": details})
        await write_recovery_records([later], library.blobs)
    assert (await library.get(photo_id)).private


async def test_an_owner_cannot_lower_the_count_of_their_rejections(library: Library) -> None:
    stores, photo_id = library.stores, await library.add(owner="ada")
    await library.judge(photo_id, Verdict.REJECTED)
    tombstone = (await mark_deleted(stores.photos, photo_id)).photo
    for erasure, count in ((Erasure(job=1, by_owner=True), 1), (Erasure(job=2), 0)):
        await stores.erasures.erase_photo(tombstone, erasure)
        assert (await stores.photos.counts.of_owner("ada"))[Verdict.REJECTED] == count


async def test_a_decision_follows_one_from_a_clock_that_is_ahead(library: Library) -> None:
    photo = await library.get(await library.add())
    ahead = utc_now() + timedelta(hours=1)
    rejected = Moderation(gate=Gate.OFF, verdict=Verdict.REJECTED, by="ada", at=ahead)
    change = photo_judged(photo, rejected, at=ahead)
    assert decision_time((await library.stores.photos.apply(photo.id, 1, change)).photo) > ahead


async def test_a_restored_blocklist_entry_recognizes_crops(library: Library) -> None:
    photo_id, picture = await library.add(), sample("astronaut.jpg")
    await library.judge(photo_id, Verdict.REJECTED)
    async with library.lost_changes():
        entry = blocklist_entry(await library.get(photo_id), label="spam", by=None, at=utc_now())
        update = {"fingerprint": hashed(picture).fingerprint.encode()}
        await library.stores.blocklist.put([entry.model_copy(update=update)])
        await library.reconcile()
    basic_hashes, fingerprint = hashed(picture.crop((37, 11, 301, 283)))
    assert await library.stores.blocklist.label_of(basic_hashes, None, fingerprint) == "restored"


async def test_a_removed_blocklist_entry_stays_removed(library: Library) -> None:
    photo_id = await library.add()
    await library.judge(photo_id, Verdict.REJECTED)
    await library.block(photo_id)
    async with library.lost_changes():
        await library.reconcile()
        await library.stores.blocklist.remove(photo_id)
        await write_recovery_records([unblocking_of(photo_id)], library.blobs)
    assert await library.stores.blocklist.entries([photo_id]) == {}


async def test_an_erasure_that_had_only_begun_is_finished(library: Library) -> None:
    stores = library.stores
    erased, spared = [await library.add(owner="ada") for _ in range(2)]
    await stores.owners.put("ada", {"name": "Ada"})
    async with library.lost_changes():
        unknown = await library.add(owner="ada")
        job = await start_owner_erasure("ada", stores, NOBODY)
        await library.database["photos"].update_one({"_id": spared}, {"$set": {"owner": "grace"}})
        erase = Erase(
            stores=stores,
            blobs=library.blobs,
            publisher=World().publisher,
            **dict.fromkeys(("remove_dead_messages", "had_archive", "has_archive"), AsyncMock()),
        )
        await erase(job, ActivePhoto(id=spared, run=1), None)
    for photo in await stores.photos.get_all([erased, unknown, spared]):
        assert (photo.erasure is None, photo.owner) == (photo.id == spared, None)
        assert bool(await library.blobs.names(f"originals/{photo.id[-2:]}/{photo.id}")) is (
            photo.id == spared
        )
    assert await stores.owners.get("ada") is None


async def add_rejected(library: Library) -> str:
    photo_id = await library.add(owner="eve")
    await library.judge(photo_id, Verdict.REJECTED)
    await library.block(photo_id)
    return photo_id


async def test_an_erasure_by_the_owner_is_repeated_as_such(library: Library) -> None:
    await MongoSubscriberUses(library.database).record("archive", "host")
    early, late = await add_rejected(library), await library.add(owner="eve")
    async with library.lost_changes():
        await library.judge(late, Verdict.REJECTED)
        await library.block(late)
        await library.erase_by_owner(early)
        await library.erase_by_owner(late)
        assert await library.evidence(early) == ("eve", ["ada"], "spam", False)
    assert await library.evidence(early) == ("eve", ["ada"], "spam", False)
    assert await library.evidence(late) == ("eve", ["recover"], "restored", False)

    async with library.lost_changes():
        await start_owner_erasure("eve", library.stores, NOBODY)
    assert (await library.evidence(early))[:3] == (None, [None], "erased")


@pytest.mark.parametrize("owner_asks_first", [True, False])
@pytest.mark.parametrize("owners_job_runs_first", [True, False])
async def test_a_full_erasure_wins_against_that_by_the_owner(
    library: Library, owner_asks_first: bool, owners_job_runs_first: bool
) -> None:
    photo_id, jobs = await add_rejected(library), {}
    for by_owner in (owner_asks_first, not owner_asks_first):
        jobs[by_owner] = await start_photo_erasure(
            photo_id, library.stores, Actor(by_owner=by_owner)
        )
    for by_owner in (owners_job_runs_first, not owners_job_runs_first):
        await library.erase(jobs[by_owner], photo_id)
    assert (await library.evidence(photo_id))[1:] == ([None], "erased", False)
    again = await start_photo_erasure(photo_id, library.stores, Actor(by_owner=True))
    assert again.id == jobs[True].id


async def test_stopped_erasure_is_not_reused(library: Library) -> None:
    photo_id = await library.add()
    first = await start_photo_erasure(photo_id, library.stores, Actor(by_owner=True))
    await library.stores.jobs.save(first.change_state(JobState.STOPPED, utc_now()))

    second = await start_photo_erasure(photo_id, library.stores, Actor(by_owner=True))

    assert (second.id, second.state) == (first.id + 1, JobState.RUNNING)


async def test_an_erasure_by_the_owner_does_not_drop_a_waiting_rejection(library: Library) -> None:
    photo_id, handle = await add_rejected(library), AsyncMock()
    (event,) = outbox_events(await library.get(photo_id))
    await library.erase_by_owner(photo_id)
    await WithoutErasedData(handle, library.stores, UNKNOWN)(event)
    (sent,) = handle.call_args.args
    assert (sent.type, sent.owner, sent.photo.filename) == (event.type, "eve", "")


async def test_an_owner_who_returns_after_an_erasure_stays(library: Library) -> None:
    await start_owner_erasure("ada", library.stores, NOBODY)
    assert await library.reconcile() == 1
    async with library.lost_changes():
        pass
    photo_id = await library.add(owner="ada")
    await library.stores.owners.put("ada", {"name": "Ada"})
    async with library.lost_changes():
        pass
    assert (await library.get(photo_id)).owner == "ada"
    assert await library.stores.owners.get("ada") is not None


async def test_erased_files_from_an_old_backup_are_removed_even_without_a_database(
    library: Library,
) -> None:
    deleted = await library.get(await library.add())
    await mark_deleted(library.stores.photos, deleted.id)
    await library.reconcile()
    await library.database["photos"].delete_many({})
    assert await recover(library.settings, preset="default") == 0
    assert (await library.get(deleted.id)).status is PhotoStatus.DELETED
    assert await library.blobs.size(deleted.original) is None


async def test_records_of_another_installation_on_the_storage_are_ignored(library: Library) -> None:
    own = await library.add(owner="ada")
    await library.stores.owners.put("ada", {"name": "Ada"})
    backup = await library.snapshot()
    other = {"$set": {"storage": "other"}}
    await library.database["installation"].update_one({"_id": "photo storage"}, other)
    await library.blobs.write("storage-ids/other.txt", b"")
    await library.database["photos"].delete_many({})
    await mark_deleted(library.stores.photos, await library.add())
    await start_owner_erasure("ada", library.stores, NOBODY)
    assert await library.reconcile() == 2
    await library.restore(backup)

    await recover(library.settings, preset=None)
    assert await library.database["photos"].distinct("_id") == [own]
    assert (await library.get(own)).owner == "ada"
