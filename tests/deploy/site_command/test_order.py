"""./photo-pipeline makes every refusal before it changes a running site, and can be repeated."""

import re
import shutil
import socket
import sys
from pathlib import Path

import pytest

from photo_pipeline.api.access.api_keys.key_file import read_keys
from photo_pipeline.api.access.api_keys.keys import digest_of
from photo_pipeline.cli import site_steps
from photo_pipeline.runtime.site_folder import BUCKET_COPY_VOLUME
from photo_pipeline.site.clone import DOT_ENV, KEYS, SETTINGS, DotEnv
from support.deployment.containers import read_compose
from support.deployment.recorded_clone import (
    ANSWERS,
    BACKUP_SECRET,
    HEARTBEAT_URL,
    INSTALL,
    RecordedClone,
    new_clone,
)
from support.manual import blocks, page, section
from support.paths import ROOT

GROWING = page("operations/growing")
MOVE = blocks("sh", section(GROWING, "Move the photos to a bucket"))[0]
ADD_MACHINE = blocks("sh", section(GROWING, "Add a machine"))[0]
UP = "./photo-pipeline up"
UPGRADE = "./photo-pipeline upgrade"
BUCKET_KEY = "photos-id\nsecret-of-the-photos\n"
KEY = re.compile(r"photo_[\w-]{40,}")
ONLY_READS = re.compile(
    r" (config|version|ps|images|inspect|info|ready|is-local|check-ports|check-shell|preflight)\b"
)
HEAD = "git rev-parse HEAD"
RESTORE_STEP = "*site_steps backup restore"  # without a chosen snapshot


def test_install_can_be_repeated_and_shows_no_secret(tmp_path: Path) -> None:
    clone = new_clone(tmp_path)

    # Unlike a fork, a new interpreter shows whether each step imports what it needs.
    failed = clone.run(INSTALL, ANSWERS, FAIL_AT="*run*backup", STEP_PYTHON=sys.executable)
    repeated = clone.succeed(INSTALL)

    assert failed.status
    assert failed.has_order("build api", "step install", "preflight all", "compose up", "T backup")
    assert "repeat this command" in failed.output
    keys = KEY.findall(failed.output)
    assert len(keys) == 4
    assert KEY.findall(repeated.output) == keys
    assert set(map(digest_of, keys)) <= {key.digest for key in read_keys(tmp_path / KEYS)}
    assert not list((tmp_path / ".unfinished").iterdir())
    secrets = [BACKUP_SECRET, HEARTBEAT_URL, *DotEnv.read(tmp_path / DOT_ENV).own.values.values()]
    assert not any(secret in failed.output + str(failed.calls) for secret in secrets)
    assert "already has a site" in clone.run(INSTALL, ANSWERS).output


@pytest.mark.parametrize(
    "command",
    [INSTALL, "./photo-pipeline install --from-backup compose.yml", "./photo-pipeline join"],
)
def test_install_refuses_the_data_of_another_installation(tmp_path: Path, command: str) -> None:
    clone = new_clone(tmp_path)
    (clone.state / "volumes").touch()

    result = clone.run(command, ANSWERS)

    assert "the data of another installation" in result.output
    assert result.calls[-1] == "docker volume inspect photo-pipeline_mongo"


def test_up_checks_before_it_starts(clone: RecordedClone) -> None:
    clone.add_settings("PHOTO_CONCURRENCY=3", "PLATES=yes")
    before = DOT_ENV.read_text()

    refused = clone.run(UP, FAIL_AT="*preflight*")
    assert refused.status
    assert "the planted failure" in refused.output
    assert not refused.touched_containers
    assert "--no-deps" in refused.calls[refused.position("preflight")]
    assert DOT_ENV.read_text() == before

    applied = clone.succeed(UP)
    assert applied.has_order("step prepare", "build api", "preflight all", "compose up")
    assert "check --brief" in applied.calls[-1]
    assert clone.services()["api"]["mem_limit"] == str(9 * 2**30)


@pytest.mark.parametrize(
    ("file", "line", "remedy"),
    [
        ("settings.env", "PHOTO_TRASH_DAYS=3", "did you mean PHOTO_TRASH_S?"),
        ("presets.toml", "gate = hold", "quote text"),
        ("keys", "half a line", "line"),
    ],
)
def test_preflight_reports_a_mistake_once(
    clone: RecordedClone, file: str, line: str, remedy: str
) -> None:
    with Path("site", file).open("a") as opened:
        opened.write(f"{line}\n")
    environment = clone.services()["api"]["environment"]
    variables = {name: value.replace("/run/site", "site") for name, value in environment.items()}
    variables |= {"PHOTO_HTTP_PORT": "0", "PHOTO_HEALTH_PORT": "0"}

    result = clone.run(f'"$PYTHON" -m {site_steps.__name__} preflight all', **variables)

    assert result.status == 2
    (message,) = result.output.splitlines()
    assert remedy in message


