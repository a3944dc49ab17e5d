"""Run Celery on the same servers, with quorum queues, publisher confirms and synced files."""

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
TASKS: Final = "bench.peers.celery_tasks"


@dataclass(frozen=True, slots=True, kw_only=True)
class Peer:
    """A configuration of Celery. Each of ``steps`` has its own queue."""

    work: str
    steps: Sequence[str] = PIPELINE
    prefetch: int = 1

    @property
    def processes(self) -> int:
        """As many as our own roles have; a tutorial keeps Celery's default, one for each core."""
        return WORKERS if self.work == "plain" else WORKERS * len(self.steps)


WITH_PICTURES: Final[Mapping[str, Peer]] = {"Celery, plain Pillow": Peer(work="plain")}
"""With the image code of a tutorial."""

# Celery's manual recommends a large prefetch for short tasks.
_SHORT_TASKS: Final = Peer(work="nothing", prefetch=16)
MESSAGES_ONLY: Final[Mapping[str, Peer]] = {
    "Celery, separate": _SHORT_TASKS,
    "Celery, fused": replace(_SHORT_TASKS, steps=("fused",)),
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
        "PYTHONPATH": f"{SOURCE}:{TESTS}",
        "BENCH_SPACE": name,
        "BENCH_AMQP_URL": servers.amqp_url,
        "BENCH_MONGO_URL": database_url(servers, name),
        "BENCH_FOLDER": str(folder / name),
        "BENCH_WORK": peer.work,
        "BENCH_STEPS": ",".join(peer.steps),
        "BENCH_PREFETCH": str(peer.prefetch),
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
        await _send(lines, environment, log)
        return list(waiting)

    async with started(_command(peer, name), environment, log) as process:
        yield Workers(pids=[process.pid], fill=fill, database=database, servers=servers)


def _command(peer: Peer, name: str) -> Sequence[str]:
    return (
        *("-m", "celery", "--app", TASKS, "worker", "--loglevel=warning"),
        f"--hostname={name}@%h",
        f"--concurrency={peer.processes}",
        f"--queues={','.join(f'{name}.{step}' for step in peer.steps)}",
        # Communication between workers is not used here.
        *("--without-gossip", "--without-mingle", "--without-heartbeat"),
    )


async def _send(lines: str, environment: Mapping[str, str], log: Path) -> None:
    with log.open("ab") as output:
        sender = await asyncio.create_subprocess_exec(
            *(sys.executable, "-m", TASKS),
            env=environment,
            stdin=PIPE,
            stdout=output,
            stderr=output,
        )
        await sender.communicate(lines.encode())
    if sender.returncode:
        raise RuntimeError(f"could not send photos, see {log}")
