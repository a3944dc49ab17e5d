"""Who a caller is, and what it may do."""

import asyncio
from collections.abc import Mapping
from ipaddress import ip_network
from types import SimpleNamespace
from typing import cast
from unittest.mock import AsyncMock

import pytest
import structlog
from aiohttp import WSCloseCode, WSMsgType, web
from aiohttp.test_utils import TestClient, TestServer, make_mocked_request
from multidict import CIMultiDict

from photo_pipeline.api.access import control
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key, parse_keys
from photo_pipeline.api.access.browser_sessions import COOKIE
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.access.proxies import TrustedProxies, parse_group_scopes
from photo_pipeline.api.endpoints.streams import server_sent_events, websocket
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.runtime.urls.public_url import PublicUrl
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.photo_lifecycle import PhotoLifecycle
from support.pipeline import World
from support.polling import poll_quickly
from support.readiness import until_readiness
from support.simulated_time import in_simulated_time
from support.waiting import DEADLINE_S

READER, OPERATOR = make_key(), make_key()
KEYS = f"{key_line('reader', [Scope.READ], READER)}\n{key_line('op', [Scope.OPERATE], OPERATOR)}"
USER, GROUPS = "X-Forwarded-User", "X-Forwarded-Groups"


def access(*networks: str, groups: str = "") -> AccessControl:
    proxies = TrustedProxies(
        networks=tuple(map(ip_network, networks)),
        user_header=USER,
        groups_header=GROUPS,
        scopes=parse_group_scopes(groups),
    )
    return AccessControl(
        sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)), proxies=proxies
    )


async def respond_ok(_: web.Request) -> web.Response:
    return web.Response()


