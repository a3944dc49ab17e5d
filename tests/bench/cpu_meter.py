"""Measure the CPU time of an action in this process and all that it has started."""

import asyncio
import os
import time
from collections.abc import Awaitable
from dataclasses import dataclass
from typing import Final, Self

from bench.processes import cpu_ms, family

SETTLING_S: Final = 1.5  # after a start, each periodic task runs once
IDLE_S: Final = 3.0


@dataclass(frozen=True, slots=True)
class CpuMeter:
    """Counts the time of *pids*, less what they use anyway."""

    pids: list[int]
    idle_ms_per_s: float

    @classmethod
    async def calibrated(cls) -> Self:
        """Return a meter for the processes that run now. They must be idle."""
        pids = family(os.getpid())
        await asyncio.sleep(SETTLING_S)
        idle_ms = await cls(pids, 0).cost_ms(asyncio.sleep(IDLE_S))
        return cls(pids, idle_ms / IDLE_S)

    async def cost_ms(self, action: Awaitable[object]) -> float:
        begin_ms = cpu_ms(self.pids)
        begin = time.monotonic()
        await action
        idle_ms = self.idle_ms_per_s * (time.monotonic() - begin)
        return cpu_ms(self.pids) - begin_ms - idle_ms
