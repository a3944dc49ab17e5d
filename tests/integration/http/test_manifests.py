"""Sidecar manifests are served like their renditions."""

from pathlib import Path
from typing import Any

import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.views.document import status_document, unsigned
from photo_pipeline.imaging.content_credentials.certificate import read_certificate
from photo_pipeline.imaging.content_credentials.manifest import is_unchanged
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import Signer
from support.api import api_over
from support.certificates import make_certificate
from support.pipeline import STAGES, World, make_photo
from support.servers.processes import NO_TRASH

PUBLIC_URL = PublicUrl(signer=Signer(secrets=(b"a secret of the test",)))


@pytest.fixture
def world(tmp_path: Path) -> World:
    world, files = World(), make_certificate(tmp_path)
    world.signer = read_certificate(files.chain, files.key)
    return world


@pytest.fixture
def app(world: World) -> web.Application:
    return api_over(world, settings=read_settings(NO_TRASH), public_url=PUBLIC_URL)


async def done(world: World, **preset: Any) -> Photo:
    stages: dict[str, dict[str, Any]] = {name: {} for name in STAGES}
    photo = make_photo(preset=Preset(name="other", stages=stages, **preset))
    await world.accept(photo)
    await world.run()
    return await world.photos.get(photo.id)


async def test_the_picture_links_to_its_manifest(
    client: TestClient[Any, Any], world: World
) -> None:
    photo = await done(world)
    document = status_document(photo).renditions[0]
    assert document.credentials is not None
    assert document.credentials.kind == "sidecar"
    url = document.credentials.url
    assert url is not None
    assert url.startswith(f"/photos/{photo.id}/one.c2pa?v=")
    async with client.get(document.url) as response:
        picture = await response.read()
        assert response.headers["Link"] == f'<{url}>; rel="c2pa-manifest"'
        assert "Link" in response.headers["Access-Control-Expose-Headers"]
    async with client.get(url) as response:
        assert response.status == 200
        assert response.content_type == "application/c2pa"
        assert response.headers["Cache-Control"] == "public, max-age=31536000, immutable"
        assert 'filename="photo-one.c2pa"' in response.headers["Content-Disposition"]
        assert is_unchanged(picture, await response.read())
    async with client.get(f"/photos/{photo.id}/none.c2pa") as response:
        assert response.status == 404


async def test_manifest_needs_a_signed_url_if_its_picture_does(
    client: TestClient[Any, Any], world: World
) -> None:
    photo = await done(world, serve=Serve.SIGNED)
    document = status_document(photo, PUBLIC_URL)
    signed = document.renditions[0].credentials
    plain = unsigned(document).renditions[0].credentials
    assert signed is not None
    assert plain is not None
    for url, status in ((signed.url, 200), (plain.url, 403)):
        async with client.get(url or "") as response:
            assert response.status == status


async def test_manifests_are_withheld_and_deleted_with_their_picture(
    client: TestClient[Any, Any], world: World
) -> None:
    photo = await done(world, withheld=("one",))
    async with client.get(f"/photos/{photo.id}/one.c2pa") as response:
        assert response.status == 403
        assert (await response.json())["code"] == "withheld"
    async with client.delete(f"/photos/{photo.id}") as response:
        assert response.status < 300
    assert world.blobs.of_photos() == set()
    async with client.get(f"/photos/{photo.id}/two.c2pa") as response:
        assert response.status == 410


async def test_without_a_certificate_there_is_neither_link_nor_manifest(
    client: TestClient[Any, Any], world: World
) -> None:
    world.signer = None
    photo = await done(world)
    document = status_document(photo).renditions[0]
    assert "credentials" not in document.model_dump()
    async with client.get(document.url) as response:
        assert "Link" not in response.headers
    async with client.get(f"/photos/{photo.id}/one.c2pa") as response:
        assert response.status == 404
        assert (await response.json())["code"] == "unknown_rendition"
