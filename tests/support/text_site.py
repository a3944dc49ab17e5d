"""A site whose presets check, draw and embed the texts of photos. It needs the marker mongodb.

It has the real API, stores, ``resize`` and ``watermark``. Its detection finds nothing, and reads no
text in a picture.
"""

import io
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import aiohttp
import pytest
from aiohttp.test_utils import TestServer
from PIL import Image

from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.values.stage import Output
from photo_pipeline.imaging.metadata.upload import read_upload
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.sandbox.executor import Step
from photo_pipeline.storage.operations.recovery_records import write_recovery_records_of
from support.api import api_over
from support.owners import Caller
from support.pipeline import World
from support.waiting import DEADLINE_S

_EXIF_TAGS = {"caption": 0x010E, "creator": 0x013B, "copyright": 0x8298}


def _find_nothing(_inputs: Mapping[str, bytes], _parameters: object) -> Output:
    report = {"status": "run", "thresholds": {"review": 0.2, "block": 0.8}}
    return Output(facts={"unsafe": {"score": 0.0, "band": "ok"}, "detectors": {"unsafe": report}})


STAGES = {
    "resize": load("resize"),
    "watermark": load("watermark"),
    "detect": replace(load("detect"), transform=_find_nothing, missing=dict),
}


def preset(*keep: str, text: str = "Proof", gate: str = "hold", **detect: Any) -> dict[str, Any]:
    """Return a preset whose pictures *keep* these groups of metadata, and show this *text*."""
    return {
        "gate": gate,
        "resize": {"sizes": [200], "metadata": {"keep": list(keep)}},
        "watermark": {"renditions": ["200"], "text": text, "scale": 0.6, "unmarked": "served"},
        "detect": {"detectors": ["unsafe"], **detect},
    }


CHECKS: dict[str, Any] = {"review_text": ["phone", "url"], "review_words": ["free money"]}
PRESETS = {
    "default": preset(**CHECKS),
    "open": preset(gate="off", **CHECKS),
    "embedding": preset("creator", "copyright", "caption", **CHECKS),
    "credited": preset(text="by {creator}", **CHECKS),
    "numbered": preset(text="No. {metadata.number}"),
}


def jpeg(**texts: str) -> bytes:
    """Return a file that has these *texts* as metadata."""
    exif = Image.Exif()
    exif.update({_EXIF_TAGS[name]: text for name, text in texts.items()})
    stream = io.BytesIO()
    Image.new("RGB", (200, 100), "teal").save(stream, "JPEG", exif=exif)
    return stream.getvalue()


@dataclass
class TextSite:
    """An API without keys. Its methods act on the photo that was uploaded last."""

    world: World
    services: Services
    operator: Caller
    id: str = ""

    def change_presets(self, **tables: Any) -> None:
        self.services.plans.presets = make_presets(PRESETS | tables, STAGES)

    async def upload(self, data: bytes = b"", *, run: bool = True, **fields: str) -> None:
        status, accepted = await self.operator.upload(data or jpeg(), owner="ada", **fields)
        assert status == 202, accepted
        self.id = accepted["id"]
        await self._settle(run=run)

    async def send(
        self,
        method: str,
        path: str,
        status: int = 200,
        *,
        by: Caller | None = None,
        run: bool = True,
        **more: Any,
    ) -> Any:
        """Return the body of a response. With *run*, the workers then empty their queues."""
        body = await (by or self.operator).json(path.format(self.id), method, status, **more)
        await self._settle(run=run)
        return body

    async def edit(self, *, by: Caller | None = None, run: bool = True, **fields: Any) -> Any:
        return await self.send("PATCH", "/photos/{}", by=by, run=run, json=fields)

    async def review(self, verdict: str) -> None:
        """Give a verdict as a moderator who has seen the current revision."""
        headers = {"If-Match": f'"{(await self.photo()).revision}"'}
        await self.send("POST", "/review/{}", json={"verdict": verdict, "by": "x"}, headers=headers)

    async def replace_file(self, data: bytes, *, run: bool = True) -> None:
        assert await self.operator.replace_file(self.id, data) == 202
        await self._settle(run=run)

    async def _settle(self, *, run: bool) -> None:
        await self.services.background.drain(DEADLINE_S)
        if run:
            await self.world.run()

    def during(self, stage: str, action: Callable[[], Awaitable[object]]) -> None:
        """Await *action* when a worker, which has read the photo, next begins *stage*."""
        executor = self.world.executor
        run = executor.run

        async def run_after_action(step: Step, known: Mapping[str, bytes]) -> Output:
            if step.stage == stage:
                executor.run = run
                await action()
            return await run(step, known)

        executor.run = run_after_action

    @contextmanager
    def watching(self) -> Iterator[list[Photo]]:
        """Collect the photo as each update within the block leaves it."""
        states: list[Photo] = []
        photos = self.world.photos
        apply = photos.apply

        async def apply_and_note(*arguments: Any, **options: Any) -> Any:
            result = await apply(*arguments, **options)
            states.append(result.photo)
            return result

        photos.apply = apply_and_note
        yield states
        photos.apply = apply

    async def photo(self) -> Photo:
        return await self.world.photos.get(self.id)

    async def verdict(self) -> str | None:
        moderation = (await self.photo()).moderation
        return moderation.verdict if moderation else None

    async def is_served(self) -> bool:
        return await self.operator.status(f"/photos/{self.id}/200-watermarked") == 200

    async def picture(self, name: str = "200-watermarked") -> bytes:
        async with self.operator.request("GET", f"/photos/{self.id}/{name}") as response:
            assert response.status == 200, await response.text()
            return bytes(await response.read())

    async def embedded(self, name: str = "200-watermarked") -> dict[str, str]:
        """Return the metadata of the picture that the API serves."""
        return read_upload(await self.picture(name)).embedded

    @property
    def events(self) -> list[str]:
        """The types of the events for subscribers, without repeated deliveries."""
        types = {event.revision: event.type for event in self.world.publisher.outcomes}
        return [types[revision] for revision in sorted(types)]


@pytest.fixture(name="fused")
def all_stages_in_one_process() -> bool:
    return True


@pytest.fixture(name="site")
async def text_site(fused: bool | str) -> AsyncIterator[TextSite]:
    world = World(fused=fused, stages=STAGES, mongodb=True)
    world.photos.on_takedown(partial(write_recovery_records_of, blobs=world.blobs))
    app = api_over(world, plans=Plans(make_presets(PRESETS, STAGES), STAGES))
    async with TestServer(app) as server, aiohttp.ClientSession() as http:
        yield TextSite(world, app[SERVICES], Caller(http, str(server.make_url(""))))
