"""RabbitMQ and MongoDB die and restart while the roles keep running."""

import asyncio
import os
import shutil
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

from photo_pipeline.embedded.servers import EmbeddedServers
from support.outcome_watcher import watching_outcomes
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.paths import ROOT, SAMPLES
from support.servers.compose_stack import show
from support.servers.freezing import frozen
from support.servers.held_stage import held_at_work
from support.servers.kubernetes_service import service
from support.servers.processes import NO_TRASH, Fleet, RoleProcess, Space
from support.servers.quick_presets import QUICK_PRESETS
from support.servers.rabbitmq import memory_alarm
from support.waiting import until

PHOTO = SAMPLES / "rocket-adobe-rgb.jpg"
SMALL = SAMPLES / "cat-small.jpg"

OUTAGE_S = float(os.environ.get("TEST_BROKER_OUTAGE_S", "10"))

SETTLING_S = 2.5
"""Wait this long before killing RabbitMQ. It saves its table of raft members every 0.5 s, and loses
a queue for good if it is killed within a second of the queue's declaration."""

IMPATIENT = """
import functools
from photo_pipeline.reconcile import lost_messages
lost_messages.LostMessageSearch = functools.partial(lost_messages.LostMessageSearch, margin_s=1)
lost_messages.INTERVAL_S = 0.5
"""
"""Runs first in the process of the role, and only shortens its margin and interval."""


@pytest.mark.long
async def test_the_broker_is_killed_under_50_photos_and_no_role_restarts(
    fleet: Fleet, space: Space, servers: EmbeddedServers
) -> None:
    async with watching_outcomes(space) as watcher:
        settled = asyncio.create_task(asyncio.sleep(SETTLING_S))
        api = await fleet.start_api("api,reconcile")
        workers = [
            await fleet.start(role) for role in ("resize", "watermark,detect", "subscribers")
        ]
        await settled
        ids = await asyncio.gather(*(fleet.upload(api, PHOTO) for _ in range(50)))

        async def some_done() -> bool:
            documents = await asyncio.gather(*(fleet.status(api, i) for i in ids))
            return len([d for d in documents if d["status"] == "done"]) >= 5

        await until(some_done)
        await servers.rabbitmq.kill()
        await fleet.until_connected(api, connected=False)
        await servers.rabbitmq.start()
        documents = await fleet.outcomes(api, ids, within_s=150)
        assert [d["status"] for d in documents] == ["done"] * 50
        for process in (api, *workers):
            await fleet.until_connected(process)
            assert process.process.returncode is None
    async with watching_outcomes(space) as watcher:
        events = await watcher.wait_for_photos(ids)
        assert {event.photo_id for event in events} == set(ids)
        assert len({event.event_id for event in events}) == 50, "a photo had two outcomes"
        await watcher.until_queues_empty()


async def test_api_serves_during_a_broker_outage(fleet: Fleet, servers: EmbeddedServers) -> None:
    """Kubernetes keeps its replicas in the Service: uploads, status and pictures keep working."""
    replicas = await asyncio.gather(*(fleet.start_api(environment=QUICK_PRESETS) for _ in range(2)))
    others = await asyncio.gather(fleet.start("workers,subscribers"), fleet.start("reconcile"))
    loop = asyncio.get_running_loop()
    ids = []
    async with service(replicas) as api:
        done = await fleet.outcome(api, await fleet.upload(api, SMALL))
        await asyncio.sleep(SETTLING_S)
        await servers.rabbitmq.stop()
        back_at = loop.time() + OUTAGE_S
        for process in others:
            await fleet.until_ready(process, ready=False)
        ids += await asyncio.gather(*(fleet.upload(api, SMALL) for _ in range(40)))  # asserts 202
        while loop.time() < back_at:
            ids.append(await fleet.upload(api, SMALL))
            assert (await fleet.status(api, ids[-1]))["status"] == "queued"
            for rendition in done["renditions"]:
                async with fleet.http.get(f"{api.url}{rendition['url']}") as response:
                    assert response.status == 200
                    assert len(await response.read()) == rendition["bytes"]
            await asyncio.sleep(0.5)
        for process in replicas:
            await fleet.until_connected(process, connected=False)
            assert "photo_broker_connected 0.0" in await _metrics(fleet, process)
        for process in others:
            await fleet.until_ready(process, ready=False)
        await servers.rabbitmq.start()
        started = loop.time()
        documents = await fleet.outcomes(api, ids, within_s=180 + len(ids))
    assert [d["status"] for d in documents] == ["done"] * len(ids)
    assert {s["attempts"] for d in documents for s in d["stages"]} == {1}
    show(
        f"down for {OUTAGE_S:g} s, {api.probes} probes, {len(ids)} photos uploaded meanwhile "
        f"and done {loop.time() - started:.1f} s later"
    )
    for process in (*replicas, *others):
        await fleet.until_ready(process)
        await fleet.until_connected(process)
        assert process.process.returncode is None
    assert "photo_broker_connected 1.0" in await _metrics(fleet, replicas[0])


