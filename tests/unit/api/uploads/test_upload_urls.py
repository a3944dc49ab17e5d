"""Upload URLs: what they allow, and what uses them up."""

import asyncio
from datetime import timedelta
from typing import Any

import pytest
from aiohttp import ClientResponse, FormData, WSCloseCode, web

from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services import SERVICES
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.storage.mongo.access.credentials import EXPIRED_URL_RETENTION, StoredUploadUrl
from support.api import PHOTO, Client, api_over
from support.fakes.stores import FakeSessions, FakeUploadUrls
from support.pipeline import World
from support.polling import poll_quickly
from support.waiting import DEADLINE_S

KEY = make_key()
OTHER_PHOTO = PHOTO + b"after the end of the picture"


@pytest.fixture
def app(world: World) -> web.Application:
    keys = parse_keys(key_line("shop", [Scope.UPLOAD], KEY))
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(keys))
    return api_over(world, access=access)


async def create_url(client: Client, **body: Any) -> dict[str, Any]:
    headers = {"Authorization": f"Bearer {KEY}"}
    async with client.post("/uploads", json=body, headers=headers) as response:
        document: dict[str, Any] = await response.json()
        assert response.status == 201, document
        return document


async def post(
    client: Client, url: str, photo: bytes = PHOTO, key: str | None = None, **fields: str
) -> tuple[int, Any]:
    form = FormData()
    for name, value in fields.items():
        form.add_field(name, value)
    form.add_field("file", photo, filename="photo")
    headers = {"Idempotency-Key": key} if key else {}
    async with client.post(url, data=form, headers=headers) as response:
        body = await response.json()
        return response.status, body if response.status == 202 else body["code"]


def photos(world: World) -> list[str]:
    return list(world.photos._documents)


async def test_a_page_uploads_one_photo_without_a_key(client: Client, world: World) -> None:
    created = await create_url(client, metadata={"album": "Iceland"}, max_bytes="80 kB")
    assert created["max_bytes"] == 80_000
    status, accepted = await post(client, created["url"], focal_point="0.5,0.4")
    assert (status, accepted["id"]) == (202, created["id"])
    assert accepted["links"] == created["links"]
    photo = await world.photos.get(created["id"])
    assert (photo.metadata, photo.focal_point) == ({"album": "Iceland"}, (0.5, 0.4))
    assert world.blobs.pictures == {photo.original: PHOTO}
    for again in (PHOTO, OTHER_PHOTO):
        assert await post(client, created["url"], again) == (409, "upload_address_used")
    assert photos(world) == [photo.id]
    assert world.blobs.pictures == {photo.original: PHOTO}


async def test_token_opens_only_its_own_photo(client: Client) -> None:
    mine, other = [await create_url(client) for _ in range(2)]
    for created in (mine, other):
        assert (await post(client, created["url"]))[0] == 202

    async def status_of(path: str) -> int:
        async with client.get(path) as response:
            return response.status

    token = mine["url"].partition("?")[2]
    assert await status_of(mine["links"]["self"]) == 200
    assert await status_of(f"/photos/{mine['id']}?{token}") == 200
    async with client.ws_connect(mine["links"]["stream"]) as stream:
        assert (await stream.receive_json())["photo"]["id"] == mine["id"]
    for path in (
        *(f"/status/{other['id']}?{token}", f"/ws/{other['id']}?{token}"),
        *(
            f"/status/{mine['id']}",
            f"/status/{mine['id']}?token=",
            f"/photos?{token}",
            f"/ws?{token}",
        ),
        *(f"/photos/{mine['id']}/{part}?{token}" for part in ("original", "duplicates")),
    ):
        assert await status_of(path) == 401, path
    assert await post(client, f"/uploads/{other['id']}?{token}") == (404, "unknown_upload_address")


