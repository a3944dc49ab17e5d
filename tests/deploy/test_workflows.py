"""The GitHub workflows are valid, and agree with the repository; no runner is needed."""

import os
import re
import subprocess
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


def test_workflows_and_their_scripts_pass_the_linters() -> None:
    shellcheck = actionlint().with_name("shellcheck")
    assert shellcheck.exists()  # actionlint would silently do without it
    call = [actionlint(), f"-shellcheck={shellcheck}", *FILES]
    result = subprocess.run(call, cwd=ROOT, check=False, capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr


def test_called_targets_exist() -> None:
    scripts = [step.get("run", "") for step in STEPS] + [(ROOT / ".ci/run").read_text()]
    called = set(re.findall(r"\bmake ([\w-]+)", "\n".join(scripts)))
    targets = re.findall(r"^([\w-]+):", (ROOT / "Makefile").read_text(), flags=re.MULTILINE)
    suites = {"test", "test-newest", "test-system", "test-long", "compose-check", "cluster-check"}
    assert suites <= called <= set(targets)


def test_named_files_exist() -> None:
    named = set(re.findall(r"(?:\.ci|deploy|src|tests)/[\w/.-]+|Containerfile", TEXT))
    assert ".ci/run" in named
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
