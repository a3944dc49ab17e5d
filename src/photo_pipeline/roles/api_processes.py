"""Serve the API's port with several processes (PHOTO_API_PROCESSES).

The process with the ``api`` role starts children that run this role alone. Each has its own socket
(``SO_REUSEPORT``). With one inherited socket, the first process to wake up would take a whole burst
of connections, such as those of a proxy, and keep them.

A child reads its ``Assignment`` from standard input, and writes a line when it is ready. Each
further byte of input is a ping, to which its event loop responds with another line. The child stops
when its input ends, which also happens if the parent is killed.
"""

import asyncio
import pickle
import socket
import sys
from asyncio.subprocess import PIPE, Process
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import (
    AbstractAsyncContextManager,
    ExitStack,
    asynccontextmanager,
    nullcontext,
    suppress,
)
from copy import replace
from dataclasses import dataclass
from itertools import chain
from typing import Final

import structlog

from photo_pipeline.roles.resources import Resources
from photo_pipeline.runtime.backoff import backoff_s
from photo_pipeline.runtime.http.listening import open_listeners
from photo_pipeline.runtime.lifecycle import cancel_all, wait_for_stop
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.runtime.shared_metrics import Mailbox, new_mailbox, sharing_metrics

log = structlog.get_logger()

CLOSING_S: Final = 5.0  # a child gets this long after the grace period before it is killed
MAX_DELAY_S: Final = 30.0  # between restarts of a child that keeps failing
PING_INTERVAL_S: Final = 1.0
MAX_SILENT_INTERVALS: Final = 30


@dataclass(frozen=True, slots=True, kw_only=True)
class SharedPort:
    """What the processes of a port share. *index* numbers this process; the parent has 0."""

    mailboxes: Sequence[Mailbox]  # a socket pair per process, for exchanging metrics
    listeners: Sequence[socket.socket] = ()  # a child opens its own when it is ready to serve
    index: int = 0
    stop_children: Callable[[], None] = lambda: None


@dataclass(frozen=True, slots=True, kw_only=True)
class Assignment:
    """The settings of a child, and the file descriptors of all mailboxes."""

    settings: Settings
    mailboxes: Sequence[Sequence[int]]
    index: int

    def open(self) -> SharedPort:
        return SharedPort(
            mailboxes=[
                Mailbox(*(socket.socket(fileno=end) for end in ends)) for ends in self.mailboxes
            ],
            index=self.index,
        )


@asynccontextmanager
async def sharing_port(
    serve: Callable[[Sequence[socket.socket]], AbstractAsyncContextManager[str]],
    resources: Resources,
    inherited: SharedPort | None,
) -> AsyncIterator[str]:
    """Serve the *inherited* port, or open a port and start the children; yield the URL."""
    hosts = resources.settings.http.http_host
    port_number = resources.settings.http.http_port
    async with (
        nullcontext(inherited) if inherited else _running_children(resources.settings) as port,
        sharing_metrics(resources.metrics, port.mailboxes, port.index),
        serve(port.listeners or await open_listeners(hosts, port_number, shared=True)) as url,
    ):
        try:
            yield url
        finally:
            port.stop_children()  # now, so that all processes drain at the same time


@asynccontextmanager
async def _running_children(settings: Settings) -> AsyncIterator[SharedPort]:
    """Open the port, and yield it once all children serve it; replace those that exit or hang.

    Raises OSError if the port is in use, or if a child does not start.
    """
    http = settings.http
    stop = asyncio.Event()
    with ExitStack() as sockets:
        # Bind exclusively first: a shared socket would silently join another instance on the port.
        exclusive = await open_listeners(http.http_host, http.http_port)
        _, port, *_ = exclusive[0].getsockname()
        for each in exclusive:
            each.close()
        listeners = await open_listeners(http.http_host, port, shared=True)
        child_http = replace(http, http_port=port, health_port=0)
        mailboxes = [new_mailbox() for _ in range(http.api_processes)]
        for each in chain(listeners, *mailboxes):
            sockets.enter_context(each)
        # Start a supervisor for each child, and wait until each child is ready or has failed.
        first_starts = []
        supervisors = []
        for index in range(1, http.api_processes):
            assignment = Assignment(
                settings=replace(settings, http=child_http),
                mailboxes=[[end.fileno() for end in mailbox] for mailbox in mailboxes],
                index=index,
            )
            started = asyncio.get_running_loop().create_future()
            first_starts.append(started)
            supervisors.append(asyncio.create_task(_keep_running(assignment, started, stop)))
        try:
            for error in await asyncio.gather(*first_starts):
                if error is not None:
                    raise error
            yield SharedPort(listeners=listeners, mailboxes=mailboxes, stop_children=stop.set)
        finally:
            stop.set()
            await asyncio.gather(*supervisors)