async def _metrics(fleet: Fleet, process: RoleProcess) -> str:
    async with fleet.http.get(f"{process.url}/metrics") as response:
        return await response.text()


async def test_a_connection_closed_by_force_loses_no_photo_in_progress(
    fleet: Fleet, servers: EmbeddedServers
) -> None:
    """An operator closes every connection of every role at once."""
    api = await fleet.start_api("api,watermark,detect", environment=QUICK_PRESETS)
    stage, ids, sandbox = await held_at_work(fleet, api, 2)
    await servers.rabbitmq.rabbitmqctl("close_all_connections", "on purpose")
    for child in sandbox:
        with suppress(psutil.NoSuchProcess):  # its work may have been cancelled
            child.resume()
    await fleet.until_ready(stage)
    documents = await fleet.outcomes(api, ids, within_s=120)
    assert [d["status"] for d in documents] == ["done"] * 2
    for document in documents:
        ends = [e["type"] for e in document["timeline"] if e["type"].startswith("photo.")]
        assert ends == ["photo.queued", "photo.done"]
    assert (api.process.returncode, stage.process.returncode) == (None, None)


async def test_without_the_broker_photos_can_be_deleted_but_queues_not_counted(
    fleet: Fleet, space: Space, servers: EmbeddedServers
) -> None:
    api = await fleet.start_api(environment=NO_TRASH)
    photo_id = await fleet.upload(api, PHOTO)
    await servers.rabbitmq.stop()
    await fleet.until_connected(api, connected=False)

    async def unknown() -> bool:
        async with fleet.http.get(f"{api.url}/queues") as response:
            if response.status == 200:
                return False
            assert response.status == 503
            assert response.headers["Retry-After"]
            return bool((await response.json())["code"] == "broker_unavailable")

    await until(unknown)
    async with fleet.http.delete(f"{api.url}/photos/{photo_id}") as response:
        assert response.status == 202

    def erased() -> bool:
        return space.files() == []

    await until(erased)
    await servers.rabbitmq.start()

    async def known() -> bool:
        async with fleet.http.get(f"{api.url}/queues") as response:
            return response.status == 200

    await until(known)


async def test_reconcile_republishes_one_message_per_photo_after_the_broker_lost_all(
    fleet: Fleet, space: Space, servers: EmbeddedServers, tmp_path: Path
) -> None:
    """RabbitMQ loses its disk, and only the status documents remain."""
    (tmp_path / "sitecustomize.py").write_text(IMPATIENT)
    path = os.pathsep.join(map(str, (tmp_path, ROOT / "src")))
    api = await fleet.start_api(environment=QUICK_PRESETS)
    await fleet.start("reconcile", environment={"PYTHONPATH": path})
    ids = [await fleet.upload(api, PHOTO) for _ in range(10)]

    async def waiting() -> bool:
        async with fleet.http.get(f"{api.url}/queues") as response:
            stages = (await response.json()).get("stages", [])
        return [row["ready"] for row in stages if row["stage"] == "resize"] == [len(ids)]

    await until(waiting)
    await servers.rabbitmq.kill()
    shutil.rmtree(servers.rabbitmq.launch.database)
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


async def test_the_outbox_of_a_killed_api_is_flushed(
    fleet: Fleet, servers: EmbeddedServers
) -> None:
    """The API accepts a photo without RabbitMQ, then dies: only the status document remains."""
    api = await fleet.start_api()
    await servers.rabbitmq.stop()
    photo_id = await fleet.upload(api, PHOTO)
    api.kill()
    await api.process.wait()
    await servers.rabbitmq.start()
    api = await fleet.start_api("api,workers,reconcile")
    assert (await fleet.outcome(api, photo_id))["status"] == "done"


