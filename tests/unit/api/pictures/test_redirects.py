"""Pictures that clients fetch from the storage: whom the API redirects, and for how long."""

from dataclasses import dataclass, replace
from typing import Any

import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient

from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import Signer
from photo_pipeline.storage.blobs import LINK_VALID_S, PresignedUrl
from support.api import api_over
from support.pipeline import STAGES, World, make_photo

SIGNER = Signer(secrets=(b"a secret of the test",))


@dataclass(frozen=True)
class Links:
    """Fake presigned URLs that show their arguments."""

    origin: str = "https://storage.example"

    async def link(
        self, key: str, *, cors: bool, disposition: str, cache_control: str, **_: str
    ) -> PresignedUrl:
        url = f"{self.origin}/{key}?{cors=}&{disposition}&{cache_control}"
        return PresignedUrl(url=url, max_age_s=LINK_VALID_S)


@pytest.fixture
def app(world: World) -> web.Application:
    app = api_over(world, public_url=PublicUrl(signer=SIGNER))
    app[SERVICES] = replace(app[SERVICES], picture_links=Links())
    return app


async def _done(world: World, **changes: Any) -> Photo:
    photo = make_photo(**changes)
    await world.accept(photo)
    await world.run()
    return await world.photos.get(photo.id)


async def _get(client: TestClient[Any, Any], path: str) -> tuple[int, str, str]:
    async with client.get(path, allow_redirects=False) as response:
        headers = response.headers
        return response.status, headers.get("Location", ""), headers.get("Cache-Control", "")


async def test_redirect_requires_the_signed_url(client: TestClient[Any, Any], world: World) -> None:
    stages: dict[str, Any] = {name: {} for name in STAGES}
    photo = await _done(world, preset=Preset(name="members", stages=stages, serve=Serve.SIGNED))
    path = f"/photos/{photo.id}/one"
    assert (await _get(client, path))[:2] == (403, "")
    status, location, cached = await _get(client, SIGNER.sign(path, "v=1"))
    assert (status, cached) == (302, "private, no-cache")
    assert location.startswith("https://storage.example/renditions/")


async def test_gate_is_checked_on_every_request(client: TestClient[Any, Any], world: World) -> None:
    photo = await _done(world)
    for verdict, expected in ((Verdict.APPROVED, 302), (Verdict.REJECTED, 403)):
        moderation = Moderation(gate=Gate.HOLD, verdict=verdict)
        world.photos._documents[photo.id]["moderation"] = moderation.model_dump(mode="python")
        status, location, cached = await _get(client, f"/photos/{photo.id}/one")
        assert status == expected
        if status == 302:
            assert cached == "private, no-cache"
            assert location.endswith("private, no-cache")


async def test_cors_requests_get_their_own_url(client: TestClient[Any, Any], world: World) -> None:
    """The browser has stored the picture at the other URL without CORS headers."""
    photo = await _done(world)
    for headers, cors in (
        ({"Sec-Fetch-Mode": "no-cors"}, False),
        ({"Sec-Fetch-Mode": "cors"}, True),
        ({"Origin": "http://localhost:5000"}, True),
    ):
        path = f"/photos/{photo.id}/one"
        async with client.get(path, headers=headers, allow_redirects=False) as response:
            assert f"{cors=}" in response.headers["Location"]
            assert response.headers["Vary"] == "Sec-Fetch-Mode, Origin"


async def test_download_is_named_by_the_storage(client: TestClient[Any, Any], world: World) -> None:
    photo = await _done(world)

    status, location, cached = await _get(client, f"/photos/{photo.id}/one?download=Harbour")

    assert (status, cached) == (302, "private, max-age=300")
    assert 'attachment; filename="Harbour.jpg"' in location
    assert location.endswith("private, max-age=86400")
