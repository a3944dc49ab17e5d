"""Start the uploads that wait in MongoDB: first each owner's share, then background uploads."""

import asyncio
from dataclasses import dataclass
from typing import Final

from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.reconcile.jobs.background_uploads import BackgroundStarter
from photo_pipeline.reconcile.jobs.deferred_uploads import OwnerTurns
from photo_pipeline.reconcile.jobs.stage_queues import StageQueues
from photo_pipeline.reconcile.jobs.throttle import STEP_S
from photo_pipeline.runtime.lifecycle import wait_for_stop
from photo_pipeline.storage.mongo.deferred_uploads import MongoDeferredUploads

INTERVAL_S: Final = 1.0  # how long the first waiting upload takes to be noticed


@dataclass(frozen=True, slots=True, kw_only=True)
class Feeder:
    """Polls the queues, and starts photos in rounds."""

    deferred: MongoDeferredUploads
    queues: StageQueues
    turns: OwnerTurns
    background: BackgroundStarter

    async def run(self, stop: asyncio.Event) -> int:
        """Start photos until none waits, and return how many. May raise a RetryableError."""
        total = 0
        owners: set[str | None] = set()
        while not stop.is_set():
            if not owners and not await self.deferred.any_in_background():
                break
            owners = await self.deferred.owners()
            try:
                workload = await self.queues.workload()
            except BrokerUnavailableError:
                break  # the health check of RabbitMQ reports the outage
            started = await self.turns.start_round(owners, workload, stop) if owners else 0
            # Owners leave the workers idle if, for example, all their photos wait for a retry.
            workers_are_busy = started > 0 or workload.queued > 0
            if owners and workers_are_busy:
                pause_s = self.turns.pause_s
            else:
                started = await self.background.start_round(workload)
                pause_s = STEP_S
            total += started
            await wait_for_stop(stop, pause_s)
        return total
