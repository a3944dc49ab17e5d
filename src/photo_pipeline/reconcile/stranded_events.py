"""Warn of events that were stranded when PHOTO_TOPOLOGY_PREFIX was changed.

The events are not moved: this database may be a copy, and the original may still use the queues.
"""

import asyncio
from collections.abc import Callable, Coroutine, Iterable, Mapping
from typing import Final

import structlog

from photo_pipeline.runtime.lifecycle import run_until
from photo_pipeline.storage.mongo.installation.state import MongoTopologyPrefixes

log = structlog.get_logger()

INTERVAL_S: Final = 3600.0

type CountStranded = Callable[
    [Iterable[str]], Coroutine[None, None, Mapping[str, Mapping[str, int]]]
]
"""Return how many messages wait without a consumer, by prefix and queue."""


async def warn_of_stranded_events(
    prefix: str, prefixes: MongoTopologyPrefixes, count_stranded: CountStranded, stop: asyncio.Event
) -> int:
    """Log the queues of earlier prefixes that still have events; repair nothing.

    Raises BrokerUnavailableError or StoreUnavailableError.
    """
    if others := await prefixes.others(prefix):
        stranded = await run_until(stop, count_stranded(others)) or {}
        for other, queues in stranded.items():
            log.warning(
                "events.left_behind",
                queues=dict(queues),
                reason=f"PHOTO_TOPOLOGY_PREFIX was {other!r} before",
                remedy="run the role subscribers with that prefix too, until the queues are empty",
            )
    return 0
