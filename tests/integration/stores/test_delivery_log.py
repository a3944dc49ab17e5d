"""One suite over the fake and the real delivery log."""

import asyncio

import pytest

from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.storage.delivery_log import REMEMBERED, DeliveryLog, delivery_key
from photo_pipeline.storage.mongo import client as mongo_client
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.events.deliveries import MongoDeliveryLog
from support.fakes.stores import FakeDeliveries


@pytest.fixture(params=["fake", "mongo"])
async def deliveries(request: pytest.FixtureRequest, database: Database) -> DeliveryLog:
    if request.param == "fake":
        return FakeDeliveries()
    ledger = MongoDeliveryLog(database)
    await ledger.ensure_indexes()
    return ledger


async def test_only_recorded_deliveries_count_as_made(deliveries: DeliveryLog) -> None:
    assert await deliveries.made(["a", "b"]) == set()
    await deliveries.note("a")
    assert await deliveries.made(["a", "b"]) == {"a"}
    assert await deliveries.made(["b"]) == set()
    assert await deliveries.made([]) == set()


async def test_recording_is_idempotent(deliveries: DeliveryLog) -> None:
    await asyncio.gather(*(deliveries.note("a") for _ in range(10)))
    assert await deliveries.made(["a"]) == {"a"}


def test_keys_are_unique_and_hide_the_url() -> None:
    url = "https://hooks.example/?token=secret"
    keys = {
        delivery_key(subscriber, event_id, target)
        for subscriber in ("notify", "other")
        for event_id in ("p:1", "p:2")
        for target in (url, f"{url}2")
    }
    assert len(keys) == 8
    assert not [key for key in keys if "secret" in key]
    assert delivery_key("notify", "p:1", url) in keys


async def test_entries_expire(database: Database) -> None:
    ledger = MongoDeliveryLog(database)
    await ledger.ensure_indexes()
    await ledger.ensure_indexes()
    indexes = await database["deliveries"].index_information()
    await ledger.note("a")
    document = await database["deliveries"].find_one({"_id": "a"})
    assert indexes["at_1"]["expireAfterSeconds"] == REMEMBERED.total_seconds()
    assert document is not None
    assert document["at"].tzinfo is not None


async def test_outage_raises_store_unavailable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mongo_client, "TIMEOUT_MS", 200)
    async with open_database("mongodb://127.0.0.1:1/none") as database:
        ledger = MongoDeliveryLog(database)
        with pytest.raises(StoreUnavailableError):
            await ledger.made(["a"])
        with pytest.raises(StoreUnavailableError):
            await ledger.note("a")
        with pytest.raises(StoreUnavailableError):
            await ledger.ensure_indexes()
