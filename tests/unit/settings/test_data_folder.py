"""A data folder keeps its settings, below the environment and the settings file."""

import os
import shlex
from unittest.mock import Mock

import pytest

from photo_pipeline import roles
from photo_pipeline.cli import commands, environment
from photo_pipeline.errors import SettingsError
from photo_pipeline.settings import read_settings
from photo_pipeline.tools import demo, process_setup

SECRET = "5e" * 32
KEPT = {"PHOTO_TRASH_S": "7d", "PHOTO_OWNER_MAX_QUEUED": "10", "PHOTO_SIGNING_SECRETS": SECRET}
OTHER = {"PHOTO_TRASH_S": "0", "PHOTO_OWNER_MAX_QUEUED": "0", "PHOTO_SIGNING_SECRETS": "x" * 64}


@pytest.fixture
def data(tmp_path, monkeypatch):
    monkeypatch.delenv("PHOTO_UNSAFE_MODEL")
    monkeypatch.setattr(process_setup, "prepare_process", Mock())
    (tmp_path / "trash-seconds").write_text("604800\n")
    (tmp_path / "owner-max-queued").write_text("10\n")
    (tmp_path / "signing-secret").write_text(SECRET)
    return tmp_path


@pytest.mark.parametrize(
    ("command", "options", "expected"),
    [
        (commands.run, {"role": "all", "embedded": True}, KEPT),
        (commands.demo, {"keep_serving": True}, KEPT),
        (commands.run, {"role": "all"}, {}),
    ],
)
def test_only_embedded_servers_use_the_folder(data, monkeypatch, command, options, expected):
    start = Mock()
    for name in ("check_start", "run_service", "run_async"):
        monkeypatch.setattr(commands, name, Mock())
    monkeypatch.setattr(demo, "run_embedded", start)
    monkeypatch.setattr(demo, "run_demo", start)
    monkeypatch.setattr(roles, "run_until_signal", start)
    command(data=data, **options)
    assert start.call_args.args[1] == read_settings(expected)


def _settings_of_second_process(data):
    """Return the settings in a shell that has read ``servers.env``."""
    demo._write_env_file(environment.set_up(data=data), data, None)
    words = shlex.split((data / demo.ENV_FILE).read_text())
    exported = dict(word.split("=", 1) for word in words if word != "export")
    return read_settings({**os.environ, **exported})


def test_second_process_gets_the_settings_of_the_folder(data):
    second = _settings_of_second_process(data)
    assert second.store.trash_s == 604800
    assert second.http.owner_max_queued == 10
    assert second.access.signing_secrets == read_settings(KEPT).access.signing_secrets


def test_second_process_gets_what_overrides_the_folder(data, monkeypatch):
    (data / "own").write_text("x" * 64)
    monkeypatch.setenv("PHOTO_SIGNING_SECRETS_FILE", str(data / "own"))
    monkeypatch.setenv("PHOTO_TRASH_S", "30d")
    second = _settings_of_second_process(data)
    assert second.store.trash_s == 30 * 86_400
    assert second.access.signing_secrets == read_settings(OTHER).access.signing_secrets


def test_folder_without_the_files_changes_nothing(data):
    assert environment.set_up(data=data / "new") == read_settings({})


@pytest.mark.parametrize("name", KEPT)
@pytest.mark.parametrize("source", ["variable", "file", "settings file"])
def test_other_sources_override_the_folder(data, monkeypatch, name, source):
    file = data / "other"
    if source == "variable":
        monkeypatch.setenv(name, OTHER[name])
    elif source == "file":
        file.write_text(OTHER[name])
        monkeypatch.setenv(f"{name}_FILE", str(file))
    else:
        file.write_text(f"{name}={OTHER[name]}")
        monkeypatch.setenv("PHOTO_SETTINGS_FILE", str(file))
    others = {each: value for each, value in KEPT.items() if each != name}
    assert environment.set_up(data=data) == read_settings(os.environ | others)


def test_empty_variable_keeps_the_trash(data, monkeypatch):
    monkeypatch.setenv("PHOTO_TRASH_S", "")
    assert environment.set_up(data=data) == read_settings(KEPT)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_edited_file_is_read(data, encoding):
    (data / "trash-seconds").write_text("30d\r\n", encoding=encoding)
    assert environment.set_up(data=data) == read_settings(KEPT | {"PHOTO_TRASH_S": "30d"})


def test_invalid_file_is_named(data):
    (data / "trash-seconds").write_text("a week")
    with pytest.raises(SettingsError, match="trash-seconds: PHOTO_TRASH_S: "):
        environment.set_up(data=data)


def test_second_process_gets_the_models_of_the_service(data, monkeypatch):
    monkeypatch.setenv("PHOTO_UNDERSTANDING", "search")
    monkeypatch.setenv("PHOTO_UNSAFE_MODEL", "open-nsfw")
    demo._write_env_file(environment.set_up(data=data), data, None)
    assert "export PHOTO_UNSAFE_MODEL=open-nsfw\n" in (data / demo.ENV_FILE).read_text()
    assert "export PHOTO_UNDERSTANDING=search\n" in (data / demo.ENV_FILE).read_text()


@pytest.mark.parametrize("is_under_make", [False, True])
def test_demo_leaves_the_next_step_to_make(data, monkeypatch, capsys, is_under_make):
    for name in ("check_start", "run_async"):
        monkeypatch.setattr(commands, name, Mock())
    monkeypatch.setattr(demo, "run_demo", Mock())
    monkeypatch.delenv("MAKELEVEL", raising=False)
    if is_under_make:
        monkeypatch.setenv("MAKELEVEL", "1")
    commands.demo(data=data)
    assert ("--role all --embedded" in capsys.readouterr().out) is not is_under_make
