"""The presets file is reloaded while the API runs."""

import os
import signal
from collections.abc import AsyncIterator, Callable
from pathlib import Path

import pytest
import structlog
from PIL import Image

from photo_pipeline.api.access.api_keys import key_file
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.roles import presets_reload
from photo_pipeline.roles.presets_file import PresetsFile, read_presets_file
from photo_pipeline.roles.presets_reload import following_presets_file
from photo_pipeline.runtime.health.checks import Health
from photo_pipeline.runtime.settings import Settings, read_settings
from support.waiting import until


def shop(text: str) -> str:
    return f'[shop]\nwatermark.text = "{text}"\nwatermark.unmarked = "served"\n'


def text_of(plans: Plans) -> str:
    return str(plans.presets.named("shop").stages["watermark"]["text"])


@pytest.fixture
def path(tmp_path: Path) -> Path:
    """Return the path of a file in a folder like those that Kubernetes mounts."""
    (tmp_path / "..1").mkdir()
    (tmp_path / "..1/presets.toml").write_text(shop("old"))
    (tmp_path / "..data").symlink_to("..1")
    (tmp_path / "presets.toml").symlink_to("..data/presets.toml")
    return tmp_path / "presets.toml"


@pytest.fixture
def settings(path: Path, monkeypatch: pytest.MonkeyPatch) -> Settings:
    monkeypatch.setattr(presets_reload, "CHECK_INTERVAL_S", 0.005)
    return read_settings({"PHOTO_PRESETS_FILE": str(path)})


@pytest.fixture
async def plans(settings: Settings) -> AsyncIterator[Plans]:
    async with following_presets_file(settings) as plans:
        yield plans


def rewrite(path: Path, text: str) -> None:
    path.write_text(text)


def replace(path: Path, text: str) -> None:
    path.with_name("new").write_text(text)
    path.with_name("new").replace(path)


def swap_symlink(path: Path, text: str) -> None:
    path.with_name("..2").mkdir()
    (path.with_name("..2") / path.name).write_text(text)
    path.with_name("..new").symlink_to("..2")
    path.with_name("..new").replace(path.with_name("..data"))


@pytest.mark.parametrize("save", [rewrite, replace, swap_symlink])
async def test_changed_file_is_used(
    plans: Plans, path: Path, save: Callable[[Path, str], None]
) -> None:
    assert text_of(plans) == "old"
    save(path, shop("new"))
    await until(lambda: text_of(plans) == "new")


async def test_health_check_fails_until_an_invalid_file_is_repaired(
    settings: Settings, path: Path
) -> None:
    health = Health()
    health.started()
    async with following_presets_file(settings, health) as plans:
        assert await health.report() == {"presets file": "ok"}

        replace(path, "[shop]\nwatermark.opacity = 7")
        failures = await until(health.failures)
        assert "the old presets are still in use" in failures["presets file"]
        assert "shop.watermark.opacity" in failures["presets file"]
        assert health.is_ready(failures)

        replace(path, shop("new"))
        await until(lambda: text_of(plans) == "new")
        assert await health.failures() == {}


async def test_changed_logo_is_used(settings: Settings, path: Path) -> None:
    Image.new("RGB", (20, 20), "red").save(path.with_name("logo.png"))
    path.write_text('[shop]\nwatermark.image_file = "logo.png"\n')
    async with following_presets_file(settings) as plans:
        before = plans.presets.named("shop").version
        Image.new("RGB", (20, 20), "blue").save(path.with_name("logo.png"))
        await until(lambda: plans.presets.named("shop").version != before)


@pytest.mark.parametrize(
    ("content", "error"),
    [
        ("", "is empty"),
        ('[shop]\nwatermark.text = "ne', "not valid TOML"),
        ("[shop]\nwatermark.opacity = 7", "shop.watermark.opacity"),
        (None, "cannot read"),
    ],
)
async def test_invalid_file_is_logged_once_and_presets_stay(
    plans: Plans, path: Path, content: str | None, error: str
) -> None:
    with structlog.testing.capture_logs() as logs:
        if content is None:
            path.unlink()
        else:
            replace(path, content)
        await until(lambda: logs)
        assert text_of(plans) == "old"
        replace(path, shop("new"))
        await until(lambda: text_of(plans) == "new")
    assert [entry["event"] for entry in logs] == ["presets.invalid", "presets.loaded"]
    assert error in logs[0]["error"]


async def test_valid_half_of_a_file_is_not_used(
    settings: Settings, path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    writes = ["[shop]\n", shop("new")]

    def read_while_written(read: Path) -> PresetsFile:
        file = read_presets_file(read)
        if writes:
            path.write_text(writes.pop(0))
        return file

    monkeypatch.setattr(presets_reload, "read_presets_file", read_while_written)
    with structlog.testing.capture_logs() as logs:
        async with following_presets_file(settings) as plans:
            await until(lambda: text_of(plans) == "new")
    assert [entry["event"] for entry in logs] == ["presets.loaded"]


async def test_sighup_reloads_presets_and_keys(
    settings: Settings, path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(presets_reload, "CHECK_INTERVAL_S", 3600)
    monkeypatch.setattr(key_file, "CHECK_INTERVAL_S", 3600)
    keys, keyring = path.with_name("keys"), Keyring()
    keys.write_text(key_line("old", [Scope.READ], make_key()))
    async with (
        following_presets_file(settings) as plans,
        key_file.following_key_file(keys, keyring),
    ):
        path.write_text(shop("new"))
        keys.write_text(key_line("new", [Scope.READ], make_key()))
        os.kill(os.getpid(), signal.SIGHUP)
        await until(lambda: text_of(plans) == keyring.keys[0].name == "new")
