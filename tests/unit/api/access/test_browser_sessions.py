"""The cookies of browser sessions."""

from collections.abc import AsyncIterator
from http.cookies import SimpleCookie

import pytest
from aiohttp import DummyCookieJar
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.access.api_keys.keys import (
    Keyring,
    key_line,
    make_key,
    parse_keys,
)
from photo_pipeline.api.access.browser_sessions import COOKIE, SECURE_COOKIE
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from support.api import Client, api_over
from support.fakes.stores import FakeSessions
from support.pipeline import World

pytestmark = pytest.mark.mongodb


KEY, OTHER_KEY = make_key(), make_key()
HTTPS = {"X-Forwarded-Proto": "https"}


@pytest.fixture
def access() -> AccessControl:
    keys = parse_keys("\n".join(key_line("reader", [Scope.READ], key) for key in (KEY, OTHER_KEY)))
    return AccessControl(sessions=FakeSessions(), keyring=Keyring(keys))


@pytest.fixture
async def client(world: World, access: AccessControl) -> AsyncIterator[Client]:
    server = TestServer(api_over(world, access=access))
    async with TestClient(server, cookie_jar=DummyCookieJar()) as client:
        yield client


async def sign_in(
    client: Client, headers: dict[str, str], cookies: str = "", key: str = KEY
) -> SimpleCookie:
    sent = {**headers, "Cookie": cookies}
    async with client.post("/session", json={"key": key}, headers=sent) as response:
        assert response.status == 200
        return response.cookies


async def reads(client: Client, cookies: str) -> bool:
    async with client.get("/photos", headers={"Cookie": cookies}) as response:
        return response.status == 200


async def test_with_https_no_other_site_can_replace_the_cookie(client: Client) -> None:
    plain, secure = await sign_in(client, {}), await sign_in(client, HTTPS)
    assert [*plain] == [COOKIE]
    own = secure[SECURE_COOKIE]
    assert (own["secure"], own["path"], own["domain"]) == (True, "/", "")
    assert await reads(client, f"{COOKIE}=of-another-site; {SECURE_COOKIE}={own.value}")
    assert [*secure] == [SECURE_COOKIE]
    async with client.delete("/session", headers=HTTPS) as response:
        assert [*response.cookies] == [SECURE_COOKIE]


async def test_with_https_a_cookie_without_the_prefix_is_ignored(client: Client) -> None:
    planted = {"Cookie": f"{COOKIE}={(await sign_in(client, {}))[COOKIE].value}"}

    assert (await client.get("/photos", headers=planted)).status == 200
    assert (await client.get("/photos", headers=planted | HTTPS)).status == 401


@pytest.mark.parametrize("headers", [{}, HTTPS])
async def test_a_browser_has_one_session(client: Client, headers: dict[str, str]) -> None:
    def sent(cookies: SimpleCookie) -> str:
        return "; ".join(f"{name}={cookie.value}" for name, cookie in cookies.items())

    first = sent(await sign_in(client, headers))
    # With the same key the session continues, because streams of other tabs use it.
    assert sent(await sign_in(client, headers, first)) == first
    assert await reads(client, first)
    second = sent(await sign_in(client, headers, first, OTHER_KEY))
    assert not await reads(client, first)
    assert await reads(client, second)