def test_taken_port_leaves_the_site_running(clone: RecordedClone) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        clone.add_settings(f"API_PORT={server.getsockname()[1]}")
        clone.set_options("")
        result = clone.run(UP, REAL_PORTS="yes")
    assert "set API_PORT" in result.output
    assert not result.touched_containers


def test_default_password_in_a_volume_keeps_the_servers_closed(clone: RecordedClone) -> None:
    (clone.state / "default-passwords").touch()
    clone.add_settings("SERVERS_ADDRESS=10.0.0.1")
    assert "still accepts its default password" in clone.run(UP).output
    assert "ports" not in clone.services()["mongo"]


@pytest.mark.parametrize(
    ("variables", "remedy"),
    [
        ({"PATH": "only"}, "Docker is missing"),
        ({"COMPOSE_VERSION": "2.25.0"}, "Compose 2.26 or newer"),
        ({"FAIL_AT": "docker version"}, "cannot reach Docker"),
        ({"COMPOSE_FILE": "compose.yml"}, "unset it"),
    ],
)
def test_unusable_docker_gives_one_message(
    clone: RecordedClone, variables: dict[str, str], remedy: str
) -> None:
    Path("only").mkdir()
    for program in ("dirname", "realpath"):
        Path("only", program).symlink_to(shutil.which(program))
    result = clone.run(UP, **variables)
    (message,) = result.output.splitlines()
    assert result.status == 1
    assert remedy in message


@pytest.mark.parametrize(
    ("printed", "status", "continues"),
    [
        ("snapshot 1a2b3c4d: 1 file", 1, True),
        ("snapshot 1a2b3c4d: 1 file", 130, False),
        ("", 1, False),
    ],
)
def test_upgrade_needs_only_a_saved_database(clone, tmp_path, printed, status, continues) -> None:
    clone.publish_release(tmp_path / "origin")

    result = clone.run(UPGRADE, FAIL_AT="*run*backup", FAIL_WITH=str(status), FAIL_AFTER=printed)

    assert printed in result.output
    assert (result.status == 0) is continues
    assert bool(result.touched_containers) is continues


def test_upgrade_stops_the_site_last(clone: RecordedClone, tmp_path: Path) -> None:
    clone.publish_release(tmp_path / "origin")
    before = clone.succeed(HEAD).output

    failed = clone.run(UPGRADE, FAIL_AT="*build --pull*")
    assert failed.status
    assert not failed.touched_containers
    assert failed.calls[-1].startswith(
        "docker tag localhost/photo-pipeline:previous photo-pipeline:"
    )
    assert clone.succeed(HEAD).output == before

    result = clone.succeed(UPGRADE)
    steps = (
        "T backup",
        " pull ",
        "build --pull",
        "preflight",
        "compose stop",
        "compose up",
        "prune",
    )
    assert result.has_order(*steps, "check --brief")
    assert set(result.calls[result.position(" pull ")].split()[3:]) == {
        "rabbitmq",
        "mongo",
        "caddy",
    }
    assert clone.succeed(HEAD).output != before


def test_restore_publishes_nothing_before_up(clone: RecordedClone, tmp_path: Path) -> None:
    saved = tmp_path / "my backup.env"
    saved.write_text(Path("site/backup.env").read_text(), newline="\r\n")
    lost_key = DotEnv.read().get("PHOTO_API_KEY")
    new = new_clone(tmp_path / "new")
    restore = "./photo-pipeline install --from-backup '../my backup.env'"

    failed = new.run(restore, FAIL_AT=RESTORE_STEP, BACKED_UP_SITE=str(clone.folder / "site"))
    assert failed.status
    assert "the restore is unfinished" in new.run(UP).output  # or an empty site would be backed up
    result = new.succeed(restore, FAIL_AT=RESTORE_STEP, FAIL_WITH=str(site_steps.WITH_PROBLEMS))

    started = result.calls[result.position("compose up")].split()
    assert "api" in started
    assert (new.state / "address").read_text() == "127.0.0.2\n"  # no proxy of the host calls it
    assert {"caddy", "nightly"}.isdisjoint(started)
    assert "finish the restore first" in new.run(UPGRADE).output
    assert "Take the steps that the restore has printed" in result.output
    assert new.services().keys() == clone.services().keys()
    backup = read_compose(folder=new.folder, COMPOSE_PROFILES="tools")["services"]["backup"]
    assert backup["environment"]["SITE_OPTIONS"] == "caddy nightly"  # the next steps depend on it
    assert (new.folder / "site/backup.env").read_bytes() == Path("site/backup.env").read_bytes()
    assert digest_of(lost_key) not in {key.digest for key in read_keys(new.folder / KEYS)}


