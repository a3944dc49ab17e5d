"""No Compose option of the manual takes the keys, the gate or the backup from a site."""

import re
import stat
import subprocess
import tomllib
from pathlib import Path

import pytest

from photo_pipeline.settings import read_settings
from support.deployment.containers import copy_deployment, read_compose, role_services
from support.deployment.site import follow, run_commands
from support.manual import PAGES, first_cells, page
from support.paths import ROOT
from support.servers.ports import own_ports

OPTION = "deploy/compose/option"
OVERRIDE = "compose.override.yml"
OWN_FILE = "site/vision.yml"
FILES = {path.name for path in (ROOT / "deploy/compose").glob("*.yml")}
RELEASED = "compose.yml:deploy/compose/small.yml:deploy/compose/site.yml"
"""The list that "Go live" of 0.7.0 wrote."""

COMMAND = re.compile(rf"{OPTION} (?:add|remove)(?: \S+\.yml)+|echo [^`\n]* >>? ?\.env")
VARIABLE = re.compile(r"(?:^|`|^ +)([A-Z][A-Z0-9_]+=(?:'.*'|[^\s`]+))(?:$|`)", re.MULTILINE)
REPLACES_FILES = re.compile(
    r"COMPOSE_FILE=|compose\.yml:\S"
    r"|docker[ -]compose(?: +-\S+(?: +[^-\s]\S*)?)* +(?:-f|--file|--env-file)\b"
)


def _texts() -> dict[str, str]:
    """Return the manual's pages, and the comments of the deployment files."""
    texts = dict(PAGES)
    del texts["CHANGELOG.md"]  # it quotes earlier manuals
    for path in (ROOT / "compose.yml", *(ROOT / "deploy").rglob("*")):
        if path.is_file() and path.suffix != ".md" and "models" not in path.parent.parts[-2:]:
            comments = re.findall(r"(?:^| )#(.*)", path.read_text(errors="replace"), re.MULTILINE)
            texts[str(path.relative_to(ROOT))] = "\n".join(comments)
    return texts


def _commands(section: str) -> list[str]:
    """Return the commands that make the changes of *section* to .env."""
    commands = []
    if "`.env`" in section or " .env" in section or section in page("operations/containers"):
        commands += [f"cat >>.env <<'END'\n{line}\nEND" for line in VARIABLE.findall(section)]
    return commands + COMMAND.findall(section)


def _options() -> dict[str, str]:
    """Return a script for each section that changes the configuration of Compose."""
    options = {}
    for name, text in sorted(TEXTS.items()):
        for number, section in enumerate(re.split(r"\n##+ ", text)):
            if commands := _commands(section):
                options[f"{name}-{number}"] = "\n".join(commands)
    return options


TEXTS = _texts()
OPTIONS = _options()


def assert_intact(site: Path) -> set[str]:
    """Check the keys, gate, settings and backup of *site*, and return the names of its services."""
    services = read_compose(folder=site, COMPOSE_PROFILES="tools,s3")["services"]
    api = read_settings(services["api"]["environment"])
    mounts = {each["target"]: each["source"] for each in services["api"]["volumes"]}

    assert mounts.get("/run/site") == str(site / "site")
    assert api.access.api_keys_file == Path("/run/site/keys")
    assert not api.access.open_to_everybody
    assert api.process.presets_file == Path("/run/site/presets.toml")
    assert tomllib.loads((site / "site/presets.toml").read_text())["default"]["gate"] == "hold"
    assert services["backup"]["command"] == ["backup"]
    assert services["backup"]["environment"]["RESTIC_PASSWORD"]
    for name, service in role_services(services).items():
        settings = read_settings(service["environment"])
        assert settings.http.public_url.text == "https://photos.example.org", name
        assert settings.process.presets_file in {None, api.process.presets_file}, name
    return set(services)


def test_no_page_replaces_the_list_of_files() -> None:
    found = [
        name for name, text in TEXTS.items() if REPLACES_FILES.search(text.replace("\\\n", ""))
    ]
    assert not found, f"use {OPTION} instead"


def test_every_file_of_a_site_has_a_row() -> None:
    rows = set(first_cells(page("operations/containers"), "File"))
    assert rows == {*FILES, OWN_FILE} - {"rehearsal.yml"}


@pytest.mark.parametrize("name", OPTIONS)
def test_option_typed_twice_keeps_the_site(site: Path, name: str) -> None:
    script = OPTIONS[name]
    for _ in range(2):
        process = run_commands(site, script)
        assert bool(process.returncode) == ("add presets.yml" in script), process.stderr

    services = assert_intact(site)
    servers = re.findall(r"add (varnish|pgvector)\.yml", script)
    assert set(servers) <= services


