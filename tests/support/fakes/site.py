"""An API with a trash and one photo, with fake files and broker. It needs the marker mongodb."""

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
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.rules.runs.job import JobAction
from photo_pipeline.reconcile.jobs.actions import Action, Reprocess
from photo_pipeline.reconcile.jobs.claims import delete_photos, restore_photos, set_private
from photo_pipeline.reconcile.jobs.copies import RejectCopies
from photo_pipeline.reconcile.jobs.emptying import EmptyTrash
from photo_pipeline.reconcile.jobs.runner import JobRunner
from photo_pipeline.reconcile.retained_files import empty_expired
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.storage.operations.recovery_records import write_recovery_records_of
from support.api import PHOTO, api_over
from support.fakes.jobs import no_gate_problem
from support.fakes.outbox import outbox_of
from support.owners import Caller
from support.pipeline import STAGES, World, make_photo

PRESETS = {"signed": {"serve": "signed"}, "other": {"first": {"suffix": "x"}}}
WITH_TRASH = read_settings({"PHOTO_TRASH_S": "3600"})
WITHOUT_TRASH = read_settings({"PHOTO_TRASH_S": "0"})


def job_actions(world: World, services: Services) -> dict[JobAction, Action]:
    """Return the actions of the role ``reconcile``, except the erasure."""
    photos = world.photos
    outbox = outbox_of(world)
    switch_private = partial(set_private, photos, world.owners, outbox)
    jobs = services.all_stores.jobs
    return {
        JobAction.REPROCESS: Reprocess(jobs, photos, world.blocklist, outbox, no_gate_problem),
        JobAction.DELETE: delete_photos(photos, outbox),
        JobAction.RESTORE: restore_photos(photos, world.blobs, world.blocklist, outbox),
        JobAction.EMPTY_TRASH: EmptyTrash(services.all_stores, world.blobs),
        JobAction.HIDE: switch_private(private=True),
        JobAction.UNHIDE: switch_private(private=False),
        JobAction.REJECT_COPIES: RejectCopies(photos, outbox),
    }


@dataclass
class FakeSite:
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

    async def replace_file(self, caller: Caller, data: bytes = PHOTO) -> int:
        """Return the status of the response. The new file waits for ``world.run``."""
        status = await caller.replace_file(self.photo.id, data)
        await self.services.background.drain(60)
        return status

    async def review(self, **body: Any) -> None:
        assert await self.send(self.operator, "POST", "/review/{}", json=body | {"by": "x"}) == 200

    async def report(self, **body: Any) -> int:
        return await self.send(self.operator, "POST", "/photos/{}/reports", json=body)

    async def is_served(self) -> bool:
        return await self.send(self.operator, "GET", "/photos/{}/one") == 200

    async def json(self, method: str, path: str, status: int = 200, **more: Any) -> Any:
        """Return the body of the response to the operator."""
        body = await self.operator.json(path.format(self.photo.id), method, status, **more)
        await self.services.background.drain(60)
        return body

    async def run_job(self, action: str, photos: dict[str, Any], **fields: str) -> Any:
        """Return a new job after it has ended."""
        return await self.finish_job(await self.create_job(action, photos, **fields))

    async def create_job(self, action: str, photos: dict[str, Any], **fields: Any) -> str:
        """Return the id of a new job, which does nothing until ``finish_job``."""
        return (await self.operator.start_job(action, photos, **fields))["id"]

    async def finish_job(self, job_id: str) -> Any:
        while not (job := await self.step_job(job_id))["finished_at"]:
            assert job["state"] == "running", job
            assert "waits_for" not in job, job
        return job

    async def step_job(self, job_id: str) -> Any:
        """Take a job one step further, and return it."""
        world = self.world
        jobs = self.services.all_stores.jobs
        actions = job_actions(world, self.services)
        runner = JobRunner(jobs=jobs, photos=world.photos, actions=actions, process="test")
        await runner.advance(await jobs.get(int(job_id)), 10)
        await world.run()
        return await self.json("GET", f"/jobs/{job_id}")

    async def empty_expired(self) -> None:
        await empty_expired(self.services.all_stores, self.world.blobs, asyncio.Event())

    def end_time_in_trash(self) -> None:
        with self.world.photos.editing(self.photo.id) as document:
            document["trash"]["until"] = utc_now() - timedelta(seconds=1)

    @property
    def has_original(self) -> bool:
        return self.photo.original in self.world.blobs.data


@pytest.fixture(name="site")
async def fake_site(world: World, request: pytest.FixtureRequest) -> AsyncIterator[FakeSite]:
    world.photos.on_takedown(partial(write_recovery_records_of, blobs=world.blobs))
    photo = make_photo(owner="ada")
    await world.blobs.write(photo.original, b"photo")
    await world.accept(photo)
    await world.run()
    plans = Plans(make_presets(PRESETS, STAGES), STAGES)
    app = api_over(world, plans=plans, settings=getattr(request, "param", WITH_TRASH))
    async with TestServer(app) as server, aiohttp.ClientSession() as http:
        operator = Caller(http, str(server.make_url("")))
        yield FakeSite(world, app[SERVICES], operator, await operator.token("ada"), photo)
