"""The web UI over the real API and MongoDB, and any number of photos."""

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from random import Random
from typing import Any
from uuid import UUID

from aiohttp.test_utils import TestServer

from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.runs.job import JobState, StoredJob
from support.api import SETTINGS, api_over
from support.fakes.blobs import FakeBlobs
from support.fakes.photos import FakePhotos
from support.pipeline import World
from support.stored_photos import finished_photo, small_photo
from support.waiting import until

SIZES = ((3000, 2000), (2000, 3000), (2400, 2400), (3200, 1800))


@dataclass(frozen=True)
class Gallery:
    """The URL of the web UI, the ``ids`` of its photos, newest first, and what it stores.

    All photos are copies of the ``example``.
    """

    url: str
    ids: Sequence[str]
    world: World
    services: Any
    example: Photo

    async def jobs(self) -> list[StoredJob]:
        """Return the jobs, newest first."""
        found: list[StoredJob] = await self.services.stores.jobs.page(None, 100)
        return found

    async def only_job(self, state: JobState | None = None) -> StoredJob:
        """Wait for the only job, or for its *state*: the web UI shows results in advance."""

        async def found() -> bool:
            return any(state in (None, job.state) for job in await self.jobs())

        await until(found)
        (job,) = await self.jobs()
        return job

    async def advance(self, job: StoredJob, **changes: Any) -> None:
        """Store the progress of a job."""
        await self.services.stores.jobs.save(job.changed(**changes))

    async def change(self, photo_id: str, **changes: Any) -> None:
        """Change fields of a stored photo."""
        photo = await self.world.photos.get(photo_id)
        changes["revision"] = photo.revision + 1
        await self.world.photos.become(photo.model_copy(update=changes))


_made: list[tuple[Photo, dict[str, bytes]]] = []


async def example_photo() -> tuple[Photo, dict[str, bytes]]:
    """Return a finished photo with its files, which is made once and shared by all others."""
    if not _made:
        blobs = FakeBlobs()
        picture = small_photo(Random(1))  # noqa: S311  # not for secrets
        _made.append((await finished_photo(FakePhotos(), blobs, picture), blobs.data))
    return _made[0]


def photo_id(at: datetime, number: int) -> str:
    """Return the id of a photo that was uploaded then."""
    return str(UUID(int=int(at.timestamp() * 1000) << 80 | 7 << 76 | 2 << 62 | number))


@asynccontextmanager
async def gallery(
    photos: int,
    *,
    apart: timedelta = timedelta(milliseconds=1),
    changes: Mapping[int, Mapping[str, Any]] | None = None,
) -> AsyncIterator[Gallery]:
    """Serve photos ``IMG_0000.jpg`` (the newest) …; *changes* are fields of some by number."""
    world = World(mongodb=True)
    example, world.blobs.data = await example_photo()
    now, ids = utc_now(), []
    for number in range(photos):
        at = now - apart * number
        width, height = SIZES[number % len(SIZES)]
        fields = {
            "id": photo_id(at, number),
            "filename": f"IMG_{number:04}.jpg",
            "width": width,
            "height": height,
            "created_at": at,
            "updated_at": at,
            **(changes or {}).get(number, {}),
        }
        if "detected" in fields:
            fields["stages"] = {**example.stages, "detect": fields.pop("detected")}
        photo = example.model_copy(update=fields)
        await world.photos.insert(photo)
        ids.append(photo.id)
    # Without a trash, each deletion is a delayed job, which these tests can stop and advance.
    store = SETTINGS.store.model_copy(update={"trash_s": 0})
    app = api_over(world, settings=replace(SETTINGS, store=store))
    server = TestServer(app)
    await server.start_server()
    try:
        yield Gallery(str(server.make_url("/")).rstrip("/"), ids, world, app[SERVICES], example)
    finally:
        await server.close()
