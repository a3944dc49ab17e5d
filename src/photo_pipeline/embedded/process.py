"""Run one embedded server as a child process."""

import asyncio
import signal
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress

import psutil

from photo_pipeline.embedded import ports
from photo_pipeline.embedded.launch import (
    Launch,
    exit_problem,
    failure,
    log_size,
    prepare,
    spawn,
)
from photo_pipeline.embedded.process_tree import (
    POLL_S,
    cpu_time_s,
    find_process,
    is_listening,
    process_tree,
    wait_or_kill,
)
from photo_pipeline.errors import EmbeddedServerError

PROGRESS_INTERVAL_S = 15.0  # RabbitMQ starts in 3 s when idle, and in minutes when overloaded
MAX_STALLED_S = 60.0
MIN_PROGRESS_CPU_S = 1.0  # more than the timers of an idle server use in MAX_STALLED_S
MAX_START_S = 900.0  # ends a server that spins
STOP_TIMEOUT_S = 30.0  # RabbitMQ takes 1 s, longer with much to write to a busy disk
PORT_ATTEMPTS = 5  # losing the race for a port is rare; five losses in a row have another cause


class Server:
    """A server that can be stopped and restarted on the same ports."""

    def __init__(self, launch: Launch) -> None:
        self.launch = launch
        self._process: asyncio.subprocess.Process | None = None
        # The same process, which leads its own session. Unlike asyncio, psutil detects reused pids.
        self._leader: psutil.Process | None = None

    @property
    def url(self) -> str:
        """The server's URL, with user and password if it has any."""
        return self.launch.url

    @property
    def pid(self) -> int:
        if self._process is None or self._process.returncode is not None:
            raise EmbeddedServerError(f"{self.launch.name} is not running")
        return self._process.pid

    async def start(self) -> None:
        """Start the server and return once it accepts connections.

        Raises EmbeddedServerError with the end of the server's log when the server ends, stalls
        or takes too long. After any error or cancellation no process is left.
        """
        if self._process is not None and self._process.returncode is None:
            raise EmbeddedServerError(f"{self.launch.name} is already running")
        launch = self.launch
        await _end_orphan(launch)
        log_from = prepare(launch)
        self._process = await spawn(launch)
        self._leader = find_process(self._process.pid, launch.folder)
        try:
            launch.pid_file.write_text(f"{self._process.pid}\n", encoding="ascii")
            problem = await self._wait_for_start(self._process)
        except BaseException:
            # Not SIGTERM: RabbitMQ ignores it in the first half second of its boot.
            await self.kill()
            raise
        if problem is not None:
            await self.kill()
            raise failure(launch, problem, log_from)
        launch.unfinished.unlink(missing_ok=True)

    async def _wait_for_start(self, process: asyncio.subprocess.Process) -> str | None:
        """Wait while the server logs or computes; return its problem, or None once it is ready."""
        launch = self.launch
        # Add up intervals instead of reading a clock, which also runs while we are suspended.
        waited_s = 0.0
        progress_at_s = 0.0
        last_cpu_s = 0.0
        last_log_bytes = log_size(launch)
        while waited_s < MAX_START_S:
            with suppress(TimeoutError):
                async with asyncio.timeout(PROGRESS_INTERVAL_S):
                    await _wait_until_ready(launch, process)
                status = process.returncode
                return None if status is None else exit_problem(launch, status)
            waited_s += PROGRESS_INTERVAL_S
            log_bytes = log_size(launch)
            cpu_s = cpu_time_s(self._leader) if self._leader else 0.0
            if log_bytes != last_log_bytes or cpu_s - last_cpu_s >= MIN_PROGRESS_CPU_S:
                progress_at_s = waited_s
                last_log_bytes = log_bytes
                last_cpu_s = cpu_s
            elif waited_s - progress_at_s >= MAX_STALLED_S:
                return f"did not start: no progress for {MAX_STALLED_S:g} s"
            print(f"{launch.name} is still starting after {waited_s:g} s", file=sys.stderr)  # noqa: T201
        return f"did not start within {MAX_START_S:g} s"

    async def wait(self) -> int:
        """Wait until the server exits; return its status, which is negative after a signal."""
        if self._process is None:
            raise EmbeddedServerError(f"{self.launch.name} is not running")
        return await self._process.wait()

    async def stop(self) -> None:
        """Stop the server with SIGTERM; kill it when that takes too long."""
        await self._end(signal.SIGTERM)

    async def kill(self) -> None:
        """Kill the server (SIGKILL), as the kernel does when memory runs out."""
        await self._end(signal.SIGKILL)

    async def _end(self, number: signal.Signals) -> None:
        process = self._process
        if process is None:
            return
        tree = process_tree(self._leader) if self._leader else ()
        try:
            _signal(process, number)
            # A suspended process handles SIGTERM only after SIGCONT.
            _signal(process, signal.SIGCONT)
            async with asyncio.timeout(STOP_TIMEOUT_S):
                await process.wait()
        except TimeoutError:
            pass
        finally:
            # This also runs on cancellation, because sending a signal needs no await.
            _signal(process, signal.SIGKILL)
        await process.wait()
        await wait_or_kill(tree)
        self._process = None
        self.launch.pid_file.unlink(missing_ok=True)


async def start_on_free_ports[S: Server](
    kind: type[S], count: int, plan: Callable[[Sequence[int]], Launch], first_port: int = 0
) -> S:
    """Start a server of class *kind* with *plan* on *count* free ports.

    If another process takes a port before the server binds it, try other ports. Raises
    EmbeddedServerError when the server does not start for any other reason.
    """
    attempts = 0
    while True:
        attempts += 1
        try:
            launch = plan(ports.free_ports(count, first_port))
        except OSError as error:
            raise EmbeddedServerError(f"cannot prepare an embedded server: {error}") from error
        server = kind(launch)
        try:
            await server.start()
        except EmbeddedServerError:
            if attempts == PORT_ATTEMPTS:
                raise
            # Our server has exited, so a port that is still taken belongs to another process.
            lost_a_port = not all(map(ports.is_free, launch.ports))
            if not lost_a_port:
                raise
        else:
            return server


async def _wait_until_ready(launch: Launch, process: asyncio.subprocess.Process) -> None:
    while process.returncode is None:
        responds = launch.probe is None or await launch.probe()
        # Check who listens, because another process may have taken the port first.
        if responds and is_listening(process.pid, launch.ports[0]):
            return
        await asyncio.sleep(POLL_S)


async def _end_orphan(launch: Launch) -> None:
    """End a server that a killed run has left in this folder."""
    try:
        pid = int(launch.pid_file.read_text(encoding="ascii"))
    except OSError, ValueError:
        return
    # The pid may have been reused, but only our server has this working directory.
    orphan = find_process(pid, launch.folder)
    if orphan is None:
        return
    tree = process_tree(orphan)
    with suppress(psutil.Error):
        orphan.terminate()
    await wait_or_kill({orphan}, STOP_TIMEOUT_S)
    await wait_or_kill(tree)


def _signal(process: asyncio.subprocess.Process, number: signal.Signals) -> None:
    with suppress(ProcessLookupError):
        process.send_signal(number)
