"""An API without keys: which host names it accepts, and where it may listen."""

import json
import re
from collections.abc import Iterator
from unittest.mock import DEFAULT, AsyncMock

import pytest
import structlog
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.access import keyless as access_keyless
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.access.keyless import KeylessAccess, keyless_access
from photo_pipeline.api.access.opening import open_access
from photo_pipeline.api.contract.openapi.document import openapi_document
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.errors import SettingsError, StoreUnavailableError
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.storage.mongo.installation import protected_url
from photo_pipeline.storage.mongo.installation.protected_url import ProtectedUrl
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.pipeline import World
from support.waiting import DEADLINE_S, until

pytestmark = pytest.mark.mongodb


ELSEWHERE = {"Host": "rebinding.example:8000", "Origin": "http://rebinding.example:8000"}
PATHS = json.loads(openapi_document(all_endpoints()))["paths"]


def keyless(protected: ProtectedUrl | None = None, **environment: str) -> KeylessAccess:
    return keyless_access(read_settings(environment), protected or ProtectedUrl.absent())


def _calls() -> Iterator[tuple[str, str, bool]]:
    """Yield each call, and whether it is refused under a foreign name."""
    for path, item in PATHS.items():
        for method, operation in item.items():
            refused = "foreign_host" in json.dumps(operation["responses"].get("403", {}))
            yield method.upper(), re.sub("{.*?}", "nothing", path), refused


async def test_dns_rebinding_is_refused(world: World) -> None:
    access = AccessControl(sessions=FakeSessions(), keyless=keyless())
    async with TestClient(TestServer(api_over(world, access=access))) as client:
        for method, path, refused in _calls():
            async with client.request(method, path, headers=ELSEWHERE) as response:
                found = '"foreign_host"' in await response.text()
                assert found is (refused and method != "HEAD"), (method, path)
                assert response.status == 403 or not refused
        refusals = [path for _, path, refused in _calls() if refused]
        assert {"/photos", "/status/nothing", "/photos/nothing/original", "/session"} <= {*refusals}
        assert not {"/healthz", "/readyz", "/photos/nothing/nothing"} & {*refusals}
        async with client.get("/photos", headers=ELSEWHERE) as response:
            detail = (await response.json())["detail"]
        for remedy in ("localhost", "photo-pipeline key"):
            assert remedy in detail
        assert (await client.get("/photos")).status == 200


async def test_with_keys_the_name_does_not_matter(world: World) -> None:
    key = make_key()
    access = AccessControl(
        sessions=FakeSessions(),
        keyring=Keyring(parse_keys(key_line("reader", [Scope.READ], key))),
        keyless=keyless(),
    )
    async with TestClient(TestServer(api_over(world, access=access))) as client:
        headers = {"Host": "photos.example", "Authorization": f"Bearer {key}"}
        assert (await client.get("/photos", headers=headers)).status == 200


async def test_every_host_gets_503_until_mongodb_is_read(world: World, monkeypatch) -> None:
    monkeypatch.setattr(access_keyless, "READINESS_S", 0.01)
    waiting = keyless(ProtectedUrl())
    access = AccessControl(sessions=FakeSessions(), keyless=waiting)
    async with TestClient(TestServer(api_over(world, access=access))) as client:
        assert (await client.get("/photos")).status == 503
        assert (await client.get("/photos", headers=ELSEWHERE)).status == 503
        assert (await client.get("/healthz", headers=ELSEWHERE)).status == 200
        waiting.protected.set(None)
        assert (await client.get("/photos")).status == 200
        assert (await client.get("/photos", headers=ELSEWHERE)).status == 403


async def test_site_with_keys_is_never_served_without_them(world: World) -> None:
    late = keyless(ProtectedUrl())
    access = AccessControl(sessions=FakeSessions(), keyless=late)
    async with TestClient(TestServer(api_over(world, access=access))) as client:
        late.protected.set("https://photos.example")
        assert (await client.get("/photos")).status == 503
    for environment in ({}, ALLOWED):
        with pytest.raises(SettingsError, match=r"photos.example.*SETTINGS_FILE.*COMPOSE_FILE"):
            await _open(environment, late.protected)
    assert await _open(KEYS, late.protected) == []


# -- listening beyond this machine ---------------------------------------------------------------

