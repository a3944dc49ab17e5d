"""Let a stage rest while the service that it calls is unavailable.

A retry delays only one photo. Without a rest, every other photo of a backlog would call the
service too, and prolong a rate limit.

But a service may also fail for certain pictures. So the failures of a single owner do not make the
rest grow, and a photo that keeps failing while others pass causes no rest.
"""

import asyncio
from collections import Counter
from dataclasses import dataclass
from time import monotonic
from typing import Final

from cachetools import LRUCache

from photo_pipeline.errors import ServiceUnavailableError
from photo_pipeline.pipeline.worker.retry import stage_error

MIN_REST_S: Final = 1.0
MAX_REST_S: Final = 20.0  # a resting consumer holds a delivery, so stay below the shutdown grace
RETRY_MARGIN_S: Final = 60.0  # for a retry to pass its queue and fail again
MAX_FAILED_PHOTOS: Final = 10_000  # that a process remembers


@dataclass(frozen=True, slots=True, kw_only=True)
class _Outage:
    reason: str
    rest_s: float
    expires_at: float
    only_owner: str | None  # None if the failed photos have several owners, or none


class ServiceOutages:
    """The stages of this process whose latest call found their service unavailable."""

    def __init__(self) -> None:
        self._outages: dict[str, _Outage] = {}
        self._rests_until: dict[str, float] = {}
        self._successes = Counter[str]()
        # The successes of a stage at the time when a photo first failed, by stage and photo id.
        self._successes_before = LRUCache[tuple[str, str], int](MAX_FAILED_PHOTOS)

    @property
    def stages(self) -> set[str]:
        now = monotonic()
        return {stage for stage, outage in self._outages.items() if outage.expires_at > now}

    def record(
        self,
        stage: str,
        error: ServiceUnavailableError,
        *,
        photo_id: str,
        owner: str | None,
        max_retry_s: float,
    ) -> None:
        """Let *stage* rest for the time that *error* asks for, and longer if the outage lasts.

        The photo returns within *max_retry_s*. If no error follows by then, the outage expires:
        another process has finished the photo, or the photo was deleted.
        """
        outage = self._outages[stage] if stage in self.stages else None
        is_general = outage is not None and outage.only_owner is None
        successes = self._successes[stage]
        successes_before = self._successes_before.setdefault((stage, photo_id), successes)
        if successes > successes_before and not is_general:
            return
        only_owner = owner if outage is None or outage.only_owner == owner else None
        rest_s = max(error.wait_s, MIN_REST_S)
        if outage and only_owner is None:
            # Concurrent calls fail together, and only the first of them doubles the rest.
            factor = 1 if self.rest_left_s(stage) else 2
            rest_s = max(rest_s, factor * outage.rest_s)
        rest_s = min(rest_s, MAX_REST_S)
        now = monotonic()
        self._rests_until[stage] = now + max(rest_s, self.rest_left_s(stage))
        self._outages[stage] = _Outage(
            reason=stage_error(error).message,
            rest_s=rest_s,
            expires_at=now + max_retry_s + RETRY_MARGIN_S,
            only_owner=only_owner,
        )

    def end(self, stage: str, photo_id: str) -> None:
        """Record a success of *stage*. A rest continues, because the call may be older than it."""
        self._outages.pop(stage, None)
        self._successes[stage] += 1
        self._successes_before.pop((stage, photo_id), None)

    def rest_left_s(self, stage: str) -> float:
        now = monotonic()
        return max(0.0, self._rests_until.get(stage, now) - now)

    async def rest(self, stage: str) -> None:
        """Wait until *stage* may start an attempt."""
        while left_s := self.rest_left_s(stage):  # noqa: ASYNC110  # another call may prolong it
            await asyncio.sleep(left_s)

    async def check(self, stage: str) -> None:
        """Raise ServiceUnavailableError with the reason that *stage* gave, during its outage."""
        if stage in self.stages:
            raise ServiceUnavailableError(self._outages[stage].reason)
