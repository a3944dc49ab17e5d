"""Which credentials of a request count, and for how long they keep a stream open."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from ipaddress import ip_network
from typing import Any
from urllib.parse import urlsplit

import aiohttp
import pytest
import structlog
from aiohttp import ClientWebSocketResponse, WSCloseCode, web
from aiohttp.test_utils import TestServer
from aiohttp.typedefs import Handler

from photo_pipeline.api.access import control
from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, parse_keys
from photo_pipeline.api.access.caller import Caller as Identity
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.access.keyless import KeylessAccess
from photo_pipeline.api.access.proxies import TrustedProxies, parse_group_scopes
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import Signer, signature
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.pipeline import World, make_photo
from support.waiting import DEADLINE_S

pytestmark = pytest.mark.mongodb

UPLOADER = "photo_uploader"
SECRET = b"a secret of this test"
PROXIES = TrustedProxies(
    networks=(ip_network("127.0.0.1"),),
    user_header="X-User",
    groups_header="X-Groups",
    scopes=parse_group_scopes("*=read"),
)
PERSON = {"X-User": "ben"}
WITHOUT_KEYS = pytest.mark.parametrize("access", [False], indirect=True, ids=["without keys"])
WITH_AND_WITHOUT_KEYS = pytest.mark.parametrize("access", [True, False], indirect=True)


@pytest.fixture
def access(request: pytest.FixtureRequest) -> AccessControl:
    if not getattr(request, "param", True):
        return AccessControl(sessions=FakeSessions())
    keys = parse_keys(f"{KEYS}\n{key_line('uploader', [Scope.UPLOAD], UPLOADER)}")
    return AccessControl(sessions=FakeSessions(), keyring=Keyring(keys), proxies=PROXIES)


@web.middleware
async def name_caller(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Add the name that the log lines of a handler have for the caller."""
    response = await handler(request)
    response.headers["X-Caller"] = str(structlog.contextvars.get_contextvars().get("caller", ""))
    return response


@pytest.fixture
async def operator(world: World, access: AccessControl) -> AsyncIterator[Caller]:
    signer = Signer(secrets=(SECRET,))
    app = api_over(world, access=access, public_url=PublicUrl(signer=signer))
    app.middlewares.append(name_caller)
    async with (
        TestServer(app) as server,
        aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http,
    ):
        yield Caller(http, str(server.make_url("")), OPERATOR)


@pytest.fixture
def stranger(operator: Caller) -> Caller:
    return replace(operator, secret="")


@pytest.fixture
async def private_photo(world: World) -> str:
    """Return the path of a private photo of the owner ``ada``."""
    photo = make_photo(owner="ada", private=True)
    await world.accept(photo)
    await world.run()
    return f"/photos/{photo.id}"


async def direct_upload(operator: Caller, world: World) -> tuple[str, str]:
    """Return the id of a queued photo, and the query with the token of its upload URL."""
    upload = await operator.json("/uploads", "POST", 201, json={})
    await world.photos.insert(make_photo(id=upload["id"], uploaded_by="operator"))
    return upload["id"], urlsplit(upload["url"]).query


async def token_of_person(stranger: Caller) -> Caller:
    body = {"owner": "ada", "scopes": ["read"]}
    issued = await stranger.json("/tokens", "POST", 201, json=body, headers=PERSON)
    return replace(stranger, secret=issued["token"])


@WITH_AND_WITHOUT_KEYS
async def test_only_its_owner_gets_a_private_picture(operator, stranger, private_photo) -> None:
    picture = f"{private_photo}/one"
    ada = await operator.token("ada")
    ben = await operator.token("ben")

    assert await ada.status(picture) == 200
    assert await (await ada.session()).status(picture) == 200
    assert await ben.status(picture) == 404
    assert await (await ben.session()).status(picture) == 403
    assert await stranger.status(picture) == 403


@WITH_AND_WITHOUT_KEYS
async def test_bearer_that_is_no_key_does_not_make_a_back_end(stranger, private_photo) -> None:
    """A proxy may forward its own token. Browsers need signed URLs, and back ends get none."""
    browser = replace(stranger, secret="token-of-the-proxy")  # noqa: S106

    photo = await browser.json(private_photo, headers=PERSON)

    assert await stranger.status(photo["renditions"][0]["url"]) == 200


