"""Photos finish beside a listener whose queue refuses every event, and no event is lost."""

from collections import Counter

import aio_pika
import pytest
from aio_pika.abc import AbstractQueue

from photo_pipeline.storage.mongo.client import Database
from support.paths import SAMPLES
from support.servers.processes import Fleet, Space
from support.servers.quick_presets import space_with_quick_presets  # noqa: F401
from support.waiting import until

ALWAYS_FULL = {"x-max-length": 0, "x-overflow": "reject-publish"}
WITHIN_S = 150  # more than the lease of a killed process


async def _event_ids(queue: AbstractQueue) -> Counter[str]:
    ids = Counter()
    while message := await queue.get(fail=False, no_ack=True):
        ids[message.message_id] += 1
    return ids


@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    ("photos", "kills"), [(3, False), pytest.param(200, True, marks=pytest.mark.long)]
)
async def test_photos_finish_and_their_events_wait(
    fleet: Fleet, space: Space, database: Database, photos: int, kills: bool
) -> None:
    exchange = f"{space.prefix}processed_images"
    api = await fleet.start_api("api,workers")
    async with await aio_pika.connect(space.environment["PHOTO_AMQP_URL"]) as connection:
        channel = await connection.channel()
        full = await channel.declare_queue(exclusive=True, arguments=ALWAYS_FULL)
        healthy = await channel.declare_queue(exclusive=True)
        await full.bind(exchange)
        await healthy.bind(exchange)
        ids = [await fleet.upload(api, SAMPLES / "cat-small.jpg") for _ in range(photos)]
        for photo_id in ids:
            assert (await fleet.outcome(api, photo_id))["status"] == "done"
        reconcile = await fleet.start("reconcile")
        async with fleet.http.delete(f"{api.url}/photos/{ids[-1]}?erase=true") as response:
            assert response.ok
        await until(lambda: database["jobs"].find_one({"state": "done", "done": 1}))

        async def check_names_the_exchange() -> bool:
            async with fleet.http.get(f"{reconcile.url}/readyz") as response:
                return response.ok and exchange in (await response.json())["checks"]["listeners"]

        async def are_kept(events: int) -> bool:
            return await database["refused_events"].count_documents({}) == events

        await until(check_names_the_exchange)
        await until(lambda: are_kept(photos + 1))
        at_once = await _event_ids(healthy)
        assert len(at_once) == photos + 1
        # Besides the probe, both the API and the job may publish the deletion. In a long run,
        # a reconnect may also lose a confirm.
        assert sum(copies > 1 for copies in at_once.values()) <= 2 + photos // 50

        if kills:
            api.kill()
        await full.unbind(exchange)
        await until(lambda: are_kept(0), within_s=WITHIN_S)
        assert set(await _event_ids(healthy)) == set(at_once)
