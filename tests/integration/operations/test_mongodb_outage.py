"""A process can stop while MongoDB is unavailable."""

import pytest
from yarl import URL

from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.client import check, open_database

HOUR_MS = 3_600_000


async def test_client_closes_promptly_during_an_outage(
    servers: EmbeddedServers, monkeypatch: pytest.MonkeyPatch
) -> None:
    """With any limit but CLOSE_TIMEOUT_MS, closing blocks until pytest ends the test."""
    assert client.CLOSE_TIMEOUT_MS < client.TIMEOUT_MS
    monkeypatch.setattr(client, "TIMEOUT_MS", HOUR_MS)
    url = URL(servers.mongo_url).update_query(serverSelectionTimeoutMS=HOUR_MS)
    try:
        async with open_database(str(url)) as database:
            await check(database)
            await servers.mongod.kill()
    finally:
        await servers.mongod.start()
