"""Purges and webhooks after takedowns, while their receivers limit the rate or are down."""

import json
from collections import deque
from collections.abc import AsyncIterator
from typing import Any

import pytest
from aiohttp import web

from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.owners import Caller
from support.paths import SAMPLES
from support.pipeline import make_photo
from support.purge_api import PurgeApi, purge_api
from support.servers.processes import Fleet
from support.waiting import until
from support.webhook_receiver import Receiver, receiving

PHOTO = SAMPLES / "cat-small.jpg"
PHOTOS = 220
"""More than two full requests. With the repeats, about six are needed."""
REJECT = {"verdict": "reject", "by": "ada"}


@pytest.fixture
async def cdn() -> AsyncIterator[PurgeApi]:
    async with purge_api() as api:
        yield api


@pytest.fixture
async def broken_receiver() -> AsyncIterator[Receiver]:
    async with receiving() as receiver:
        receiver.responses["/hook"] = deque(web.Response(status=500) for _ in range(1000))
        yield receiver


async def start(fleet: Fleet, **environment: str) -> Caller:
    api = await fleet.start_api("api,notify,reconcile", environment=environment)
    return Caller(fleet.http, api.url)


def webhooks(receiver: Receiver, delays_s: str) -> dict[str, str]:
    return {
        "PHOTO_WEBHOOK_URLS": f"{receiver.url}/hook",
        "PHOTO_WEBHOOK_SECRET": "a-secret-of-this-test",
        "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
        "PHOTO_WEBHOOK_RETRY_DELAYS_S": delays_s,
    }


async def reaches(api: Caller, path: str, condition: Any, within_s: float = 120) -> Any:
    async def reached() -> Any:
        document = await api.json(path)
        return condition(document) and document

    return await until(reached, within_s=within_s, interval_s=0.2)


def notify(queues: dict[str, Any]) -> dict[str, Any]:
    return next(each for each in queues["subscribers"] if each["subscriber"] == "notify")


@pytest.mark.long
async def test_erasure_of_many_photos_keeps_to_the_free_plan(
    fleet: Fleet, database: Database, cdn: PurgeApi
) -> None:
    api = await start(fleet, PHOTO_PURGE_URLS=cdn.url, PHOTO_PURGE_BATCH="100")
    photos = [make_photo().model_copy(update={"owner": "ada"}) for _ in range(PHOTOS)]
    for photo in photos:
        await MongoPhotos(database).insert(photo)

    job = await api.json("/owners/ada", "DELETE", 202)
    job = await api.finished_job(job["id"], within_s=240)

    assert (job["state"], job["done"], job["failed"], job["purges_owed"]) == ("done", PHOTOS, 0, 0)
    assert cdn.purged == {photo.id for photo in photos}
    assert len(cdn.accepted) <= PHOTOS // 20, [len(tags) for tags in cdn.accepted]
    assert (await api.json("/queues"))["purges"] == {"owed": 0, "oldest_s": None, "error": None}


async def test_waiting_events_are_counted_and_lose_erased_data(
    fleet: Fleet, broken_receiver: Receiver
) -> None:
    delays_s = ",".join(str(3 + n / 10) for n in range(10))
    api = await start(fleet, **webhooks(broken_receiver, delays_s))
    erased, given = [
        await fleet.upload(api, PHOTO, owner="wombat", caption=caption)
        for caption in ("quokka", "stays")
    ]
    for photo_id in (erased, given):
        await api.json(f"/review/{photo_id}", "POST", json=REJECT)
    await reaches(api, "/queues", lambda queues: notify(queues)["retrying"] == 2)
    await api.json(f"/photos/{given}", "PATCH", json={"owner": "grace"})
    job = await api.json("/owners/wombat", "DELETE", 202)
    await api.finished_job(job["id"])
    refused = len(broken_receiver.calls)
    broken_receiver.responses.clear()

    def delivered() -> set[tuple[str, str]]:
        events = [json.loads(call.body) for call in broken_receiver.calls[refused:]]
        return {(event["photo_id"], event["type"]) for event in events}

    expected = {(erased, "photo.deleted"), (given, "photo.rejected"), (given, "photo.edited")}
    await until(lambda: delivered() >= expected)
    await reaches(api, "/queues", lambda queues: notify(queues)["retrying"] == 0)
    assert delivered() == expected
    for call in broken_receiver.calls[refused:]:
        assert b"wombat" not in call.body
        assert b"quokka" not in call.body
        assert (PHOTO.name.encode() in call.body) is (given.encode() in call.body)


async def test_dead_letters_of_deletions_can_be_replayed(
    fleet: Fleet, database: Database, broken_receiver: Receiver
) -> None:
    api = await start(fleet, **webhooks(broken_receiver, "0.1"))
    deleted, erased = [await fleet.upload(api, PHOTO, owner=name) for name in ("grace", "wombat")]
    await api.json(f"/review/{erased}", "POST", json=REJECT)
    for photo_id in (deleted, erased):
        await api.json(f"/photos/{photo_id}", "DELETE", 202)

    async def all_events_have_failed() -> bool:
        # The outbox of a queued photo stays pending, so the deletion repeats the rejection's event.
        return len(await database["dead_letters"].distinct("message.id")) == 3

    await until(all_events_have_failed)
    job = await api.json("/owners/wombat", "DELETE", 202)
    await api.finished_job(job["id"])
    (kept,) = await database["dead_letters"].find({"photo_id": erased}).to_list(None)
    assert "wombat" not in str(kept)
    assert PHOTO.name not in str(kept)
    broken_receiver.responses.clear()
    broken_receiver.calls.clear()

    replay = await api.json("/dead/replay", "POST", 202, json={})

    assert (len(replay["replayed"]), replay["refused"]) == (2, [])
    events = [json.loads(c.body) for c in await until(lambda: broken_receiver.received("/hook", 2))]
    assert {(event["type"], event["photo_id"], event["owner"]) for event in events} == {
        ("photo.deleted", deleted, "grace"),
        ("photo.deleted", erased, None),
    }
