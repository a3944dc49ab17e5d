"""Turn running members into a MongoDB replica set."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Final

from motor.motor_asyncio import AsyncIOMotorClient
from pymongo.errors import PyMongoError

from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.storage.mongo.client import mongo_errors

ELECTION_TIMEOUT_MS: Final = 3000  # the default of 10 s is for networks; this is one machine
PRIMARY_TIMEOUT_S: Final = 60.0  # takes about ELECTION_TIMEOUT_MS, more on a busy machine
POLL_S: Final = 0.1


async def initiate(
    name: str, members: Sequence[str], election_timeout_ms: int = ELECTION_TIMEOUT_MS
) -> None:
    """Create a replica set of *members* (host:port) and wait until it has a primary.

    Raises StoreUnavailableError.
    """
    configuration = {
        "_id": name,
        "members": [{"_id": number, "host": host} for number, host in enumerate(members)],
        "settings": {"electionTimeoutMillis": election_timeout_ms},
    }
    # Without directConnection the driver would look for the set, which does not exist yet.
    client: AsyncIOMotorClient[dict[str, Any]] = AsyncIOMotorClient(
        f"mongodb://{members[0]}/?directConnection=true"
    )
    try:
        with mongo_errors():
            await client.admin.command("replSetInitiate", configuration)
        with suppress(TimeoutError):
            async with asyncio.timeout(PRIMARY_TIMEOUT_S):
                while await _primary(client) is None:  # no event reports it
                    await asyncio.sleep(POLL_S)
                return
        raise StoreUnavailableError(f"no primary within {PRIMARY_TIMEOUT_S:g} s")
    finally:
        client.close()


async def primary_of(url: str) -> str | None:
    """Return host:port of the primary that a member at *url* knows, if any.

    Raises StoreUnavailableError.
    """
    client: AsyncIOMotorClient[dict[str, Any]] = AsyncIOMotorClient(url)
    try:
        with mongo_errors():
            return await _primary(client)
    finally:
        client.close()


async def _primary(client: AsyncIOMotorClient[dict[str, Any]]) -> str | None:
    with suppress(PyMongoError):
        found: str | None = (await client.admin.command("hello")).get("primary")
        return found
    return None