async def test_a_websocket_lasts_as_long_as_the_token(
    client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    store = client.server.app[SERVICES].stores.upload_urls
    created = await create_url(client)
    assert (await post(client, created["url"]))[0] == 202
    checks = asyncio.Semaphore(0)

    async def find(photo_id: str) -> StoredUploadUrl | None:
        checks.release()
        return await FakeUploadUrls.find(store, photo_id)

    monkeypatch.setattr(store, "find", find)
    poll_quickly(monkeypatch)
    async with client.ws_connect(created["links"]["stream"]) as socket:
        assert (await socket.receive_json())["type"] == "snapshot"
        for _ in range(4):  # the first at the start
            await checks.acquire()
        assert not socket.closed
        store.urls.clear()
        assert (await socket.receive(timeout=DEADLINE_S)).data == WSCloseCode.POLICY_VIOLATION


async def test_a_refused_upload_leaves_nothing_and_can_be_corrected(
    client: Client, world: World
) -> None:
    created = await create_url(client, max_bytes=len(PHOTO))
    url = created["url"]
    assert await post(client, url, PHOTO + b"\0") == (413, "body_too_large")
    assert await post(client, url, b"no photo") == (415, "unsupported_format")
    assert await post(client, url, PHOTO[:500]) == (422, "unreadable_image")
    assert await post(client, url, preset="web") == (400, "invalid_request")
    assert await post(client, url, metadata='{"a": 1}') == (400, "invalid_request")
    assert (photos(world), world.blobs.data) == ([], {})
    assert (await post(client, url, preset="", metadata="{}"))[0] == 202


async def test_upload_url_expires(client: Client, world: World) -> None:
    app = client.server.app
    store = app[SERVICES].stores.upload_urls
    used, unused = [await create_url(client, lifetime_s="15 min") for _ in range(2)]
    assert (await post(client, used["url"]))[0] == 202
    for photo_id, created in store.urls.items():
        earlier = created.expires_at - timedelta(hours=1)
        store.urls[photo_id] = created.model_copy(update={"expires_at": earlier})
    assert await post(client, unused["url"]) == (410, "upload_address_expired")
    assert photos(world) == [used["id"]]
    async with client.get(used["links"]["self"]) as response:  # its photo may still be in progress
        assert response.status == 200
    for photo_id, created in store.urls.items():
        earlier = created.expires_at - EXPIRED_URL_RETENTION
        store.urls[photo_id] = created.model_copy(update={"expires_at": earlier})
    async with client.get(used["links"]["self"]) as response:
        assert response.status == 401
    assert await post(client, unused["url"]) == (404, "unknown_upload_address")


async def test_an_interrupted_upload_is_repeated_with_its_key(client: Client, world: World) -> None:
    created = await create_url(client)
    url = created["url"]
    first = await post(client, url, key="a")
    assert await post(client, url, key="a") == first
    assert await post(client, url, OTHER_PHOTO, key="a") == (422, "idempotency_key_reused")
    assert await post(client, url, OTHER_PHOTO, key="b") == (409, "upload_address_used")
    assert await post(client, url, OTHER_PHOTO, key="b") == (409, "upload_address_used")
    assert photos(world) == [created["id"]]
    assert [*world.blobs.pictures.values()] == [PHOTO]
    other = await create_url(client)  # with keys of its own
    assert (await post(client, other["url"], OTHER_PHOTO, key="a"))[1]["id"] == other["id"]


async def test_failed_upload_does_not_use_up_the_url(
    client: Client, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    created = await create_url(client)

    async def unavailable(_: object) -> bool:
        raise StoreUnavailableError("no server", in_doubt=False)

    monkeypatch.setattr(world.photos, "insert", unavailable)
    for key in (None, "k"):
        assert await post(client, created["url"], key=key) == (503, "store_unavailable")
    monkeypatch.undo()
    assert (await post(client, created["url"], OTHER_PHOTO))[0] == 202
    photo = await world.photos.get(created["id"])
    assert world.blobs.data[photo.original] == OTHER_PHOTO


@pytest.mark.parametrize("key", [None, "k"])
async def test_concurrent_uploads_make_one_whole_photo(
    client: Client, world: World, key: str | None
) -> None:
    for _ in range(10):
        created = await create_url(client)
        results = await asyncio.gather(
            *(post(client, created["url"], photo, key) for photo in (PHOTO, OTHER_PHOTO))
        )
        assert sorted(status for status, _ in results) in ([202, 409], [202, 422])
        photo = await world.photos.get(created["id"])
        kept = {name: data for name, data in world.blobs.pictures.items() if photo.id in name}
        assert list(kept) == [photo.original]
        assert len(kept[photo.original]) == photo.bytes


@pytest.mark.parametrize(
    ("body", "code", "expected"),
    [
        ({"preset": "none"}, "unknown_preset", "known presets"),
        ({"max_bytes": 100_001}, "invalid_request", "max_bytes: must be at most 100000"),
        ({"max_bytes": 0}, "invalid_request", "max_bytes"),
        ({"lifetime_s": "2 days"}, "invalid_request", "lifetime_s: must be less than"),
        ({"metadata": {"$a": 1}}, "invalid_request", "metadata: metadata has a name that begins"),
        ({"metadata": {"a": "x" * 20_480}}, "invalid_request", "20480"),
        ({"metadata": {"a": "x" * 140_000}}, "body_too_large", "135168"),
        ({"lifetime": 5}, "invalid_request", "lifetime: is unknown; known: preset"),
    ],
)
async def test_invalid_options_are_refused_at_creation(
    client: Client, body: dict[str, Any], code: str, expected: str
) -> None:
    headers = {"Authorization": f"Bearer {KEY}"}
    async with client.post("/uploads", json=body, headers=headers) as response:
        problem = await response.json()
        assert problem["code"] == code
        assert expected in problem["detail"]


async def test_creating_a_url_needs_the_scope_upload(client: Client) -> None:
    response: ClientResponse
    async with client.post("/uploads") as response:
        assert response.status == 401
