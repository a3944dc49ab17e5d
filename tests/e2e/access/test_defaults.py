"""New installations are closed by default; older ones keep the legacy defaults."""

import asyncio
import json

import aiohttp
import pytest
from playwright.async_api import Page, expect

from photo_pipeline.api.access.api_keys.keys import key_line, make_key
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.storage.mongo.client import Database
from support.servers.commands import run_command
from support.servers.processes import Fleet, RoleProcess, Space

OUTSIDE = {"PHOTO_HTTP_HOST": "0.0.0.0"}  # noqa: S104
ALLOWED = OUTSIDE | {"PHOTO_OPEN_TO_EVERYBODY": "yes"}
REBOUND = {"Host": "rebinding.example"}


@pytest.fixture
async def earlier(database: Database) -> None:
    """Write the database of a release 0.1.0 installation without photos."""
    await database["photos"].create_index("status")


async def _check(space: Space, environment: dict[str, str]) -> tuple[str, str]:
    """Return the verdict of ``photo-pipeline check`` on access, and its whole text."""
    command = ("check", "--role", "api", "--json")
    ended = await run_command(*command, environment=space.environment | environment)
    found = json.loads(ended.output)["checks"]["access"]
    return found["verdict"], f"{found['text']} {found['remedy']}"


async def _status(address: str, path: str = "/metrics", **headers: str) -> int | None:
    """Return the response status at *address*, or None if nothing listens there."""
    try:
        async with (
            aiohttp.ClientSession() as http,
            http.get(f"http://{address}{path}", headers=headers) as response,
        ):
            return response.status
    except aiohttp.ClientConnectorError:
        return None


def _probe_port(api: RoleProcess) -> int:
    lines = map(json.loads, api.log.read_text().splitlines())
    return next(int(line["port"]) for line in lines if line["event"] == "probes.listening")


async def test_new_installation_is_open_only_by_explicit_setting(
    fleet: Fleet, space: Space
) -> None:
    verdict, text = await _check(space, OUTSIDE)
    assert (verdict, "PHOTO_OPEN_TO_EVERYBODY=yes" in text) == ("failed", True)
    refused = await fleet.start_api(environment=OUTSIDE, ready=False)
    assert await asyncio.wait_for(refused.process.wait(), 60) == 2
    last = refused.log.read_text().splitlines()[-1]
    assert "photo-pipeline key" in last
    assert "PHOTO_OPEN_TO_EVERYBODY=yes" in last

    api = await fleet.start_api(environment=ALLOWED)
    port = _probe_port(api)
    assert await _status(f"127.0.0.1:{port}") == 200
    assert await _status(f"127.0.0.2:{port}") is None
    assert await _status(api.url.removeprefix("http://"), "/photos", **REBOUND) == 403
    assert await _status(api.url.removeprefix("http://"), "/photos", Host="api") == 200
    assert "defaults.earlier" not in api.log.read_text()


@pytest.mark.usefixtures("earlier")
async def test_earlier_installation_keeps_legacy_defaults_and_warns(
    fleet: Fleet, space: Space, page: Page
) -> None:
    api = await fleet.start_api(environment=OUTSIDE)
    address = api.url.removeprefix("http://")
    assert await _status(address, "/photos", **REBOUND) == 200
    assert await _status(f"127.0.0.2:{_probe_port(api)}") == 200
    log = api.log.read_text()
    assert log.count("defaults.earlier") == 1
    async with fleet.http.get(f"{api.url}/session") as response:
        notice = (await response.json())["notice"]
    verdict, text = await _check(space, OUTSIDE)
    assert verdict == "warning"
    await page.goto(api.url)
    await expect(page.get_by_text(notice)).to_be_visible()
    for output in (log, notice, text):
        assert "PHOTO_STRICT_DEFAULTS=yes" in output
    for output in (log, text):
        assert "without a key" in output

    strict = ALLOWED | {"PHOTO_STRICT_DEFAULTS": "yes"}
    adopted = await fleet.start_api(environment=strict)
    address = adopted.url.removeprefix("http://")
    assert await _status(address, "/photos", **REBOUND) == 403
    assert await _status(f"127.0.0.2:{_probe_port(adopted)}") is None
    async with fleet.http.get(f"{adopted.url}/session") as response:
        assert "notice" not in await response.json()


@pytest.mark.usefixtures("earlier")
async def test_with_keys_only_operators_read_the_notice(fleet: Fleet) -> None:
    keys = {scope: make_key() for scope in (Scope.READ, Scope.OPERATE)}
    lines = ";".join(key_line(scope, [scope], key) for scope, key in keys.items())
    api = await fleet.start_api(environment=OUTSIDE | {"PHOTO_API_KEYS": lines})
    seen = {}
    for scope, key in keys.items():
        headers = {"Authorization": f"Bearer {key}"}
        async with fleet.http.get(f"{api.url}/session", headers=headers) as response:
            seen[scope] = "notice" in await response.json()
    assert seen == {Scope.READ: False, Scope.OPERATE: True}
