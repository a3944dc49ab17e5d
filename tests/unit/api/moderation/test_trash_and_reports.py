"""The rules of the trash, of preservation and of reports that can lose or publish a photo."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from typing import Any

import aiohttp
import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.domain.changes import PurgeCause
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.reconcile.retained_files import empty_expired
from photo_pipeline.settings import read_settings
from photo_pipeline.takedowns import record_takedowns_of
from support.api import PHOTO, api_over
from support.owners import Caller
from support.pipeline import World, make_photo

WITH_TRASH = read_settings({"PHOTO_TRASH_S": "3600"})
WITHOUT_TRASH = read_settings({"PHOTO_TRASH_S": "0"})


@dataclass
class Site:
    """An API with one finished photo. The API has no keys, so anybody is its operator."""

    world: World
    services: Services
    operator: Caller
    owner: Caller
    photo: Photo

    async def send(self, caller: Caller, method: str, path: str, **more: Any) -> int:
        """Return the status of the response, after the work that the request has started."""
        status = await caller.status(path.format(self.photo.id), method, **more)
        await self.services.background.drain(60)
        return status

    async def delete(self, caller: Caller, query: str = "") -> None:
        assert await self.send(caller, "DELETE", "/photos/{}" + query) == 202

    async def restore(self, caller: Caller) -> int:
        return await self.send(caller, "POST", "/photos/{}/restore")

    async def review(self, **body: Any) -> None:
        assert await self.send(self.operator, "POST", "/review/{}", json=body | {"by": "x"}) == 200

    async def report(self, **body: Any) -> int:
        return await self.send(self.operator, "POST", "/photos/{}/reports", json=body)

    async def is_served(self) -> bool:
        return await self.send(self.operator, "GET", "/photos/{}/one") == 200

    async def empty_expired(self) -> None:
        await empty_expired(self.services.all_stores, self.world.blobs, asyncio.Event())

    def end_time_in_trash(self) -> None:
        trash = self.world.photos._documents[self.photo.id]["trash"]
        trash["until"] = utc_now() - timedelta(seconds=1)

    @property
    def has_original(self) -> bool:
        return self.photo.original in self.world.blobs.data


@pytest.fixture
async def site(world: World, request: pytest.FixtureRequest) -> AsyncIterator[Site]:
    world.photos.on_takedown(partial(record_takedowns_of, blobs=world.blobs))
    photo = make_photo(owner="ada")
    await world.accept(photo)
    await world.run()
    app = api_over(world, settings=getattr(request, "param", WITH_TRASH))
    async with TestServer(app) as server, aiohttp.ClientSession() as http:
        operator = Caller(http, str(server.make_url("")))
        yield Site(world, app[SERVICES], operator, await operator.token("ada"), photo)


# The trash


async def test_photo_in_the_trash_keeps_its_files_and_can_be_restored(site: Site) -> None:
    await site.delete(site.owner)
    await site.empty_expired()
    assert site.has_original
    assert not await site.is_served()
    assert await site.restore(site.owner) == 202
    assert await site.is_served()


@pytest.mark.parametrize("deleted_first", [False, True], ids=["alone", "after-the-owner"])
async def test_owner_cannot_undo_an_operators_deletion(site: Site, deleted_first: bool) -> None:
    if deleted_first:
        await site.delete(site.owner)
    await site.delete(site.operator)
    assert await site.restore(site.owner) == 410
    assert await site.restore(site.operator) == 202


async def test_expired_photo_cannot_be_restored_and_loses_its_files(site: Site) -> None:
    await site.delete(site.owner)
    site.end_time_in_trash()
    assert await site.restore(site.operator) == 410
    await site.empty_expired()
    assert not site.has_original


async def test_restore_holds_a_photo_that_was_blocked_meanwhile(site: Site) -> None:
    await site.delete(site.owner)
    entries = {"label": "spam", "pictures": [{"sha256": site.photo.sha256}]}
    assert await site.send(site.operator, "POST", "/known", json=entries) == 200
    assert await site.restore(site.owner) == 202
    assert not await site.is_served()


# Preservation


@pytest.mark.parametrize(
    ("site", "query"),
    [(WITHOUT_TRASH, ""), (WITH_TRASH, ""), (WITH_TRASH, "?erase=true")],
    ids=["without-trash", "expired", "erased"],
    indirect=["site"],
)
async def test_evidence_outlasts_a_deletion_until_its_preservation_ends(
    site: Site, query: str
) -> None:
    await site.review(preserve_until="2099-01-01")
    await site.delete(site.owner, query)
    assert site.has_original
    site.end_time_in_trash()
    await site.empty_expired()
    assert await site.send(site.operator, "GET", "/review/{}/original") == 200
    assert await site.restore(site.operator) == 410
    await site.review(preserve_until=None)
    await site.empty_expired()
    assert not site.has_original


async def test_preserved_file_cannot_be_replaced(site: Site) -> None:
    await site.review(preserve_until="2099-01-01")
    form = aiohttp.FormData()
    form.add_field("file", PHOTO, filename="other.jpg")
    assert await site.send(site.owner, "PUT", "/photos/{}/original", data=form) == 409
    await site.world.run()
    assert site.has_original


# Reports


@pytest.mark.parametrize("hold", [False, True], ids=["report", "hold"])
async def test_only_a_report_with_hold_is_a_takedown(site: Site, hold: bool) -> None:
    site.world.photos.purges.clear()
    assert await site.report(hold=hold) == 200
    is_purged = (site.photo.id, PurgeCause.TAKEDOWN) in site.world.photos.purges
    is_recorded = any(key.startswith("takedowns/") for key in site.world.blobs.data)
    assert (await site.is_served(), is_purged, is_recorded) == (not hold, hold, hold)


async def test_photo_can_be_appealed_only_after_its_rejection(site: Site) -> None:
    assert await site.report(kind="appeal") == 409
    await site.review(verdict="reject")
    assert await site.report(kind="appeal") == 200
    assert not await site.is_served()
