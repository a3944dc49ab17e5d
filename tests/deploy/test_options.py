"""No Compose option that a manual has shown takes the keys, the gate or the backup from a site."""

import re
import stat
import subprocess
from pathlib import Path

import pytest

from photo_pipeline.domain.values.moderation import Gate
from photo_pipeline.roles.presets_file import make_plans, read_presets_file
from photo_pipeline.runtime.settings import read_settings
from support.deployment.containers import copy_deployment, read_compose, role_services
from support.deployment.site import follow, run_commands
from support.manual import PAGES, first_cells
from support.paths import ROOT
from support.servers.ports import own_ports

OPTION = "deploy/compose/option"
OVERRIDE = "compose.override.yml"
FILES = {path.name for path in (ROOT / "deploy/compose").glob("*.yml")}
RELEASED = "compose.yml:deploy/compose/small.yml:deploy/compose/site.yml"
"""The list that "Go live" of 0.7.0 wrote."""

COMMANDS = {
    "small": f"{OPTION} add small.yml",
    "varnish": f"{OPTION} add varnish.yml",
    "pgvector": f"{OPTION} remove small.yml\n{OPTION} add pgvector.yml",
    "presets": f"{OPTION} add presets.yml",
    "no presets": f"{OPTION} remove presets.yml",
    "site": f"echo PHOTO_TRASH_S=0 >>.env\n{OPTION} add site.yml",
}
LINES_OF_DOT_ENV = {
    "address": "API_ADDRESS=0.0.0.0",
    "plates": "PLATES=yes",
    "options": "SITE_OPTIONS='caddy nightly varnish'",
    "settings": (
        "PHOTO_REJECT_REASONS='Spam; Not your photo'\n"
        "PHOTO_STORAGE_RESERVE_BYTES=5GB\n"
        "PHOTO_TRUSTED_PROXIES=10.0.3.7\n"
        "PHOTO_GROUP_SCOPES='moderators=read,review; *=read'"
    ),
    "archive": "PHOTO_ARCHIVE_ERASE=true",
    "s3": "COMPOSE_PROFILES=s3\nPHOTO_STORAGE_URL=s3://photos?endpoint=http://s3:8333",
    "credentials": (
        "PHOTO_C2PA_CHAIN_FILE=./chain.pem\n"
        "PHOTO_C2PA_KEY_FILE=./key.pem\n"
        "PHOTO_C2PA_TRUST_FILE=./trust.pem"
    ),
    "rabbitmq": "RABBITMQ_VERSION=4.4",
    "kernel": "GLIBC_TUNABLES=glibc.pthread.rseq=1",
    "deleted setting": "PHOTO_SAFEGUARDS=0.10",
}
OPTIONS = COMMANDS | {
    name: f"cat >>.env <<'END'\n{lines}\nEND" for name, lines in LINES_OF_DOT_ENV.items()
}
"""Operators have typed these, so a case stays when the manual drops its lines."""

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


TEXTS = _texts()


def assert_intact(site: Path) -> set[str]:
    """Check the keys, gate, settings and backup of *site*, and return the names of its services."""
    services = read_compose(folder=site, COMPOSE_PROFILES="tools,s3")["services"]
    api = read_settings(services["api"]["environment"])
    mounts = {each["target"]: each["source"] for each in services["api"]["volumes"]}

    assert mounts.get("/run/site") == str(site / "site")
    assert api.access.api_keys_file == Path("/run/site/keys")
    assert not api.access.open_to_everybody
    assert api.process.presets_file == Path("/run/site/presets.toml")
    plans = make_plans(read_presets_file(site / "site/presets.toml"))
    assert plans.presets.named("default").gate is Gate.HOLD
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


def test_every_shown_command_has_a_case() -> None:
    shown = re.findall(rf"{OPTION} (?:add|remove)(?: \S+\.yml)+", "\n".join(TEXTS.values()))
    assert shown
    assert set(shown) <= {line for script in COMMANDS.values() for line in script.splitlines()}


def test_every_compose_file_has_a_row() -> None:
    assert set(first_cells(PAGES["deploy/README.md"], "File")) == FILES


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
        (f"{OPTION} add worker.yml", "add-machine"),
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
