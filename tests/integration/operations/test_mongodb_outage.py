"""A process can stop while MongoDB is unavailable."""

import time

from photo_pipeline.storage.mongo.client import check, open_database
from photo_pipeline.tools.embedded.servers import EmbeddedServers


async def test_client_closes_promptly_during_an_outage(servers: EmbeddedServers) -> None:
    try:
        async with open_database(servers.mongo_url) as database:
            await check(database)
            await servers.mongod.kill()
            began = time.monotonic()
        assert time.monotonic() - began < 5
    finally:
        await servers.mongod.start()
