"""Run the role processes, and restart each as a supervisor would."""

import asyncio
import os
import signal
import sys
from collections.abc import AsyncIterator, Collection, Mapping
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Final

from photo_pipeline.embedded.launch import die_with_parent
from photo_pipeline.pipeline.extensions import stage_names
from photo_pipeline.runtime.lifecycle import cancel_all
from photo_pipeline.runtime.settings import PREFIX

RESTART_S: Final = 0.5  # as fast as common process supervisors restart a service
GRACE_S: Final = 10  # a role's time to finish after SIGTERM; a photo takes under a second
STOP_TIMEOUT_S: Final = GRACE_S + 5.0
REPLICAS: Final = 2  # when one replica is killed, the other gets its photos


def replicas(*, fused: bool) -> dict[str, str]:
    """Return the roles of each process that a photo passes through, by process name.

    With *fused*, one process runs all stages. The roles are in the order in which messages flow.
    """
    stages = ("workers",) if fused else stage_names()
    return {
        f"{roles}-{number}": roles
        for roles in ("api", *stages, "reconcile")
        for number in range(1, REPLICAS + 1)
    }


class RoleProcess:
    """A role process that is restarted whenever it ends."""

    def __init__(self, roles: str, environment: Mapping[str, str], log: Path) -> None:
        self.crashes: list[int] = []
        """The exit statuses of processes that ended on their own."""
        self.roles = roles
        self._environment = environment
        self._log = log
        self._process: asyncio.subprocess.Process  # set by keep_running
        self._killed = False
        self._stopping = False

    @property
    def pid(self) -> int:
        """The id of the current process, which may have ended."""
        return self._process.pid

    async def keep_running(self) -> None:
        """Restart the process whenever it exits, until ``stop``; cancelling kills it."""
        while not self._stopping:
            self._killed = False
            self._process = await self._spawn()
            try:
                status = await self._process.wait()
            finally:
                # Child processes end with their role. Make sure that none outlives the test.
                with suppress(ProcessLookupError):
                    os.killpg(self.pid, signal.SIGKILL)
            if not self._killed and not self._stopping:
                self.crashes.append(status)
            await asyncio.sleep(RESTART_S)

    def kill(self) -> None:
        """Kill the process as the kernel's out-of-memory killer would."""
        self._killed = True
        self._signal(signal.SIGKILL)

    async def stop(self) -> None:
        """Let the process finish its photos; kill it after a timeout."""
        self._stopping = True
        self._signal(signal.SIGTERM)
        with suppress(TimeoutError):
            async with asyncio.timeout(STOP_TIMEOUT_S):
                await self._process.wait()
        self._signal(signal.SIGKILL)

    def _signal(self, number: signal.Signals) -> None:
        with suppress(ProcessLookupError):
            self._process.send_signal(number)

    async def _spawn(self) -> asyncio.subprocess.Process:
        with self._log.open("ab") as log:
            return await asyncio.create_subprocess_exec(
                *die_with_parent([sys.executable, "-m", "photo_pipeline", "--role", self.roles]),
                env=self._environment,
                stdin=asyncio.subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,  # Ctrl+C must reach the test alone
            )


@asynccontextmanager
async def running_fleet(
    processes: Mapping[str, str], settings: Mapping[str, str], ports: Collection[int], logs: Path
) -> AsyncIterator[Mapping[str, RoleProcess]]:
    """Keep *processes* (name → roles) running; API replicas listen on *ports*."""
    free_ports = iter(ports)
    # Do not pass on our own PHOTO_ settings, which may name the servers of a real installation.
    # The only exception is the choice of the NSFW model.
    inherited = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(PREFIX) or name in {"PHOTO_UNSAFE_MODEL", "PHOTO_UNSAFE_LABELS"}
    }
    fleet: dict[str, RoleProcess] = {}
    for name, roles in processes.items():
        port = {"PHOTO_HTTP_PORT": str(next(free_ports))} if roles == "api" else {}
        fleet[name] = RoleProcess(roles, {**inherited, **settings, **port}, logs / f"{name}.log")
    running = [asyncio.create_task(process.keep_running()) for process in fleet.values()]
    try:
        yield fleet
    finally:
        await cancel_all(*running)
