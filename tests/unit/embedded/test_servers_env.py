"""``servers.env`` lets other processes join the embedded servers."""

import os
import shlex
from unittest.mock import Mock

import pytest

from photo_pipeline.cli import commands, demo, environment, process_setup
from photo_pipeline.runtime.settings import read_settings

SECRET = "5e" * 32


@pytest.fixture
def data(tmp_path, monkeypatch):
    monkeypatch.delenv("PHOTO_UNSAFE_MODEL")
    monkeypatch.setattr(process_setup, "prepare_process", Mock())
    return tmp_path


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("PHOTO_SETTINGS_FILE", f"PHOTO_SIGNING_SECRETS={SECRET}"),
        ("PHOTO_SIGNING_SECRETS_FILE", SECRET),
    ],
)
def test_second_process_gets_the_configured_secret(data, monkeypatch, name, text):
    (data / "file").write_text(text)
    monkeypatch.setenv(name, str(data / "file"))
    demo._write_env_file(environment.set_up(), data, None)
    monkeypatch.delenv("PHOTO_SETTINGS_FILE", raising=False)
    words = shlex.split((data / demo.ENV_FILE).read_text())
    exported = dict(word.split("=", 1) for word in words if word != "export")
    second = read_settings({**os.environ, **exported})
    assert second.access.signer.secrets == (SECRET.encode(),)


def test_second_process_gets_the_models_of_the_service(data, monkeypatch):
    monkeypatch.setenv("PHOTO_UNDERSTANDING", "search")
    monkeypatch.setenv("PHOTO_UNSAFE_MODEL", "open-nsfw")
    demo._write_env_file(environment.set_up(), data, None)
    assert "export PHOTO_UNSAFE_MODEL=open-nsfw\n" in (data / demo.ENV_FILE).read_text()
    assert "export PHOTO_UNDERSTANDING=search\n" in (data / demo.ENV_FILE).read_text()


def test_script_gets_the_processes_of_make_run(data, monkeypatch):
    monkeypatch.setenv("SUPERVISOR_PID", "12")
    demo._write_env_file(environment.set_up(), data, None)
    lines = (data / demo.ENV_FILE).read_text().splitlines()
    assert {"export SUPERVISOR_PID=12", f"export SERVICE_PID={os.getpid()}"} <= set(lines)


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
