"""The releases whose promises are kept. Each has a folder, named by its commit: see ``pin.py``.

``releases.txt`` gives the version of each commit. The first two releases both report 0.1.0.
"""

import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from released.pin import pinned_commits, unpack

FOLDER = Path(__file__).parent
RELEASES = tuple(FOLDER / name for name in pinned_commits())
"""The oldest first."""
ROLLBACK_RELEASE = "50d6067"
"""The release to which "Roll back" on the upgrade page leads."""

NEEDS = dict.fromkeys(("68c151b", "4a95f8c", "69338d9", "4f10142"), "cykooz_resizer")
"""The module without which a release does not start. This one has no wheel for ARM Linux."""


def source_of(name: str, folder: Path) -> Path:
    """Unpack a release into *folder*, and return its source. Skip the test if it cannot run."""
    if module := NEEDS.get(name):
        pytest.importorskip(module, reason=f"release {name} needs {module}")
    if not has_commit(name):
        pytest.skip("needs the repository with its history")
    unpack(name, folder)
    return folder / "src"


def has_commit(name: str) -> bool:
    call = ["git", "cat-file", "-e", f"{name}^{{commit}}"]
    return subprocess.run(call, cwd=FOLDER, check=False, capture_output=True).returncode == 0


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
