"""What end users can start is limited, and other owners and the back end are not affected."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from dataclasses import dataclass, replace
from typing import Any

import aiohttp
import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.access.end_users.owner_slots import (
    FEEDS,
    LIMITS,
    SEARCHES,
    Limit,
    OwnerSlots,
)
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.api.services import SERVICES, Services, owner_limits
from photo_pipeline.errors import OverloadedError
from photo_pipeline.storage.blobs import is_size, rendition_key
from photo_pipeline.storage.mongo.access.credentials import MAX_SESSIONS_PER_TOKEN
from support import api
from support.api import PHOTO, api_over
from support.fakes.stores import FakeIdempotencyKeys, FakeSessions
from support.owners import Caller, http_session
from support.pipeline import World, make_photo
from support.waiting import until

pytestmark = pytest.mark.mongodb


@dataclass
class Site:
    world: World
    services: Services
    back_end: Caller
    ada: Caller
    grace: Caller
    photo_id: str

    async def patch(self, caller: Caller, path: str = "", **body: Any) -> int | str:
        """Change Ada's photo and finish its run; return 200 or the error code."""
        async with caller.request("PATCH", f"/photos/{self.photo_id}{path}", json=body) as response:
            code: int | str = 200 if response.ok else (await response.json())["code"]
        await self.services.background.drain(5)
        await self.world.run()
        return code

    async def revision(self) -> int:
        return (await self.world.photos.get(self.photo_id)).revision

    async def limit(self, max_per_day: int | None) -> None:
        owner = await self.back_end.json("/owners/ada", "PUT", json={"max_per_day": max_per_day})
        assert owner["max_per_day"] == max_per_day


@pytest.fixture
async def site(world: World) -> AsyncIterator[Site]:
    await world.accept(photo := make_photo(owner="ada", width=100, height=80))
    await world.run()
    keys = parse_keys(key_line("site", Scope, "key", KeyLimits(max_per_day=6)))
    app = api_over(world, access=AccessControl(sessions=FakeSessions(), keyring=Keyring(keys)))
    async with TestServer(app) as server, http_session() as http:
        key = Caller(http, str(server.make_url("")), "key")
        ada, grace = await key.token("ada"), await key.token("grace")
        yield Site(world, app[SERVICES], key, ada, grace, photo.id)


@pytest.fixture
def default_of_one(monkeypatch: pytest.MonkeyPatch) -> None:
    http = api.SETTINGS.http.model_copy(update={"owner_max_per_day": 1})
    monkeypatch.setattr(api, "SETTINGS", replace(api.SETTINGS, http=http))


async def uploads(caller: Caller, count: int, **fields: str) -> list[int]:
    return [(await caller.upload(PHOTO, **fields))[0] for _ in range(count)]


@pytest.mark.slow
async def test_daily_limit_leaves_the_rest_of_the_keys_day_to_others(site: Site) -> None:
    await site.limit(2)
    for _ in range(2):
        await site.ada.json(f"/photos/{(await site.ada.upload(PHOTO))[1]['id']}", "DELETE", 202)
    assert await uploads(site.ada, 6) == [429] * 6
    assert await uploads(site.grace, 3) == [202] * 3
    assert await uploads(site.back_end, 1, owner="ada") == [202]


async def test_uploads_upload_urls_and_edits_share_the_daily_limit(site: Site) -> None:
    await site.limit(2)
    url = (await site.back_end.json("/uploads", "POST", 201, json={"owner": "ada"}))["url"]
    path = url[url.index("/uploads/") :]
    assert await site.patch(site.ada, edit={"rotate": 90}) == 200
    assert await uploads(site.ada, 1) == [202]
    assert await uploads(replace(site.ada, secret=""), 1, path=path) == [429]
    assert await site.patch(site.ada, focal_point=[0.1, 0.1]) == "daily_limit"
    assert await site.patch(site.ada, caption="starts no run") == 200
    assert await site.patch(site.back_end, edit=None) == 200
    assert await site.ada.status(f"/photos/{site.photo_id}", "DELETE") == 202


@pytest.mark.usefixtures("default_of_one")
async def test_owners_limit_overrides_the_default(site: Site) -> None:
    assert await uploads(site.ada, 2) == [202, 429]
    await site.limit(2)
    assert await uploads(site.ada, 2) == [202, 429]
    await site.limit(None)
    assert await site.patch(site.ada, edit={"rotate": 90}) == "daily_limit"


async def test_refused_and_repeated_uploads_do_not_count(site: Site) -> None:
    await site.limit(1)
    await site.back_end.json("/owners/ada", "PUT", json={"max_bytes": 100})
    assert await uploads(site.ada, 1) == [403]
    await site.back_end.json("/owners/ada", "PUT", json={"max_bytes": None})
    assert await uploads(site.ada, 2, key="first") == [202, 202]
    keys = site.services.stores.idempotency
    assert isinstance(keys, FakeIdempotencyKeys)
    before = repr(vars(keys))
    assert await uploads(site.ada, 1, key="second") == [429]
    assert repr(vars(keys)) == before