def test_restore_waits_for_a_choice_between_two_servers(clone: RecordedClone, tmp_path: Path):
    new = new_clone(tmp_path / "new")
    restore = f"./photo-pipeline install --from-backup '{clone.folder}/site/backup.env'"
    variables = {"BACKED_UP_SITE": str(clone.folder / "site"), "FAIL_AT": RESTORE_STEP}

    refused = new.run(restore, **variables)
    assert refused.status
    assert refused.calls[-1].endswith("backup restore")
    assert new.run(f"{restore} --snapshot").status == 2

    assert new.succeed(f"{restore} --snapshot 1a", **variables).position("restore --snapshot 1a")
    new.succeed(f"{restore} --snapshot=1a")
    assert "recover --from-backup 2b --yes" in new.run(f"{restore} --snapshot 2b").output


def test_failed_restore_into_a_bucket_names_the_remedy(
    clone: RecordedClone, tmp_path: Path
) -> None:
    clone.add_settings("PHOTO_STORAGE_URL=s3://photos")
    new = new_clone(tmp_path / "new")
    restore = f"./photo-pipeline install --from-backup '{clone.folder}/site/backup.env'"

    failed = new.run(restore, BACKED_UP_SITE=str(clone.folder / "site"), FAIL_AT=RESTORE_STEP)

    assert "name another in site/settings.env" in failed.output


def test_only_the_backups_mount_the_copy_of_the_bucket(clone: RecordedClone) -> None:
    services = read_compose(folder=clone.folder, COMPOSE_PROFILES="tools")["services"]
    mounts = {
        name: volume["target"]
        for name, service in services.items()
        for volume in service.get("volumes", ())
        if volume["source"] == "bucket-copy"
    }
    assert mounts == dict.fromkeys(("backup", "nightly"), str(BUCKET_COPY_VOLUME))


def test_refused_move_neither_pauses_nor_changes_the_site(clone: RecordedClone) -> None:
    """tests/unit/site has the reasons for which the step refuses a bucket or a volume."""
    result = clone.run(MOVE, BUCKET_KEY, FAIL_AT="* move copy *")

    assert result.status == 1
    assert "the site keeps its volume" in result.output
    assert " move copy " in result.calls[-1]
    assert "PHOTO_STORAGE_URL" not in SETTINGS.read_text()


def test_failed_move_resumes_the_site_with_its_volume(clone: RecordedClone) -> None:
    failed = clone.run(MOVE, BUCKET_KEY, FAIL_AT="* finish *")
    assert failed.has_order(
        "preflight", "backup move copy", "stop api nightly", "backup move finish", "start api"
    )
    assert "PHOTO_STORAGE_URL" not in SETTINGS.read_text()
    assert "secret-of-the-photos" not in failed.output + str(failed.calls)


def test_move_never_copies_again_once_the_site_has_the_bucket(clone: RecordedClone) -> None:
    failed = clone.run(MOVE, BUCKET_KEY, FAIL_AT="* retire *")
    assert "repeat this command" in failed.output
    assert failed.has_order("stop api nightly", "move finish", "T backup", "step use-bucket")

    result = clone.succeed(MOVE)

    assert result.has_order("backup move retire", "compose up", "backup move clear", "T backup")
    assert not any("backup move copy" in call for call in result.calls)
    assert clone.services()["api"]["environment"]["PHOTO_STORAGE_URL"].startswith("s3://photos?")


def test_further_machine_is_refused_if_it_would_lack_a_settings_file(clone: RecordedClone) -> None:
    clone.add_settings("PHOTO_STORAGE_URL=s3://photos", "PIPELINE_ENV_FILE=own.env")

    assert "a further machine would not get own.env" in clone.run(ADD_MACHINE).output


