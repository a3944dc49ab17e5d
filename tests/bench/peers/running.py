"""Run other task queues on the same servers."""

import asyncio
import sys
from asyncio.subprocess import PIPE
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Final
from uuid import uuid4

from bench.processes import SOURCE, started
from bench.turns import WORKERS, Workers, database_url, open_database
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.pipeline.worker.sandbox.process import CHILD_ENVIRONMENT

TESTS: Final = Path(__file__).parents[2]
FUSED: Final = ("fused",)
AS_IT_COMES: Final = "classic queues, no publisher confirms, files not synced"


@dataclass(frozen=True, slots=True, kw_only=True)
class Peer:
    """A configuration of another task queue.

    Each of ``steps`` has its own queue. ``durable`` systems keep our promises: quorum queues,
    publisher confirms and synced files. ``unlike`` names the promises that a system does not keep.
    """

    framework: str
    unlike: str = ""
    work: str = "same"
    steps: Sequence[str] = PIPELINE
    threads: int = 1
    prefetch: int = 1
    durable: bool = False

    @property
    def processes(self) -> int:
        """As many as our own roles have; a tutorial keeps Celery's default, one for each core."""
        return WORKERS if self.work == "plain" else WORKERS * len(self.steps)


_CELERY: Final = Peer(framework="celery", unlike=AS_IT_COMES)
_DURABLE_CELERY: Final = Peer(framework="celery", durable=True)
_DRAMATIQ: Final = Peer(framework="dramatiq", unlike=AS_IT_COMES)

WITH_PICTURES: Final[Mapping[str, Peer]] = {
    "Celery, separate": _CELERY,
    "Celery, fused": replace(_CELERY, steps=FUSED),
    "Celery durable, separate": _DURABLE_CELERY,
    "Celery durable, fused": replace(_DURABLE_CELERY, steps=FUSED),
    "Dramatiq, separate": _DRAMATIQ,
    "Dramatiq, fused": replace(_DRAMATIQ, steps=FUSED),
    "Celery, plain Pillow": replace(_CELERY, work="plain"),
    "Celery durable, plain Pillow": replace(_DURABLE_CELERY, work="plain"),
}
"""With our own stage functions, and with the code of a tutorial."""

BASELINE: Final = "aio-pika and Motor alone"
_MINIMAL: Final = Peer(framework="aio_pika", work="nothing", durable=True)
# Short tasks want a large prefetch, says Celery's manual; 8 threads are Dramatiq's default.
_TUNED_CELERY: Final = replace(_DURABLE_CELERY, work="nothing", prefetch=16)
_TUNED_DRAMATIQ: Final = replace(
    _TUNED_CELERY, framework="dramatiq", threads=8, unlike="classic queues"
)

MESSAGES_ONLY: Final[Mapping[str, Peer]] = {
    f"{BASELINE}, separate": _MINIMAL,
    f"{BASELINE}, fused": replace(_MINIMAL, steps=FUSED),
    "Celery, separate": _TUNED_CELERY,
    "Celery, fused": replace(_TUNED_CELERY, steps=FUSED),
    "Dramatiq, separate": _TUNED_DRAMATIQ,
    "Dramatiq, fused": replace(_TUNED_DRAMATIQ, steps=FUSED),
}
"""Only messages and status writes, without pictures."""


@asynccontextmanager
async def running_peer(
    peer: Peer, name: str, servers: EmbeddedServers, folder: Path
) -> AsyncIterator[Workers]:
    """Run the workers of *peer*, with queues and a database called *name*."""
    (folder / name).mkdir()
    environment = {
        **CHILD_ENVIRONMENT,
        **({"BENCH_DURABLE": "yes"} if peer.durable else {}),
        "PYTHONPATH": f"{SOURCE}:{TESTS}",
        "BENCH_SPACE": name,
        "BENCH_AMQP_URL": servers.amqp_url,
        "BENCH_MONGO_URL": database_url(servers, name),
        "BENCH_FOLDER": str(folder / name),
        "BENCH_WORK": peer.work,
        "BENCH_STEPS": ",".join(peer.steps),
        "BENCH_PREFETCH": str(peer.prefetch),
        "dramatiq_queue_prefetch": str(peer.prefetch),
    }
    log = folder / f"{name}.log"
    database = open_database(environment["BENCH_MONGO_URL"])

    async def fill(photos: Sequence[Path]) -> Sequence[str]:
        waiting = {uuid4().hex: str(photo) for photo in photos}
        now = datetime.now(UTC)
        await database["photos"].insert_many(
            {"_id": photo_id, "status": "queued", "path": path, "created_at": now}
            for photo_id, path in waiting.items()
        )
        lines = "".join(f"{photo_id} {path}\n" for photo_id, path in waiting.items())
        await _send(f"bench.peers.{peer.framework}_tasks", lines, environment, log)
        return list(waiting)

    async with started(_command(peer, name), environment, log) as process:
        yield Workers(pids=[process.pid], fill=fill, database=database, servers=servers)


def _command(peer: Peer, name: str) -> Sequence[str]:
    module = f"bench.peers.{peer.framework}_tasks"
    if peer.framework == "aio_pika":
        return ("-m", module, "work")
    if peer.framework == "dramatiq":
        size = ("--processes", str(peer.processes), "--threads", str(peer.threads))
        return ("-m", "dramatiq", module, *size)
    return (
        *("-m", "celery", "--app", module, "worker", "--loglevel=warning"),
        f"--hostname={name}@%h",
        f"--concurrency={peer.processes}",
        f"--queues={','.join(f'{name}.{step}' for step in peer.steps)}",
        # Communication between workers is not used here.
        *("--without-gossip", "--without-mingle", "--without-heartbeat"),
    )


async def _send(module: str, lines: str, environment: Mapping[str, str], log: Path) -> None:
    with log.open("ab") as output:
        sender = await asyncio.create_subprocess_exec(
            *(sys.executable, "-m", module),
            env=environment,
            stdin=PIPE,
            stdout=output,
            stderr=output,
        )
        await sender.communicate(lines.encode())
    if sender.returncode:
        raise RuntimeError(f"could not send photos, see {log}")
