"""A job copies what the archive lacks, and nothing else."""

import asyncio
from collections.abc import AsyncIterator, Sequence

import pytest

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.changes import photo_edited
from photo_pipeline.domain.rules.runs.job import JobAction, JobState, StoredJob
from photo_pipeline.domain.rules.runs.reprocessing import RerunPlan
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.errors import BlobUnavailableError
from photo_pipeline.reconcile.jobs import runner as jobs
from photo_pipeline.reconcile.jobs.runner import JobRunner
from photo_pipeline.roles.archive_jobs import archive_photos
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.mongo.jobs import MongoJobs
from support.archived import ORIGINAL, Service, folder
from support.fakes.blobs import FakeBlobs
from support.pipeline import make_photo
from support.servers.shared_database import empty_database
from support.waiting import DEADLINE_S


async def _usable() -> None:
    return None


async def _archive(service: Service, photos: Sequence[Photo]) -> StoredJob:
    """Run a job over *photos* until it has ended."""

    async def ids() -> AsyncIterator[Sequence[str]]:
        yield [photo.id for photo in photos]

    store, now = MongoJobs(empty_database()), utc_now()
    action = archive_photos(service.subscriber(), service.photos, _usable, PublicUrl())
    runner = JobRunner(
        jobs=store, photos=service.photos, actions={JobAction.ARCHIVE: action}, process="one"
    )
    for kind in (JobAction.ARCHIVE, JobAction.DELETE):  # the other one is not for this process
        job = StoredJob(id=0, action=kind, photos={}, total=0, created_at=now, measured_at=now)
        await store.add(job, ids(), RerunPlan())
    async with asyncio.timeout(DEADLINE_S):
        await runner.run(asyncio.Event())
    assert (await store.get(2)).begun == 0
    return await store.get(1)


@pytest.fixture(autouse=True)
def _at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(jobs, "STEP_S", 0)
    monkeypatch.setattr(jobs, "PAUSE_S", 0)


def _numbers(job: StoredJob) -> tuple[JobState, int, int, int]:
    return job.state, job.done, job.failed, job.skipped


async def test_photos_older_than_the_archive_are_copied_once() -> None:
    archive = FakeBlobs()
    service = Service(archive=archive)
    kept, event = await service.finish()
    await service.subscriber()(event)
    before = dict(archive.data)
    edited = photo_edited(kept, {"caption": "later"}, at=utc_now())  # its entry stays as it is
    await service.photos.apply(kept.id, kept.run, edited)
    missing, _ = await service.finish()
    held, _ = await service.finish(moderation=Moderation(gate=Gate.HOLD, verdict=Verdict.REVIEW))
    running = make_photo()
    await service.photos.insert(running)

    photos = [kept, missing, held, running]
    assert _numbers(await _archive(service, photos)) == (JobState.DONE, 1, 0, 3)
    copied = {key: data for key, data in archive.data.items() if key not in before}
    assert copied.keys() == {
        f"{folder(missing)}/original/photo.jpg",
        f"{folder(missing)}/outcome-0002/renditions/640.jpg",
        f"{folder(missing)}/outcome-0002/renditions/320.jpg",
        f"{folder(missing)}/outcome-0002/status.json",
    }
    assert copied[f"{folder(missing)}/original/photo.jpg"] == ORIGINAL
    everything = dict(archive.data)
    assert _numbers(await _archive(service, photos)) == (JobState.DONE, 0, 0, 4)
    assert archive.data == everything


async def test_damaged_photo_fails_and_outage_is_retried(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    archive, blobs = FakeBlobs(), FakeBlobs()
    service = Service(archive=archive, blobs=blobs)
    damaged, _ = await service.finish()
    blobs.data[damaged.original] = b"rubbish"
    good, _ = await service.finish()
    size, outages = archive.size, [BlobUnavailableError("unavailable")] * 3

    async def sometimes(key: str) -> int | None:
        if outages:
            raise outages.pop()
        return await size(key)

    monkeypatch.setattr(archive, "size", sometimes)
    job = await _archive(service, [damaged, good])
    assert _numbers(job) == (JobState.DONE, 1, 1, 0)
    assert job.last_error is not None
    assert job.last_error.startswith("original photo.jpg has 7 bytes")
