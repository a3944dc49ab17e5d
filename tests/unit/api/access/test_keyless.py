"""An API without keys: which host names it accepts, and where it may listen."""

import json
import re
from collections.abc import Iterator

import pytest
import structlog
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.access.keyless import KeylessAccess, keyless_access, serving_without_keys
from photo_pipeline.api.access.opening import open_access
from photo_pipeline.api.contract.openapi.document import openapi_document
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.errors import SettingsError
from photo_pipeline.settings import read_settings
from photo_pipeline.storage.defaults import Defaults
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.pipeline import World
from support.waiting import DEADLINE_S, until

pytestmark = pytest.mark.mongodb


ELSEWHERE = {"Host": "rebinding.example:8000", "Origin": "http://rebinding.example:8000"}
PATHS = json.loads(openapi_document(all_endpoints()))["paths"]


def keyless(strict: bool | None, **environment: str) -> KeylessAccess:
    return keyless_access(read_settings(environment), Defaults(strict=strict))


def _calls() -> Iterator[tuple[str, str, bool]]:
    """Yield each call, and whether it is refused under a foreign name."""
    for path, item in PATHS.items():
        for method, operation in item.items():
            refused = "foreign_host" in json.dumps(operation["responses"].get("403", {}))
            yield method.upper(), re.sub("{.*?}", "nothing", path), refused


async def test_dns_rebinding_is_refused(world: World) -> None:
    access = AccessControl(sessions=FakeSessions(), keyless=keyless(True))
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
        for remedy in ("localhost", "PHOTO_PUBLIC_URL", "photo-pipeline key"):
            assert remedy in detail
        assert (await client.get("/photos")).status == 200


async def test_with_keys_the_name_does_not_matter(world: World) -> None:
    key = make_key()
    access = AccessControl(
        sessions=FakeSessions(),
        keyring=Keyring(parse_keys(key_line("reader", [Scope.READ], key))),
        keyless=keyless(True),
    )
    async with TestClient(TestServer(api_over(world, access=access))) as client:
        headers = {"Host": "photos.example", "Authorization": f"Bearer {key}"}
        assert (await client.get("/photos", headers=headers)).status == 200


async def test_legacy_defaults_accept_any_host(world: World) -> None:
    access = AccessControl(sessions=FakeSessions(), keyless=keyless(False))
    async with TestClient(TestServer(api_over(world, access=access))) as client:
        assert (await client.get("/photos", headers=ELSEWHERE)).status == 200


async def test_every_host_gets_503_until_defaults_are_read(world: World, monkeypatch) -> None:
    monkeypatch.setattr("photo_pipeline.api.access.keyless.READINESS_S", 0.01)
    waiting = keyless(None)
    access = AccessControl(sessions=FakeSessions(), keyless=waiting)
    async with TestClient(TestServer(api_over(world, access=access))) as client:
        assert (await client.get("/photos")).status == 503
        assert (await client.get("/photos", headers=ELSEWHERE)).status == 503
        assert (await client.get("/healthz", headers=ELSEWHERE)).status == 200
        waiting.defaults.decide(strict=False)
        assert (await client.get("/photos", headers=ELSEWHERE)).status == 200


@pytest.mark.parametrize("strict", [True, False])
async def test_site_with_keys_is_never_served_without_them(world: World, strict: bool) -> None:
    late = keyless(None)
    access = AccessControl(sessions=FakeSessions(), keyless=late)
    async with TestClient(TestServer(api_over(world, access=access))) as client:
        late.defaults.decide(strict=strict, protected_url="https://photos.example")
        assert (await client.get("/photos")).status == 503
    for environment in ({}, ALLOWED):
        with pytest.raises(SettingsError, match=r"photos.example.*SETTINGS_FILE.*COMPOSE_FILE"):
            await _open(environment, late.defaults)
    assert await _open(KEYS, late.defaults) == []


# -- listening beyond this machine ---------------------------------------------------------------

OUTSIDE = {"PHOTO_HTTP_HOST": "0.0.0.0"}  # noqa: S104
ALLOWED = {**OUTSIDE, "PHOTO_OPEN_TO_EVERYBODY": "yes"}
KEYS = {**OUTSIDE, "PHOTO_API_KEYS": key_line("reader", [Scope.READ], make_key())}


