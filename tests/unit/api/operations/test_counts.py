"""A caller gets the counts that its scopes allow."""

import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services import SERVICES
from support.api import api_over
from support.fakes.dead_letters import make_dead_letter
from support.fakes.stores import FakeSessions
from support.pipeline import World, make_photo

PHOTOS = {"queued": 2, "processing": 0, "done": 0, "failed": 0}


@pytest.mark.parametrize(
    ("scopes", "expected"),
    [
        ([Scope.READ], (PHOTOS, None, None, None, None)),
        ([Scope.REVIEW], (None, 0, None, None, None)),
        ([Scope.OPERATE], (None, None, 1, 1, False)),
        ([*Scope], (PHOTOS, 0, 1, 1, False)),
        ([Scope.UPLOAD], None),
    ],
)
async def test_counts_are_filtered_by_scope(
    scopes: list[Scope], expected: tuple[object, ...] | None
) -> None:
    key = make_key()
    keyring = Keyring(parse_keys(key_line("k", scopes, key)))
    world = World(mongodb=True)
    app = api_over(world, access=AccessControl(sessions=FakeSessions(), keyring=keyring))
    for _ in range(2):
        await world.photos.insert(make_photo())
    await app[SERVICES].stores.dead_letters.file(make_dead_letter(make_photo()))
    async with TestClient(TestServer(app)) as client:
        response = await client.get("/counts", headers={"X-API-Key": key})
        body = await response.json()
    if expected is None:
        assert (response.status, body["code"]) == (403, "missing_scope")
    else:
        assert response.headers["Cache-Control"] == "private, no-store"
        assert tuple(body.values()) == expected