@pytest.mark.parametrize("file", [".env", "pipeline.env", "site/settings.env"])
@pytest.mark.parametrize(("action", "name"), [("add", "api"), ("remove", "notify")])
def test_varnish_keeps_the_purges_of_a_cdn(site: Path, file: str, action: str, name: str) -> None:
    cdn = "https://cdn.example/purge?zone=a&all=1"
    follow(site, f"echo 'PHOTO_PURGE_URLS={cdn}' >>{file}")
    follow(site, f"{OPTION} add varnish.yml; {OPTION} {action} small.yml")
    service = read_compose(folder=site)["services"][name]
    program = site / "photo-pipeline"
    program.write_text('#!/bin/sh\necho "$@"\necho "$PHOTO_PURGE_URLS"\n')
    program.chmod(0o755)
    entrypoint = [part.replace("$$", "$") for part in service["entrypoint"] or [program.name]]
    environment = service["environment"] | {"PATH": f"{site}:/bin"}

    output = subprocess.check_output(entrypoint + service["command"], env=environment, text=True)

    arguments, urls = output.splitlines()
    assert arguments.split() == service["command"]
    notify = read_settings({"PHOTO_PURGE_URLS": urls}).notify
    assert set(notify.purge_urls) == {"http://varnish:6092", cdn}


def test_small_added_last_keeps_the_settings(site: Path) -> None:
    follow(site, f"{OPTION} remove small.yml; {OPTION} add varnish.yml small.yml")
    assert_intact(site)


@pytest.mark.parametrize("keys", ["", "admin read " + "0" * 64], ids=["new-docker", "old-docker"])
def test_api_refuses_to_start_without_site_yml(site: Path, keys: str) -> None:
    follow(site, "echo COMPOSE_FILE=compose.yml:deploy/compose/varnish.yml >> .env")
    environment = read_compose(folder=site, PHOTO_API_KEYS=keys)["services"]["api"]["environment"]
    access = ("PHOTO_API_KEYS", "PHOTO_API_KEYS_FILE", "PHOTO_OPEN_TO_EVERYBODY")
    assert environment["PHOTO_API_KEYS_FILE"]
    variables = " ".join(f"{name}='{environment[name]}'" for name in access)
    variables += f" PHOTO_HTTP_PORT={next(own_ports())}"  # `make run` may have the default

    process = run_commands(site, f'{variables} "$PYTHON" -m photo_pipeline --role api')

    assert process.returncode
    assert "PHOTO_API_KEYS_FILE" in process.stderr


@pytest.mark.parametrize(
    "line",
    [
        f"COMPOSE_FILE={RELEASED}",
        f"COMPOSE_FILE={RELEASED}\r\n",
        f'export COMPOSE_FILE="./{RELEASED}" # ours\n',
        f"COMPOSE_FILE=compose.yml\nCOMPOSE_FILE={RELEASED}\n# COMPOSE_FILE=compose.yml",
    ],
)
def test_existing_line_works_and_is_extended(site: Path, line: str) -> None:
    (site / ".env").write_text(f"MONGO_PASSWORD=word\n{line}")
    assert_intact(site)

    follow(site, f"{OPTION} add varnish.yml")

    lines = (site / ".env").read_text().splitlines()
    assert lines[0] == "MONGO_PASSWORD=word"
    assert lines[-1] == f"COMPOSE_FILE={RELEASED}:deploy/compose/varnish.yml"


def test_adding_site_yml_repairs_a_replaced_list(site: Path) -> None:
    follow(site, "echo COMPOSE_FILE=compose.yml:deploy/compose/varnish.yml >> .env")
    assert "add site.yml" in run_commands(site, f"{OPTION} add small.yml").stderr
    follow(site, f"{OPTION} add site.yml")
    assert "varnish" in assert_intact(site)


def test_first_option_keeps_the_override_file(tmp_path: Path) -> None:
    copy_deployment(tmp_path)
    (tmp_path / OVERRIDE).write_text("services: {own: {image: own}}")
    follow(tmp_path, f"{OPTION} add varnish.yml")
    assert {"api", "own", "varnish"} <= set(read_compose(folder=tmp_path)["services"])
    assert stat.S_IMODE((tmp_path / ".env").stat().st_mode) == 0o600


def test_repeated_command_changes_nothing(site: Path) -> None:
    before = (site / ".env").read_text()
    follow(site, f"{OPTION} add site.yml ./deploy/compose/small.yml")
    assert (site / ".env").read_text() == before


@pytest.mark.parametrize(
    ("command", "message"),
    [
        (f"{OPTION} add presets.yml", "site/presets.toml"),
        (f"{OPTION} add pgvector.yml", "remove small.yml"),
        (f"{OPTION} add varnish.yml typo.yml", "typo.yml does not exist"),
        (f"{OPTION} add worker.yml", "pack-worker"),
        (f"{OPTION} remove compose.yml", "needs compose.yml"),
        (f"{OPTION} varnish.yml", "usage"),
        (f"COMPOSE_FILE=compose.yml {OPTION} add varnish.yml", "overrides .env"),
    ],
)
def test_refusal_changes_nothing(site: Path, command: str, message: str) -> None:
    before = (site / ".env").read_text()
    process = run_commands(site, command)
    assert process.returncode
    assert message in process.stderr
    assert (site / ".env").read_text() == before
