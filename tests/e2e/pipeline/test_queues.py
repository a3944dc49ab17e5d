"""The queues, as an operator sees them."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import aio_pika

from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.storage.mongo.client import MAX_INDEXES, Database
from photo_pipeline.storage.mongo.queries.photo_indexes import INDEXES
from support.paths import SAMPLES
from support.readiness import ReadinessReport, until_readiness
from support.servers.processes import DEBUG, Fleet, RoleProcess, Space
from support.servers.rabbitmq import evaluate
from support.waiting import until

PHOTO = SAMPLES / "cat-small.jpg"
LATER = {"PHOTO_RETRY_DELAYS_S": "300"}  # longer than the test


async def _queues(fleet: Fleet, api: RoleProcess) -> dict[str, Any]:
    async with fleet.http.get(f"{api.url}/queues") as response:
        assert response.status == 200, await response.text()
        assert response.headers["Cache-Control"] == "private, no-store"
        found: dict[str, Any] = await response.json()
        return found


async def _until(
    fleet: Fleet, api: RoleProcess, stage: str, fact: Callable[[dict[str, Any]], bool]
) -> dict[str, Any]:
    async def seen() -> dict[str, Any] | None:
        found = await _queues(fleet, api)
        row: dict[str, Any] = next(s for s in found["stages"] if s["stage"] == stage)
        return row if fact(row) else None

    row = await until(seen, interval_s=0.2)  # each request counts all queues
    assert row is not None
    return row


async def test_idle_pipeline_has_empty_queues(fleet: Fleet) -> None:
    api = await fleet.start_api()
    found = await _queues(fleet, api)
    assert [s["stage"] for s in found["stages"]] == ["resize", "watermark", "detect"]
    for row in found["stages"]:
        numbers = {k: v for k, v in row.items() if k not in ("stage", "queue", "oldest_s")}
        assert set(numbers.values()) == {0}, row
        assert row["oldest_s"] is None
        assert row["queue"].endswith(f".{row['stage']}")
    (monitor,) = (s for s in found["subscribers"] if s["subscriber"] == "monitor")
    assert (monitor["ready"], monitor["dead"], monitor["consumers"]) == (0, 0, 0)


async def test_a_subscriber_is_removed_with_its_queues(
    fleet: Fleet, space: Space, servers: EmbeddedServers
) -> None:
    api = await fleet.start_api("api,workers")
    assert (await fleet.outcome(api, await fleet.upload(api, PHOTO)))["status"] == "done"
    assert await api.terminate() == 0
    outcomes = f"{space.prefix}processed_images."
    await servers.rabbitmq.rabbitmqctl("delete_queue", f"{outcomes}archive")  # as in the manual
    async with await aio_pika.connect(space.environment["PHOTO_AMQP_URL"]) as connection:
        channel = await connection.channel()  # each rabbitmqctl would start an Erlang VM
        for queue in ("archive.dead", "notify", "notify.dead"):
            await channel.queue_delete(outcomes + queue)

    api = await fleet.start_api("all", environment={"PHOTO_SUBSCRIBERS": "monitor"})
    found = await _queues(fleet, api)
    assert [(s["subscriber"], s["consumers"]) for s in found["subscribers"]] == [("monitor", 1)]
    assert (await fleet.outcome(api, await fleet.upload(api, PHOTO)))["status"] == "done"
    name = f'{{resource, _, queue, <<"{outcomes}", Name/binary>>}}'
    names = f"lists:sort([Name || {name} <- rabbit_amqqueue:list_names()])"
    await evaluate(servers, f'[<<"monitor">>, <<"monitor.dead">>] = {names}, ok')


async def test_queues_show_waiting_running_and_failed_photos(fleet: Fleet, tmp_path: Path) -> None:
    api = await fleet.start_api(environment=LATER)
    ids = [await fleet.upload(api, PHOTO) for _ in range(2)]
    row = await _until(fleet, api, "resize", lambda row: row["ready"] == 2)
    assert (row["consumers"], row["running"]) == (0, 0)
    assert row["oldest_s"] > 0
    for photo_id in ids:  # none may be in the way of what is held below
        async with fleet.http.delete(f"{api.url}/photos/{photo_id}") as response:
            assert response.status == 202
    row = await _until(fleet, api, "resize", lambda row: row["oldest_s"] is None)
    resize = await fleet.start("resize", environment=LATER | DEBUG)
    await _until(fleet, api, "resize", lambda row: row["ready"] == 0 and row["consumers"] == 1)

    held = resize.sandbox()
    for process in held:
        process.suspend()
    for _ in range(3):
        await fleet.upload(api, PHOTO)
    row = await _until(fleet, api, "resize", lambda row: (row["running"], row["ready"]) == (1, 2))
    assert (row["consumers"], row["retrying"], row["dead"]) == (1, 0, 0)
    assert row["oldest_s"] > 0

    for process in held:  # its photo will be retried, the others continue
        process.kill()
    row = await _until(fleet, api, "resize", lambda row: (row["retrying"], row["ready"]) == (1, 0))
    waiting = await _until(fleet, api, "watermark", lambda row: row["ready"] == 2)
    assert (waiting["consumers"], waiting["running"]) == (0, 0)
    assert waiting["oldest_s"] > 0
    row = await _until(fleet, api, "resize", lambda row: row["rate"] > 0)

    truncated = tmp_path / "truncated.jpg"
    truncated.write_bytes(PHOTO.read_bytes()[:20_000])
    photo_id = await fleet.upload(api, truncated)
    assert (await fleet.outcome(api, photo_id))["status"] == "failed"
    row = await _until(fleet, api, "resize", lambda row: row["dead"] == 1)
    assert (row["running"], row["retrying"], row["oldest_s"]) == (0, 1, None)


async def test_a_paused_stage_lets_photos_wait_and_is_healthy(fleet: Fleet) -> None:
    async def pause(paused: bool) -> None:
        url = f"{api.url}/queues/watermark"
        async with fleet.http.post(url, json={"paused": paused}) as response:
            assert response.status == 200, await response.text()

    api = await fleet.start_api()
    workers = await fleet.start("workers")
    await _until(fleet, api, "watermark", lambda row: row["consumers"] == 1)
    await pause(True)
    await _until(fleet, api, "watermark", lambda row: row["paused"] and not row["consumers"])
    photo_id = await fleet.upload(api, PHOTO)
    await _until(fleet, api, "watermark", lambda row: row["ready"] == 1)

    assert await workers.terminate() == 0
    workers = await fleet.start("workers")
    await fleet.until_ready(workers)
    row = await _until(fleet, api, "resize", lambda row: row["consumers"] == 1)
    assert not row["paused"]
    await _until(fleet, api, "watermark", lambda row: row["ready"] == 1 and not row["consumers"])

    await pause(False)
    assert (await fleet.outcome(api, photo_id))["status"] == "done"


async def test_refused_index_is_a_failed_check_until_there_is_room(
    fleet: Fleet, database: Database
) -> None:
    async def until_index_check(result: str) -> None:
        def is_expected(found: ReadinessReport) -> bool:
            # The process stays ready, because a rolling restart must continue.
            return found.is_ready and found.checks["indexes"] == result

        await until_readiness(fleet.http, api.url, is_expected)

    async def failed_checks() -> list[dict[str, Any]]:
        found = await _queues(fleet, api)
        return [each for each in found["failed_checks"] if each["check"] == "indexes"]

    one_too_many = MAX_INDEXES - len(INDEXES)  # the index of `_id` counts too
    own_indexes = [await database["photos"].create_index(f"own_{n}") for n in range(one_too_many)]
    api = await fleet.start_api("api,reconcile")
    (failure,) = await until(failed_checks, interval_s=0.2)
    assert "collection photos: a collection can have at most 64" in failure["reason"]
    await until_index_check(failure["reason"])
    async with fleet.http.get(f"{api.url}/metrics") as response:
        assert 'photo_queue_wait_seconds{stage="detect"} 0.0' in await response.text()

    for name in own_indexes:
        await database["photos"].drop_index(name)
    await until_index_check("ok")
