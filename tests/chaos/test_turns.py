"""Every process and both servers are killed during a burst, and no deferred photo is left."""

import asyncio
from pathlib import Path

import pytest

from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.storage.mongo.client import Database
from support.outcome_watcher import watching_outcomes
from support.paths import ROOT, SAMPLES
from support.servers.processes import Fleet, Space
from support.servers.quick_presets import space_with_quick_presets  # noqa: F401
from support.waiting import until

PHOTO = SAMPLES / "cat-small.jpg"
SOURCES = ({"owner": "ada"}, {"owner": "bob"}, {"batch": "party"})
PHOTOS_PER_SOURCE = 100
TURNS = {"PHOTO_OWNER_MAX_QUEUED": "3"}
SETTLING_S = 2.5  # RabbitMQ loses a queue if it is killed within a second of its declaration

IMPATIENT = """
import functools
from photo_pipeline.reconcile import lost_messages, outbox
lost_messages.LostMessageSearch = functools.partial(lost_messages.LostMessageSearch, margin_s=1)
lost_messages.INTERVAL_S = 0.5
outbox.MIN_AGE_S = 1
"""
"""Runs first in the process of ``reconcile``, and only shortens its waits."""


@pytest.mark.long
@pytest.mark.timeout(900)
async def test_kills_during_a_burst_leave_no_photo_waiting(
    fleet: Fleet, space: Space, servers: EmbeddedServers, database: Database, tmp_path: Path
) -> None:
    (tmp_path / "sitecustomize.py").write_text(IMPATIENT)
    impatient = TURNS | {"PYTHONPATH": f"{tmp_path}:{ROOT / 'src'}"}
    photos = database["photos"]

    async def progress_with_deferred_photos() -> None:
        """Wait until more photos have finished, and check that the next kill meets a burst."""
        before = await photos.count_documents({"status": "done"})

        async def has_advanced() -> bool:
            return await photos.count_documents({"status": "done"}) >= before + 5

        await until(has_advanced, within_s=150)
        assert await photos.count_documents({"background": True, "deferred": True})

    async with watching_outcomes(space):  # declares the queue that keeps the outcomes
        api = await fleet.start_api(environment=TURNS)
        reconcile = await fleet.start("reconcile", environment=impatient)
        await until(lambda: database["installation"].find_one({"_id": "deferred uploads"}))
        ids = [
            await fleet.upload(api, PHOTO, **fields)
            for fields in SOURCES
            for _ in range(PHOTOS_PER_SOURCE)
        ]
        await asyncio.sleep(SETTLING_S)
    later_stages = await fleet.start("watermark,detect")
    resize = await fleet.start("resize")

    for _ in range(2):
        await progress_with_deferred_photos()
        reconcile.kill()
        reconcile = await fleet.start("reconcile", environment=impatient)

    await progress_with_deferred_photos()
    resize.kill()
    later_stages.kill()
    await fleet.start("watermark,detect")
    await fleet.start("resize")

    for server in (servers.rabbitmq, servers.mongod):
        await progress_with_deferred_photos()
        await server.kill()
        await server.start()

    async def all_have_ended() -> bool:
        return not await photos.count_documents({"status": {"$in": ["queued", "processing"]}})

    await until(all_have_ended, within_s=300, interval_s=0.5)
    assert await photos.count_documents({"status": "done"}) == len(ids)
    assert not await photos.count_documents({"background": True})
    async with watching_outcomes(space) as watcher:
        events = await watcher.wait_for_photos(ids)
    assert {event.photo_id for event in events} == set(ids)
    assert len({event.event_id for event in events}) == len(ids), "a photo had two outcomes"
