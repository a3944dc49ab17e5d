"""An API without keys is closed by default, whatever has written its database."""

import asyncio
import json

import aiohttp
import pytest

from photo_pipeline.storage.mongo.client import Database
from support.servers.commands import run_command
from support.servers.processes import Fleet, RoleProcess, Space

OUTSIDE = {"PHOTO_HTTP_HOST": "0.0.0.0"}  # noqa: S104
ALLOWED = OUTSIDE | {"PHOTO_OPEN_TO_EVERYBODY": "yes"}
REBOUND = {"Host": "rebinding.example"}


@pytest.fixture(autouse=True)
async def permissive_record(database: Database) -> None:
    """Write a record that stored databases have, and that must open nothing."""
    await database["installation"].insert_one({"_id": "defaults", "strict": False})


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


async def test_api_is_open_only_by_explicit_setting(fleet: Fleet, space: Space) -> None:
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