@pytest.mark.parametrize("picture", ["original", "one"])
async def test_only_a_valid_signature_replaces_a_key(
    operator, stranger, private_photo, picture
) -> None:
    path = f"{private_photo}/{picture}"

    def signed(expiry: str, secret: bytes = SECRET) -> str:
        return f"{path}?exp={expiry}&sig={signature(secret, path, expiry)}"

    forged = signed("9999999999", b"another secret")
    expired = signed("1000000000")
    assert await stranger.status(signed("9999999999")) == 200
    assert (await stranger.json(forged, status=403))["code"] == "invalid_signature"
    assert (await stranger.json(expired, status=403))["code"] == "signature_expired"
    assert await operator.status(expired) == 200


async def test_authorization_counts_only_as_bearer(stranger) -> None:
    assert await stranger.status("/photos", headers={"Authorization": f"Basic {OPERATOR}"}) == 401


async def test_token_in_the_query_only_reads(operator, stranger, private_photo) -> None:
    path = f"{private_photo}?token={(await operator.token('ada')).secret}"

    assert await stranger.status(path) == 200
    assert await stranger.status(path, "DELETE") == 401


async def test_token_of_a_banned_owner_ends_with_its_key(operator, access) -> None:
    await operator.json("/owners/ada", "PUT", json={"max_per_day": 0})
    ada = await operator.token("ada")
    assert await ada.status("/photos") == 200

    access.keyring.keys = parse_keys(key_line("uploader", [Scope.UPLOAD], UPLOADER))

    assert await ada.status("/photos") == 401


async def test_wrong_key_does_not_fall_back_on_the_session(operator) -> None:
    browser = await operator.session()

    assert await browser.status("/photos") == 200
    assert await browser.status("/photos", headers={"X-API-Key": "photo_wrong"}) == 401


async def test_only_view_with_visitor_makes_a_visitor(operator, stranger, private_photo) -> None:
    assert await operator.status("/jobs?view=visitor") == 403
    assert await operator.status(f"{private_photo}/one?view=full") == 200
    assert await operator.status(f"{private_photo}/one?name=visitor") == 200
    assert await stranger.status("/photos?view=visitor") == 401


async def test_visitor_with_a_token_gets_public_pictures(operator, world) -> None:
    photo = make_photo(owner="ada")
    await world.accept(photo)
    await world.run()
    ada = await operator.token("ada")

    assert await ada.status(f"/photos/{photo.id}/one?view=visitor") == 200


async def test_upload_url_overrides_a_token_but_not_a_read_key(operator, world) -> None:
    photo_id, query = await direct_upload(operator, world)

    async def name_and_view(caller: Caller) -> tuple[str, str]:
        async with caller.request("GET", f"/status/{photo_id}?{query}") as response:
            assert response.status == 200
            is_full = (await response.json()).get("uploaded_by") == "operator"
            return response.headers["X-Caller"], "full" if is_full else "end user's"

    assert await name_and_view(operator) == ("operator", "full")
    assert await name_and_view(replace(operator, secret=UPLOADER)) == ("uploader", "end user's")
    assert await name_and_view(await operator.token("ben")) == ("", "end user's")


async def test_refusal_says_what_is_wrong_with_the_credentials(operator, stranger) -> None:
    async def detail(caller: Caller, method: str, path: str, **more: Any) -> str:
        async with caller.request(method, path, **more) as response:
            return (await response.json())["detail"]

    async def sign_in(key: str) -> str:
        return await detail(stranger, "POST", "/session", json={"key": key})

    uploading = await operator.token("ada", scopes=["upload"])
    assert await sign_in("") == "the request has no key"
    assert await sign_in("photo_wrong") == "the key is not valid"
    assert await sign_in("phototoken_wrong") == "the token is not valid, or has expired"
    assert await detail(stranger, "GET", "/jobs") == (
        "this request needs a key with the scope operate"
    )
    assert await detail(stranger, "GET", "/jobs", headers=PERSON) == "you lack the scope operate"
    assert await detail(uploading, "GET", "/photos") == "the token lacks the scope read"


