"""Collect the metrics of all processes that share a port, because a scrape reaches only one.

Each process has a mailbox, which is a pair of datagram sockets. To get a process's metrics, the
scraped process creates a socket pair, sends one end to the mailbox, and reads from the other end.
Unlike the multiprocess mode of prometheus_client, this needs no files, and keeps computed gauges
and the metrics of CPU time and memory.
"""

import asyncio
import pickle
import socket
from collections.abc import AsyncIterator, Iterable, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from functools import partial
from typing import Final, NamedTuple, override

from prometheus_client import CollectorRegistry, Metric
from prometheus_client.registry import Collector

from photo_pipeline.runtime.lifecycle import cancel_all
from photo_pipeline.runtime.metrics import Metrics

LABEL: Final = "process"
TIMEOUT_S: Final = 2.0  # a scrape omits a process that takes longer, such as during a restart


class Mailbox(NamedTuple):
    """The two ends of a process's mailbox."""

    reader: socket.socket
    writer: socket.socket


def new_mailbox() -> Mailbox:
    """Return a mailbox, whose sockets the caller must close."""
    return Mailbox(*socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM))


@asynccontextmanager
async def sharing_metrics(
    metrics: Metrics, mailboxes: Sequence[Mailbox], index: int
) -> AsyncIterator[None]:
    """Serve the requests in ``mailboxes[index]``, and let *metrics* gather from all processes."""
    loop = asyncio.get_running_loop()
    reader = mailboxes[index].reader
    for end in mailboxes[index]:
        end.settimeout(0)  # non-blocking
    responses: set[asyncio.Task[None]] = set()

    def on_request() -> None:
        with suppress(BlockingIOError):
            _, descriptors, *_ = socket.recv_fds(reader, bufsize=1, maxfds=1)
            for descriptor in descriptors:
                task = loop.create_task(_respond(socket.socket(fileno=descriptor), metrics))
                responses.add(task)
                task.add_done_callback(responses.discard)

    loop.add_reader(reader.fileno(), on_request)
    metrics.gather = partial(_gather, mailboxes)
    try:
        yield
    finally:
        metrics.gather = None
        loop.remove_reader(reader.fileno())
        await cancel_all(*responses)


async def _respond(connection: socket.socket, metrics: Metrics) -> None:
    with connection, suppress(OSError):  # the other process has stopped waiting
        connection.settimeout(0)
        families = pickle.dumps(list(metrics.registry.collect()))
        await asyncio.get_running_loop().sock_sendall(connection, families)


async def _ask(mailbox: Mailbox) -> list[Metric]:
    ours, theirs = socket.socketpair()
    with ours, suppress(OSError, EOFError, pickle.UnpicklingError):
        ours.settimeout(0)
        with theirs:
            socket.send_fds(mailbox.writer, [b"?"], [theirs.fileno()])
        received = bytearray()
        async with asyncio.timeout(TIMEOUT_S):
            while data := await asyncio.get_running_loop().sock_recv(ours, 65_536):
                received += data
        return list(pickle.loads(received))  # noqa: S301  # only our processes have the sockets
    return []


async def _gather(mailboxes: Sequence[Mailbox]) -> CollectorRegistry:
    merged: dict[str, Metric] = {}
    by_process = await asyncio.gather(*map(_ask, mailboxes))
    for index, families in enumerate(by_process):
        for family in families:
            label = {LABEL: str(index)}
            family.samples = [each._replace(labels=each.labels | label) for each in family.samples]
            if family.name in merged:
                merged[family.name].samples += family.samples
            else:
                merged[family.name] = family
    registry = CollectorRegistry(auto_describe=True)
    registry.register(_Collected(merged.values()))
    return registry


@dataclass(frozen=True, eq=False)
class _Collected(Collector):
    families: Iterable[Metric]

    @override
    def collect(self) -> Iterable[Metric]:
        return self.families