def bearer(key: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {key}"}


async def ask(
    allowed: AccessControl | None, headers: Mapping[str, str], path: str = "/photos"
) -> tuple[int, str, str | None]:
    """Return status, problem code and challenge."""
    async with TestClient(TestServer(api_over(World(mongodb=True), access=allowed))) as client:
        response = await client.get(path, headers=headers)
        body = await response.json()
        return response.status, body.get("code", ""), response.headers.get("WWW-Authenticate")


async def test_route_without_a_rule_fails_closed() -> None:
    app = api_over(World(mongodb=True), access=access())
    app.router.add_get("/new", respond_ok)
    async with TestClient(TestServer(app)) as client, client.get("/new") as response:
        assert response.status == 500


@pytest.mark.parametrize(
    "headers",
    [
        bearer(READER),
        {"Authorization": f"bearer  {READER} "},
        {"X-API-Key": READER},
        {"X-API-Key": READER, "Authorization": "Basic YTpi"},  # for the proxy
    ],
)
async def test_a_key_is_accepted_in_the_usual_headers(headers: dict[str, str]) -> None:
    assert await ask(access(), headers) == (200, "", None)


@pytest.mark.parametrize(
    "headers", [{}, bearer(""), bearer("wrong"), bearer("wröng"), {"Authorization": READER}]
)
async def test_missing_or_invalid_key_gets_401(headers: dict[str, str]) -> None:
    status, code, challenge = await ask(access(), headers)
    assert (status, code) == (401, "not_authenticated")
    assert challenge == 'Bearer realm="photo-pipeline"'


async def test_a_refusal_names_the_missing_scope() -> None:
    async with TestClient(TestServer(api_over(World(mongodb=True), access=access()))) as client:
        response = await client.delete("/photos/a", headers=bearer(READER))
        problem = await response.json()
    assert (response.status, problem["code"]) == (403, "missing_scope")
    assert problem["detail"] == "the key 'reader' lacks the scope edit or operate"
    assert 'error="insufficient_scope"' in response.headers["WWW-Authenticate"]


async def test_paths_that_do_not_exist_need_no_key() -> None:
    assert (await ask(access(), {}, "/nothing"))[:2] == (404, "not_found")
    for path in ("/dead/replay", "/dead/discard"):
        assert (await ask(access(), {}, path))[:2] == (405, "method_not_allowed")


async def test_without_keys_everybody_may_do_everything() -> None:
    assert await ask(None, {}) == (200, "", None)
    assert await ask(None, bearer("anything")) == (200, "", None)


async def test_reasons_why_the_api_is_not_ready_are_not_public() -> None:
    async with TestClient(TestServer(api_over(World(mongodb=True), access=access()))) as client:
        url = f"http://{client.host}:{client.port}"
        checks = []
        for headers in ({}, bearer("wrong"), bearer(READER), bearer(OPERATOR)):
            readiness = await until_readiness(
                client.session, url, lambda found: found.status == 503, headers=headers
            )
            checks.append(readiness.checks["start-up"])
    assert checks == [*["failed"] * 3, "still starting"]


async def test_keys_appear_in_no_log_or_response() -> None:
    with structlog.testing.capture_logs() as logs:
        async with TestClient(TestServer(api_over(World(mongodb=True), access=access()))) as client:
            for key in (READER, "photo_wrong"):
                for path in ("/photos/a", "/queues"):
                    response = await client.get(path, headers=bearer(key))
                    assert response.status in (401, 403, 404)
                    assert key not in await response.text()
            metrics = await (await client.get("/metrics", headers=bearer(OPERATOR))).text()
    assert "http.request" in str(logs)
    for key in (READER, OPERATOR, "photo_wrong"):
        assert key not in str(logs) + metrics


# -- people behind a proxy ---------------------------------------------------------------------

STAFF = "staff=read,review; *=read"


@pytest.mark.parametrize(
    ("headers", "path", "status"),
    [
        ({USER: "ada"}, "/photos", 200),
        ({USER: "ada"}, "/review", 403),
        ({USER: "ada", GROUPS: "all, staff"}, "/review", 200),
        ({USER: "ada", GROUPS: "all|staff"}, "/review", 200),
        ({GROUPS: "staff"}, "/review", 401),
        ({USER: " "}, "/photos", 401),
        ({USER: "ada", **bearer("a token of the proxy")}, "/photos", 200),
        ({USER: "ada", **bearer(OPERATOR)}, "/photos", 403),  # a valid key takes precedence
    ],
)
async def test_a_trusted_proxy_names_people_and_their_groups(
    headers: dict[str, str], path: str, status: int
) -> None:
    allowed = access("10.0.0.0/8", "127.0.0.1", groups=STAFF)
    assert (await ask(allowed, headers, path))[0] == status


async def test_untrusted_client_cannot_send_proxy_headers() -> None:
    allowed = access("10.0.0.0/8", groups=STAFF)
    assert (await ask(allowed, {USER: "ada", GROUPS: "staff"}))[0] == 401


async def test_a_repeated_header_is_ignored() -> None:
    """A proxy that adds its own header passes on what the client has claimed."""
    allowed = access("127.0.0.1", groups=STAFF)
    async with TestClient(TestServer(api_over(World(mongodb=True), access=allowed))) as client:
        names = [(USER, "eve"), (USER, "ada")]
        assert (await client.get("/photos", headers=names)).status == 401
        groups = [(USER, "eve"), (GROUPS, "staff"), (GROUPS, "guests")]
        assert (await client.get("/review", headers=groups)).status == 403


def test_group_scopes_parse_from_one_or_several_lines() -> None:
    expected = {"cn=mods": {Scope.REVIEW, Scope.READ}, "*": {Scope.READ}}
    assert parse_group_scopes("cn=mods = review, read; *=READ;") == expected
    assert parse_group_scopes("cn=mods=review,read\n*=read\n") == expected
    for wrong in ("staff", "=read", "staff=", "staff=everything"):
        with pytest.raises(ValueError, match="must"):
            parse_group_scopes(wrong)


@pytest.mark.parametrize(
    ("remote", "name"),
    [
        ("10.0.3.7", "ada"),
        ("::ffff:10.0.3.7", "ada"),  # how a server that listens on :: sees IPv4
        ("10.0.3.8", None),
        ("fd00::1", None),
        (None, None),  # a Unix socket
    ],
)
def test_proxy_is_trusted_by_ip_address(remote: str | None, name: str | None) -> None:
    proxies = TrustedProxies(
        networks=(ip_network("10.0.3.7"),), user_header=USER, groups_header=GROUPS
    )
    request = SimpleNamespace(remote=remote, headers=CIMultiDict({USER: "ada"}))
    person = proxies.person(cast("web.Request", request))
    assert (person.name if person else None) == name


@pytest.mark.parametrize("path", ["/photos", "/service/photos", "/service/photos/"])
async def test_a_path_prefix_changes_no_rule(path: str) -> None:
    app = api_over(
        World(mongodb=True), access=access(), public_url=PublicUrl("https://example.org/service")
    )
    async with TestClient(TestServer(app)) as client:
        assert (await client.get(path)).status == 401
        assert (await client.get(path, headers=bearer(OPERATOR))).status == 403
        assert (await client.get(path, headers=bearer(READER))).status == 200


async def test_events_end_with_their_key(monkeypatch: pytest.MonkeyPatch) -> None:
    poll_quickly(monkeypatch)
    allowed, world = access(), World(mongodb=True)
    photo = await PhotoLifecycle.begin(world.photos)
    async with (
        TestClient(TestServer(api_over(world, access=allowed))) as client,
        client.get(f"/events/{photo.id}", headers=bearer(READER)) as response,
    ):
        await response.content.readuntil(b"id: 1\n")
        allowed.keyring.keys = parse_keys(key_line("other", Scope, make_key()))
        await asyncio.wait_for(response.read(), DEADLINE_S)
        assert (await client.get(f"/events/{photo.id}", headers=bearer(READER))).status == 401


@pytest.mark.parametrize("path", ["/ws", "/ws/{id}"])
async def test_a_websocket_ends_with_its_key(monkeypatch: pytest.MonkeyPatch, path: str) -> None:
    poll_quickly(monkeypatch)
    allowed, world = access(), World(mongodb=True)
    photo = await PhotoLifecycle.begin(world.photos)
    async with (
        TestClient(TestServer(api_over(world, access=allowed))) as client,
        client.ws_connect(path.format(id=photo.id), headers=bearer(READER)) as socket,
    ):
        assert (await socket.receive_json())["type"] == "snapshot"
        assert not socket.closed
        allowed.keyring.keys = parse_keys(key_line("other", Scope, make_key()))
        message = await socket.receive(timeout=DEADLINE_S)
    assert (message.type, message.data) == (WSMsgType.CLOSE, WSCloseCode.POLICY_VIOLATION)


async def test_stream_of_a_proxy_user_ends_for_reauthentication(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The proxy sees only new requests: the headers of a stream stay as they were."""
    monkeypatch.setattr(control, "RECHECK_INTERVAL_S", 0.01)
    monkeypatch.setattr(control, "MAX_PROXY_STREAM_S", 0.05)
    has_snapshot = asyncio.Event()

    async def refuse_after_the_snapshot(request: web.Request) -> bool:
        await has_snapshot.wait()
        has_snapshot.clear()
        return await control.wait_until_refused(request)

    monkeypatch.setattr(websocket, "wait_until_refused", refuse_after_the_snapshot)
    monkeypatch.setattr(server_sent_events, "wait_until_refused", refuse_after_the_snapshot)
    poll_quickly(monkeypatch)
    allowed, world = access("127.0.0.1", groups=STAFF), World()
    world.photos.page = AsyncMock(return_value=[])  # the fake has no queries
    photo = await PhotoLifecycle.begin(world.photos)
    async with TestClient(TestServer(api_over(world, access=allowed))) as client:
        async with client.ws_connect("/ws", headers={USER: "ada"}) as socket:
            assert (await socket.receive_json())["type"] == "snapshot"
            has_snapshot.set()
            message = await socket.receive(timeout=DEADLINE_S)
            assert (message.type, message.data) == (WSMsgType.CLOSE, WSCloseCode.GOING_AWAY)
        async with client.get(f"/events/{photo.id}", headers={USER: "ada"}) as response:
            assert b"snapshot" in await response.content.readuntil(b"snapshot")
            has_snapshot.set()
            await asyncio.wait_for(response.read(), DEADLINE_S)
        async with client.ws_connect("/ws", headers=bearer(READER)) as socket:
            await socket.receive_json()
            has_snapshot.set()
            with pytest.raises(TimeoutError):  # a key is compared with the list itself
                await socket.receive(timeout=0.2)


@pytest.mark.parametrize("change_at_s", [240, 890])
@in_simulated_time
async def test_stream_of_a_proxy_user_ends_after_15_minutes_whatever_changes(
    change_at_s: float,
) -> None:
    allowed = access("127.0.0.1", groups=STAFF)
    app = api_over(World(), access=allowed)
    request = make_mocked_request("GET", "/ws", {USER: "ada"}, app=app).clone(remote="127.0.0.1")
    request._match_info = await app.router.resolve(request)
    request.match_info.add_app(app)
    loop = asyncio.get_running_loop()
    more_keys = parse_keys(f"{KEYS}\n{key_line('other', Scope, make_key())}")
    loop.call_later(change_at_s, setattr, allowed.keyring, "keys", more_keys)
    may_reconnect = await control.authorize(request, control.wait_until_refused)
    assert may_reconnect is True
    assert loop.time() == pytest.approx(900)


async def test_stream_outlasts_an_outage_of_the_session_store(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(control, "RECHECK_INTERVAL_S", 0.001)
    monkeypatch.setattr(control, "POLL_INTERVAL_S", 0.001)
    allowed = access()
    digest = allowed.keyring.keys[0].digest.hex()
    # The connection, then three rechecks; the last one finds that the session has ended.
    key_of = AsyncMock(side_effect=[digest, StoreUnavailableError(), digest, None])
    monkeypatch.setattr(allowed.sessions, "key_of", key_of)
    async with (
        TestClient(TestServer(api_over(World(mongodb=True), access=allowed))) as client,
        client.ws_connect("/ws", headers={"Cookie": f"{COOKIE}=token"}) as socket,
    ):
        async for _ in socket:
            pass
    assert socket.close_code == WSCloseCode.POLICY_VIOLATION
    assert key_of.await_count == 4