async def _open(environment: dict[str, str], defaults: Defaults) -> list[str]:
    """Open the access control as a process does; return the events in the log."""
    settings = read_settings(environment)
    with structlog.testing.capture_logs() as logs:
        async with open_access(
            settings.access,
            FakeSessions(),
            settings.http.http_host,
            keyless=keyless_access(settings, defaults),
        ):
            pass
    return [entry["event"] for entry in logs]


async def test_new_installation_is_exposed_only_by_opt_in() -> None:
    with pytest.raises(SettingsError) as refused:
        await _open(OUTSIDE, Defaults(strict=True))
    for remedy in ("photo-pipeline key", "PHOTO_API_KEYS_FILE", "PHOTO_OPEN_TO_EVERYBODY=yes"):
        assert remedy in refused.value.message
    assert await _open(ALLOWED, Defaults(strict=True)) == ["api.open_to_everybody"]
    assert await _open(KEYS, Defaults(strict=True)) == []
    assert await _open({}, Defaults(strict=True)) == []
    assert await _open(OUTSIDE, Defaults(strict=False)) == ["api.open_to_everybody"]


@pytest.mark.parametrize(
    ("url", "events"),
    [("https://photos.example", ["api.open_to_everybody"]), ("http://localhost:8080", [])],
)
async def test_open_api_behind_a_public_url_is_logged(url: str, events: list[str]) -> None:
    assert await _open({"PHOTO_PUBLIC_URL": url}, Defaults(strict=True)) == events


@pytest.mark.parametrize("strict", [True, False])
async def test_defaults_that_are_read_late_still_apply(
    monkeypatch: pytest.MonkeyPatch, world: World, strict: bool
) -> None:
    monkeypatch.setattr("photo_pipeline.api.access.keyless.READINESS_S", 0.01)
    monkeypatch.setattr("photo_pipeline.api.access.keyless.QUIET_WAIT_S", 0)
    settings, defaults = read_settings(OUTSIDE), Defaults()
    with structlog.testing.capture_logs() as logs:

        async def serve() -> None:
            async with (
                open_access(
                    settings.access,
                    FakeSessions(),
                    settings.http.http_host,
                    keyless=keyless_access(settings, defaults),
                ) as access,
                TestClient(TestServer(api_over(world, access=access))) as client,
            ):
                await until(lambda: logs)
                assert [entry["event"] for entry in logs] == ["api.closed"]
                assert (await client.get("/photos")).status == 503  # by its own name too
                defaults.decide(strict=strict)

                def warned() -> bool:
                    return logs[-1]["event"] == "api.open_to_everybody"

                await until(warned)
                assert (await client.get("/photos")).status == 200

        if strict:
            with pytest.raises(SettingsError, match="PHOTO_OPEN_TO_EVERYBODY=yes"):
                await serve()
        else:
            await serve()


async def test_slow_but_healthy_mongodb_causes_no_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("photo_pipeline.api.access.keyless.READINESS_S", 0)
    monkeypatch.setattr("photo_pipeline.api.access.keyless.QUIET_WAIT_S", DEADLINE_S)
    defaults = Defaults()
    with structlog.testing.capture_logs() as logs:
        async with serving_without_keys(keyless_access(read_settings(OUTSIDE), defaults)):
            defaults.decide(strict=False)
            await until(lambda: logs)
    assert [entry["event"] for entry in logs] == ["api.open_to_everybody"]


@pytest.mark.parametrize(("url", "has_notice"), [("https://photos.example", True), ("", False)])
async def test_open_api_behind_a_public_url_has_a_notice(
    world: World, url: str, has_notice: bool
) -> None:
    access = AccessControl(sessions=FakeSessions(), keyless=keyless(True, PHOTO_PUBLIC_URL=url))
    async with TestClient(TestServer(api_over(world, access=access))) as client:
        session = await (await client.get("/session")).json()
    assert (f"everybody who reaches {url}" in session.get("notice", "")) is has_notice
