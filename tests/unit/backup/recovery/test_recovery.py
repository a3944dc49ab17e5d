"""``recover`` leaves the decision on jobs to the operator, and undoes only the skipped jobs."""

import pytest

from photo_pipeline.backup.recovery.jobs import halt_jobs
from photo_pipeline.backup.recovery.missing_records import MissingRecords
from photo_pipeline.backup.recovery.skipping import SkippedDeletions, brought_back, undoing_records
from photo_pipeline.domain.rules.removal.recovery_records import RecoveryRecordKind
from photo_pipeline.domain.rules.runs.job import ActivePhoto
from support.fakes.site import FakeSite, fake_site  # noqa: F401

pytestmark = pytest.mark.mongodb


OWNER = {"owner": "ada"}

OTHER_DELETIONS = {
    "key": lambda site: site.delete(site.operator),
    "token": lambda site: site.delete(site.owner),
    "job": lambda site: site.run_job("delete", {"ids": [site.photo.id]}),
}


async def skip(site: FakeSite, *job_ids: str):
    missing = MissingRecords(site.services.all_stores, site.world.blobs, shared=False)
    return await undoing_records(missing, SkippedDeletions(job_ids=list(map(int, job_ids))))


@pytest.mark.parametrize("other", OTHER_DELETIONS)
async def test_skipped_job_leaves_what_somebody_else_has_deleted(site: FakeSite, other) -> None:
    job = await site.run_job("delete", OWNER)
    await OTHER_DELETIONS[other](site)

    (record,) = await skip(site, job["id"])

    assert record.kind is RecoveryRecordKind.DELETED_AGAIN
    assert job["id"] not in record.details.claims.parties


async def test_skipped_job_includes_its_repetition(site: FakeSite) -> None:
    first = await site.run_job("delete", OWNER)
    second = await site.run_job("delete", OWNER)

    assert brought_back(await skip(site, first["id"])) == [site.photo.id]
    assert brought_back(await skip(site, second["id"], first["id"])) == [site.photo.id]
    assert await skip(site, second["id"]) == []


async def test_photo_returns_if_all_its_jobs_are_skipped(site: FakeSite) -> None:
    first = await site.run_job("delete", OWNER)
    second = await OTHER_DELETIONS["job"](site)

    assert brought_back(await skip(site, first["id"], second["id"])) == [site.photo.id]


@pytest.mark.parametrize("action", ["unhide", "restore", "empty_trash", "delete", "reprocess"])
async def test_job_of_a_backup_waits_for_consent(site: FakeSite, action: str) -> None:
    jobs = site.services.all_stores.jobs
    await site.delete(site.owner)
    job_id = await site.create_job(action, OWNER)
    job = await jobs.get(int(job_id))
    await jobs.save(job.changed(active=(ActivePhoto(id=site.photo.id, run=1),)))

    (line,) = await halt_jobs(jobs, SkippedDeletions())

    assert line.startswith(f"job {job_id} ({action}): paused")
    assert await jobs.to_do() == []
    await site.json("POST", f"/jobs/{job_id}", json={"state": "running"})
    assert len(await jobs.to_do()) == 1


async def test_job_that_the_operator_stops_does_not_finish_its_active_photos(site) -> None:
    jobs = site.services.all_stores.jobs
    job = await jobs.get(int(await site.create_job("delete", OWNER)))
    await jobs.save(job.changed(active=(ActivePhoto(id=site.photo.id, run=1),)))
    await halt_jobs(jobs, SkippedDeletions())

    await site.json("POST", f"/jobs/{job.id}", json={"state": "stopped"})

    assert await jobs.to_do() == []


async def test_job_that_hides_continues(site: FakeSite) -> None:
    jobs = site.services.all_stores.jobs
    await site.create_job("hide", OWNER)

    assert await halt_jobs(jobs, SkippedDeletions()) == []
    assert len(await jobs.to_do()) == 1
