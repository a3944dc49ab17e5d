"""Upload each photo of a soak test until a replica accepts it."""

import asyncio
import random
from collections.abc import Sequence
from contextlib import AsyncExitStack, suppress
from dataclasses import dataclass, field
from hashlib import sha256
from itertools import cycle
from pathlib import Path
from typing import Final
from uuid import NAMESPACE_OID, uuid5

from photo_pipeline.cli.remote.connection import connected
from photo_pipeline.cli.soak.plan import Plan
from photo_pipeline.cli.soak.synthetic_photos import synthetic_jpeg
from photo_pipeline.client import Client, RefusedError, UnexpectedAnswerError, UnreachableError
from photo_pipeline.runtime.backoff import backoff_s

START_TIMEOUT_S: Final = 90.0  # for a dozen processes that start at once on two cores
START_POLL_S: Final = 0.2
UPLOAD_TIMEOUT_S: Final = 120.0  # several times the longest outage of a plan


@dataclass(slots=True)
class Load:
    """The results of all uploads.

    ``accepted`` maps the id of each photo to the SHA-256 of its file. ``without_response`` counts
    tries that may still have created a photo. ``refused`` counts tries that created none, mostly
    because the database was down. ``given_up`` has the last error of each photo never accepted.
    """

    accepted: dict[str, str] = field(default_factory=dict)
    without_response: int = 0
    refused: int = 0
    given_up: list[str] = field(default_factory=list)


async def connect_all(urls: Sequence[str], stack: AsyncExitStack) -> list[Client]:
    """Wait until all *urls* respond and return their clients; *stack* closes them.

    Raises UnreachableError if one does not respond in time.
    """
    deadline = asyncio.get_running_loop().time() + START_TIMEOUT_S
    return [await _connect(url, stack, deadline) for url in urls]


async def _connect(url: str, stack: AsyncExitStack, deadline: float) -> Client:
    """Retry until the replica at *url* has started, or the event loop's time passes *deadline*."""
    while True:
        try:
            return await stack.enter_async_context(connected(url))
        except UnreachableError:
            if asyncio.get_running_loop().time() > deadline:
                raise
            await asyncio.sleep(START_POLL_S)


async def upload_all(plan: Plan, folder: Path, services: Sequence[Client], load: Load) -> None:
    began = asyncio.get_running_loop().time()
    async with asyncio.TaskGroup() as group:
        for number in range(plan.photos):
            due = began + number * plan.duration_s / plan.photos
            await asyncio.sleep(due - asyncio.get_running_loop().time())
            file = folder / f"photo-{number:05}.jpg"
            checksum = await asyncio.to_thread(_create, plan.seed, number, file)
            # All tries share an idempotency key, so that they create only one photo.
            key = str(uuid5(NAMESPACE_OID, f"{plan.seed} {number}"))
            # As a load balancer would, try another replica each time.
            first = number % len(services)
            replicas = [*services[first:], *services[:first]]
            group.create_task(_upload(file, checksum, key, replicas, load))


async def reprocess_all(plan: Plan, services: Sequence[Client]) -> None:
    """When half of the photos are uploaded, start a job that reprocesses them."""
    await asyncio.sleep(plan.duration_s / 2)
    body = {"action": "reprocess", "photos": {}}
    for tries, service in enumerate(cycle(services), 1):  # retry until a replica accepts the job
        with suppress(RefusedError, UnreachableError, UnexpectedAnswerError):
            await service.call("POST", "jobs", body=body)
            return
        await asyncio.sleep(backoff_s(tries))


def _create(seed: int, number: int, file: Path) -> str:
    """Write the photo *number* to *file*; return its SHA-256."""
    data = synthetic_jpeg(random.Random(f"{seed} photo {number}"))  # noqa: S311  # repeatable
    file.write_bytes(data)
    return sha256(data).hexdigest()


async def _upload(
    file: Path, checksum: str, key: str, services: Sequence[Client], load: Load
) -> None:
    """Upload *file*, retrying on each of the *services* in turn; record the result in *load*."""
    deadline = asyncio.get_running_loop().time() + UPLOAD_TIMEOUT_S
    for tries, service in enumerate(cycle(services), 1):
        try:
            accepted = await service.upload(file, idempotency_key=key)
        except (RefusedError, UnreachableError, UnexpectedAnswerError) as error:
            if isinstance(error, RefusedError):
                load.refused += 1
            else:
                load.without_response += 1
            if asyncio.get_running_loop().time() > deadline:
                load.given_up.append(f"{file.name}: {error.message}")
                return
        else:
            load.accepted[accepted.id] = checksum
            return
        await asyncio.sleep(backoff_s(tries))
