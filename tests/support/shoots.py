"""A shoot with a share, for tests of downloads. They need the marker mongodb."""

import io
from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Any
from zipfile import ZipFile

import pytest

from support.watermarked_site import WatermarkedSite, grey_photo, watermarked_site

RESIZE = {"sizes": [64], "delivery": True}
PRESETS = {
    "default": {"resize": RESIZE, "watermark": False},
    "proof": {"resize": RESIZE | {"sizes": [640]}, "watermark": {"unmarked": "withheld"}},
    "credited": {"resize": RESIZE | {"sizes": [640]}, "watermark": {"text": "{creator}"}},
    "without": {"resize": {"sizes": [64]}, "watermark": False},
}
FOLDER = "Smith wedding"
NAMES = ["a.jpg", "b.jpg", "c.jpg"]


@dataclass
class Shoot:
    """Three private photos, and a share that shows them to guests."""

    site: WatermarkedSite
    ids: list[str]
    share: dict[str, Any]

    async def add(self, **fields: str) -> str:
        fields = {"owner": "ada", "folder": FOLDER, "private": "true"} | fields
        data = grey_photo((300 + 20 * len(self.ids), 200))
        status, accepted = await self.site.key.upload(data, **fields)
        assert status == 202, accepted
        await self.run()
        return str(accepted["id"])

    async def run(self) -> None:
        await self.site.services.background.drain(60)
        await self.site.world.run()

    async def new_share(self, view: str = "guest") -> Any:
        body = {"owner": "ada", "folder": FOLDER, "view": view}
        return await self.site.key.json("/shares", "POST", 201, json=body)

    async def prepare(self, status: int = 201, **fields: Any) -> Any:
        body = {"share": self.share["id"], "photos": {"ids": self.ids}} | fields
        return await self.site.key.json("/downloads", "POST", status, json=body)

    async def link(self, **fields: Any) -> str:
        return str((await self.prepare(**fields))["url"])

    async def get(self, url: str, **headers: str) -> tuple[int, Any, bytes]:
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        async with self.site.visitor.request("GET", url, headers=headers) as response:
            return response.status, response.headers, await response.read()

    async def names(self, url: str) -> list[str]:
        status, _, data = await self.get(url)
        assert status == 200, data
        with ZipFile(io.BytesIO(data)) as files:
            assert files.testzip() is None
            return files.namelist()

    async def call(self, method: str, path: str, **body: Any) -> None:
        """Send a request about the second photo, or about the share."""
        path = path.format(id=self.ids[1], share=self.share["id"])
        assert await self.site.key.status(path, method, json=body or None) < 300


@pytest.fixture(name="shoot")
async def shared_shoot() -> AsyncIterator[Shoot]:
    async with watermarked_site(PRESETS) as site:
        yield await new_shoot(site)


async def new_shoot(site: WatermarkedSite) -> Shoot:
    shoot = Shoot(site, [], {})
    for name in NAMES:
        shoot.ids.append(await shoot.add(filename=name))
    shoot.share = await shoot.new_share()
    return shoot