@pytest.mark.parametrize(
    "body",
    [
        {"alt_text": "A cat", "keywords": ["cat", "sofa"]},
        {"caption": None},
        {"metadata": {"album": [1, {"a": None}]}},
        {"taken_at": "2019-07-14", "edit": {"rotate": 90}},
    ],
)
async def test_repeated_change_is_not_recorded(site: Site, body: dict[str, Any]) -> None:
    assert await site.patch(site.ada, **body) == 200
    revision = await site.revision()
    for caller in (site.ada, site.back_end):
        assert await site.patch(caller, **body) == 200
    assert await site.revision() == revision


async def test_true_replaces_one_in_metadata(site: Site) -> None:
    for value in (1, True):
        await site.patch(site.ada, metadata={"public": value})
    assert (await site.world.photos.get(site.photo_id)).metadata["public"] is True


async def test_only_the_owners_changes_of_a_photo_are_limited(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(owner_limits, "MAX_CHANGES_PER_PHOTO", 3)
    monkeypatch.setattr(owner_limits, "MAX_RUNS_PER_PHOTO", 1)
    assert await site.patch(site.back_end, edit={"rotate": 180}) == 200
    assert await site.patch(site.ada, edit={"rotate": 90}) == 200
    assert await site.patch(site.ada, edit=None) == "edit_limit"
    assert await site.patch(site.ada, "/upload", title="a") == 200
    assert await site.patch(site.ada, caption="a") == 200
    assert await site.patch(site.ada, caption="a") == 200  # a retry
    for path in ("", "/upload"):
        assert await site.patch(site.ada, path, headline="b") == "edit_limit"
    assert await site.patch(site.back_end, edit=None, caption="b") == 200
    assert await site.ada.status(f"/photos/{site.photo_id}", "DELETE") == 202


@pytest.mark.parametrize("body", [{"edit": {"rotate": 90}}, {"focal_point": [0.1, 0.1]}])
async def test_edit_removes_the_stored_sizes(site: Site, body: dict[str, Any]) -> None:
    await site.world.blobs.write(rendition_key(site.photo_id, "size-07ca", "w320", "jpg"), b"old")
    await site.patch(site.ada, caption="keeps them")
    assert any(map(is_size, site.world.blobs.data))
    await site.patch(site.ada, **body)
    assert not any(map(is_size, site.world.blobs.data))


@pytest.mark.slow
async def test_streams_are_limited_for_each_owner(site: Site) -> None:
    async with AsyncExitStack() as stack:
        for caller in [site.ada, site.back_end] * FEEDS.running + [site.grace, site.back_end]:
            await stack.enter_async_context(caller.stream("/ws"))
        with pytest.raises(aiohttp.WSServerHandshakeError, match="503"):
            await (await site.back_end.token("ada")).stream("/ws")

    async def has_room() -> bool:
        return await site.ada.status("/ws") != 503

    await until(has_room)


async def test_searches_of_an_owner_take_turns(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    summaries, begun, resume = site.world.photos.summaries, list[object](), asyncio.Event()

    async def slow(selection: Any, *others: Any) -> Any:
        if selection.owners == ("ada",):
            begun.append(selection)
            await resume.wait()
        return await summaries(selection, *others)

    def all_slots_taken() -> bool:
        return len(begun) >= SEARCHES.running

    monkeypatch.setattr(site.world.photos, "summaries", slow)
    searches = asyncio.gather(*(site.ada.status(f"/photos?limit={n}") for n in range(1, 11)))
    await until(all_slots_taken)
    assert await site.grace.status("/photos") == 200
    running = len(begun)
    resume.set()
    assert (await searches, running) == ([200] * 10, SEARCHES.running)


async def test_waiting_requests_are_limited_and_cancelled_ones_leave() -> None:
    slots, limit = OwnerSlots(), Limit("searches", 1, waiting=1)

    async def search() -> None:
        async with slots.hold(limit, "ada"):
            pass

    async with slots.hold(limit, "ada"):
        waiting, refused = asyncio.create_task(search()), asyncio.create_task(search())
        with pytest.raises(OverloadedError):
            await refused
        waiting.cancel()
        await asyncio.wait([waiting])
    assert not any(vars(slots).values())


def test_limits_name_endpoints_for_owners() -> None:
    assert LIMITS.keys() <= {each.call for each in all_endpoints() if each.access.for_owners}


@pytest.mark.slow
async def test_further_session_ends_the_oldest_of_the_token(site: Site) -> None:
    oldest, second = await site.ada.session(), await site.ada.session()
    for _ in range(MAX_SESSIONS_PER_TOKEN - 1):
        await site.ada.session()
    assert (await oldest.status("/photos"), await second.status("/photos")) == (401, 200)


async def test_streams_of_an_upload_url_are_limited(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(LIMITS, "GET /ws/{id}", Limit("streams", 1))
    url = (await site.back_end.json("/uploads", "POST", 201))["url"]
    browser, path = replace(site.ada, secret=""), url[url.index("/uploads/") :]
    await browser.upload(PHOTO, path=path)
    async with browser.stream(stream := path.replace("uploads", "ws")):
        assert await browser.status(stream) == 503