def test_proxy_alone_turns_access_control_on() -> None:
    keyless = KeylessAccess(public_url="https://photos.example.org")
    without_proxy = AccessControl(sessions=FakeSessions(), keyless=keyless)
    with_proxy = replace(without_proxy, proxies=PROXIES)

    assert (without_proxy.enabled, without_proxy.notice()) == (False, keyless.notice)
    assert (with_proxy.enabled, with_proxy.notice()) == (True, None)


# -- streams -----------------------------------------------------------------------------------


@dataclass
class Rechecks:
    """Lets a test wait until the API has checked the credentials of a stream again."""

    made: asyncio.Queue[None]

    async def outcome(self, socket: ClientWebSocketResponse) -> int | None:
        """Return the close code of *socket*, or None if it outlasts a whole recheck."""
        while not self.made.empty():
            self.made.get_nowait()

        async def two_rechecks() -> None:
            await self.made.get()
            await self.made.get()

        async def closing() -> None:
            async for _ in socket:
                pass

        tasks = [asyncio.create_task(two_rechecks()), asyncio.create_task(closing())]
        done, _ = await asyncio.wait(tasks, timeout=DEADLINE_S, return_when="FIRST_COMPLETED")
        close_code = socket.close_code
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
        assert done, "the API does not check the stream"
        return close_code


@pytest.fixture
def rechecks(monkeypatch: pytest.MonkeyPatch) -> Rechecks:
    """Recheck streams all the time, and count the rechecks."""
    rechecks = Rechecks(asyncio.Queue())
    identify = control.identify

    async def counting(request: web.Request) -> Identity:
        rechecks.made.put_nowait(None)
        return await identify(request)

    monkeypatch.setattr(control, "identify", counting)
    monkeypatch.setattr(control, "RECHECK_INTERVAL_S", 0.001)
    return rechecks


@pytest.mark.parametrize(
    ("scope", "limits"),
    [(Scope.UPLOAD, KeyLimits()), (Scope.READ, KeyLimits(view="visitor"))],
    ids=["loses the scope", "becomes a visitor's"],
)
async def test_stream_ends_when_its_key_may_do_less(
    operator, access, rechecks, monkeypatch, scope, limits
) -> None:
    monkeypatch.setattr(control, "MAX_PROXY_STREAM_S", 0)
    async with operator.stream("/ws") as socket:
        assert await rechecks.outcome(socket) is None
        access.keyring.keys = parse_keys(key_line("operator", [scope], OPERATOR, limits))
        assert await rechecks.outcome(socket) == WSCloseCode.POLICY_VIOLATION


@WITHOUT_KEYS
async def test_owners_stream_ends_with_the_session(operator, rechecks) -> None:
    """Without its session, the browser is anybody, who has the scope but is not the owner."""
    browser = await (await operator.token("ada")).session()
    async with browser.stream("/ws") as socket:
        assert await rechecks.outcome(socket) is None
        await browser.status("/session", "DELETE")
        assert await rechecks.outcome(socket) == WSCloseCode.POLICY_VIOLATION


async def test_upload_url_keeps_its_stream_open(operator, stranger, world, rechecks) -> None:
    photo_id, query = await direct_upload(operator, world)
    async with stranger.stream(f"/ws/{photo_id}?{query}") as socket:
        assert await rechecks.outcome(socket) is None


async def test_person_need_not_reconnect_early(stranger, rechecks) -> None:
    async with stranger.http.ws_connect(f"{stranger.url}/ws", headers=PERSON) as socket:
        assert await rechecks.outcome(socket) is None


async def test_token_from_a_person_need_not_reconnect(stranger, rechecks, monkeypatch) -> None:
    monkeypatch.setattr(control, "MAX_PROXY_STREAM_S", 0)
    ada = await token_of_person(stranger)
    async with ada.stream("/ws") as socket:
        assert await rechecks.outcome(socket) is None
