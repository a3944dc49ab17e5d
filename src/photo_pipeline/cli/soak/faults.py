"""Inject the planned faults into servers and role processes, and end the faults."""

import asyncio
from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import asdict
from typing import Any, Final

import psutil

from photo_pipeline.cli.soak.fleet import RoleProcess
from photo_pipeline.cli.soak.pipeline import ReceivedEvents, RunningPipeline
from photo_pipeline.cli.soak.plan import Fault, FaultKind
from photo_pipeline.embedded.process import Server
from photo_pipeline.embedded.rabbitmq import RabbitMQ
from photo_pipeline.errors import EmbeddedServerError
from photo_pipeline.runtime.console import print_message, standard_error

DISCONNECT_REASON: Final = "soak"
RECOVERY_S: Final = 30.0
"""After a server's fault, wait at most this long for photos to finish again. Without the wait,
every fault would hit a slow server during its boot, when no photo is in progress."""
RECOVERED_PHOTOS: Final = 5  # the wait ends when this many photos have finished
POLL_S: Final = 0.5


async def disturb(pipeline: RunningPipeline, faults: Sequence[Fault]) -> list[dict[str, Any]]:
    """Inject each fault when it is due; return the faults with their start and end times.

    Raises EmbeddedServerError when a server does not start again.
    """
    loop = asyncio.get_running_loop()
    start = loop.time()
    injected: list[dict[str, Any]] = []
    # One fault per target at a time, so that a server is not killed while it still starts.
    locks: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)

    async def inject(fault: Fault) -> None:
        async with locks[fault.target]:
            began_s = loop.time() - start
            print_message(standard_error(), f"{began_s:7.1f} s  {fault}")
            server = pipeline.servers.get(fault.target)
            await _disturb(server or pipeline.fleet[fault.target], fault)
            times = {"began_s": round(began_s, 1), "over_s": round(loop.time() - start, 1)}
            injected.append(asdict(fault) | times)
            if server is not None:
                await _wait_for_recovery(pipeline.received)

    async with asyncio.TaskGroup() as group:
        for fault in faults:
            await asyncio.sleep(start + fault.at_s - loop.time())
            group.create_task(inject(fault))
    return injected


async def _disturb(target: Server | RoleProcess, fault: Fault) -> None:
    if fault.action is FaultKind.STALL:
        await _suspend(target.pid, fault.for_s)
    elif isinstance(target, RoleProcess):
        target.kill()
    elif fault.action is FaultKind.DISCONNECT and isinstance(target, RabbitMQ):
        # If a connection closes meanwhile, rabbitmqctl fails, but still closes the others.
        with suppress(EmbeddedServerError):
            await target.rabbitmqctl("close_all_connections", DISCONNECT_REASON)
    else:
        await target.kill()
        await asyncio.sleep(fault.for_s)
        await target.start()


async def _suspend(pid: int, seconds: float) -> None:
    """Suspend a process, unless it has just ended; its connections stay open."""
    with suppress(psutil.NoSuchProcess):
        process = psutil.Process(pid)
        process.suspend()
        try:
            await asyncio.sleep(seconds)
        finally:
            process.resume()


async def _wait_for_recovery(received: ReceivedEvents) -> None:
    recovered_count = len(received.events) + RECOVERED_PHOTOS
    with suppress(TimeoutError):
        async with asyncio.timeout(RECOVERY_S):
            while len(received.events) < recovered_count:  # noqa: ASYNC110  # no event to wait for
                await asyncio.sleep(POLL_S)
