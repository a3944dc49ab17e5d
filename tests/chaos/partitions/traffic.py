"""Upload, reject and delete photos at every API process, and record what each has acknowledged."""

import asyncio
import random
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final

from chaos.partitions.installation import APIS, PATIENCE_S, PICTURE, Installation
from support.owners import Caller
from support.paths import SAMPLES
from support.waiting import until

PHOTO: Final = (SAMPLES / "cat-small.jpg").read_bytes()
CLIENTS_PER_API: Final = 3
MAX_ACTIONS: Final = 300  # of each client
MAX_PAUSE_S: Final = 3.0
UNCONFIRMED: Final = "public, max-age=10"  # a picture that the primary has not confirmed


class Takedown(StrEnum):
    """A takedown, named by its event."""

    REJECTION = "photo.rejected"
    DELETION = "photo.deleted"


@dataclass(slots=True)
class Upload:
    """An upload that got 202. A takedown that got 503 may or may not have happened."""

    id: str
    api: str
    requested: set[Takedown] = field(default_factory=set)
    acknowledged: set[Takedown] = field(default_factory=set)


class Traffic:
    """The clients of one partition. The seed fixes their choices, but not their timing."""

    def __init__(self, installation: Installation, seed: int) -> None:
        self.uploads: list[Upload] = []
        self.responses: Counter[str] = Counter()
        self.violations: list[str] = []
        self.apis = {api: Caller(installation.http, installation.url(api)) for api in APIS}
        self._seed = seed
        self._targets: list[Upload] = []  # the uploads that the clients may take down

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Let the clients work while the block runs, and wait for their last responses."""
        stop = asyncio.Event()
        async with asyncio.TaskGroup() as tasks:
            for api in APIS:
                for number in range(CLIENTS_PER_API):
                    choices = random.Random(f"{self._seed} {api} {number}")  # noqa: S311
                    tasks.create_task(self._work(api, choices, stop))
            yield
            stop.set()

    async def _work(self, api: str, choices: random.Random, stop: asyncio.Event) -> None:
        for _ in range(MAX_ACTIONS):
            with suppress(TimeoutError):
                await asyncio.wait_for(stop.wait(), choices.uniform(0, MAX_PAUSE_S))
                return
            takedown = choices.choice([None, None, None, *Takedown])
            age = choices.choice([1, 1, 2, 4, 8])  # the newest photos are still in progress
            if takedown and age <= len(self._targets):
                await self.take_down(api, self._targets[-age], takedown)
            elif upload := await self.upload(api):
                self._targets.append(upload)

    async def upload(self, api: str) -> Upload | None:
        """Upload a photo; return None if the API is unavailable."""
        status, body = await self.apis[api].upload(PHOTO)
        self.responses[f"upload {status}"] += 1
        if status == 503:
            return None
        assert status == 202, body
        upload = Upload(body["id"], api)
        self.uploads.append(upload)
        return upload

    async def process_photo(self, api: str) -> Upload:
        """Upload a photo, and wait until its picture is served."""
        upload = await until(lambda: self.upload(api), within_s=PATIENCE_S, interval_s=1)

        async def is_served() -> bool:
            status, _ = await self.view(api, upload)
            return status == 200

        await until(is_served, within_s=PATIENCE_S, interval_s=0.5)
        return upload

    async def take_down(self, api: str, upload: Upload, takedown: Takedown) -> bool:
        """Return whether the API has acknowledged the takedown."""
        upload.requested.add(takedown)
        if takedown is Takedown.REJECTION:
            verdict = {"verdict": "reject", "by": "ada"}
            status = await self.apis[api].status(f"/review/{upload.id}", "POST", json=verdict)
        else:
            status = await self.apis[api].status(f"/photos/{upload.id}", "DELETE")
        self.responses[f"{takedown.name.lower()} {status}"] += 1
        if status in {200, 202}:
            upload.acknowledged.add(takedown)
            await asyncio.gather(*(self._view_taken_down(each, upload) for each in APIS))
            return True
        is_deleted = status == 410 and Takedown.DELETION in upload.requested
        if status != 503 and not is_deleted:
            self.violations.append(f"{upload}: {takedown} got {status} from {api}")
        return False

    async def view(self, api: str, upload: Upload, name: str = PICTURE) -> tuple[int, str]:
        """Return the status and Cache-Control of a picture."""
        async with self.apis[api].request("GET", f"/photos/{upload.id}/{name}") as response:
            return response.status, response.headers["Cache-Control"]

    async def _view_taken_down(self, api: str, upload: Upload) -> None:
        """Only an API without a primary may still serve the public picture, and only briefly."""
        for name in (PICTURE, "original"):
            status, caching = await self.view(api, upload, name)
            if (name, status, caching) == (PICTURE, 200, UNCONFIRMED):
                self.responses["unconfirmed picture"] += 1
            elif status == 200:
                self.violations.append(f"{upload}: {api} has served {name} as {caching}")
