"""Serve the operations view over the whole API, with queues, failures and jobs set by a test."""

from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from aiohttp.test_utils import TestServer

from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.domain.messages.dead_letters.error_origin import fingerprint
from photo_pipeline.domain.photo import PhotoError, Position, utc_now
from photo_pipeline.domain.values.status import PhotoStatus, StageStatus
from photo_pipeline.errors import ErrorOrigin
from photo_pipeline.pipeline.broker.queue_counts import QueueCount
from support.api import api_over
from support.fakes.dead_letters import died, make_dead_letter
from support.pipeline import World, make_photo

DAMAGED = "unreadable_image"


@dataclass
class Operations:
    """The URL of the web UI, and the state of the service.

    ``waiting`` photos wait before the stage ``first``, for which so many ``workers`` run.
    """

    url: str
    world: World
    services: Services
    waiting: int = 0
    workers: int = 1

    async def add(self, **fields: Any) -> str:
        """Store a photo that is done now; return its id."""
        now = utc_now()
        usual = {"status": PhotoStatus.DONE, "created_at": now, "finished_at": now}
        photo = make_photo(**{"position": None, **usual, **fields})
        await self.world.photos.become(photo)
        return photo.id

    async def fail(
        self, filename: str, code: str = DAMAGED, *, at: datetime | None = None, **fields: Any
    ) -> str:
        """Store a failed photo with its dead letter; return its id."""
        at = at or utc_now()
        cause = fingerprint("first", code, ErrorOrigin("", ()))
        error = PhotoError(code=code, message="half of it", stage="first", fingerprint=cause)
        position = Position(stage="first", status=StageStatus.FAILED, since=at)
        more = {"status": PhotoStatus.FAILED, "error": error, "position": position}
        more |= {"created_at": at, "finished_at": at}
        photo_id = await self.add(filename=filename, **more | fields)
        photo = await self.world.photos.get(photo_id)
        headers = died(code, frames=None, type=None) | {"x-died-at": at.isoformat()}
        await self.services.stores.dead_letters.file(
            make_dead_letter(photo, headers=headers, at=at)
        )
        return photo_id

    async def count_queues(self, queues: Iterable[str]) -> dict[str, QueueCount]:
        """Count the messages of each queue."""
        first = self.services.names.stage_queue("first")
        return {
            queue: QueueCount(
                ready=self.waiting if queue == first else 0,
                consumers=self.workers if queue == first else 1,
            )
            for queue in queues
        }


@asynccontextmanager
async def operations() -> AsyncIterator[Operations]:
    """Serve the web UI and the API while the block runs."""
    world = World(mongodb=True)
    app = api_over(world)
    running = Operations("", world, app[SERVICES])
    app[SERVICES] = replace(app[SERVICES], count_queues=running.count_queues)
    async with TestServer(app) as server:
        running.url = str(server.make_url("/")).rstrip("/")
        yield running
