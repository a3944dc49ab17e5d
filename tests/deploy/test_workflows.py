"""The GitHub workflows are valid, and agree with the repository; no runner is needed."""

import json
import os
import re
import subprocess
import tomllib
from pathlib import Path
from typing import Any

import pytest
import yaml

from photo_pipeline import __version__
from support.paths import ROOT
from support.programs import actionlint

FILES = sorted((ROOT / ".github" / "workflows").glob("*.yml"))
TEXT = "\n".join(file.read_text() for file in FILES)
WORKFLOWS = {file.stem: yaml.safe_load(file.read_text()) for file in FILES}
JOBS: dict[str, Any] = {
    f"{workflow}/{name}": job
    for workflow, content in WORKFLOWS.items()
    for name, job in content["jobs"].items()
}
STEPS = [step for job in JOBS.values() for step in job.get("steps", ())]
MAKEFILE = (ROOT / "Makefile").read_text()
TOOLS = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]
TEST_PATHS = TOOLS["pytest"]["ini_options"]["testpaths"]
# The matrix chooses between two JSON lists of arguments for make.
LONG_JOBS, USUAL_JOBS = map(
    json.loads, re.findall(r"'(\[.*?\])'", JOBS["tests/tests"]["strategy"]["matrix"]["target"])
)


