"""Find out how much work waits for the workers, and which stages hold their photos."""

import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from photo_pipeline.domain.photo import RESIZE
from photo_pipeline.pipeline.broker.queue_counts import CountQueues
from photo_pipeline.runtime.health.checks import FailedCheck, service_check

HEALTH_INTERVAL_S: Final = 5.0  # half the interval in which the workers report


@dataclass(frozen=True, slots=True, kw_only=True)
class Workload:
    """The state of the stages; ``queued`` photos wait in the queues of the moving ones.

    A stage is stalled while it is paused, has no worker, or waits for its service. Its photos must
    not keep others from starting. ``resize`` always counts as moving: every upload begins there.
    """

    queued: int
    moving_stages: frozenset[str]
    stalled_stages: frozenset[str]


class StageQueues:
    """Reads the workload from the *queues*, which are given by stage."""

    def __init__(
        self,
        queues: Mapping[str, str],
        count_queues: CountQueues,
        failed_checks: Callable[[], Awaitable[Sequence[FailedCheck]]],
    ) -> None:
        self._queues = queues
        self._count_queues = count_queues
        self._failed_checks = failed_checks
        self._failing_processes: dict[str, int] = {}  # by health check
        self._health_due_at = 0.0

    async def workload(self) -> Workload:
        """Count the queues now. Raises BrokerUnavailableError or StoreUnavailableError."""
        await self._read_health_if_due()
        counts = await self._count_queues(self._queues.values())
        queued = 0
        moving = set()
        for stage, queue in self._queues.items():
            resting_consumers = self._failing_processes.get(service_check(stage), 0)
            if stage == RESIZE or counts[queue].consumers > resting_consumers:
                moving.add(stage)
                queued += counts[queue].ready
        return Workload(
            queued=queued,
            moving_stages=frozenset(moving),
            stalled_stages=frozenset(self._queues.keys() - moving),
        )

    async def _read_health_if_due(self) -> None:
        if time.monotonic() >= self._health_due_at:
            failures = await self._failed_checks()
            self._failing_processes = {each.check: len(each.processes) for each in failures}
            self._health_due_at = time.monotonic() + HEALTH_INTERVAL_S
