"""Notice subscribers whose events wait although no process consumes them."""

import asyncio
from collections.abc import Mapping
from typing import Final, Never

from photo_pipeline.errors import RetryableError
from photo_pipeline.pipeline.broker.queue_counts import CountQueues
from photo_pipeline.runtime.periodic import align_to_tick, repeat

INTERVAL_S: Final = 5.0


class MissingSubscribers:
    """A health check of the *queues* of subscribers, which are given by subscriber.

    ``watch`` counts in the background, because the timeout of a probe would close the channel.
    """

    def __init__(self, queues: Mapping[str, str], count_queues: CountQueues) -> None:
        self._queues = queues
        self._count_queues = count_queues
        self._missing: list[str] = []

    async def check(self) -> None:
        if roles := ",".join(self._missing):
            raise RetryableError(
                f"events wait without a consumer; run photo-pipeline --role {roles}, "
                "or change PHOTO_SUBSCRIBERS"
            )

    async def watch(self) -> Never:
        await asyncio.sleep(align_to_tick(INTERVAL_S))  # the subscribers may still be starting
        await repeat("subscribers", self._count, INTERVAL_S)

    async def _count(self) -> None:
        counts = await self._count_queues(self._queues.values())
        self._missing = [
            subscriber
            for subscriber, queue in self._queues.items()
            if counts[queue].ready and not counts[queue].consumers
        ]
