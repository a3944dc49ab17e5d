"""The key file is reloaded while the API runs."""

import os
import signal
from pathlib import Path

import pytest
import structlog
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access.api_keys import key_file
from photo_pipeline.api.access.api_keys.key_file import following_key_file
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.keyless import KeylessAccess
from photo_pipeline.api.access.opening import open_access
from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.health.checks import Health
from photo_pipeline.runtime.settings import read_settings
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.pipeline import World
from support.waiting import until


def line(name: str) -> str:
    return key_line(name, [Scope.READ], make_key())


def names(keyring: Keyring) -> list[str]:
    return [key.name for key in keyring.keys]


@pytest.fixture
def path(tmp_path: Path) -> Path:
    path = tmp_path / "keys"
    path.write_text(line("old"))
    return path


async def test_a_changed_file_is_used(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(key_file, "CHECK_INTERVAL_S", 0.01)
    keyring = Keyring()
    async with following_key_file(path, keyring):
        assert names(keyring) == ["old"]
        path.write_text(f"{path.read_text()}\n{line('new')}")
        await until(lambda: _is(keyring, ["old", "new"]))


def _is(keyring: Keyring, expected: list[str]) -> bool:
    return names(keyring) == expected


async def test_sighup_reads_the_file_at_once(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(key_file, "CHECK_INTERVAL_S", 3600)
    keyring = Keyring()
    async with following_key_file(path, keyring):
        path.write_text(line("new"))
        os.kill(os.getpid(), signal.SIGHUP)
        await until(lambda: _is(keyring, ["new"]))


def save(path: Path, text: str) -> None:
    """Replace the file in one step, so that it is never read while it is empty."""
    (path.parent / "new").write_text(text)
    (path.parent / "new").replace(path)


async def test_removed_key_ends_despite_an_invalid_line(path: Path, monkeypatch) -> None:
    monkeypatch.setattr(key_file, "CHECK_INTERVAL_S", 0.01)
    keyring = Keyring()
    twice = line("twice")
    lines = [line("before"), "nonsense", twice, twice.replace("read", "operate"), line("after")]
    with structlog.testing.capture_logs() as logs:
        async with following_key_file(path, keyring):
            save(path, "\n".join(lines))
            await until(lambda: _is(keyring, ["before", "after"]))
            save(path, "\n".join(lines[:-1]))
            await until(lambda: _is(keyring, ["before"]))
    assert [entry["event"] for entry in logs] == ["keys.invalid", "keys.loaded", "keys.loaded"]


@pytest.mark.mongodb
@pytest.mark.parametrize("content", ["", "nonsense", None])
async def test_file_without_a_valid_key_closes_the_api(
    world: World, path: Path, monkeypatch: pytest.MonkeyPatch, content: str | None
) -> None:
    monkeypatch.setattr(key_file, "CHECK_INTERVAL_S", 0.01)
    path.write_text(KEYS)
    settings = read_settings({"PHOTO_API_KEYS_FILE": str(path)})
    async with (
        open_access(settings.access, FakeSessions(), KeylessAccess()) as access,
        TestServer(api_over(world, access=access)) as server,
        http_session() as http,
    ):
        anybody = Caller(http, str(server.make_url("")))
        operator = Caller(http, anybody.url, OPERATOR)
        token = await operator.token("ada")
        if content is None:
            path.unlink()
        else:
            save(path, content)
        await until(lambda: _is(access.keyring, []))

        for caller in (anybody, operator, token):
            assert await caller.status("/photos") == 401

        save(path, KEYS)
        await until(lambda: access.keyring.keys)
        assert await token.status("/photos") == 200


async def test_health_check_fails_until_a_broken_file_is_repaired(
    path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(key_file, "CHECK_INTERVAL_S", 0.01)
    keyring = Keyring()
    health = Health()
    health.started()
    async with following_key_file(path, keyring, health):
        assert await health.report() == {"keys file": "ok"}

        path.write_text("nonsense")
        failures = await until(health.failures)
        assert "only the valid lines" in failures["keys file"]
        assert health.is_ready(failures)

        path.write_text(line("new"))
        await until(lambda: _is(keyring, ["new"]))
        assert await health.failures() == {}


async def test_a_broken_file_at_the_start_is_an_error(path: Path) -> None:
    path.write_text("")
    with pytest.raises(SettingsError, match=r"PHOTO_API_KEYS_FILE: .* has no key"):
        async with following_key_file(path, Keyring()):
            pass
