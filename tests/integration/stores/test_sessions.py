"""One suite over the fake and the real store of browser sessions."""

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.storage.mongo import client as mongo_client
from photo_pipeline.storage.mongo.access.credentials import (
    MAX_SESSIONS_PER_TOKEN,
    SESSION_LIFETIME,
    MongoSessions,
)
from photo_pipeline.storage.mongo.client import Database, open_database
from support.fakes.stores import FakeSessions


@pytest.fixture(params=["fake", "mongo"])
async def sessions(request: pytest.FixtureRequest, database: Database) -> MongoSessions:
    return FakeSessions() if request.param == "fake" else MongoSessions(database)


async def test_a_session_is_found_until_it_ends(sessions: MongoSessions) -> None:
    assert await sessions.key_of("s") is None
    await sessions.begin("s", "key")
    await sessions.begin("other", "key")
    assert await sessions.key_of("s") == "key"
    for _ in range(2):
        await sessions.end("s")
    assert await sessions.key_of("s") is None
    assert await sessions.key_of("other") == "key"


async def test_a_session_can_be_renewed(database: Database) -> None:
    sessions = MongoSessions(database)
    for _ in range(2):
        await sessions.begin("s", "key")
        assert await sessions.key_of("s") == "key"
        old = {"$set": {"created_at": utc_now() - SESSION_LIFETIME}}
        await database["sessions"].update_one({"_id": "s"}, old)


async def test_a_session_ends_on_time_and_mongodb_removes_it(database: Database) -> None:
    sessions = MongoSessions(database)
    await sessions.ensure_indexes()
    indexes = await database["sessions"].index_information()
    assert indexes["created_at_1"]["expireAfterSeconds"] == SESSION_LIFETIME.total_seconds()
    old = {"_id": "old", "key": "key", "created_at": utc_now() - SESSION_LIFETIME}
    await database["sessions"].insert_one(old)
    assert await sessions.key_of("old") is None


async def test_an_unreachable_server_raises_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mongo_client, "TIMEOUT_MS", 200)
    async with open_database("mongodb://127.0.0.1:1/none") as database:
        sessions = MongoSessions(database)
        calls = (sessions.begin("s", "k"), sessions.key_of("s"), sessions.end("s"))
        for call in calls:
            with pytest.raises(StoreUnavailableError):
                await call


async def test_trim_ends_the_oldest_sessions_of_one_token(sessions: MongoSessions) -> None:
    names = [str(number) for number in range(MAX_SESSIONS_PER_TOKEN + 2)]
    await sessions.begin("other", "another token")
    for name in names:
        await sessions.begin(name, "token")
    await sessions.trim("token")
    kept = [name for name in ("other", *names) if await sessions.key_of(name)]
    assert len(kept) == MAX_SESSIONS_PER_TOKEN + 1
    assert {"other", names[-1]} <= set(kept)
