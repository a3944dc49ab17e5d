"""Renditions that have the name of a later endpoint are still served."""

import re

import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.runtime.urls.public_url import PublicUrl
from support.api import Client, api_over
from support.fakes.stores import FakeSessions
from support.pipeline import World, make_photo

STAGES = {name: {} for name in ("first", "second", "third")}


async def _finished(world: World, rendition: str, serve: Serve = Serve.PUBLIC) -> str:
    photo = make_photo(preset=Preset(name="p", stages=STAGES, serve=serve))
    await world.accept(photo)
    await world.run()
    photo = await world.photos.get(photo.id)
    slot = photo.stages["first"]
    renamed = (slot.renditions[0].model_copy(update={"name": rendition}),)
    stages = {**photo.stages, "first": slot.model_copy(update={"renditions": renamed})}
    await world.photos.become(photo.model_copy(update={"stages": stages}))
    return photo.id


@pytest.mark.parametrize(
    ("name", "without_rendition"), [("similar", 401), ("duplicates", 401), ("cover", 404)]
)
async def test_rendition_takes_precedence_and_keeps_its_access_rule(
    world: World, name: str, without_rendition: int
) -> None:
    public, other = await _finished(world, name), await _finished(world, "other")
    signed = await _finished(world, name, Serve.SIGNED)
    keyring = Keyring(parse_keys(key_line("reader", [Scope.READ], make_key())))
    access = AccessControl(sessions=FakeSessions(), keyring=keyring)
    app = api_over(world, access=access, public_url=PublicUrl("https://example.org/media"))
    picture = world.blobs.data[(await world.photos.get(public)).rendition(name).key]
    async with TestClient(TestServer(app)) as client:
        for path in (f"/photos/{public}/{name}", f"/media/photos/{public}/{name}/?v=1"):
            assert await (await client.get(path)).read() == picture
            assert (await client.head(path)).status == 200
        assert (await client.get(f"/photos/{other}/{name}")).status == without_rendition
        refusal = await (await client.get(f"/photos/{signed}/{name}")).json()
        assert refusal["code"] == "invalid_signature"
        assert (await client.patch(f"/photos/{public}/upload", json={})).status == 401


def _fixed_names(*, with_get: bool) -> set[str]:
    """Return the last segments of the endpoints below a photo, for GET or for the other methods."""
    paths = (each.path for each in all_endpoints() if (each.method == "GET") == with_get)
    matches = (re.fullmatch(r"/photos/{id}/(\w+)", path) for path in paths)
    return {match[1] for match in matches if match} - {"original"}  # no rendition has that name


async def test_no_endpoint_hides_a_rendition(world: World, client: Client) -> None:
    for name in _fixed_names(with_get=True) | _fixed_names(with_get=False):
        response = await client.get(f"/photos/{await _finished(world, name)}/{name}")
        assert (name, response.status, response.content_type) == (name, 200, "image/jpeg")


async def test_missing_rendition_is_not_found_despite_other_methods(
    world: World, client: Client
) -> None:
    codes = {await _finished(world, "other"): "unknown_rendition", new_photo_id(): "unknown_photo"}
    names = _fixed_names(with_get=False)
    assert "cover" in names
    for name in names:
        for photo_id, code in codes.items():
            response = await client.get(f"/photos/{photo_id}/{name}")
            assert (response.status, (await response.json())["code"]) == (404, code)
            assert response.headers["Access-Control-Allow-Origin"] == "*"
