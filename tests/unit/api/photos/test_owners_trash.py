"""Nothing leaves an owner's trash early. Instead, a full trash refuses the owner's uploads."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any
from unittest.mock import AsyncMock

import aiohttp
import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.domain.photo import Photo, Removal, utc_now
from photo_pipeline.domain.values.owners import Usage
from photo_pipeline.reconcile.retained_files import empty_expired
from photo_pipeline.storage.mongo.owners.usage import OwnerUsage
from support.api import PHOTO, api_over
from support.owners import Caller
from support.pipeline import World

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]

SIZE = len(PHOTO)
TOMORROW = (utc_now() + timedelta(days=1)).isoformat()
QUOTAS_OF_TWO = [{"max_photos": 2}, {"max_bytes": 2 * SIZE}]


@dataclass
class Site:
    """An API with the default trash. It has no keys, so anybody is its operator."""

    world: World
    services: Services
    operator: Caller
    ada: Caller

    async def set_quota(self, **quota: int | None) -> None:
        await self.operator.json("/owners/ada", "PUT", json=quota)

    async def upload(self) -> str:
        status, body = await self.ada.upload(PHOTO)
        assert status == 202, body
        await self.services.background.drain(60)
        return body["id"]

    async def delete(self, photo_id: str, query: str = "", by: Caller | None = None) -> Any:
        deleted = await (by or self.ada).json(f"/photos/{photo_id}{query}", "DELETE", 202)
        await self.services.background.drain(60)
        return deleted

    async def fill_trash(self, photos: int) -> list[str]:
        ids = []
        for _ in range(photos):
            ids.append(await self.upload())
            await self.delete(ids[-1])
        return ids

    async def preserve(self, photo_id: str, **more: str) -> None:
        body = {"preserve_until": TOMORROW, "by": "mia", **more}
        await self.operator.json(f"/review/{photo_id}", "POST", json=body)

    async def photo(self, photo_id: str) -> Photo:
        return await self.world.photos.get(photo_id)

    async def trash(self) -> set[str]:
        return {each["id"] for each in (await self.ada.json("/photos?restorable=true"))["items"]}

    async def assert_trash_is_full(self) -> None:
        status, body = await self.ada.upload(PHOTO)
        assert (status, body["code"]) == (403, "quota_exceeded")
        assert body["detail"].startswith("empty the trash")

    async def counted(self) -> int:
        """Return the photos in the owner's trash, by its counter. A recount must agree."""
        owners = self.world.owners
        before = await owners.get("ada")
        await OwnerUsage(self.world.photos.database).invalidate()
        recounted = await owners.describe("ada")
        assert (before.usage, before.trash) == (recounted.usage, recounted.trash)
        assert before.trash == Usage(before.trash.photos, before.trash.photos * SIZE)
        return before.trash.photos


@pytest.fixture
async def site(world: World) -> AsyncIterator[Site]:
    app = api_over(world)
    async with TestServer(app) as server, aiohttp.ClientSession() as http:
        operator = Caller(http, str(server.make_url("")))
        yield Site(world, app[SERVICES], operator, await operator.token("ada"))


async def test_deleted_photo_can_be_restored_for_seven_days_by_default(site: Site) -> None:
    photo_id = await site.upload()
    deleted = await site.delete(photo_id, by=site.operator)
    left = datetime.fromisoformat(deleted["restorable_until"]) - utc_now()
    assert timedelta(days=6, hours=23) < left <= timedelta(days=7)
    await site.operator.json(f"/photos/{photo_id}/restore", "POST", 202)
    assert (await site.photo(photo_id)).original in site.world.blobs.data


@pytest.mark.parametrize("quota", QUOTAS_OF_TWO, ids=str)
async def test_deletion_keeps_older_photos_and_a_full_trash_refuses_uploads(site, quota) -> None:
    await site.set_quota(**quota)
    ids = await site.fill_trash(4)
    await empty_expired(site.services.all_stores, site.world.blobs, asyncio.Event())
    assert await site.trash() == set(ids)
    await site.assert_trash_is_full()
    assert (await site.operator.upload(PHOTO, owner="ada"))[0] == 403
    await site.ada.json(f"/photos/{ids[0]}/restore", "POST", 202)  # a restore needs no such room
    await site.assert_trash_is_full()


async def test_deletions_after_a_lowered_quota_destroy_nothing(site: Site) -> None:
    ids = [await site.upload() for _ in range(4)]
    await site.set_quota(max_photos=1)
    for photo_id in ids:
        assert (await site.delete(photo_id))["restorable_until"]
    assert await site.trash() == set(ids)
    await site.assert_trash_is_full()


async def test_key_restores_and_transfers_despite_a_full_trash(site: Site) -> None:
    removed = await site.upload()
    await site.delete(removed, by=site.operator)
    await site.set_quota(max_photos=2)
    await site.fill_trash(4)  # the key's deletion does not count
    await site.operator.json(f"/photos/{removed}/restore", "POST", 202)
    _, other = await site.operator.upload(PHOTO)
    await site.operator.json(f"/photos/{other['id']}", "PATCH", json={"owner": "ada"})


