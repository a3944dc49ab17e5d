"""A subscriber is down for a while, under load."""

import asyncio
import os
import re
from collections import Counter
from collections.abc import Mapping
from functools import partial
from pathlib import Path

import pytest

from support.outcome_watcher import watching_outcomes
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess, Space
from support.waiting import until
from support.webhook_receiver import Receiver, receiving

OUTAGE_S = float(os.environ.get("TEST_SUBSCRIBER_OUTAGE_S", "3"))
PAUSE_S = 0.4  # between uploads: about as fast as two cores can process them


@pytest.mark.parametrize(
    "stopped",
    [
        "notify",
        pytest.param("archive", marks=pytest.mark.long),
        pytest.param("monitor", marks=pytest.mark.long),
    ],
)
async def test_a_subscriber_catches_up_after_an_outage_without_affecting_others(
    fleet: Fleet, space: Space, tmp_path: Path, stopped: str
) -> None:
    archive = tmp_path / "archive"
    async with receiving() as receiver, watching_outcomes(space) as watcher:
        environment = {
            "PHOTO_WEBHOOK_URLS": f"{receiver.url}/hook",
            "PHOTO_WEBHOOK_SECRET": "a secret of some length",
            "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
            "PHOTO_ARCHIVE_URL": archive.as_uri(),
        }
        api = await fleet.start_api("api,workers")
        running = {
            name: await fleet.start(name, environment=environment)
            for name in ("notify", "archive", "monitor")
        }
        # Killed during the first events, so that some are redelivered.
        ids = [await fleet.upload(api, SAMPLES / "cat-small.jpg") for _ in range(3)]
        running.pop(stopped).kill()
        ids += await _upload_for(fleet, api, OUTAGE_S)
        documents = await fleet.outcomes(api, ids)
        event_ids = {f"{d['id']}:{d['revision']}" for d in documents}
        for name in running:
            await until(partial(_has_all, name, event_ids, fleet, running, receiver, archive))
        running[stopped] = await fleet.start(stopped, environment=environment)
        if stopped == "monitor":  # its counters were lost when it was killed
            events = await watcher.wait_for(len(ids))
            assert {event.event_id for event in events} == event_ids
            await until(lambda: _monitor_is_idle(fleet, running["monitor"], len(ids) - 3))
        for name in ("notify", "archive"):
            await until(partial(_has_all, name, event_ids, fleet, running, receiver, archive))
        # Only events in progress at the kill may be repeated, with the same id.
        received = Counter(call.headers["webhook-id"] for call in receiver.calls)
        assert set(received) == event_ids
        assert sum(received.values()) - len(event_ids) <= (3 if stopped == "notify" else 0)
        archived = [path.parent.parent.name for path in archive.rglob("status.json")]
        assert sorted(archived) == sorted(ids), "an outcome was archived twice, or none"
        await watcher.until_queues_empty()


async def _upload_for(fleet: Fleet, api: RoleProcess, seconds: float) -> list[str]:
    loop = asyncio.get_running_loop()
    end, ids = loop.time() + seconds, []
    while loop.time() < end:
        ids.append(await fleet.upload(api, SAMPLES / "cat-small.jpg"))
        await asyncio.sleep(PAUSE_S)
    return ids


async def _has_all(
    name: str,
    event_ids: set[str],
    fleet: Fleet,
    running: Mapping[str, RoleProcess],
    receiver: Receiver,
    archive: Path,
) -> bool:
    match name:
        case "notify":
            return {call.headers["webhook-id"] for call in receiver.calls} >= event_ids
        case "archive":
            return len(list(archive.rglob("status.json"))) >= len(event_ids)
        case _:
            return await _monitor_is_idle(fleet, running[name], len(event_ids))


async def _monitor_is_idle(fleet: Fleet, monitor: RoleProcess, events: int) -> bool:
    async with fleet.http.get(f"{monitor.url}/metrics") as response:
        text = await response.text()
    (counted,) = re.findall(
        r'^photo_outcomes_total\{status="done"\} (\S+)$', text, re.MULTILINE
    ) or [0]
    return float(counted) >= events
