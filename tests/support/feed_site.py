"""A site with drafts, held photos and a feed. It needs the marker mongodb."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from itertools import count
from typing import Any

import pytest

from photo_pipeline.domain.photo import utc_now
from support.owners import Caller
from support.pipeline import World
from support.restricted_site import RestrictedSite, picture, restricted_site
from support.waiting import until


@dataclass
class FeedSite:
    """Each action ends with the runs and jobs that it has started."""

    site: RestrictedSite
    _paddings: count[int] = field(default_factory=count)  # makes each file unique

    @property
    def key(self) -> Caller:
        return self.site.key

    @property
    def world(self) -> World:
        return self.site.world

    async def upload(self, kind: str = "ordinary", **fields: str) -> str:
        data = picture(kind) + b"\0" * next(self._paddings)
        status, accepted = await self.key.upload(data, **{"preset": "open", **fields})
        assert status == 202, accepted
        await self.settle()
        return str(accepted["id"])

    async def send(self, method: str, path: str, photo_id: str, **body: Any) -> None:
        async with self.key.request(method, path.format(photo_id), json=body or None) as response:
            assert response.ok, await response.text()
        await self.settle()

    async def settle(self) -> None:
        """Finish all work, and let the next action have a later time."""
        await self.site.services.background.drain(60)
        await self.site.settle()
        now = utc_now()
        await until(lambda: utc_now() > now, interval_s=0.001)

    async def status(self, photo_id: str) -> Any:
        return await self.key.json(f"/status/{photo_id}")


@asynccontextmanager
async def feed_site(monkeypatch: pytest.MonkeyPatch, **more: Any) -> AsyncIterator[FeedSite]:
    """Yield a new site; *more* goes to ``api_over``."""
    async with restricted_site(monkeypatch, **more) as site:
        yield FeedSite(site)
