"""Find and end the processes of an embedded server."""

import asyncio
import os
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

import psutil

CHILDREN_TIMEOUT_S = 2.0  # children of the server end by themselves once its pipes are closed
POLL_S = 0.05  # short compared with a start; costs less than one percent of a core


def find_process(pid: int, folder: Path) -> psutil.Process | None:
    """Return the process *pid* if it runs in *folder*; another program may have reused the pid."""
    with suppress(psutil.Error):
        process = psutil.Process(pid)
        if process.cwd() == str(folder):
            return process
    return None


def process_tree(leader: psutil.Process) -> set[psutil.Process]:
    """Return the processes in the session of *leader*, and their descendants.

    The session can outlive *leader*.
    """
    found: set[psutil.Process] = set()
    if psutil.pid_exists(leader.pid) and not leader.is_running():
        return found  # the pid was reused, which is possible only after its session has ended
    for pid in psutil.pids():
        with suppress(ProcessLookupError, psutil.Error):
            if os.getsid(pid) == leader.pid:
                process = psutil.Process(pid)
                found.update((process, *process.children(recursive=True)))
    return found


def cpu_time_s(leader: psutil.Process) -> float:
    """Return the CPU time of the processes of *leader*, including children that have ended."""
    total = 0.0
    for process in process_tree(leader):
        with suppress(psutil.Error):
            used = process.cpu_times()
            total += used.user + used.system + used.children_user + used.children_system
    return total


async def wait_or_kill(
    processes: Collection[psutil.Process], timeout_s: float = CHILDREN_TIMEOUT_S
) -> None:
    """Wait until all *processes* have ended; after *timeout_s* kill the remaining ones."""
    with suppress(TimeoutError):
        async with asyncio.timeout(timeout_s):
            # The processes may not be our children, so poll: no event reports their exit.
            while any(map(_is_alive, processes)):  # noqa: ASYNC110
                await asyncio.sleep(POLL_S)
    for process in filter(_is_alive, processes):
        with suppress(psutil.Error):
            process.kill()


def _is_alive(process: psutil.Process) -> bool:
    with suppress(psutil.Error):
        # A process whose main thread has ended looks like a zombie while other threads still run.
        return process.is_running() and (
            process.status() != psutil.STATUS_ZOMBIE or process.num_threads() > 1
        )
    return False


def is_listening(pid: int, port: int) -> bool:
    with suppress(psutil.NoSuchProcess):
        return any(
            connection.status == psutil.CONN_LISTEN and connection.laddr.port == port
            for connection in psutil.Process(pid).net_connections("tcp4")
        )
    return False