def test_further_machine_gets_the_settings_but_no_other_secrets(clone: RecordedClone) -> None:
    worker = RecordedClone(clone.folder.with_name("worker") / "photo-pipeline")
    clone.succeed("git clone --quiet . ../worker/photo-pipeline")
    shutil.copytree("deploy", worker.folder / "deploy")
    worker.add_programs()
    assert "first run: ./photo-pipeline move-photos" in clone.run(ADD_MACHINE).output
    clone.add_settings("PHOTO_STORAGE_URL=s3://photos", "PHOTO_CONCURRENCY=2")
    clone.add_settings("PHOTO_UNSAFE_MODEL=our/model")
    shutil.copy("site/backup.env", "site/backup.env~")
    Path("pipeline.env").write_text("VISION_KEY=key\n")

    clone.succeed(ADD_MACHINE)

    first = clone.services()
    (service,) = read_compose(folder=worker.folder, COMPOSE_PROFILES="tools")["services"].values()
    assert worker.is_running
    assert service["command"] == ["--role", "workers"]
    assert service["environment"] == first["api"]["environment"]
    assert service["mem_limit"] == first["api"]["mem_limit"]
    assert service["build"]["args"] == first["api"]["build"]["args"]
    assert "ports" not in service
    files = [worker.folder / ".env", *(worker.folder / "site").iterdir()]
    sent = "".join(path.read_text() for path in files)
    env = DotEnv.read()
    for secret in (BACKUP_SECRET, env.get("MONGO_ROOT_PASSWORD"), env.get("PHOTO_API_KEY")):
        assert secret not in sent
    assert "a site of its own" in clone.run("./photo-pipeline join").output


@pytest.mark.parametrize(("status", "runs"), [(0, False), (3, False), (1, True), (2, True)])
def test_only_a_refused_recovery_starts_the_roles_again(
    clone: RecordedClone, status: int, runs: bool
) -> None:
    result = clone.run("./photo-pipeline recover --yes", FAIL_AT="*recover*", FAIL_WITH=str(status))
    assert result.has_order("stop api nightly", "backup recover --yes")
    assert clone.is_running is runs
    assert bool(result.status) is bool(status)


def in_terminal(command: str) -> str:
    """Return a command that runs *command* with a terminal, into which it types its input."""
    spawn = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))"
    return f"\"$PYTHON\" -c '{spawn}' {command}"


@pytest.mark.parametrize("arguments", ["recover", "recover --from-backup latest"])
def test_unconfirmed_recovery_stops_nothing(clone: RecordedClone, arguments: str) -> None:
    command = f"./photo-pipeline {arguments}"
    without_terminal = clone.run(command, answers="y\n")
    declined = clone.run(in_terminal(command), answers="\n")

    assert "add --yes" in without_terminal.output
    assert "stops the site" in declined.output
    for result in (without_terminal, declined):
        assert result.status == 1
        assert not result.touched_containers
    assert clone.is_running


@pytest.mark.parametrize(
    ("arguments", "step"),
    [
        ("recover", "recover"),
        ("recover --from-backup latest", "restore --from-backup latest --yes"),
    ],
)
def test_confirmed_recovery_stops_the_roles(
    clone: RecordedClone, arguments: str, step: str
) -> None:
    result = clone.succeed(in_terminal(f"./photo-pipeline {arguments}"), answers="y\n")

    assert result.has_order("stop api nightly", f"backup {step}")
    assert result.calls[result.position(f"backup {step}")].endswith(step)


def test_recovery_of_a_stopped_site_needs_no_confirmation(clone: RecordedClone) -> None:
    clone.succeed("./photo-pipeline stop")
    assert clone.succeed("./photo-pipeline recover").has_order("backup recover")


@pytest.mark.parametrize(
    "arguments",
    [
        "recover --dry-run",
        "recover --help",
        "recover --take-over",
        "recover --missing-files",
        "backup",
        "restic ls",
    ],
)
def test_other_commands_stop_nothing(clone: RecordedClone, arguments: str) -> None:
    assert not clone.succeed(f"./photo-pipeline {arguments}").touched_containers


def test_download_of_models_leads_to_the_image(clone: RecordedClone) -> None:
    result = clone.run("./photo-pipeline download-models --plates")

    assert result.status == 1
    assert "add PLATES=yes to site/settings.env" in result.output


def test_command_sees_its_folders_and_gets_the_key_unseen(clone: RecordedClone) -> None:
    library = clone.folder.with_name("my library")
    library.mkdir()

    result = clone.succeed("./photo-pipeline submit '../my library' --journal=/tmp/new.jsonl /2019")

    call = result.calls[-1]
    assert f"--volume {library}:{library} " in call
    assert f"--workdir {clone.folder} " in call
    assert call.endswith(f"api submit {library} --journal=/host/tmp/new.jsonl /2019")
    key = DotEnv.read().get("PHOTO_API_KEY")
    assert (clone.state / "key").read_text() == f"{key}\n"
    assert key not in call