async def test_roles_recover_after_the_database_is_killed(
    fleet: Fleet, servers: EmbeddedServers
) -> None:
    api = await fleet.start_api("api,workers,reconcile")
    ids = await asyncio.gather(*(fleet.upload(api, PHOTO) for _ in range(20)))
    assert (await fleet.status(api, ids[-1]))["status"] != "done"
    await servers.mongod.kill()
    await fleet.until_ready(api, ready=False)
    await servers.mongod.start()
    documents = await fleet.outcomes(api, ids, within_s=120)
    assert [d["status"] for d in documents] == ["done"] * 20


@pytest.mark.long
async def test_pictures_follow_changes_at_another_api_and_outlast_frozen_servers(
    fleet: Fleet, servers: EmbeddedServers, tmp_path: Path
) -> None:
    presets = tmp_path / "presets.toml"
    presets.write_text('[default]\ngate = "off"\n[watermarked]\nwatermark.unmarked = "withheld"\n')
    keys = {"PHOTO_API_KEYS": KEYS, "PHOTO_PRESETS_FILE": str(presets)}
    writing, serving = await asyncio.gather(
        fleet.start_api("api,workers", environment=keys), fleet.start_api(environment=keys)
    )
    async with http_session() as http:
        operator, viewer = Caller(http, writing.url, OPERATOR), Caller(http, serving.url)
        owner = Caller(http, serving.url, (await operator.token("ada")).secret)
        changes = (
            ("POST", "/review/{}", {"verdict": "reject"}, 403),
            ("DELETE", "/photos/{}", None, 410),
            ("DELETE", "/photos/{}?erase=true", None, 410),
            ("PATCH", "/photos/{}", {"edit": {"rotate": 90}}, 409),
            ("PATCH", "/photos/{}", {"owner": "bob"}, 404),
            ("POST", "/photos/{}/reprocess", {"preset": "watermarked"}, 403),
        )
        ids = []
        for _ in range(len(changes) + 1):
            ids.append((await operator.upload(SMALL.read_bytes(), owner="ada"))[1]["id"])
            assert (await operator.json(f"/status/{ids[-1]}?wait=60"))["status"] == "done"
            async with owner.request("GET", f"/photos/{ids[-1]}/320") as response:
                cached = {"If-None-Match": response.headers["ETag"]}  # a 304 needs no file
        unchanged = f"/photos/{ids.pop()}"

        async with frozen(servers.rabbitmq.pid):
            for photo_id, (method, path, body, status) in zip(ids, changes, strict=True):
                picture = f"/photos/{photo_id}/320"
                assert await owner.status(picture, headers=cached) == 304
                assert await operator.status(path.format(photo_id), method, json=body) in (200, 202)
                assert await owner.status(picture, headers=cached) == status, (path, body)

        async with frozen(servers.mongod.pid):
            for caller in (owner, viewer):
                async with caller.request("GET", f"{unchanged}/320") as response:
                    assert response.status == 200
                    assert response.headers["Cache-Control"] == "public, max-age=10"
            assert await viewer.status(f"/photos/{ids[0]}/320") == 503
            assert await viewer.status(f"/photos/{ids[1]}/320") == 410
            assert await owner.status(f"{unchanged}/original") == 503

        async def recovered() -> bool:
            return await owner.status(f"{unchanged}/original") == 200

        await until(recovered)


async def test_a_memory_alarm_delays_photos_and_loses_none(
    fleet: Fleet, space: Space, servers: EmbeddedServers
) -> None:
    """RabbitMQ still delivers messages and accepts acknowledgements, but no new messages."""
    async with watching_outcomes(space) as watcher:
        api = await fleet.start_api("api,workers,reconcile")
        ids = [await fleet.upload(api, PHOTO) for _ in range(5)]

        async def some_done() -> bool:
            return bool((await fleet.status(api, ids[0]))["status"] == "done")

        await until(some_done)
        async with memory_alarm(servers):
            ids += [await fleet.upload(api, PHOTO) for _ in range(5)]

            def timed_out() -> bool:
                return "background.interrupted" in api.log.read_text()

            await until(timed_out, within_s=60)
        documents = await fleet.outcomes(api, ids, within_s=120)
        assert [d["status"] for d in documents] == ["done"] * 10
        seen: set[str] = set()

        async def all_notified() -> bool:
            seen.update(event.event_id for event in await watcher.events())
            return len(seen) >= 10

        await until(all_notified)
        assert len(seen) == 10