async def _keep_running(
    assignment: Assignment, started: asyncio.Future[OSError | None], stop: asyncio.Event
) -> None:
    """Run a child until *stop*; *started* gets the error of its first start, or None."""
    failures = 0

    def on_ready() -> None:
        nonlocal failures
        failures = 0
        if not started.done():
            started.set_result(None)

    while not stop.is_set():
        try:
            status = await _run(assignment, on_ready, stop)
            if status == 0 and stop.is_set():
                return
            reason = f"ended with exit status {status}"
        except OSError as error:
            reason = f"could not be started: {error}"
        log.error("api.process_ended", process=assignment.index, reason=reason)
        if not started.done():
            started.set_result(OSError(f"API process {assignment.index} {reason}"))
            return
        failures += 1
        await wait_for_stop(stop, backoff_s(failures, longest_s=MAX_DELAY_S))


async def _run(assignment: Assignment, on_ready: Callable[[], None], stop: asyncio.Event) -> int:
    """Run a child until it ends, or until *stop*; return its exit status."""
    child = await asyncio.create_subprocess_exec(
        *(sys.executable, "-P", "-m", "photo_pipeline.cli.api_process"),
        stdin=PIPE,
        stdout=PIPE,
        pass_fds=tuple(chain(*assignment.mailboxes)),
        start_new_session=True,  # Ctrl-C is for the parent
    )
    assert child.stdin  # noqa: S101  # a pipe
    within_s = assignment.settings.process.shutdown_grace_s + CLOSING_S
    watchers = [asyncio.create_task(_end(child, stop, within_s))]
    try:
        child.stdin.write(pickle.dumps(assignment))
        if child.stdout and await child.stdout.readline():
            log.info("api.process_ready", process=assignment.index, pid=child.pid)
            on_ready()
            watchers.append(asyncio.create_task(_kill_if_silent(child, assignment.index, stop)))
        return await child.wait()
    finally:
        await cancel_all(*watchers)
        child.stdin.close()


async def _kill_if_silent(child: Process, index: int, stop: asyncio.Event) -> None:
    """Ping *child* until *stop*, and kill it if it hangs.

    The kernel gives a socket its share of new connections even if its process accepts none.
    """
    while not await wait_for_stop(stop, PING_INTERVAL_S):
        if not await _ping(child):
            log.error("api.process_hung", process=index, pid=child.pid)
            with suppress(ProcessLookupError):
                child.kill()
            return


async def _ping(child: Process) -> bool:
    """Return False if *child* stays silent; a child that is ending does not count as silent."""
    if child.stdin is None or child.stdout is None or child.stdin.is_closing():
        return True
    child.stdin.write(b"?")
    # Many short timeouts instead of a long one: if this process or the whole machine is suspended
    # or starved of CPU time, only one of them expires, and the child can still respond afterwards.
    for _ in range(MAX_SILENT_INTERVALS):
        with suppress(TimeoutError):
            async with asyncio.timeout(PING_INTERVAL_S):
                with suppress(ConnectionError):
                    await child.stdout.readline()
            return True
    return False


async def _end(child: Process, stop: asyncio.Event, within_s: float) -> None:
    """After *stop*, ask *child* to exit by closing its input; kill it after *within_s*."""
    await stop.wait()
    if child.stdin:
        child.stdin.close()
    await asyncio.sleep(within_s)
    with suppress(ProcessLookupError):
        child.kill()
