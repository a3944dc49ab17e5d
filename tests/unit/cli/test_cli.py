"""Errors that the command line reports before anything starts."""

import os
import re
import signal
import socket
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from photo_pipeline import cli
from photo_pipeline.cli.demo import SAMPLES
from photo_pipeline.cli.environment import service
from photo_pipeline.cli.remote.connection import shown_url
from support.paths import SAMPLES as ALL_SAMPLES


def run(monkeypatch: pytest.MonkeyPatch, *arguments: str) -> int:
    monkeypatch.setattr(sys, "argv", ["photo-pipeline", *arguments])
    try:
        return cli.main()
    except SystemExit as ended:
        return int(ended.code or 0)


@pytest.mark.parametrize(
    "arguments",
    [
        ("submit", ""),
        ("submit", "a.jpg", " "),
        ("submit", "a.jpg", "--save", ""),
        ("--role", "all", "--embedded", "--data", ""),
        ("demo", "--data="),
    ],
)
def test_an_empty_path_is_refused(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], arguments: tuple[str, ...]
) -> None:
    assert run(monkeypatch, *arguments) == 2
    assert re.search("an empty (path|value); is a variable unset", capsys.readouterr().err)


@pytest.mark.parametrize("flag", ["--fingerprint", "--url"])
def test_an_empty_value_selects_nothing(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], flag: str
) -> None:
    assert run(monkeypatch, "dead", "discard", flag, "") == 2
    assert f"{flag}: an empty value" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("sumbit", "x"), 'Unknown command "sumbit". Did you mean "submit"?'),
        (("upload", "x"), 'Unknown command "upload". Did you mean "submit"?'),
        (("Verify",), 'Unknown command "Verify". Did you mean "verify"?'),
        (("dead", "lst"), 'Unknown command "lst". Did you mean "list"?'),
        (("dead", "xyz"), "Available commands: list, show, replay, discard."),
        (("submit", "--prest", "web"), "Unknown option: --prest. Did you mean --preset?"),
        (("dead", "show", "a", "b"), "unexpected argument 'b'; see --help"),
        (("submit", "a", "--focal-point", "0,5"), "such as 0.5,0.4"),
        (("submit", "a", "--metadata", "client=Smith"), "must be a JSON object"),
    ],
)
def test_usage_error_has_a_hint(
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    arguments: tuple[str, ...],
    message: str,
) -> None:
    assert run(monkeypatch, *arguments) == 2
    printed = " ".join(capsys.readouterr().err.split())
    assert printed.startswith("photo-pipeline: ")
    assert message in printed


@pytest.mark.parametrize("setting", ["PHOTO_HTTP_PORT", "PHOTO_HEALTH_PORT"])
@pytest.mark.parametrize("start", [("--role", "all", "--embedded"), ("demo", "--keep-serving")])
def test_a_port_in_use_is_reported_before_servers_start(
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    tmp_path: Path,
    setting: str,
    start: tuple[str, ...],
) -> None:
    monkeypatch.setenv("PHOTO_HTTP_PORT", "0")
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = other.getsockname()[1]
        monkeypatch.setenv(setting, str(port))
        assert run(monkeypatch, *start, "--data", str(tmp_path / "data")) == 1
    assert f"port {port} is in use: set {setting}" in capsys.readouterr().err
    assert not (tmp_path / "data").exists()


@pytest.mark.parametrize("start", [("--role", "api", "--embedded"), ("demo",)])
@pytest.mark.parametrize(
    ("setting", "value", "message"),
    [
        ("PHOTO_PRESETS_FILE", "missing.toml", "cannot read"),
        ("PHOTO_PRESETS_FILE", "invalid.toml", "members.serve"),
        ("PHOTO_API_KEYS_FILE", "missing", "cannot read"),
    ],
)
def test_a_wrong_file_is_reported_once_before_servers_start(
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    tmp_path: Path,
    setting: str,
    value: str,
    message: str,
    start: tuple[str, ...],
) -> None:
    (tmp_path / "invalid.toml").write_text('[members]\nserve = "nobody"\n')
    monkeypatch.setenv("PHOTO_HTTP_PORT", "0")
    monkeypatch.setenv(setting, str(tmp_path / value))
    assert run(monkeypatch, *start, "--data", str(tmp_path / "data")) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert message in line
    assert not (tmp_path / "data").exists()


