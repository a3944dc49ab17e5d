"""The releases whose promises are kept. Each has a folder, named by its commit: see ``pin.py``."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

FOLDER = Path(__file__).parent
RELEASES = tuple(FOLDER / name for name in (FOLDER / "releases.txt").read_text().split())
"""The oldest first."""


def since(commit: str) -> Sequence[Path]:
    """Return the release *commit* and all later ones."""
    return RELEASES[RELEASES.index(FOLDER / commit) :]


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
