"""A site whose photos bring their own scores, so that rules hold them without a model.

Only the model is replaced: the product applies the thresholds, and gives the verdicts.
"""

import io
import json
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import aiohttp
from aiohttp.test_utils import TestServer
from PIL import Image
from PIL.PngImagePlugin import PngInfo

from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services import SERVICES
from photo_pipeline.detectors.flags import add_flags
from photo_pipeline.detectors.registry import Detections
from photo_pipeline.detectors.rules import rules_detector, with_tagged_rules
from photo_pipeline.detectors.unsafe import band
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.presets.shared import make_site_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.values.moderation import Gate, Moderation
from photo_pipeline.domain.values.stage import ORIGINAL, Output
from photo_pipeline.imaging.views import Views
from photo_pipeline.pipeline.stages import detect
from photo_pipeline.storage.operations.recovery_records import write_recovery_records_of
from support.api import api_over
from support.fakes.site import FakeSite
from support.owners import Caller
from support.pipeline import World, make_photo, recorded, tiny_stage


def scored_file(**scores: float) -> bytes:
    """Return a PNG that gets these *scores*, by the name of a rule, or for ``unsafe``."""
    texts = PngInfo()
    texts.add_text("scores", json.dumps(scores))
    file = io.BytesIO()
    Image.new("RGB", (32, 32), "blue").save(file, "PNG", pnginfo=texts)
    return file.getvalue()


def _detect(inputs: Mapping[str, bytes], parameters: DetectParameters) -> Output:
    with Image.open(io.BytesIO(inputs[ORIGINAL])) as picture:
        scores = json.loads(picture.info.get("scores", "{}"))
    unsafe = scores.get("unsafe", 0)
    thresholds = parameters.wanted["unsafe"]
    rules = [{"name": name, "score": scores.get(name, 0)} for name in parameters.rules]
    found = Detections()
    found.facts = with_tagged_rules({"rules": rules}, parameters)
    add_flags(Views(), found, parameters, [rules_detector(parameters)])
    found.facts["unsafe"] = {"score": unsafe, "band": band(unsafe, thresholds)}
    found.facts["detectors"] = {"unsafe": {"status": "run", "thresholds": thresholds}}
    return Output(facts=found.facts)


STAGES = {
    "first": tiny_stage(ORIGINAL, "one"),
    "detect": replace(
        detect.STAGE,
        transform=_detect,
        complete=lambda _: True,
        ingredients=lambda _: {},
        missing=dict,
    ),
}


@dataclass
class ScoredSite(FakeSite):
    """Its ``photo`` is the latest upload."""

    def use_presets(self, tables: Mapping[str, Any]) -> None:
        self.services.plans.presets = make_site_presets({}, tables, STAGES)

    async def accept(self, preset: str = "default", **scores: float) -> None:
        """Upload a photo with these *scores*, and leave it in its queue."""
        chosen = self.services.plans.presets.named(preset)
        moderation = None if chosen.gate is Gate.OFF else Moderation(gate=chosen.gate)
        data = scored_file(**scores)
        self.photo = make_photo(
            tuple(STAGES), preset=chosen, moderation=moderation, **recorded(data)
        )
        await self.world.accept(self.photo)
        self.world.blobs.data[self.photo.original] = data

    async def upload(self, preset: str = "default", **scores: float) -> Photo:
        await self.accept(preset, **scores)
        return await self.processed()

    async def processed(self) -> Photo:
        await self.world.run()
        return await self.world.photos.get(self.photo.id)


@asynccontextmanager
async def scored_site(
    tables: Mapping[str, Any], access: AccessControl | None = None, secret: str | None = None
) -> AsyncIterator[ScoredSite]:
    """Yield a site with the presets file *tables*. It needs the marker mongodb."""
    world = World(stages=STAGES, mongodb=True)
    world.photos.on_takedown(partial(write_recovery_records_of, blobs=world.blobs))
    plans = Plans(make_site_presets({}, tables, STAGES), STAGES)
    app = api_over(world, plans=plans, access=access)
    async with TestServer(app) as server, aiohttp.ClientSession() as http:
        operator = Caller(http, str(server.make_url("")), secret)
        yield ScoredSite(world, app[SERVICES], operator, operator, make_photo())
