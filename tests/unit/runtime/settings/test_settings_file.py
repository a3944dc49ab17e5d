"""PHOTO_SETTINGS_FILE, as people type and save it."""

import os
from pathlib import Path

import pytest

from photo_pipeline.cli.environment import service
from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.settings import read_settings, setting_sources
from photo_pipeline.runtime.settings.settings_file import parse_settings_file

WEEK_S = 7 * 86_400


def saved(folder: Path, text: str, encoding: str = "utf-8") -> dict[str, str]:
    (file := folder / "settings.env").write_bytes(text.encode(encoding))
    return {"PHOTO_SETTINGS_FILE": str(file)}


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize(
    "text",
    [
        "PHOTO_TRASH_S=7d",
        "# the trash\r\n\r\nPHOTO_TRASH_S=7d\r\n",
        "  export PHOTO_TRASH_S = 7d  # a week\n",
        'PHOTO_TRASH_S="7d" # "a week"\n',
        "PHOTO_TRASH_S='7d'\n",
        "PHOTO_TRASH_S=“7d”\n",
        "PHOTO_TRASH_S=1d\nPHOTO_TRASH_S=7d\n",
    ],
)
def test_usual_spellings_mean_the_same(tmp_path: Path, text: str, encoding: str) -> None:
    assert read_settings(saved(tmp_path, text, encoding)).store.trash_s == WEEK_S


@pytest.mark.parametrize(
    ("line", "value"),
    [("A=a#b$c=d", "a#b$c=d"), ('A="a # b"', "a # b"), ("A= # none", ""), ("A=it's", "it's")],
)
def test_values_stay_as_they_are(line: str, value: str) -> None:
    assert parse_settings_file(line) == {"A": value}


@pytest.mark.parametrize(
    "line", ["PHOTO_API_KEY hush", "PHOTO_API_KEY: hush", 'PHOTO_API_KEY="hush', "photo_url=hush"]
)
def test_invalid_line_is_named_without_its_value(tmp_path: Path, line: str) -> None:
    with pytest.raises(SettingsError, match=r"settings\.env: line 3") as error:
        read_settings(saved(tmp_path, f"# keys\n\n{line}\n"))
    assert "hush" not in error.value.message


def test_missing_file_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(SettingsError, match="PHOTO_SETTINGS_FILE: cannot read"):
        read_settings({"PHOTO_SETTINGS_FILE": str(tmp_path / "none")})


def test_environment_overrides_the_file_unless_it_is_empty(tmp_path: Path) -> None:
    text = "PHOTO_TRASH_S=7d\nPHOTO_HTTP_PORT=81\nPHOTO_LOG_LEVEL_FILE=/none\n"
    overrides = {"PHOTO_TRASH_S": "", "PHOTO_HTTP_PORT": "82", "PHOTO_LOG_LEVEL": "error"}
    environment = saved(tmp_path, text) | overrides

    settings = read_settings(environment)

    assert (settings.store.trash_s, settings.http.http_port) == (WEEK_S, 82)
    assert settings.process.log_level == "error"
    sources = setting_sources(environment)
    assert (sources["trash_s"], sources["http_port"]) == ("settings file", "environment")


def test_process_gets_other_variables_and_commands_get_their_key(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = "AWS_ACCESS_KEY_ID=id\nPHOTO_URL=https://photos.example\nPHOTO_API_KEY=hush\n"
    monkeypatch.setattr(os, "environ", saved(tmp_path, text))

    read_settings()

    assert os.environ.keys() == {"PHOTO_SETTINGS_FILE", "AWS_ACCESS_KEY_ID"}
    assert service(None) == {
        "url": "https://photos.example",
        "headers": {"Authorization": "Bearer hush"},
    }


@pytest.mark.parametrize("name", ["SAFEGUARDS", "STRICT_DEFAULTS", "HIDING_EVENTS"])
@pytest.mark.parametrize("rest", ["=0.10", "=false", "=nonsense", "_FILE=/missing"])
def test_deleted_variable_is_ignored(tmp_path: Path, name: str, rest: str) -> None:
    environment = saved(tmp_path, f"PHOTO_{name}{rest}")

    settings = read_settings(environment)

    assert settings == read_settings(saved(tmp_path, ""))
