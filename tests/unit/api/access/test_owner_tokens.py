"""What a token shows, and when it stops working."""

from collections.abc import AsyncIterator
from datetime import timedelta

import aiohttp
import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.domain.photo import DETECT, utc_now
from photo_pipeline.domain.rules import changes
from photo_pipeline.storage.mongo.access import credentials
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.owners import Caller
from support.pipeline import World, make_photo

pytestmark = pytest.mark.mongodb


@pytest.fixture
def keyring() -> Keyring:
    return Keyring()


@pytest.fixture
async def anybody(world: World, keyring: Keyring) -> AsyncIterator[Caller]:
    for owner in ("ada", "grace", None):
        await world.photos.insert(make_photo(owner=owner))
    app = api_over(world, access=AccessControl(sessions=FakeSessions(), keyring=keyring))
    async with TestServer(app) as server, aiohttp.ClientSession() as http:
        yield Caller(http, str(server.make_url("")))


async def test_token_restricts_an_api_without_keys(anybody: Caller, keyring: Keyring) -> None:
    token = await anybody.token("ada")
    for caller in (token, await token.session()):
        assert [item["owner"] for item in (await caller.json("/photos"))["items"]] == ["ada"]
        assert await caller.status("/jobs") == 403
    assert await Caller(anybody.http, anybody.url, f"{token.secret}x").status("/photos") == 401
    keyring.keys = parse_keys(key_line("site", Scope, "key"))
    assert await token.status("/photos") == 401


async def test_token_cannot_read_hide_or_delete_a_foreign_photo(
    anybody: Caller, world: World
) -> None:
    photo = make_photo(owner="grace")
    await world.photos.insert(photo)
    token = await anybody.token("ada")
    path = f"/photos/{photo.id}"

    assert await token.status(path) == 404
    assert await token.status(path, "PATCH", json={"private": True}) == 404
    assert await token.status(path, "DELETE") == 404
    assert (await anybody.json(path))["revision"] == photo.revision


async def add_similar_photo(world: World, owner: str | None, sha256: str) -> str:
    """Return the id of a new photo. All these photos have the same perceptual hash."""
    photo = make_photo((DETECT,), owner=owner, sha256=sha256)
    await world.photos.insert(photo)
    facts = {"dct_hash": {"value": "0f1e2d3c4b5a6978"}}
    attempt = {"attempt": 1, "worker": "w", "at": utc_now()}
    await world.photos.apply(photo.id, photo.run, changes.stage_started(DETECT, **attempt))
    done = changes.stage_done(
        DETECT, recipe="r", renditions=(), facts=facts, next_stage=None, **attempt
    )
    await world.photos.apply(photo.id, photo.run, done)
    return photo.id


@pytest.mark.parametrize(("kind", "digit"), [("exact", "a"), ("near", "b")])
async def test_token_lists_only_the_duplicates_of_its_owner(
    anybody: Caller, world: World, kind: str, digit: str
) -> None:
    photo_id = await add_similar_photo(world, "ada", "a" * 64)
    own_copy = await add_similar_photo(world, "ada", digit * 64)
    for owner in ("grace", None):
        await add_similar_photo(world, owner, digit * 64)
    token = await anybody.token("ada")
    path = f"/photos/{photo_id}/duplicates"

    assert len((await anybody.json(path))[kind]) == 3
    assert [each["id"] for each in (await token.json(path))[kind]] == [own_copy]


@pytest.mark.parametrize(
    ("name", "scope", "status"),
    [("site", Scope.READ, 200), ("site", Scope.UPLOAD, 401), ("other", Scope.READ, 401)],
)
async def test_token_survives_only_the_rotation_of_its_key(
    anybody: Caller, keyring: Keyring, name: str, scope: Scope, status: int
) -> None:
    keyring.keys = parse_keys(key_line("site", [Scope.READ], "old"))
    token = await Caller(anybody.http, anybody.url, "old").token("ada", scopes=["read"])
    keyring.keys = parse_keys(key_line(name, [scope], "new"))
    assert await token.status("/photos") == status


async def test_expired_token_and_its_session_are_refused(
    anybody: Caller, keyring: Keyring, monkeypatch: pytest.MonkeyPatch
) -> None:
    keyring.keys = parse_keys(key_line("site", Scope, "key"))
    token = await Caller(anybody.http, anybody.url, "key").token("ada")
    session = await token.session()
    assert await session.status("/photos") == 200
    monkeypatch.setattr(credentials, "utc_now", lambda: utc_now() + timedelta(days=1))
    assert await token.status("/photos") == 401
    assert await session.status("/photos") == 401


@pytest.mark.parametrize(
    "path", ["/ws/{id}", "/ws/{id}?since=0", "/ws?since={at}", "/ws?since={at}&photos=true"]
)
async def test_websocket_hides_the_moderator_from_the_owner(
    anybody: Caller, world: World, path: str
) -> None:
    photo = make_photo(owner="ada")
    await world.accept(photo)
    await world.run()
    await anybody.json(
        f"/review/{photo.id}", "POST", json={"verdict": "reject", "by": "night-shift"}
    )
    path = path.format(id=photo.id, at=f"{photo.created_at:%Y-%m-%dT%H:%M:%SZ}")

    async def frames_until_rejection(caller: Caller) -> str:
        text = ""
        async with caller.stream(path) as socket:
            while "photo.rejected" not in text:
                text += await socket.receive_str()
        return text

    assert "night-shift" in await frames_until_rejection(anybody)
    assert "night-shift" not in await frames_until_rejection(await anybody.token("ada"))