@pytest.mark.parametrize(
    ("settings", "url"),
    [
        ({}, "http://localhost:8000"),
        ({"PHOTO_HTTP_PORT": "9"}, "http://localhost:9"),
        ({"PHOTO_HTTP_HOST": "127.0.0.3", "PHOTO_HTTP_PORT": "9"}, "http://127.0.0.3:9"),
        ({"PHOTO_HTTP_PORT": "7", "PHOTO_URL": "http://127.0.0.1:9/p/"}, "http://127.0.0.1:9/p"),
        ({"PHOTO_URL": "127.0.0.1:9", "PHOTO_WORNG": "1"}, "http://127.0.0.1:9"),
    ],
)
def test_service_url_follows_the_settings(
    monkeypatch: pytest.MonkeyPatch, settings: dict[str, str], url: str
) -> None:
    for name in [name for name in os.environ if name.startswith("PHOTO_")]:
        monkeypatch.delenv(name)
    for name, value in settings.items():
        monkeypatch.setenv(name, value)
    assert shown_url(service(None)["url"]) == url
    assert service("elsewhere")["url"] == "elsewhere"


def test_the_demo_checks_its_paths_first(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    data, missing = tmp_path / "data", tmp_path / "missing.jpg"
    assert run(monkeypatch, "demo", str(ALL_SAMPLES), str(missing), "--data", str(data)) == 2
    assert f"no photos found at {missing}" in capsys.readouterr().err
    assert not data.exists()


def test_the_package_has_small_samples_of_its_own() -> None:
    own = sorted(SAMPLES.glob("*.jpg"))
    assert len(own) == 3
    assert sum(path.stat().st_size for path in SAMPLES.iterdir()) < 200_000
    for path in own:
        assert path.read_bytes() == (ALL_SAMPLES / path.name).read_bytes()
        assert path.name in (SAMPLES / "SOURCES.md").read_text()


@pytest.mark.slow
def test_one_dash_reads_the_list_of_paths(tmp_path: Path) -> None:
    listed = subprocess.run(
        [sys.executable, "-m", "photo_pipeline", "submit", "-"],
        input=f"{tmp_path}/one.jpg\n{tmp_path}/two.jpg\n",
        capture_output=True,
        text=True,
        check=False,
    )
    assert listed.returncode == 2
    assert listed.stderr == f"no photos found at {tmp_path}/one.jpg, {tmp_path}/two.jpg\n"


def test_pid_1_handles_sigterm_during_startup(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    statuses: list[int] = []
    before = signal.getsignal(signal.SIGTERM)
    try:
        run(monkeypatch, "--version")
        assert signal.getsignal(signal.SIGTERM) is before
        # Only in this module: with another pid, PyMongo's threads drop their open connections.
        monkeypatch.setattr(cli, "os", SimpleNamespace(getpid=lambda: 1, _exit=statuses.append))
        run(monkeypatch, "--version")
        signal.raise_signal(signal.SIGTERM)
    finally:
        signal.signal(signal.SIGTERM, before)
    assert statuses == [128 + signal.SIGTERM]


def test_errors_are_printed_without_control_characters(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    for arguments in (
        ("delete", "--a\x1b[2Jb"),
        ("submit", "a.jpg", "--a\x1b[2Jb"),
        ("a\x1b[2Jb",),
    ):
        assert run(monkeypatch, *arguments) == 2
        assert "a\N{REPLACEMENT CHARACTER}[2Jb" in capsys.readouterr().err


def test_help_groups_the_commands(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(monkeypatch, "--help") == 0
    panels = re.findall(r"╭─ ([\w ]+) ─(.*?)╰", capsys.readouterr().out, re.DOTALL)
    groups = {title: re.findall(r"\n│ (\S+)", rows) for title, rows in panels}
    assert groups["Commands for deletion and trash"] == ["delete", "restore", "empty-trash"]
    assert groups["Commands for backups and storage"][:2] == ["backup", "recover"]
    assert "Commands" not in groups, "a command has no group"