def test_workflows_and_their_scripts_pass_the_linters() -> None:
    shellcheck = actionlint().with_name("shellcheck")
    assert shellcheck.exists()  # actionlint would silently do without it
    call = [actionlint(), f"-shellcheck={shellcheck}", *FILES]
    result = subprocess.run(call, cwd=ROOT, check=False, capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr


def _called_targets() -> set[str]:
    scripts = [step.get("run", "") for step in STEPS]
    scripts += [f"make {arguments}" for arguments in LONG_JOBS + USUAL_JOBS]
    return set(re.findall(r"\bmake ([\w-]+)", "\n".join(scripts)))


def test_called_targets_exist() -> None:
    targets = re.findall(r"^([\w-]+):", MAKEFILE, flags=re.MULTILINE)
    suites = {"test", "test-system", "test-long", "compose-check", "cluster-check"}
    assert suites <= _called_targets() <= set(targets)


def test_newest_decoders_and_the_audit_run_weekly() -> None:
    job = JOBS["weekly/dependencies"]
    assert job["steps"][-1] == {"run": "make ${{ matrix.target }}"}
    targets = job["strategy"]["matrix"]["target"]
    tests, audit = map(_dry_run, targets)
    assert tests.startswith(".venv-decoders/")
    assert tests.endswith("tests/unit/imaging")
    assert audit.endswith("runtime.lock")


def test_parallel_jobs_run_the_targets_of_ci_run() -> None:
    assert JOBS["tests/tests"]["steps"][-1] == {"run": "make ${{ matrix.target }}"}
    script = (ROOT / ".ci/run").read_text()
    in_turn = re.findall(r"^make (\S+)", script, flags=re.MULTILINE)
    assert {arguments.split()[0] for arguments in USUAL_JOBS} == set(in_turn)
    (on_new_system,) = re.findall(r"^\.ci/minimal-debian (.*)", script, flags=re.MULTILINE)
    assert JOBS["tests/readme"]["steps"][-1]["run"].endswith(on_new_system)


def test_each_file_is_in_exactly_one_weekly_part() -> None:
    commands = [_dry_run(arguments).partition(" -m long ")[2].split() for arguments in LONG_JOBS]
    files = [file for folder in TEST_PATHS for file in (ROOT / folder).rglob("test_*.py")]
    assert {sum(_is_selected(file, paths) for paths in commands) for file in files} == {1}


def test_newest_rabbitmq_runs_weekly_and_with_all_long_tests() -> None:
    assert "test-long PART=rabbitmq" in LONG_JOBS
    command = _dry_run("test-long PART=rabbitmq")
    assert command.split()[0].startswith("TEST_RABBITMQ=")
    assert "tests/integration/broker" in command.split()
    assert _dry_run("test-long") == command
    assert "TEST_RABBITMQ" not in _dry_run("test-long T=tests/unit")


def _dry_run(arguments: str) -> str:
    """Return the last command that make would run."""
    call = ["make", "--dry-run", "--no-print-directory", *arguments.split()]
    environment = {"PATH": os.environ["PATH"]}  # without the variables of an outer make
    return subprocess.check_output(call, cwd=ROOT, env=environment, text=True).splitlines()[-1]


def _is_selected(file: Path, arguments: list[str]) -> bool:
    matches = [each for each in arguments if file.is_relative_to(ROOT / each.split("=")[-1])]
    return bool(matches) and not any(each.startswith("--ignore=") for each in matches)


def test_jobs_cover_every_test_folder() -> None:
    collected = set(TEST_PATHS)
    system = [each.partition("T=")[2] for each in USUAL_JOBS if each.startswith("test-system")]
    assert sorted(system) == sorted(collected - {"tests/smoke"})  # it has no system tests

    recipes = re.findall(r"^([\w-]+):.*\n\t.*pytest (tests/\w+)", MAKEFILE, flags=re.MULTILINE)
    weekly = {folder for target, folder in recipes if target in _called_targets()}
    files = (ROOT / "tests").rglob("test_*.py")
    folders = {"/".join(file.relative_to(ROOT).parts[:2]) for file in files}
    assert folders == collected | weekly


def test_named_files_exist() -> None:
    named = set(re.findall(r"(?:\.ci|deploy|src|tests)/[\w/.-]+|Containerfile", TEXT))
    assert ".ci/install-packages" in named
    assert [name for name in named if not (ROOT / name).exists()] == []


def test_actions_are_pinned_to_commits() -> None:
    actions = {step["uses"] for step in STEPS if "uses" in step}
    assert [each for each in actions if not re.fullmatch(r"[\w/-]+@[0-9a-f]{40}", each)] == []


def test_only_publishing_jobs_may_write() -> None:
    assert all(each["permissions"] == {"contents": "read"} for each in WORKFLOWS.values())
    writers = {name for name, job in JOBS.items() if "permissions" in job}
    assert writers == {"release/images", "release/publish"}


@pytest.mark.parametrize(
    ("tag", "output"),
    [
        (f"v{__version__}", f"image=ghcr.io/ada/photo-pipeline:{__version__}\n"),
        (f"v{__version__}.1", ""),
    ],
)
def test_release_needs_the_tag_of_the_version(tag: str, output: str, tmp_path: Path) -> None:
    (script,) = (step["run"] for step in JOBS["release/wheel"]["steps"] if step.get("id") == "name")
    (outputs := tmp_path / "outputs").touch()
    environment = os.environ | {
        "GITHUB_REF_NAME": tag,
        "GITHUB_REPOSITORY": "Ada/Photo-Pipeline",
        "GITHUB_OUTPUT": str(outputs),
    }
    result = subprocess.run(["bash", "-ec", script], cwd=ROOT, env=environment, check=False)
    assert (result.returncode, outputs.read_text()) == (0 if output else 1, output)


def test_release_runs_the_real_models_before_it_builds_an_image() -> None:
    assert "make models-check" in [step.get("run") for step in JOBS["release/models"]["steps"]]
    assert "models" in JOBS["release/images"]["needs"]


def test_release_checks_the_models_without_a_network_before_the_push() -> None:
    scripts = [step.get("run", "") for step in JOBS["release/images"]["steps"]]
    (check,) = (script for script in scripts if '"$IMAGE" download-models --ocr' in script)
    (push,) = (script for script in scripts if "docker push" in script)
    assert scripts.index(check) < scripts.index(push)
    assert "--network none" in check
    assert "PHOTO_UNDERSTANDING=search" in check
