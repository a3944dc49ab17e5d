"""The releases whose stored data is pinned. Each has a folder, named by its commit: see ``pin.py``.

``releases.txt`` gives the version of each commit. The first two releases both report 0.1.0.
"""

import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from released.pin import pinned_commits

FOLDER = Path(__file__).parent
RELEASES = tuple(FOLDER / name for name in pinned_commits())
"""The oldest first."""


def has_commit(name: str) -> bool:
    call = ["git", "cat-file", "-e", f"{name}^{{commit}}"]
    return subprocess.run(call, cwd=FOLDER, check=False, capture_output=True).returncode == 0


def since(commit: str) -> Sequence[Path]:
    """Return the release *commit* and all later ones."""
    return RELEASES[RELEASES.index(FOLDER / commit) :]


def after(commit: str) -> Sequence[Path]:
    """Return the releases that are later than *commit*."""
    return since(commit)[1:]


def latest_first(releases: Sequence[Path]) -> list[Any]:
    """Return *releases* as the parameters of a test; those before the latest are ``long``."""
    return [_parameter(release) for release in reversed(releases)]


def older(*commits: str) -> list[Any]:
    """Return the parameters of a test that concerns only the releases *commits*."""
    return latest_first([FOLDER / commit for commit in commits])


def _parameter(release: Path) -> Any:
    marks = [] if release == RELEASES[-1] else [pytest.mark.long]
    return pytest.param(release, id=release.name, marks=marks)


LATEST_FIRST = latest_first(RELEASES)
"""In slow tests, ``make test-system`` tries the latest release, ``make test-long`` the rest."""


def lines_of(name: str) -> set[str]:
    """Return the lines of all files with this *name*: each release adds those that are new."""
    return {line for path in FOLDER.glob(f"*/{name}") for line in path.read_text().splitlines()}
