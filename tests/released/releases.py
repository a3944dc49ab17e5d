"""The releases whose promises are kept. Each has a folder, named by its commit: see ``pin.py``."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

FOLDER = Path(__file__).parent
RELEASES = tuple(FOLDER / name for name in (FOLDER / "releases.txt").read_text().split())
"""The oldest first."""


def latest_first(releases: Sequence[Path]) -> list[Any]:
    """Return *releases* as the parameters of a test; all but the latest are marked ``long``."""
    return [
        pytest.param(release, id=release.name, marks=[pytest.mark.long] if earlier else [])
        for earlier, release in enumerate(reversed(releases))
    ]


LATEST_FIRST = latest_first(RELEASES)
"""In slow tests, ``make test`` tries the latest release, ``make test-long`` the rest."""


def lines_of(name: str) -> set[str]:
    """Return the lines of all files with this *name*: each release adds those that are new."""
    return {line for path in FOLDER.glob(f"*/{name}") for line in path.read_text().splitlines()}
