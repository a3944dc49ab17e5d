"""Pin a release: write down what it stores, so that later versions still open it.

``.venv/bin/python tests/released/pin.py COMMIT`` runs the code of the commit, and writes the folder
of the release: its presets, what its processes store, its queues, and which objects of its
manifests hold data. It also pins a site: the files of ``init``, and a repository of ``backup``.
"""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

HERE = Path(__file__).parent
VERSIONS = HERE / "releases.txt"

NEUTRAL_MACHINE = (
    *("unshare", "--map-root-user", "--uts", "--mount", "sh", "-ec"),
    'hostname localhost; mount -t tmpfs tmpfs /srv; TMPDIR=/srv exec "$@"',
    "sh",
)
"""Runs a command with a private host name and a private, empty /srv. Stored data names its host
and its folder, and these names cannot be replaced afterwards in an encrypted backup."""


def pin(commit: str) -> None:
    call = ["git", "rev-parse", "--short=7", commit]
    name = subprocess.run(call, cwd=HERE, check=True, capture_output=True, text=True).stdout.strip()
    if name in pinned_commits():
        sys.exit(f"{name} is pinned already")
    with TemporaryDirectory() as folder:
        code = Path(folder)
        unpack(name, code)
        # From here on, the package of the release is found before the installed one.
        sys.path[:0] = [str(code / "src"), str(HERE.parent)]
        from photo_pipeline import __version__  # noqa: PLC0415

        write_data(code, HERE / name)
    with VERSIONS.open("a") as file:
        file.write(f"{name} {__version__}\n")


def pinned_commits() -> list[str]:
    """Return the commits of the releases, the oldest first."""
    return [line.split()[0] for line in VERSIONS.read_text().splitlines()]


def write_data(code: Path, release: Path) -> None:
    """Write what the release in *code* stores into its folder *release*."""
    from released.archives import ARCHIVE, SITE_ARCHIVE, pack  # noqa: PLC0415
    from released.presets import effective_presets  # noqa: PLC0415
    from released.queues import queue_lines  # noqa: PLC0415

    release.mkdir(exist_ok=True)
    stored = code / "stored"
    stored.mkdir()
    shutil.copy(HERE / "presets.toml", stored)
    run_script("store.py", code / "src", stored, wrapper=NEUTRAL_MACHINE)
    text = json.dumps(effective_presets(stored / "presets.toml"), indent=1, ensure_ascii=False)
    (stored / "effective_presets.json").write_text(f"{text}\n")
    pack(stored, release / ARCHIVE)

    site = code / "site"
    run_script("store_site.py", code / "src", site, wrapper=NEUTRAL_MACHINE)
    pack(site, release / SITE_ARCHIVE)

    add_new(release / "queues.txt", queue_lines())
    objects = code / "objects.txt"
    run_script("data_objects.py", code / "deploy", objects)
    add_new(release / "data_objects.txt", objects.read_text().splitlines())


def run_script(name: str, *arguments: Path, wrapper: Sequence[str] = ()) -> None:
    """Run a script with today's package, which starts the processes of the release."""
    environment = {**os.environ, "PYTHONPATH": str(HERE.parent)}
    call = [*wrapper, sys.executable, HERE / name, *arguments]
    subprocess.run(call, env=environment, check=True)


def unpack(commit: str, folder: Path) -> None:
    """Write package, deployment files and manual of *commit* to *folder*."""
    call = ["git", "-C", str(HERE.parents[1]), "archive", commit, "src", "deploy", "*.md"]
    archive = subprocess.run(call, check=True, capture_output=True).stdout
    folder.mkdir(parents=True, exist_ok=True)
    extract = ["tar", "--extract", "--no-same-owner"]
    subprocess.run(extract, input=archive, cwd=folder, check=True)


def add_new(path: Path, lines: Iterable[str]) -> None:
    """Append those *lines* that no release has yet."""
    from released.releases import lines_of  # noqa: PLC0415

    known = lines_of(path.name)
    if new := [f"{line}\n" for line in dict.fromkeys(lines) if line not in known]:
        with path.open("a") as file:
            file.writelines(new)


if __name__ == "__main__":
    (commit,) = sys.argv[1:]
    pin(commit)
