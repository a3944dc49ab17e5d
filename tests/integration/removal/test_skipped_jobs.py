"""``recover --skip-job``, and what else ``recover`` does with the jobs of deletions."""

from collections.abc import AsyncIterator

import pytest

from photo_pipeline.backup.recovery.run import recover
from photo_pipeline.backup.recovery.skipping import Period
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.removal.trash import new_trash
from photo_pipeline.domain.rules.runs.job import JobAction, JobState, StoredJob
from photo_pipeline.domain.rules.runs.reprocessing import RerunPlan
from photo_pipeline.domain.values.status import NOT_DELETED, PhotoStatus
from photo_pipeline.errors import SettingsError
from photo_pipeline.storage.photos import Selection, mark_deleted
from support.restorable_library import Library, stored_library  # noqa: F401

pytestmark = pytest.mark.usefixtures("no_detectors")

HOUR_S = 3600


async def new_job(library: Library, *photo_ids: str) -> StoredJob:
    async def batches() -> AsyncIterator[tuple[str, ...]]:
        yield photo_ids

    now = utc_now()
    job = StoredJob(
        id=0, action=JobAction.DELETE, photos={}, total=0, created_at=now, measured_at=now
    )
    job = await library.stores.jobs.add(job, batches(), RerunPlan())
    return await library.stores.jobs.get(job.id)


async def delete(
    library: Library, *photo_ids: str, job: StoredJob | None = None, trash_s: float = HOUR_S
) -> None:
    for photo_id in photo_ids:
        claim = job and job.claim
        await mark_deleted(library.stores.photos, photo_id, new_trash(trash_s), job_claim=claim)
    await library.reconcile()


async def selected(library: Library, selection: Selection) -> set[str]:
    return {each async for ids in library.stores.photos.ids(selection) for each in ids}


async def deleted_by(library: Library, job: StoredJob) -> set[str]:
    selection = Selection(statuses=(PhotoStatus.DELETED,), deleted_by_job=job.id)
    return await selected(library, selection)


async def alive(library: Library) -> set[str]:
    return await selected(library, Selection(statuses=NOT_DELETED))


@pytest.mark.parametrize(
    ("backup_time", "trash_s"), [("before", 0), ("before", HOUR_S), ("after", HOUR_S)]
)
async def test_only_the_deletions_of_the_job_are_skipped(
    library: Library, backup_time: str, trash_s: float, capsys: pytest.CaptureFixture[str]
) -> None:
    mistake, earlier, again, other = [await library.add() for _ in range(4)]
    job = await new_job(library, mistake, earlier, again)
    unrelated_job = await new_job(library, other)
    backups = {"before": await library.snapshot()}
    await delete(library, earlier, trash_s=trash_s)
    await delete(library, mistake, earlier, again, job=job, trash_s=trash_s)
    backups["after"] = await library.snapshot()
    await delete(library, again)
    await delete(library, other, job=unrelated_job, trash_s=trash_s)
    await library.restore(backups[backup_time])

    assert await recover(library.settings, preset=None, skip_jobs=[job.id]) == 0

    output = capsys.readouterr()
    assert await alive(library) == {mistake}
    assert [line for line in output.out.splitlines() if "brought" in line] == [
        f"{mistake}: brought back"
    ]
    assert f"{again}: stays deleted" in output.err
    assert await library.verify() == 0
    assert (await library.stores.jobs.get(job.id)).state is JobState.STOPPED
    assert (await library.stores.jobs.get(unrelated_job.id)).state is JobState.PAUSED


@pytest.mark.parametrize("backup_time", ["before", "after"])
async def test_job_can_be_undone_from_the_trash_after_a_recovery(
    library: Library, backup_time: str
) -> None:
    mistake, again = await library.add(), await library.add()
    backups = {"before": await library.snapshot()}
    job = await new_job(library, mistake, again)
    await delete(library, mistake, again, job=job)
    backups["after"] = await library.snapshot()
    await delete(library, again)
    await library.restore(backups[backup_time])
    assert await library.verify() == 1

    assert await recover(library.settings, preset=None) == 0

    assert await deleted_by(library, job) == {mistake}
    assert await library.verify() == 0


async def test_repetition_without_a_record_counts_too(library: Library) -> None:
    photo_id = await library.add()
    job = await new_job(library, photo_id)
    await delete(library, photo_id, job=job)
    await mark_deleted(library.stores.photos, photo_id)

    await recover(library.settings, preset=None, skip_jobs=[job.id])

    assert await alive(library) == set()


async def test_period_still_undoes_every_deletion(
    library: Library, capsys: pytest.CaptureFixture[str]
) -> None:
    photo_id = await library.add()
    backup = await library.snapshot()
    job = await new_job(library, photo_id)
    await delete(library, photo_id, job=job)
    await delete(library, photo_id)
    await library.restore(backup)

    await recover(library.settings, preset=None, dry_run=True)
    report = capsys.readouterr().out
    assert f"for --skip-job:\n  job {job.id}, created " in report
    assert "for good: 0, to the trash: 1, of these deleted again by others: 1" in report

    await recover(library.settings, preset=None, skip_deletions=Period(job.created_at, utc_now()))
    assert f"{photo_id}: brought back" in capsys.readouterr().out
    assert await alive(library) == {photo_id}


async def lose_a_job(library: Library, photo_id: str, *, undone: bool = False) -> StoredJob:
    """Delete a photo by a job, and restore a backup from before that job."""
    await new_job(library)
    backup = await library.snapshot()
    job = await new_job(library, photo_id)
    await delete(library, photo_id, job=job)
    if undone:
        await library.take_out_of_trash(photo_id)
        await library.reconcile()
    await library.restore(backup)
    return job


@pytest.mark.parametrize("undone", [False, True])
async def test_new_job_does_not_get_the_id_of_a_lost_one(library: Library, undone: bool) -> None:
    lost = await lose_a_job(library, await library.add(), undone=undone)

    await recover(library.settings, preset=None)

    assert (await new_job(library)).id == lost.id + 1


async def test_id_that_only_a_tombstone_of_the_backup_has_is_not_reused(library: Library) -> None:
    photo_id = await library.add()
    lost = await new_job(library, photo_id)
    await delete(library, photo_id, job=lost)
    await library.restore({"jobs": [], "job_state": [], "job_photos": []})

    await recover(library.settings, preset=None)

    assert (await new_job(library)).id == lost.id + 1


async def test_id_that_was_reused_before_the_recovery_undoes_no_other_job(library: Library) -> None:
    old, new = await library.add(), await library.add()
    lost = await lose_a_job(library, old)
    job = await new_job(library, new)
    await delete(library, new, job=job)
    assert job.id == lost.id

    with pytest.raises(SettingsError, match=f"several jobs have had the id {job.id}"):
        await recover(library.settings, preset=None, skip_jobs=[job.id])
    await recover(library.settings, preset=None)

    assert await alive(library) == set()
    assert await deleted_by(library, job) == {new}
