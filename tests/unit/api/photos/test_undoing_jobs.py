"""Undoing a deletion job brings back only what nobody else has deleted."""

from datetime import timedelta

import pytest

from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecord,
    RecoveryRecordKind,
    latest,
)
from photo_pipeline.storage.blobs import shard_of
from photo_pipeline.storage.photos import mark_deleted
from photo_pipeline.storage.recovery_record_files import list_recovery_records, with_details
from support.fakes.site import WITHOUT_TRASH, FakeSite, fake_site  # noqa: F401

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]


OWNER = {"owner": "ada"}

OTHER_DELETIONS = {
    "key": lambda site: site.delete(site.operator),
    "token": lambda site: site.delete(site.owner),
    "job": lambda site: site.run_job("delete", {"ids": [site.photo.id]}),
}


async def delete_by_job(site: FakeSite) -> dict[str, str]:
    """Delete the photo, and return the term that selects the photos of that job."""
    return {"deleted_by_job": (await site.run_job("delete", OWNER))["id"]}


async def listed(site: FakeSite, term: dict[str, str]) -> list[str]:
    return [item["id"] for item in (await site.json("GET", "/photos", params=term))["items"]]


async def record(site: FakeSite, kind: RecoveryRecordKind) -> RecoveryRecord | None:
    blobs = site.world.blobs
    records = await list_recovery_records(shard_of(site.photo.id), blobs)
    found = latest(records[site.photo.id], kind)
    return found and await with_details(found, blobs)


async def test_job_is_undone_by_its_id(site: FakeSite) -> None:
    term = await delete_by_job(site)

    assert await listed(site, term) == [site.photo.id]
    assert await listed(site, {"deleted_by_job": "99"}) == []
    assert (await site.run_job("restore", {"deleted_by_job": 99}))["total"] == 0
    assert (await site.run_job("restore", term))["done"] == 1
    assert await site.is_served()


@pytest.mark.parametrize("other", OTHER_DELETIONS)
async def test_photo_that_is_deleted_again_stays_deleted(site: FakeSite, other: str) -> None:
    term = await delete_by_job(site)
    await OTHER_DELETIONS[other](site)

    assert await listed(site, term) == []
    assert (await site.run_job("empty_trash", term))["total"] == 0
    assert (await site.run_job("restore", term))["kept"] == 1
    assert not await site.is_served()
    assert await site.restore(site.operator) == 202


@pytest.mark.parametrize("other", OTHER_DELETIONS)
async def test_photo_that_was_deleted_before_stays_deleted(site: FakeSite, other: str) -> None:
    await OTHER_DELETIONS[other](site)
    term = await delete_by_job(site)

    assert (await site.run_job("restore", term))["kept"] == 1
    assert not await site.is_served()


async def test_deletion_after_the_restore_was_created_stays(site: FakeSite) -> None:
    body = {"action": "restore", "photos": await delete_by_job(site)}
    restore = await site.json("POST", "/jobs", 202, json=body)
    await site.delete(site.owner)

    restore = await site.finish_job(restore["id"])
    assert (restore["total"], restore["skipped"]) == (1, 1)
    assert not await site.is_served()


async def test_restore_forgets_the_job(site: FakeSite) -> None:
    first = await delete_by_job(site)
    await site.restore(site.operator)
    await site.delete(site.owner)
    assert await listed(site, first) == []

    await site.restore(site.operator)
    await delete_by_job(site)
    await site.delete(site.owner)
    await site.restore(site.operator)
    assert await listed(site, await delete_by_job(site)) == [site.photo.id]


async def test_job_with_a_reused_id_is_somebody_else(site: FakeSite) -> None:
    term = await delete_by_job(site)
    job = await site.services.all_stores.jobs.get(int(term["deleted_by_job"]))
    photos = site.world.photos

    await mark_deleted(photos, site.photo.id, None, job.actor, job.claim)
    assert await listed(site, term) == [site.photo.id]

    same_id = job.changed(created_at=job.created_at + timedelta(days=1))
    await mark_deleted(photos, site.photo.id, None, same_id.actor, same_id.claim)
    assert await listed(site, term) == []


async def test_change_in_the_trash_keeps_the_job(site: FakeSite) -> None:
    term = await delete_by_job(site)
    await site.review(verdict="reject")

    assert await listed(site, term) == [site.photo.id]


@pytest.mark.parametrize("site", [WITHOUT_TRASH], indirect=True)
async def test_repetition_of_a_final_deletion_is_recorded(site: FakeSite) -> None:
    term = await delete_by_job(site)
    deletion = await record(site, RecoveryRecordKind.DELETED)
    assert str(deletion.details.job.id) == term["deleted_by_job"]
    assert await record(site, RecoveryRecordKind.DELETED_AGAIN) is None

    await site.delete(site.owner)
    assert await record(site, RecoveryRecordKind.DELETED) == deletion
    assert (await record(site, RecoveryRecordKind.DELETED_AGAIN)).at > deletion.at


async def test_token_cannot_ask_for_a_job(site: FakeSite) -> None:
    term = await delete_by_job(site)

    assert await site.send(site.owner, "GET", "/photos", params=term) == 400


@pytest.mark.parametrize("job_id", ["", " ", "x", "-1", "1,2", [], ["1", "2"], None, True])
async def test_unusable_id_never_means_the_whole_trash(site: FakeSite, job_id: object) -> None:
    await delete_by_job(site)

    body = {"action": "restore", "photos": {"deleted_by_job": job_id}}
    await site.json("POST", "/jobs", 400, json=body)
