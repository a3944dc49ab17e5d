"""A photo that is deleted without a trash stays deleted, whatever is processing it."""

import asyncio
import json
import signal
from typing import Any

import aiohttp
import psutil

from photo_pipeline.domain.values.pipeline import SUBSCRIBERS
from support.outcome_watcher import watching_outcomes
from support.paths import SAMPLES
from support.servers.processes import DEBUG, NO_TRASH, Fleet, RoleProcess, Space
from support.servers.quick_presets import space_with_quick_presets  # noqa: F401
from support.waiting import DEADLINE_S, until
from support.webhook_receiver import Receiver

PHOTO = SAMPLES / "coffee-gps.jpg"
STAGES = ("resize", "watermark", "detect")
WEBHOOK_SECRET = "whsec_c2VjcmV0IG9mIDI0IHJhbmRvbSBieXRl"  # noqa: S105


async def _delete(fleet: Fleet, api: RoleProcess, photo_id: str) -> None:
    async with fleet.http.delete(f"{api.url}/photos/{photo_id}") as response:
        assert response.status == 202
        assert await response.json() == {"id": photo_id, "status": "deleted"}


async def _until_erased(space: Space) -> None:
    def erased() -> bool:
        return space.files() == []

    await until(erased)


async def _frames(fleet: Fleet, api: RoleProcess, photo_id: str, since: int) -> list[str]:
    url = f"{api.url}/ws/{photo_id}?since={since}"
    async with fleet.http.ws_connect(url) as socket:
        frames = [json.loads(message.data)["type"] async for message in socket]
        assert socket.close_code == 1000
    return frames


async def test_dead_letter_of_a_deleted_photo_leaves_mongodb_and_rabbitmq(
    fleet: Fleet, receiver: Receiver
) -> None:
    async def get(path: str) -> Any:
        async with fleet.http.get(f"{api.url}{path}") as response:
            return await response.json()

    async def letters() -> Any:
        return (await get("/dead"))["items"]

    async def queued(count: int) -> bool:
        queues = await get("/queues")
        return sum(each["dead"] for each in queues["subscribers"]) == count

    refused = {"PHOTO_WEBHOOK_URLS": receiver.url, "PHOTO_WEBHOOK_SECRET": WEBHOOK_SECRET}
    api = await fleet.start_api("api,workers,notify,reconcile", environment=refused | NO_TRASH)
    photo_id = await fleet.upload(api, PHOTO, metadata='{"album": "hospital"}')
    (letter,) = await until(letters)
    assert "hospital" in str(await get(f"/dead/{letter['id']}"))
    await until(lambda: queued(1))
    await _delete(fleet, api, photo_id)
    await until(lambda: queued(0))
    assert "hospital" not in str(await get(f"/dead/{letter['id']}"))


async def test_a_done_photo_is_deleted_with_every_byte(fleet: Fleet, space: Space) -> None:
    api = await fleet.start_api("api,workers", environment=NO_TRASH)
    photo_id = await fleet.upload(api, PHOTO, metadata='{"album": "secret"}')
    done = await fleet.outcome(api, photo_id)
    assert len(space.pictures()) == 1 + len(done["renditions"])
    async with fleet.http.ws_connect(f"{api.url}/ws") as everything:
        assert (await everything.receive_json())["type"] == "snapshot"
        await _delete(fleet, api, photo_id)
        frame = await everything.receive_json(timeout=DEADLINE_S)
        assert (frame["type"], frame["photo_id"]) == ("photo.deleted", photo_id)
    await _until_erased(space)
    stone = await fleet.status(api, photo_id, wait_s=10)
    assert (stone["status"], stone["revision"]) == ("deleted", done["revision"] + 1)
    assert stone["timeline"][-1]["type"] == "photo.deleted"
    assert (stone["renditions"], stone["metadata"]) == ([], {})
    assert (stone["placeholder"], stone["detection"], stone["srcset"]) == (None, None, {})
    assert await _frames(fleet, api, photo_id, done["revision"]) == ["photo.deleted"]
    for name in ("original", "160", "nothing"):
        async with fleet.http.get(f"{api.url}/photos/{photo_id}/{name}") as response:
            assert response.status == 410
            assert (await response.json())["code"] == "photo_deleted"
    await _delete(fleet, api, photo_id)
    assert await fleet.status(api, photo_id) == stone
    async with fleet.http.get(f"{api.url}/photos") as response:
        assert (await response.json())["items"] == []
    async with fleet.http.get(f"{api.url}/photos", params={"status": "deleted"}) as response:
        assert [item["id"] for item in (await response.json())["items"]] == [photo_id]


async def test_an_unknown_photo_cannot_be_deleted(fleet: Fleet) -> None:
    api = await fleet.start_api(environment=NO_TRASH)
    async with fleet.http.delete(f"{api.url}/photos/nothing/") as response:
        assert response.status == 404
        assert (await response.json())["code"] == "unknown_photo"


async def test_photo_deleted_while_queued_is_never_started(fleet: Fleet, space: Space) -> None:
    async with watching_outcomes(space) as watcher:
        api = await fleet.start_api(environment=NO_TRASH)
        photo_id = await fleet.upload(api, PHOTO)
        await _delete(fleet, api, photo_id)
        await _until_erased(space)
        resize = await fleet.start("resize")
        await _until_attempts(fleet, resize, "resize", "obsolete")
        stone = await fleet.status(api, photo_id)
        assert [e["type"] for e in stone["timeline"]] == ["photo.queued", "photo.deleted"]
        assert space.files() == []
        assert [(e.type, e.photo_id) for e in await watcher.events()] == [
            ("photo.deleted", photo_id)
        ]


