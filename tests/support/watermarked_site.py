"""An API with keys and the real stages ``resize`` and ``watermark``. It needs the marker mongodb.

Its photos are plain grey, so every other pixel belongs to a watermark.
"""

import io
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from functools import cache
from typing import Any

import aiohttp
from aiohttp.test_utils import TestServer
from PIL import Image

from photo_pipeline.api.access.api_keys.keys import Keyring, parse_keys
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.pipeline.stages import load
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.runtime.urls.public_url import PublicUrl
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.pictures import save
from support.pipeline import World

STAGES = {name: load(name) for name in ("resize", "watermark")}
SETTINGS = read_settings({"PHOTO_SIGNING_SECRETS": "s" * 32})


@cache
def grey_photo(size: tuple[int, int] = (900, 600)) -> bytes:
    return save(Image.new("RGB", size, "grey"), "JPEG")


def is_watermarked(data: bytes) -> bool:
    darkest, brightest = Image.open(io.BytesIO(data)).convert("L").getextrema()
    return bool(brightest - darkest > 30)


@dataclass
class WatermarkedSite:
    world: World
    services: Services
    key: Caller

    @property
    def visitor(self) -> Caller:
        return replace(self.key, secret="")

    async def queue(self, **fields: str) -> str:
        """Upload a photo, and return its id. It waits for ``world.run``."""
        status, accepted = await self.key.upload(grey_photo(), **fields)
        assert status == 202, accepted
        await self.services.background.drain(60)
        return str(accepted["id"])

    async def publish(self, **fields: str) -> str:
        photo_id = await self.queue(**fields)
        await self.world.run()
        return photo_id

    async def seen_by(self, caller: Caller, path: str) -> str | int:
        """Return "clean" or "watermarked" for the picture at *path*, or the status of a refusal."""
        async with caller.request("GET", path) as response:
            if response.status != 200:
                return int(response.status)
            return "watermarked" if is_watermarked(await response.read()) else "clean"


@asynccontextmanager
async def watermarked_site(
    presets: Mapping[str, Any], *, keys: str = KEYS
) -> AsyncIterator[WatermarkedSite]:
    world = World(mongodb=True, fused=True, stages=STAGES)
    public_url = PublicUrl(signer=SETTINGS.access.signer)
    world.publisher.public_url = public_url
    keyring = Keyring(parse_keys(keys)) if keys else Keyring()
    app = api_over(
        world,
        access=AccessControl(sessions=FakeSessions(), keyring=keyring),
        settings=SETTINGS,
        plans=Plans(make_presets(presets, STAGES), STAGES),
        public_url=public_url,
    )
    async with (
        TestServer(app) as server,
        aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http,
    ):
        key = Caller(http, str(server.make_url("")), OPERATOR if keys else "")
        yield WatermarkedSite(world, app[SERVICES], key)
