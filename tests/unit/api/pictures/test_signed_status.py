"""The status document of a photo whose URLs are signed."""

import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline import clock
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import Signer
from support.api import api_over
from support.pipeline import World, make_photo

NOON = 1_790_000_000 // 86_400 * 86_400 + 43_200


async def test_etag_changes_when_urls_are_signed_again(monkeypatch: pytest.MonkeyPatch) -> None:
    now = [NOON]
    monkeypatch.setattr(clock, "unix_time", lambda: now[0])
    world = World()
    photo = make_photo(preset=Preset(name="members", stages={}, serve=Serve.SIGNED))
    await world.photos.insert(photo)
    signer = Signer(secrets=(b"a secret of the test",))
    app = api_over(world, public_url=PublicUrl(signer=signer))
    async with TestClient(TestServer(app)) as client:

        async def status(known: str = "") -> tuple[int, str]:
            headers = {"If-None-Match": known} if known else {}
            async with client.get(f"/status/{photo.id}", headers=headers) as response:
                return response.status, response.headers["ETag"]

        _, tag = await status()
        assert tag == f'"1-{NOON + 86_400}"'
        now[0] += 43_199
        assert await status(tag) == (304, tag)
        now[0] += 1
        assert await status(tag) == (200, f'"1-{NOON + 129_600}"')
