"""The job ``empty_trash`` removes what it has selected, and nothing else."""

import asyncio
from collections.abc import Awaitable, Callable
from datetime import timedelta
from typing import Any
from unittest.mock import ANY, AsyncMock

import pytest

from photo_pipeline.domain.photo import CLOSED, ErasureScope, Photo, Removal, utc_now
from photo_pipeline.domain.values.actor import Actor
from photo_pipeline.errors import BlobUnavailableError, StorageFullError
from photo_pipeline.storage.operations import emptying, recovery_records
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.waiting import until

pytestmark = pytest.mark.mongodb


TOMORROW = (utc_now() + timedelta(days=1)).isoformat()


@pytest.fixture(autouse=True)
async def deleted_by_owner(site: FakeSite) -> None:
    await site.delete(site.owner)


async def stored(site: FakeSite) -> Photo:
    return await site.world.photos.get(site.photo.id)


async def create_job(site: FakeSite) -> str:
    job = await site.operator.start_job("empty_trash", {})
    assert job["total"] == 1
    created_at = utc_now()

    async def is_later() -> bool:
        return utc_now() > created_at

    await until(is_later)
    return str(job["id"])


def has_record(site: FakeSite) -> bool:
    return any(key.endswith(".emptied.json") for key in site.world.blobs.data)


def before_emptying(
    site: FakeSite, monkeypatch: pytest.MonkeyPatch, step: Callable[[], Awaitable[Any]]
) -> None:
    """Run *step* once, after the job has read the photo."""
    retention = site.world.photos.retention
    begin_emptying = retention.begin_emptying

    async def interrupted(tombstone: Photo) -> bool:
        monkeypatch.undo()
        await step()
        return await begin_emptying(tombstone)

    monkeypatch.setattr(retention, "begin_emptying", interrupted)


async def test_files_are_gone_when_the_job_is_done(site: FakeSite) -> None:
    job = await site.run_job("empty_trash", {"owner": "ada"})

    assert (job["state"], job["total"], job["done"]) == ("done", 1, 1)
    assert not site.world.blobs.of_photos()
    assert has_record(site)
    assert await site.restore(site.operator) == 410
    assert (await site.json("GET", "/photos/{}"))["owner"] == "ada"


async def test_job_selects_only_the_matching_trash(site: FakeSite) -> None:
    assert (await site.run_job("empty_trash", {"owner": "grace"}))["total"] == 0
    for terms in ({"folder": "a"}, {"status": "done"}, {"owner": []}):
        await site.json("POST", "/jobs", 400, json={"action": "empty_trash", "photos": terms})
    await site.restore(site.owner)

    for terms in ({}, {"ids": [site.photo.id]}):
        assert (await site.run_job("empty_trash", terms))["total"] == 0
    assert await site.is_served()


@pytest.mark.parametrize("deleted_again", [False, True])
@pytest.mark.parametrize("during_the_step", [False, True])
async def test_photo_that_was_restored_meanwhile_is_safe(
    site: FakeSite, monkeypatch: pytest.MonkeyPatch, *, deleted_again: bool, during_the_step: bool
) -> None:
    async def restore() -> None:
        assert await site.restore(site.owner) == 202
        if deleted_again:
            await site.delete(site.owner)

    job_id = await create_job(site)
    if during_the_step:
        before_emptying(site, monkeypatch, restore)
    else:
        await restore()

    job = await site.finish_job(job_id)

    assert (job["done"], job["skipped"]) == (0, 1)
    assert not has_record(site)
    assert await site.restore(site.owner) == 202
    assert await site.is_served()


async def test_verdict_during_the_step_does_not_keep_the_files(
    site: FakeSite, monkeypatch: pytest.MonkeyPatch
) -> None:
    job_id = await create_job(site)
    before_emptying(site, monkeypatch, lambda: site.review(verdict="reject"))

    assert (await site.finish_job(job_id))["done"] == 1
    assert not site.has_original


async def test_preserved_files_stay(site: FakeSite, monkeypatch: pytest.MonkeyPatch) -> None:
    job_id = await create_job(site)
    before_emptying(site, monkeypatch, lambda: site.report(preserve_until=TOMORROW))

    job = await site.finish_job(job_id)
    await site.empty_expired()

    assert (job["done"], job["skipped"], job["preserved"]) == (0, 1, 1)
    assert await site.send(site.operator, "GET", "/review/{}/original") == 200
    assert await site.restore(site.operator) == 410


async def test_preserved_photo_gets_its_record_from_a_slow_storage(
    site: FakeSite, monkeypatch: pytest.MonkeyPatch
) -> None:
    await site.report(preserve_until=TOMORROW)
    write = site.world.blobs.write

    async def write_slowly(key: str, data: bytes) -> None:
        await asyncio.sleep(0.01)
        await write(key, data)

    monkeypatch.setattr(site.world.blobs, "write", write_slowly)
    monkeypatch.setattr(recovery_records, "MAX_WAIT_S", 0)

    assert (await site.run_job("empty_trash", {}))["preserved"] == 1
    assert has_record(site)


async def test_full_disk_fails_no_preserved_photo(
    site: FakeSite, monkeypatch: pytest.MonkeyPatch
) -> None:
    await site.report(preserve_until=TOMORROW)
    monkeypatch.setattr(site.world.blobs, "write", AsyncMock(side_effect=StorageFullError("full")))

    job = await site.run_job("empty_trash", {})

    assert (job["failed"], job["preserved"]) == (0, 1)


async def test_deferred_erasure_is_started(site: FakeSite, monkeypatch: pytest.MonkeyPatch) -> None:
    erase = AsyncMock()
    monkeypatch.setattr(emptying, "erase_one_photo", erase)
    job_id = await create_job(site)
    with site.world.photos.editing(site.photo.id) as document:
        document["trash"] |= {"until": CLOSED, "erasure": ErasureScope.OWNER_DATA}
        document["preservation"] = {"until": None, "at": utc_now()}  # it has just ended

    await site.finish_job(job_id)

    erase.assert_awaited_once_with(site.photo.id, ANY, Actor(by_owner=True))
    assert not site.has_original


async def test_full_disk_delays_only_the_record(
    site: FakeSite, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def refuse(*_: object) -> None:
        raise StorageFullError("no space left")

    monkeypatch.setattr(site.world.blobs, "write", refuse)

    assert (await site.run_job("empty_trash", {}))["done"] == 1
    assert not site.world.blobs.of_photos()
    assert await site.restore(site.operator) == 410
    monkeypatch.undo()
    await site.empty_expired()
    assert has_record(site)
    assert (await stored(site)).removal is Removal.GONE


@pytest.mark.parametrize("reason", ["versions", "permission"])
async def test_photo_fails_if_its_bytes_stay(
    site: FakeSite, monkeypatch: pytest.MonkeyPatch, reason: str
) -> None:
    async def keep(_: str) -> str:
        if reason == "permission":
            raise BlobUnavailableError(reason)
        return reason

    monkeypatch.setattr(site.world.blobs, "delete_under", keep)

    job = await site.run_job("empty_trash", {})

    assert (job["state"], job["failed"]) == ("done", 1)
    assert job["last_error"].endswith(reason)


async def test_expired_photo_needs_no_record(site: FakeSite) -> None:
    site.end_time_in_trash()

    await site.empty_expired()

    assert not site.has_original
    assert not has_record(site)
