"""Compare the host's clock with MongoDB's, and keep ``clock`` in step with MongoDB."""

import time
from functools import partial
from typing import Final, Never

import pymongo
import structlog

from photo_pipeline import clock
from photo_pipeline.runtime.periodic import repeat
from photo_pipeline.storage.mongo.client import Database, mongo_errors

log = structlog.get_logger()

INTERVAL_S: Final = 5.0  # how long this process can be wrong after a clock was set
RETRY_S: Final = 0.5
_RESOLUTION_S: Final = 0.001  # MongoDB cuts its time to milliseconds


async def measure_skew(database: Database) -> clock.SkewRange:
    """Compare the host's clock with the primary's; raise StoreUnavailableError."""
    with mongo_errors():
        await database.command("ping")  # connect first, so that the round trip is short
        sent = time.time()
        hello = await database.command("hello")
        received = time.time()
    server_time: float = hello["localTime"].timestamp()
    return clock.SkewRange(min_s=sent - server_time - _RESOLUTION_S, max_s=received - server_time)


async def synchronize_clock(database: Database, *, within_s: float | None = None) -> None:
    """Set ``clock`` to MongoDB's time. Raises StoreUnavailableError as ``client.check`` does."""
    with pymongo.timeout(within_s):
        measured = await measure_skew(database)
    previous_s = clock.skew_s()
    clock.adjust(measured)
    if abs(clock.skew_s() - previous_s) > clock.MAX_SKEW_S:
        log.warning("clock.adjusted", skew_s=round(clock.skew_s(), 3))


async def follow_clock(database: Database) -> Never:
    """Synchronize ``clock`` periodically. During an outage, the last correction stays."""
    await repeat("clock", partial(synchronize_clock, database), INTERVAL_S, retry_s=RETRY_S)
