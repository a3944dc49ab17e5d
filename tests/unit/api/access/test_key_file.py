"""The key file is reloaded while the API runs."""

import os
import signal
from pathlib import Path

import pytest
import structlog

from photo_pipeline.api.access.api_keys import key_file
from photo_pipeline.api.access.api_keys.key_file import following_key_file
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.errors import SettingsError
from photo_pipeline.running.health.checks import Health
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


@pytest.mark.parametrize("content", ["", "nonsense", None])
async def test_a_broken_file_keeps_the_keys_and_is_reported_once(
    path: Path, monkeypatch: pytest.MonkeyPatch, content: str | None
) -> None:
    monkeypatch.setattr(key_file, "CHECK_INTERVAL_S", 0.01)
    keyring = Keyring()
    with structlog.testing.capture_logs() as logs:
        async with following_key_file(path, keyring):
            if content is None:
                path.unlink()
            else:
                path.write_text(content)
            await until(lambda: _logged(logs, "keys.invalid"))
            assert names(keyring) == ["old"]
            # In one step: the file must not be read while it is empty, which is another error.
            (path.parent / "new").write_text(line("new"))
            (path.parent / "new").replace(path)
            await until(lambda: _is(keyring, ["new"]))
    assert [entry["event"] for entry in logs] == ["keys.invalid", "keys.loaded"]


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
        assert "the old keys are still in use" in failures["keys file"]
        assert health.is_ready(failures)

        path.write_text(line("new"))
        await until(lambda: _is(keyring, ["new"]))
        assert await health.failures() == {}


def _logged(logs: list[dict[str, object]], event: str) -> bool:
    return any(entry["event"] == event for entry in logs)


async def test_a_broken_file_at_the_start_is_an_error(path: Path) -> None:
    path.write_text("")
    with pytest.raises(SettingsError, match=r"PHOTO_API_KEYS_FILE: .* has no key"):
        async with following_key_file(path, Keyring()):
            pass
