"""Roles and groups of roles."""

import subprocess
import sys

import pytest

from photo_pipeline.cli.commands import WRONG_USE, app
from photo_pipeline.domain.values.pipeline import PIPELINE, SUBSCRIBERS
from photo_pipeline.errors import SettingsError
from photo_pipeline.pipeline import extensions
from photo_pipeline.roles import ROLES, expand_roles
from photo_pipeline.roles.resources import installed_subscribers, refused_formats
from photo_pipeline.runtime.settings import read_settings


def test_every_registered_name_is_a_role() -> None:
    assert set(ROLES) == {"api", "reconcile", "search", *PIPELINE, *SUBSCRIBERS}


@pytest.mark.parametrize(
    ("wanted", "roles"),
    [
        ("api", ("api",)),
        ("resize, detect", ("resize", "detect")),
        ("Resize; detect", ("resize", "detect")),
        ("workers", PIPELINE),
        ("subscribers", SUBSCRIBERS),
        ("resize,workers", PIPELINE),
        ("all", tuple(ROLES)),
    ],
)
def test_groups_expand_and_repeats_count_once(wanted: str, roles: tuple[str, ...]) -> None:
    assert expand_roles(wanted) == roles


@pytest.mark.parametrize("wanted", ["", "resise", "api,nothing"])
def test_the_error_about_an_unknown_role_lists_the_known_ones(wanted: str) -> None:
    with pytest.raises(SettingsError, match="known: api, resize"):
        expand_roles(wanted)


def test_groups_leave_out_subscribers_that_are_not_installed() -> None:
    assert expand_roles("subscribers", ("notify",)) == ("notify",)
    assert expand_roles("all", ()) == ("api", *PIPELINE, "reconcile", "search")
    for wanted in ("archive", "api,archive"):
        with pytest.raises(SettingsError, match="PHOTO_SUBSCRIBERS leaves out archive"):
            expand_roles(wanted, ("notify",))
    with pytest.raises(SettingsError, match="PHOTO_SUBSCRIBERS leaves out subscribers"):
        expand_roles("subscribers", ())


@pytest.mark.parametrize(
    ("typed", "installed"),
    [
        ("", SUBSCRIBERS),
        ("Monitor; notify", ("notify", "monitor")),
        ("[notify, notify]", ("notify",)),
        ("none", ()),
    ],
)
def test_an_installation_names_its_subscribers(typed: str, installed: tuple[str, ...]) -> None:
    settings = read_settings({"PHOTO_SUBSCRIBERS": typed})
    assert installed_subscribers(settings.broker) == installed


def test_an_unknown_subscriber_is_an_error() -> None:
    settings = read_settings({"PHOTO_SUBSCRIBERS": "notify,archiv"})
    with pytest.raises(SettingsError, match=r"PHOTO_SUBSCRIBERS: .* did you mean archive"):
        installed_subscribers(settings.broker)


def test_refused_formats_are_parsed() -> None:
    settings = read_settings({"PHOTO_REFUSED_FORMATS": '"HEIF; .avif"'})
    assert refused_formats(settings.http) == {"heic", "avif"}
    with pytest.raises(SettingsError, match="PHOTO_REFUSED_FORMATS: must be one of: jpeg, png"):
        refused_formats(read_settings({"PHOTO_REFUSED_FORMATS": "raw"}).http)


def test_a_call_without_a_role_shows_the_help(capsys: pytest.CaptureFixture[str]) -> None:
    assert app([], result_action="return_value") == WRONG_USE
    assert "--role" in capsys.readouterr().out


@pytest.mark.slow
def test_a_worker_does_not_load_the_api() -> None:
    program = "import sys, photo_pipeline.roles.consumers; print(*sys.modules)"
    result = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=True
    )
    assert "photo_pipeline.pipeline.worker.consumer" in result.stdout
    assert "photo_pipeline.api" not in result.stdout


IMPORTS_AT_CONNECTION = """
import asyncio, sys
from photo_pipeline import roles
from photo_pipeline.runtime.settings import read_settings

def open_resources(*_):
    print(*sys.modules)
    sys.exit()

roles.open_resources = open_resources
asyncio.run(roles.run_roles(roles.ROLES, read_settings({}), asyncio.Event()))
"""


@pytest.mark.slow
def test_roles_are_imported_before_the_time_limit_of_a_connection_begins() -> None:
    modules = subprocess.check_output([sys.executable, "-c", IMPORTS_AT_CONNECTION], text=True)

    parts = ("api", "consumers", "reconcile", "search", "subscribers")
    assert {f"photo_pipeline.roles.{part}" for part in parts} <= set(modules.split())


@pytest.mark.slow
def test_help_loads_only_the_command_line() -> None:
    program = "import sys, photo_pipeline.cli.commands; print(*sys.modules)"
    result = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=True
    )
    assert not {"asyncio", "pydantic", "structlog"} & {*result.stdout.split()}


def test_a_misspelt_command_is_reported(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        app(["sumbit", "photo.jpg"])
    assert "sumbit" in capsys.readouterr().err


def test_subscriber_of_a_package_keeps_the_name_search(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(extensions, "subscriber_names", lambda: ("search",))
    assert expand_roles("search") == expand_roles("subscribers") == ("search",)
    assert expand_roles("all")[-3:] == ("search", "reconcile", "built-in-search")