def test_key_is_added_once_also_with_the_released_redirection(clone: RecordedClone) -> None:
    result = clone.succeed("./photo-pipeline key importer --scope upload --preset '*' >>site/keys")
    (key,) = KEY.findall(result.output)
    assert KEYS.read_text().count(digest_of(key).hex()) == 1


def test_clone_without_a_site_uses_the_trial(tmp_path: Path) -> None:
    clone = new_clone(tmp_path)
    assert "make run" in clone.run("./photo-pipeline jobs").output
    assert "has no site" in clone.run(UP).output
    (tmp_path / ".venv").symlink_to(sys.prefix)
    clone.succeed("./photo-pipeline init data/site --url http://localhost:8000")
    (tmp_path / "data/servers.env").write_text("export PHOTO_URL=http://127.0.0.1:1\n")

    result = clone.run("./photo-pipeline key importer --scope read; ./photo-pipeline jobs")

    assert "importer read" in (tmp_path / "data/site/keys").read_text()
    assert "127.0.0.1:1" in result.output
    assert not result.calls
    assert "'make run' is not running" in clone.run(UP).output


def test_status_and_logs_know_the_trial(tmp_path: Path) -> None:
    clone = new_clone(tmp_path)
    assert "has no site" in clone.run("./photo-pipeline status").output
    program = tmp_path / ".venv/bin/photo-pipeline"
    program.parent.mkdir(parents=True)
    program.write_text('#!/bin/sh\necho "$* with $PHOTO_UNDERSTANDING"\n')
    program.chmod(0o755)
    (tmp_path / "data").mkdir(exist_ok=True)
    (tmp_path / "data/servers.env").write_text("export PHOTO_UNDERSTANDING=search\n")

    status = clone.succeed("unset PHOTO_UNDERSTANDING; ./photo-pipeline status")
    assert "check --brief with search" in status.output
    assert "with off" in clone.succeed("PHOTO_UNDERSTANDING=off ./photo-pipeline check").output
    assert "terminal" in clone.run("./photo-pipeline logs").output
    assert "Ctrl+C" in clone.run("./photo-pipeline stop").output
    assert "--role resize" in clone.succeed("./photo-pipeline --help").output


def test_script_and_steps_agree_on_exit_statuses() -> None:
    script = (ROOT / "photo-pipeline").read_text()
    assert f"\nWITH_PROBLEMS={site_steps.WITH_PROBLEMS}" in script
    assert f"\nALREADY_DONE={site_steps.ALREADY_DONE}" in script
    assert f"\nUNUSED_DATABASE={site_steps.UNUSED_DATABASE}" in script


@pytest.mark.long
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("signal", ["INT", "KILL"])
@pytest.mark.parametrize(
    "name", ["install", "local", "restore", "up", "upgrade", "rehearse", "move-photos"]
)
def test_repetition_completes_a_command_that_was_interrupted_at_any_call(
    clone: RecordedClone, tmp_path: Path, name: str, signal: str
) -> None:
    command, answers = {
        "install": (INSTALL, ANSWERS),
        "local": ("./photo-pipeline install --local", ""),
        "restore": (f"./photo-pipeline install --from-backup '{clone.folder}/site/backup.env'", ""),
        "move-photos": (MOVE, BUCKET_KEY),
    }.get(name, (f"./photo-pipeline {name}", ""))
    variables = {"BACKED_UP_SITE": str(clone.folder / "site")}
    clone.add_settings("PHOTO_CONCURRENCY=2")
    clone.publish_release(tmp_path / "origin")
    start = new_clone(tmp_path / "new") if name in ("install", "local", "restore") else clone
    whole = start.copy_to(tmp_path / "whole")
    calls = whole.succeed(command, answers, **variables).calls

    for number, call in enumerate(calls, start=1):
        if number > 1 and ONLY_READS.search(calls[number - 2]):
            continue  # the state is that of the previous interruption
        copy = start.copy_to(tmp_path / str(number))
        first = copy.run(
            f"exec {command}", answers, INTERRUPT_AT=str(number), SIGNAL=signal, **variables
        )
        if signal == "INT" and start.is_running and not copy.is_running:
            assert "repeat this command" in first.output, call
        second = copy.succeed(command, answers, **variables)

        assert copy.is_running, call
        assert copy.services().keys() == whole.services().keys()
        assert copy.services()["api"]["mem_limit"] == whole.services()["api"]["mem_limit"]
        assert copy.succeed(HEAD).output == whole.succeed(HEAD).output
        assert {path.name for path in copy.folder.glob(".unfinished/*")} <= {"restored"}
        removals = [
            call for call in first.calls + second.calls if re.search(" down| volume rm", call)
        ]
        assert all("--project-name photo-pipeline-rehearsal" in call for call in removals)