OUTSIDE = {"PHOTO_HTTP_HOST": "0.0.0.0"}  # noqa: S104
ALLOWED = {**OUTSIDE, "PHOTO_OPEN_TO_EVERYBODY": "yes"}
KEYS = {**OUTSIDE, "PHOTO_API_KEYS": key_line("reader", [Scope.READ], make_key())}


def _access(environment: dict[str, str], protected: ProtectedUrl | None):
    settings = read_settings(environment)
    return open_access(settings.access, FakeSessions(), keyless(protected, **environment))


async def _open(environment: dict[str, str], protected: ProtectedUrl | None = None) -> list[str]:
    """Open the access control as a process does; return the events in the log."""
    with structlog.testing.capture_logs() as logs:
        async with _access(environment, protected):
            pass
    return [entry["event"] for entry in logs]


@pytest.mark.parametrize("exposed", [OUTSIDE, {"PHOTO_PUBLIC_URL": "https://photos.example"}])
async def test_api_is_exposed_only_by_opt_in(exposed: dict[str, str]) -> None:
    with pytest.raises(SettingsError) as refused:
        await _open(exposed)
    remedies = ("photo-pipeline key", "PHOTO_API_KEYS_FILE", "PHOTO_OPEN_TO_EVERYBODY=yes")
    for text in (*exposed, *remedies):
        assert text in refused.value.message
    assert await _open(exposed | {"PHOTO_OPEN_TO_EVERYBODY": "yes"}) == ["api.open_to_everybody"]
    assert await _open(exposed | KEYS) == []


@pytest.mark.parametrize("local", [{}, {"PHOTO_PUBLIC_URL": "http://localhost:8080"}])
async def test_api_for_this_machine_needs_no_keys(local: dict[str, str]) -> None:
    assert await _open(local) == []


async def test_exposed_api_is_refused_without_mongodb(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(access_keyless, "READINESS_S", 0)
    with pytest.raises(SettingsError, match="PHOTO_OPEN_TO_EVERYBODY=yes"):
        await _open(OUTSIDE, ProtectedUrl())


async def test_site_that_is_read_late_still_stops_the_api(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(access_keyless, "READINESS_S", 0)
    monkeypatch.setattr(access_keyless, "QUIET_WAIT_S", 0)
    protected = ProtectedUrl()

    async def serve() -> None:
        async with _access({}, protected):
            await until(lambda: logs)
            protected.set("https://photos.example")
            await until(lambda: False)

    with structlog.testing.capture_logs() as logs, pytest.raises(SettingsError, match="belongs to"):
        await serve()
    assert [entry["event"] for entry in logs] == ["api.closed"]


async def test_slow_but_healthy_mongodb_causes_no_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(access_keyless, "READINESS_S", 0)
    monkeypatch.setattr(access_keyless, "QUIET_WAIT_S", DEADLINE_S)
    protected = ProtectedUrl()

    async def serve() -> None:
        async with _access({}, protected):
            protected.set("https://photos.example")
            await until(lambda: False)

    with structlog.testing.capture_logs() as logs, pytest.raises(SettingsError, match="belongs to"):
        await serve()
    assert logs == []


async def test_record_is_read_once_mongodb_is_available(world: World, monkeypatch) -> None:
    url = "https://photos.example"
    database = world.photos.database
    monkeypatch.setattr(protected_url, "RETRY_INTERVAL_S", 0)
    read = AsyncMock(wraps=protected_url.read_protected_url)
    read.side_effect = [StoreUnavailableError("down"), DEFAULT]
    monkeypatch.setattr(protected_url, "read_protected_url", read)

    async with protected_url.reading_protected_url(database, url) as protected:
        assert await protected.wait(DEADLINE_S)

    assert (protected.url, read.await_count) == (url, 2)


@pytest.mark.parametrize(("url", "has_notice"), [("https://photos.example", True), ("", False)])
async def test_open_api_behind_a_public_url_has_a_notice(
    world: World, url: str, has_notice: bool
) -> None:
    access = AccessControl(sessions=FakeSessions(), keyless=keyless(PHOTO_PUBLIC_URL=url))
    async with TestClient(TestServer(api_over(world, access=access))) as client:
        session = await (await client.get("/session")).json()
    assert (f"everybody who reaches {url}" in session.get("notice", "")) is has_notice
