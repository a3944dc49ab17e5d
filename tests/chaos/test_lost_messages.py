"""RabbitMQ loses its disk, and reconcile publishes the messages again from the status documents."""

import os
import shutil
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from photo_pipeline.tools.embedded.servers import EmbeddedServers, embedded_servers
from support.outcome_watcher import watching_outcomes
from support.paths import ROOT, SAMPLES
from support.servers.processes import Fleet, Space
from support.waiting import until

PHOTO = SAMPLES / "rocket-adobe-rgb.jpg"
PHOTOS = 10

IMPATIENT = """
import functools
from photo_pipeline.reconcile import lost_messages
lost_messages.LostMessageSearch = functools.partial(lost_messages.LostMessageSearch, margin_s=1)
lost_messages.INTERVAL_S = 0.5
"""
"""Runs first in the process of the role, and only shortens its margin and interval."""


@pytest.fixture
async def servers(tmp_path: Path) -> AsyncIterator[EmbeddedServers]:
    """Servers for this test alone, because it wipes one."""
    async with embedded_servers(tmp_path / "servers") as servers:
        yield servers


async def test_reconcile_republishes_one_message_per_photo_after_the_broker_lost_all(
    fleet: Fleet, space: Space, servers: EmbeddedServers, tmp_path: Path
) -> None:
    (tmp_path / "sitecustomize.py").write_text(IMPATIENT)
    path = os.pathsep.join(map(str, (tmp_path, ROOT / "src")))
    api = await fleet.start_api("api")
    await fleet.start("reconcile", environment={"PYTHONPATH": path})
    ids = [await fleet.upload(api, PHOTO) for _ in range(PHOTOS)]

    async def waiting() -> bool:
        async with fleet.http.get(f"{api.url}/queues") as response:
            stages = (await response.json()).get("stages", [])
        return [row["ready"] for row in stages if row["stage"] == "resize"] == [PHOTOS]

    await until(waiting)
    await servers.rabbitmq.kill()
    shutil.rmtree(tmp_path / "servers" / "rabbitmq" / "mnesia")
    await servers.rabbitmq.start()
    await until(waiting, within_s=60)
    async with watching_outcomes(space) as watcher:
        await fleet.start("workers")
        documents = await fleet.outcomes(api, ids)
        assert {d["status"] for d in documents} == {"done"}
        # One message each: no photo was started twice.
        assert {s["attempts"] for d in documents for s in d["stages"]} == {1}
        events = await watcher.wait_for_photos(ids)
        assert sorted(event.photo_id for event in events) == sorted(ids)
