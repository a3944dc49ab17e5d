"""An owner's erasure reaches the archive, whenever it is carried out."""

import asyncio
from dataclasses import dataclass, replace
from datetime import timedelta
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.removal.recovery_records import RecoveryRecord, RecoveryRecordKind
from photo_pipeline.domain.rules.runs.job import JobAction, StoredJob
from photo_pipeline.pipeline.subscribers.archive import Archive
from photo_pipeline.reconcile.jobs import erasure
from photo_pipeline.reconcile.jobs.erasure import NO_ARCHIVE_ROLE, Erase, erase_from_archive
from photo_pipeline.reconcile.jobs.runner import JobRunner
from photo_pipeline.storage.blobs import archived_original_key
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures
from photo_pipeline.storage.recovery_record_files import write_recovery_record
from photo_pipeline.storage.stores import Stores
from support.fakes.blobs import FakeBlobs
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.recovery import record_recovery

pytestmark = pytest.mark.mongodb


@dataclass
class ArchivedSite:
    """A site whose photo has a copy in the archive."""

    site: FakeSite
    stores: Stores
    archive: FakeBlobs

    async def run_archive_role(self) -> bool:
        await erase_from_archive(self.archive, self.stores, asyncio.Event())
        return True

    async def run_erasure(self, *, archive_runs: bool = True, is_used: bool = True) -> StoredJob:
        """Run the latest job to its end."""
        world, jobs = self.site.world, self.stores.jobs
        erase = Erase(
            stores=self.stores,
            blobs=world.blobs,
            publisher=world.publisher,
            remove_dead_messages=AsyncMock(),
            had_archive=AsyncMock(return_value=is_used),
            has_archive=self.run_archive_role if archive_runs else AsyncMock(return_value=False),
        )
        actions = {JobAction.ERASE: erase}
        runner = JobRunner(jobs=jobs, photos=world.photos, actions=actions, process="test")
        (job,) = await jobs.page(None, 1)
        while not job.finished_at:
            await runner.advance(job, 10)
            job = await jobs.get(job.id)
        return job


@pytest.fixture
async def archived(site: FakeSite, monkeypatch: pytest.MonkeyPatch) -> ArchivedSite:
    monkeypatch.setattr(erasure, "ARCHIVE_STEP_S", 0)
    archive = FakeBlobs()
    await archive.write(archived_original_key(site.photo), b"photo")
    stores = replace(site.services.all_stores, erasures=MongoErasures(site.world.photos.database))
    return ArchivedSite(site, stores, archive)


async def test_erasure_removes_what_a_deletion_leaves(site, archived: ArchivedSite) -> None:
    await site.delete(site.owner)
    await archived.run_archive_role()
    assert archived.archive.data
    await site.delete(site.owner, "?erase=true")
    assert (await archived.run_erasure()).done == 1
    assert not archived.archive.data


async def test_stopped_archive_erases_when_it_runs_again(site, archived: ArchivedSite) -> None:
    await site.delete(site.owner, "?erase=true")
    job = await archived.run_erasure(archive_runs=False)
    assert (job.failed, job.last_error) == (1, NO_ARCHIVE_ROLE)
    await archived.run_archive_role()
    assert not archived.archive.data


async def test_erasure_without_an_archive_waits_for_none(site, archived: ArchivedSite) -> None:
    await site.delete(site.owner, "?erase=true")
    assert (await archived.run_erasure(archive_runs=False, is_used=False)).done == 1


async def test_preserved_copy_stays_until_the_preservation_ends(site, archived: ArchivedSite):
    await site.review(preserve_until=(utc_now() + timedelta(days=1)).isoformat())
    await site.delete(site.owner, "?erase=true")
    assert (await archived.run_erasure()).preserved == 1
    await archived.run_archive_role()
    assert archived.archive.data
    await site.review(preserve_until=None)
    await site.empty_expired()
    assert (await archived.run_erasure()).done == 1
    assert not archived.archive.data


async def test_erasure_that_recover_repeats_reaches_the_archive(site, archived: ArchivedSite):
    recovery = replace(record_recovery(site.services), stores=archived.stores, had_archive=True)
    recovery.sources.highest_named_job.return_value = 0
    record = RecoveryRecord(
        subject=site.photo.id, kind=RecoveryRecordKind.ERASED_BY_OWNER, at=utc_now()
    )
    await write_recovery_record(record, site.world.blobs)
    assert await recovery.repeat_all() == 1
    await archived.run_archive_role()
    assert not archived.archive.data


async def test_copy_that_ends_after_the_erasure_is_removed(site, archived: ArchivedSite) -> None:
    await site.delete(site.owner, "?erase=true")
    await archived.run_erasure()
    await archived.archive.write(archived_original_key(site.photo), b"photo")
    world = site.world
    subscriber = Archive(
        archive=archived.archive, photos=world.photos, blobs=world.blobs, metrics=world.metrics
    )
    await subscriber.erase_if_due(await world.photos.get(site.photo.id))
    assert not archived.archive.data