async def _until_attempts(fleet: Fleet, role: RoleProcess, stage: str, result: str) -> None:
    wanted = f'photo_stage_attempts_total{{result="{result}",stage="{stage}"}} 1.0'

    async def counted() -> bool:
        async with fleet.http.get(f"{role.url}/metrics") as response:
            return wanted in await response.text()

    await until(counted)


async def _begun(
    fleet: Fleet, api: RoleProcess, stage: str, role: RoleProcess
) -> tuple[str, list[psutil.Process]]:
    """Return a photo that the stage is processing, and the stage's suspended processes."""
    held = role.sandbox()
    assert held
    for process in held:
        process.suspend()
    photo_id = await fleet.upload(api, PHOTO)

    async def running() -> bool:
        document = await fleet.status(api, photo_id)
        return any(s["name"] == stage and s["status"] == "running" for s in document["stages"])

    await until(running)
    return photo_id, held


async def _nothing_follows(
    fleet: Fleet, api: RoleProcess, space: Space, stone: dict[str, Any]
) -> None:
    assert await fleet.status(api, stone["id"]) == stone
    assert space.files() == []
    revision = stone["revision"]
    assert await _frames(fleet, api, stone["id"], revision - 1) == ["photo.deleted"]


async def test_photo_deleted_during_a_stage_stays_deleted(fleet: Fleet, space: Space) -> None:
    async with watching_outcomes(space) as watcher:
        api = await fleet.start_api(environment=NO_TRASH)
        roles = {stage: await fleet.start(stage, environment=DEBUG) for stage in STAGES}
        for stage, role in roles.items():
            await _delete_and_resume(fleet, api, space, stage, role)
            roles[stage] = await _delete_and_kill(fleet, api, space, stage, role)
        for role in roles.values():
            assert await role.terminate() == 0
        events = await watcher.events()
        assert [event.type for event in events] == ["photo.deleted"] * 2 * len(STAGES)
        assert len({event.photo_id for event in events}) == len(events)
        # No subscriber runs here, and no work is left.
        subscribers = {f"{space.prefix}processed_images.{name}" for name in SUBSCRIBERS}
        assert set(await watcher.left()) == subscribers


async def _delete_and_resume(
    fleet: Fleet, api: RoleProcess, space: Space, stage: str, role: RoleProcess
) -> None:
    photo_id, held = await _begun(fleet, api, stage, role)
    follower = asyncio.create_task(_frames(fleet, api, photo_id, 0))
    await _delete(fleet, api, photo_id)
    await _until_erased(space)
    assert (await asyncio.wait_for(follower, DEADLINE_S))[-1] == "photo.deleted"
    stone = await fleet.status(api, photo_id)
    for process in held:
        process.resume()  # it finishes its work, and finds that the photo is deleted
    await _until_attempts(fleet, role, stage, "obsolete")
    await _nothing_follows(fleet, api, space, stone)


async def _delete_and_kill(
    fleet: Fleet, api: RoleProcess, space: Space, stage: str, role: RoleProcess
) -> RoleProcess:
    """Return the role's next process, which has got the killed one's message."""
    photo_id, _ = await _begun(fleet, api, stage, role)
    await _delete(fleet, api, photo_id)
    await _until_erased(space)
    stone = await fleet.status(api, photo_id)
    role.kill()  # what it holds dies with it
    await role.process.wait()
    again = await fleet.start(stage, environment=DEBUG)
    await _until_attempts(fleet, again, stage, "obsolete")
    await _nothing_follows(fleet, api, space, stone)
    return again


async def test_process_suspended_during_the_deletion_changes_nothing(
    fleet: Fleet, space: Space
) -> None:
    """The process keeps its message, so the pause need not exceed the heartbeat timeout."""
    api = await fleet.start_api("api,watermark,detect", environment=NO_TRASH)
    role = await fleet.start("resize", environment=DEBUG)
    photo_id, held = await _begun(fleet, api, "resize", role)
    role.process.send_signal(signal.SIGSTOP)
    await _delete(fleet, api, photo_id)
    await _until_erased(space)
    stone = await fleet.status(api, photo_id)
    for process in held:
        process.resume()
    role.process.send_signal(signal.SIGCONT)
    await _until_attempts(fleet, role, "resize", "obsolete")
    await _nothing_follows(fleet, api, space, stone)


async def test_server_sent_events_report_the_deletion_and_end(fleet: Fleet) -> None:
    api = await fleet.start_api(environment=NO_TRASH)
    photo_id = await fleet.upload(api, PHOTO)
    url = f"{api.url}/events/{photo_id}"
    async with fleet.http.get(url, timeout=aiohttp.ClientTimeout(30)) as response:
        assert response.content_type == "text/event-stream"
        assert response.headers["X-Request-ID"]
        first = [await response.content.readline() for _ in range(4)]
        assert first[0].startswith(b"retry: ")
        assert first[1] == b"id: 1\n"
        assert json.loads(first[2].removeprefix(b"data: "))["type"] == "snapshot"
        await _delete(fleet, api, photo_id)
        rest = await response.content.read()
        assert rest.startswith(b"id: 2\n")
        assert b'"photo.deleted"' in rest
    async with fleet.http.get(url, headers={"Last-Event-ID": "1"}) as response:
        assert b"\nid: 2\n" in await response.read()
    async with fleet.http.get(url, headers={"Last-Event-ID": "2"}) as response:
        assert response.status == 204
    async with fleet.http.get(url, headers={"Last-Event-ID": "3"}) as response:
        assert response.status == 400
