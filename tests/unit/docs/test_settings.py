"""The manual teaches one way to set things, and its reference has all that a site offers."""

import re

import pytest

from photo_pipeline.runtime.settings import PREFIX
from photo_pipeline.site.compose_files import OPTIONS, built_in_variables
from support.manual import PAGES, blocks, first_cells, page, section
from support.paths import ROOT

VARIABLES = section(page("reference/settings"), "Variables of a site in Docker")
FOR_COMMANDS = {"PHOTO_URL", "PHOTO_API_KEY", "PHOTO_API_KEY_FILE", "PHOTO_SETTINGS_FILE"}
"""These only lead a command to its service, so they belong in a shell."""
INTERNAL_COMMANDS = {"help", "continue-upgrade", "join"}
MANUAL = {name: text for name, text in PAGES.items() if name != "CHANGELOG.md"}


def test_no_page_exports_a_server_setting() -> None:
    """The next start from another shell would lose the setting, and no backup has it."""
    exported = [
        (name, setting)
        for name, text in MANUAL.items()
        for line in re.findall(r"\bexport (?:[A-Z]\w*=|\$\().*", text)
        for setting in re.findall(r"(?<!\$)\bPHOTO_\w*", line)
        if setting not in FOR_COMMANDS
    ]
    assert exported == []


def test_pages_read_the_servers_file_only_in_a_subshell() -> None:
    """Compose would give its containers the exported storage, which is a folder of the host."""
    in_own_shell = re.compile(r"(?<!\()(?:\.|source) data/servers\.env")
    commands = {name: "".join(blocks("sh", text)) for name, text in MANUAL.items()}
    assert [name for name, text in commands.items() if in_own_shell.search(text)] == []


def test_reference_has_every_variable_of_a_site(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(ROOT)
    of_compose = {name for name in built_in_variables() if not name.startswith(PREFIX)}
    expected = of_compose | {OPTIONS, "BACKUP_HEARTBEAT_URL"}
    assert sorted(first_cells(VARIABLES, "Variable")) == sorted(expected)


def test_defaults_of_variables_are_those_of_compose() -> None:
    files = [ROOT / "compose.yml", *(ROOT / "deploy/compose").glob("*.yml")]
    compose = "".join(file.read_text() for file in files)
    defaults = re.findall(r"^\| `(\w+)` \| `(\S+)` \|", VARIABLES, flags=re.MULTILINE)
    assert defaults
    for name, default in defaults:
        assert f"${{{name}:-{default}}}" in compose


def test_reference_has_every_command_of_the_script() -> None:
    _, _, main = (ROOT / "photo-pipeline").read_text().partition("\nmain() {\n")
    commands = set(re.findall(r"^ +([a-z][a-z-]*):", main, flags=re.MULTILINE))
    (usage,) = blocks("text", section(page("reference/command-line"), "Commands of a site"))
    assert "up" in commands
    assert commands - INTERNAL_COMMANDS <= set(re.findall(r"[a-z-]+", usage))