@pytest.mark.parametrize("quota", QUOTAS_OF_TWO, ids=str)
async def test_only_one_of_concurrent_uploads_gets_the_last_room(site, quota) -> None:
    await site.set_quota(**quota)
    await site.fill_trash(3)
    responses = await asyncio.gather(*(site.operator.upload(PHOTO, owner="ada") for _ in range(3)))
    assert sorted(status for status, _ in responses) == [202, 403, 403]


async def test_reservation_checks_the_trash_itself(site: Site, monkeypatch) -> None:
    """The check before it may have read the counters before another upload has changed them."""
    await site.set_quota(max_photos=1)
    await site.fill_trash(2)
    check = OwnerUsage.check
    outdated = [[]]

    async def check_late(usage: OwnerUsage, *arguments: Any) -> list[str]:
        return outdated.pop() if outdated else await check(usage, *arguments)

    monkeypatch.setattr(OwnerUsage, "check", check_late)
    assert (await site.operator.upload(PHOTO, owner="ada"))[0] == 403


async def test_upload_url_keeps_the_bound(site: Site) -> None:
    await site.set_quota(max_photos=1)
    created = await site.operator.json("/uploads", "POST", 201, json={"owner": "ada"})
    await site.fill_trash(2)
    status, body = await site.operator.upload(PHOTO, path=created["url"])
    assert (status, body["code"]) == (403, "quota_exceeded")
    await site.operator.json("/uploads", "POST", 403, json={"owner": "ada"})


async def test_larger_replacement_keeps_the_bound_also_when_its_run_ends(site: Site) -> None:
    await site.fill_trash(3)
    photo_id = await site.upload()
    await site.world.run()
    larger = PHOTO + bytes(1)
    assert await site.ada.replace_file(photo_id, larger) == 202
    await site.set_quota(max_bytes=2 * SIZE)
    await site.services.background.drain(60)
    await site.world.run()
    photo = await site.photo(photo_id)
    assert (photo.bytes, photo.replacement.error.code) == (SIZE, "quota_exceeded")
    assert await site.ada.replace_file(photo_id, larger) == 403
    assert await site.ada.replace_file(photo_id, PHOTO) == 202


@pytest.mark.parametrize("way", ["erasure", "restore", "key's deletion", "expiry", "preservation"])
async def test_each_way_out_of_the_owners_trash_counts_once(site: Site, way: str) -> None:
    photo_id, _ = await site.fill_trash(2)
    assert await site.counted() == 2

    async def leave() -> None:
        match way:
            case "erasure":
                await site.delete(photo_id, "?erase=true")
            case "restore":
                await site.ada.json(f"/photos/{photo_id}/restore", "POST", 202)
            case "key's deletion":
                await site.delete(photo_id, by=site.operator)
            case "expiry":
                await empty_expired(site.services.all_stores, site.world.blobs, asyncio.Event())
            case "preservation":
                await site.preserve(photo_id)

    if way == "expiry":
        with site.world.photos.editing(photo_id) as document:
            document["trash"]["until"] = utc_now()
    await leave()
    await leave()
    assert await site.counted() == 1


async def test_token_makes_room_at_once_by_erasing(site: Site) -> None:
    await site.set_quota(max_photos=1)
    first, second = await site.fill_trash(2)
    await site.delete(first, "?erase=true")
    await site.upload()
    assert await site.trash() == {second}


async def test_preserved_photos_block_no_upload_and_outlast_an_erasure(site: Site) -> None:
    await site.set_quota(max_photos=1)
    evidence = await site.upload()
    await site.preserve(evidence)
    await site.delete(evidence)
    await site.fill_trash(2)
    assert evidence in await site.trash()
    await site.delete(evidence, "?erase=true")
    await empty_expired(site.services.all_stores, site.world.blobs, asyncio.Event())
    photo = await site.photo(evidence)
    assert (photo.removal, photo.original in site.world.blobs.data) == (Removal.RETAINED, True)
    assert await site.counted() == 2


async def test_banned_owner_cannot_empty_the_trash(site: Site) -> None:
    (photo_id,) = await site.fill_trash(1)
    await site.set_quota(max_per_day=0)
    token = await site.operator.token("ada")
    assert await token.status(f"/photos/{photo_id}?erase=true", "DELETE") == 403
    assert (await site.photo(photo_id)).removal is Removal.RESTORABLE


async def test_uploads_and_refusals_do_not_read_the_trash(site: Site, monkeypatch) -> None:
    await site.set_quota(max_photos=2)
    monkeypatch.setattr(OwnerUsage, "_count", AsyncMock(side_effect=AssertionError))
    await site.fill_trash(4)
    await site.assert_trash_is_full()


async def test_stored_owner_without_the_counter_is_recounted(site: Site) -> None:
    await site.fill_trash(1)
    photo_id = await site.upload()
    await site.set_quota(max_photos=1)
    without_trash = {"$unset": {"trash": "", "counts_trash": ""}}
    await site.world.photos.database["owners"].update_many({}, without_trash)
    await site.delete(photo_id)  # this creates the counter, with only one photo
    await site.assert_trash_is_full()
