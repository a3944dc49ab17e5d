"""One suite over the fake and the real records of idempotency keys."""

import asyncio
from datetime import timedelta
from typing import Any

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import KeyReusedError, StoreUnavailableError
from photo_pipeline.storage.mongo import client as mongo_client
from photo_pipeline.storage.mongo.access.idempotency import KEY_LIFETIME, MongoIdempotencyKeys
from photo_pipeline.storage.mongo.client import Database, open_database
from support.fakes.stores import FakeIdempotencyKeys

ODD_KEY = '$ "odd\\ key.with.dots'


@pytest.fixture(params=["fake", "mongo"])
async def keys(request: pytest.FixtureRequest, database: Database) -> MongoIdempotencyKeys:
    return FakeIdempotencyKeys() if request.param == "fake" else MongoIdempotencyKeys(database)


@pytest.mark.parametrize("key", ["k", ODD_KEY, "x" * 255])
async def test_the_first_claim_binds_the_key_to_its_photo(
    keys: MongoIdempotencyKeys, key: str
) -> None:
    assert await keys.find(key, "f") is None
    assert await keys.claim(key, "f", "one") == "one"
    assert await keys.claim(key, "f", "two") == "one"
    assert await keys.find(key, "f") == "one"
    assert await keys.claim("another", "f", "two") == "two"


async def test_concurrent_claims_get_one_photo(keys: MongoIdempotencyKeys) -> None:
    ids = await asyncio.gather(*(keys.claim("k", "f", f"{n}") for n in range(20)))
    assert len(set(ids)) == 1


async def test_one_of_several_concurrent_uploads_gets_the_key(keys: MongoIdempotencyKeys) -> None:
    claims = (keys.claim("k", f"{n}", f"{n}") for n in range(20))
    results = await asyncio.gather(*claims, return_exceptions=True)
    assert sum(isinstance(result, KeyReusedError) for result in results) == 19


async def test_another_upload_under_the_key_is_refused(keys: MongoIdempotencyKeys) -> None:
    await keys.claim("k", "f", "one")
    for call in (keys.find("k", "g"), keys.claim("k", "g", "two")):
        with pytest.raises(KeyReusedError):
            await call
    assert await keys.claim("k", "f", "three") == "one"


async def test_each_sender_has_keys_of_its_own(keys: MongoIdempotencyKeys) -> None:
    for n, sender in enumerate(("shop", "person:shop", "website")):
        assert await keys.find("order-1", f"{n}", sender) is None
        assert await keys.claim("order-1", f"{n}", f"photo {n}", sender) == f"photo {n}"
    for n, sender in enumerate(("shop", "person:shop", "website")):
        assert await keys.find("order-1", f"{n}", sender) == f"photo {n}"
        assert await keys.claim("order-1", f"{n}", "another", sender) == f"photo {n}"
        with pytest.raises(KeyReusedError):
            await keys.find("order-1", "another", sender)


async def test_record_without_a_sender_belongs_to_whoever_repeats_it(database: Database) -> None:
    keys, records = MongoIdempotencyKeys(database), database["idempotency_keys"]
    record = _stored_before("f")
    await records.insert_one(record)
    assert await keys.find("k", "f", "shop") == "one"
    assert await keys.claim("k", "f", "two", "shop") == "one"
    # Another sender's upload no longer blocks this key.
    assert await keys.find("k", "g", "shop") is None
    assert await keys.claim("k", "g", "two", "shop") == "two"


def _stored_before(fingerprint: str | None) -> dict[str, Any]:
    """Return a record as the previous release stored it, when a key had a lease."""
    now = utc_now()
    return {
        "_id": "k",
        "photo_id": "one",
        "fingerprint": fingerprint,
        "created_at": now,
        "holder": "h",
        "leased_until": now + timedelta(seconds=10),
    }


async def test_key_of_the_previous_release_is_remembered(database: Database) -> None:
    keys = MongoIdempotencyKeys(database)
    await database["idempotency_keys"].insert_one(_stored_before("f"))
    assert await keys.find("k", "f") == "one"
    assert await keys.claim("k", "f", "two") == "one"
    with pytest.raises(KeyReusedError):
        await keys.find("k", "g")


async def test_record_without_a_hash_keeps_its_photo(
    database: Database,
) -> None:
    keys = MongoIdempotencyKeys(database)
    await database["idempotency_keys"].insert_one(_stored_before(None))
    assert await keys.find("k", "f") is None
    assert await keys.claim("k", "f", "two") == "one"
    assert await keys.find("k", "f") == "one"


async def test_mongodb_expires_keys(database: Database) -> None:
    keys = MongoIdempotencyKeys(database)
    await keys.ensure_indexes()
    await keys.ensure_indexes()
    await keys.claim("k", "f", "one")
    indexes = await database["idempotency_keys"].index_information()
    record = await database["idempotency_keys"].find_one({"_id": "k"})
    assert indexes["created_at_1"]["expireAfterSeconds"] == KEY_LIFETIME.total_seconds()
    assert record is not None
    assert abs(record["created_at"] - utc_now()) < timedelta(minutes=1)
    await keys.claim("k", "f", "two")
    assert await database["idempotency_keys"].find_one({"_id": "k"}) == record


async def test_an_unreachable_server_raises_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mongo_client, "TIMEOUT_MS", 200)
    async with open_database("mongodb://127.0.0.1:1/none") as database:
        keys = MongoIdempotencyKeys(database)
        for call in (keys.find("k", "f"), keys.claim("k", "f", "p"), keys.ensure_indexes()):
            with pytest.raises(StoreUnavailableError):
                await call
