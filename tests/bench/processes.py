"""Run role processes, and measure their CPU time and memory."""

import asyncio
import os
import sys
import time
from asyncio.subprocess import DEVNULL, Process
from collections.abc import AsyncIterator, Iterable, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import aiohttp
import psutil

from photo_pipeline.embedded.ports import free_ports

SOURCE: Final = Path(__file__).parents[2] / "src"
START_WITHIN_S: Final = 60.0  # many times the start of a role
POLL_S: Final = 0.02  # a fiftieth of a cold start
SAMPLE_S: Final = 1.0


@dataclass(frozen=True, slots=True)
class Role:
    """A running role.

    ``url`` is that of its API or probes, ``cold_start_s`` the time from exec to ready.
    """

    process: Process
    url: str
    cold_start_s: float

    @property
    def pids(self) -> list[int]:
        """The process and its children."""
        return family(self.process.pid)


@asynccontextmanager
async def started(
    command: Sequence[str], environment: Mapping[str, str], log: Path, program: str = sys.executable
) -> AsyncIterator[Process]:
    """Run *program* with *command* while the block runs; write its output to *log*."""
    outside = {name: value for name, value in os.environ.items() if not name.startswith("PHOTO_")}
    with log.open("ab") as output:
        process = await asyncio.create_subprocess_exec(
            *(program, *command),
            env={**outside, "PYTHONPATH": str(SOURCE), **environment},
            stdin=DEVNULL,
            stdout=output,
            stderr=output,
        )
    try:
        yield process
    finally:
        with suppress(ProcessLookupError):
            process.terminate()
        await process.wait()


@asynccontextmanager
async def running(
    role: str, environment: Mapping[str, str], http: aiohttp.ClientSession
) -> AsyncIterator[Role]:
    """Run *role* while the block runs; yield it when it is ready."""
    web, probe = free_ports(2)
    storage = environment["PHOTO_STORAGE_URL"]
    if storage.startswith("s3:"):  # the presets are in the folder of the contender too
        storage = environment["PHOTO_PRESETS_FILE"]
    log = Path(storage.removeprefix("file://")).parent / f"{role}.log"
    ports = {"PHOTO_HTTP_PORT": str(web), "PHOTO_HEALTH_PORT": str(probe)}
    start = time.monotonic()
    async with started(
        ("-m", "photo_pipeline", "--role", role),
        {"PHOTO_LOG_LEVEL": "warning", **environment, **ports},
        log,
    ) as process:
        await until_ready(process, f"http://127.0.0.1:{probe}/readyz", log, http)
        port = web if role in ("api", "all") else probe
        yield Role(process, f"http://127.0.0.1:{port}", time.monotonic() - start)


async def until_ready(process: Process, probe: str, log: Path, http: aiohttp.ClientSession) -> None:
    """Wait until the URL *probe* responds; raise with the end of *log* if *process* exits."""
    async with asyncio.timeout(START_WITHIN_S):
        while True:
            if process.returncode is not None:
                raise RuntimeError(f"exit status {process.returncode}: {log.read_text()[-2000:]}")
            with suppress(aiohttp.ClientError):
                async with http.get(probe) as response:
                    if response.ok:
                        return
            await asyncio.sleep(POLL_S)


def family(root: int) -> list[int]:
    """Return the process *root* and all its descendants."""
    return [root, *(child.pid for child in psutil.Process(root).children(recursive=True))]


def cpu_ms(pids: Iterable[int]) -> float:
    """Return the CPU time (user and system) of *pids* so far, in milliseconds."""
    seconds = 0.0
    for pid in pids:
        with suppress(OSError):  # RabbitMQ starts short-lived programs
            # The clock of clock_getcpuclockid(3), which Python lacks. /proc counts in 10 ms steps.
            seconds += time.clock_gettime(~pid << 3 | 2)
    return seconds * 1000


def family_cpu_ms(roots: Iterable[int]) -> float:
    """Return the CPU time of *roots* and their descendants so far, also of those that ended."""
    pids, ended_s = [pid for root in roots for pid in family(root)], 0.0
    for pid in pids:
        with suppress(psutil.NoSuchProcess):
            times = psutil.Process(pid).cpu_times()
            ended_s += times.children_user + times.children_system
    return cpu_ms(pids) + ended_s * 1000


async def load_of_others() -> float:
    """Return the CPU share of all programs that this process has not started."""
    own = family(os.getpid())
    before = _busy_ms() - cpu_ms(own)
    await asyncio.sleep(SAMPLE_S)
    used = _busy_ms() - cpu_ms(own) - before
    return used / (SAMPLE_S * 1000 * (os.cpu_count() or 1))


def _busy_ms() -> float:
    times = psutil.cpu_times()
    busy = (times.user, times.nice, times.system, times.irq, times.softirq, times.steal)
    return sum(busy) * 1000


def pss_mb(pids: Iterable[int]) -> float:
    """Return the memory of *pids* in MB of 10^6; shared pages are split among their users (PSS)."""
    return sum(psutil.Process(pid).memory_full_info().pss for pid in pids) / 1e6
