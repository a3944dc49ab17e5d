"""Measure how many dead letters need an operator."""

import asyncio
from collections import Counter
from collections.abc import Iterable
from typing import Final

from photo_pipeline.domain.messages.dead_letters.attention import DAMAGED_UPLOAD_CODES
from photo_pipeline.pipeline.broker.topology import Names
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.mongo.events.dead_letters import MongoDeadLetters

INTERVAL_S: Final = 5.0


class OpenDeadLetters:
    """The periodic task that sets the gauge; *keys* are the routing keys of the dead letters."""

    def __init__(
        self, dead_letters: MongoDeadLetters, names: Names, keys: Iterable[str], metrics: Metrics
    ) -> None:
        self._dead_letters = dead_letters
        self._names = names
        self._keys = set(keys)
        self._metrics = metrics
        # Prometheus sees no increase in the first sample of a counter, so it would miss a burst.
        for key in self._keys:
            for code in DAMAGED_UPLOAD_CODES:
                metrics.dead_letters.labels(key, code)

    async def __call__(self, _: asyncio.Event) -> int:
        """Set the gauge. May raise StoreUnavailableError."""
        count_by_key = Counter[str]()
        for kind, count in (await self._dead_letters.count_needing_operator()).items():
            count_by_key[kind.stage] += count
        self._keys.update(count_by_key)  # a stage of another package must return to zero too
        for key in self._keys:
            queue = self._names.dead_queue(key)
            self._metrics.open_dead_letters.labels(queue).set(count_by_key[key])
        return 0  # a periodic task returns how many photos it has repaired
