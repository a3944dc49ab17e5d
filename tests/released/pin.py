"""Pin a release: write down what it promises, so that later versions keep it.

``.venv/bin/python tests/released/pin.py COMMIT`` runs the code of the commit, and writes the folder
of the release: what it offers, the names of ``sdk``, ``client`` and ``testing``, the stages and
subscribers of its manual, its presets, what its processes store, which requests it accepts, what
they select, what receivers get, and which objects of its manifests hold data. It also pins a site:
the files of ``init``, and a repository of ``backup``.

For a release that is pinned already, it only records this behaviour again. After you add a case to
request_cases.py, meanings.py, scenarios.py or a program of safeguards.py, run the script again for
each release, oldest first.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

HERE = Path(__file__).parent
sys.path.insert(0, str(HERE.parent))

from released.old_pillow import add_old_pillow  # noqa: E402

VERSIONS = HERE / "releases.txt"
PROGRAM = r"^```python\n(.*?)^```"

BEFORE_PURGES = ("68c151b", "4a95f8c", "69338d9")
"""These releases lack features that meanings.py uses."""

PI_HEIF = """
import sys, pillow_heif
sys.modules |= {"pi_heif": pillow_heif, "pi_heif.options": pillow_heif.options}
"""
"""The first releases read HEIC with this package, which has another name now."""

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
    release = HERE / name
    is_new = name not in pinned_commits()
    with TemporaryDirectory() as folder:
        code = Path(folder)
        unpack(name, code)
        # From here on, the package of the release is found before the installed one.
        sys.path.insert(0, str(code / "src"))
        from photo_pipeline import __version__  # noqa: PLC0415

        if is_new:
            pin_once(code, release)
        pin_behaviour(code, release)
    if is_new:
        with VERSIONS.open("a") as file:
            file.write(f"{name} {__version__}\n")


def pinned_commits() -> list[str]:
    """Return the commits of the releases, the oldest first."""
    return [line.split()[0] for line in VERSIONS.read_text().splitlines()]


def pin_once(code: Path, release: Path) -> None:
    """Write what only the latest release can be asked for: its surface, examples and data."""
    from released.archives import ARCHIVE, SITE_ARCHIVE, pack  # noqa: PLC0415
    from released.functions import function_lines  # noqa: PLC0415
    from released.presets import effective_presets  # noqa: PLC0415
    from released.surface import promises  # noqa: PLC0415

    release.mkdir(exist_ok=True)
    stored = code / "stored"
    stored.mkdir()
    shutil.copy(HERE / "presets.toml", stored)
    copy_examples(code, release / "sources")
    run_script("store.py", code / "src", stored, wrapper=NEUTRAL_MACHINE)
    text = json.dumps(effective_presets(stored / "presets.toml"), indent=1, ensure_ascii=False)
    (stored / "effective_presets.json").write_text(f"{text}\n")
    pack(stored, release / ARCHIVE)
    site = code / "site"
    run_script("store_site.py", code / "src", site, wrapper=NEUTRAL_MACHINE)
    pack(site, release / SITE_ARCHIVE)
    add_new(release / "surface.txt", promises())
    run_script("data_objects.py", code / "deploy", objects := code / "objects.txt")
    add_new(release / "data_objects.txt", objects.read_text().splitlines())
    add_new(release / "functions.txt", function_lines(extending_page(code)))


def pin_behaviour(code: Path, release: Path) -> None:
    """Write which requests the release accepts, what they mean, and what its documents show."""
    from released.documents import document_lines  # noqa: PLC0415

    run_script("record_requests.py", code / "src", accepted := code / "accepted.txt")
    add_new(release / "requests.txt", accepted.read_text().splitlines())
    add_new(release / "documents.txt", document_lines())
    if release.name not in BEFORE_PURGES:
        run_script("meanings.py", code / "src", release / "meanings.json")
    if (code / "docs/reference/safeguards.md").exists():  # since 0.8.0
        run_script("safeguards.py", code / "src", release)


def run_script(name: str, *arguments: Path, wrapper: Sequence[str] = ()) -> None:
    """Run a script with today's package, which starts the processes of the release."""
    environment = {**os.environ, "PYTHONPATH": str(HERE.parent)}
    call = [*wrapper, sys.executable, HERE / name, *arguments]
    subprocess.run(call, env=environment, check=True)


def unpack(commit: str, folder: Path) -> None:
    """Write package, deployment files and manual of *commit* to *folder*."""
    paths = ("src", "deploy", "compose.yml", "*.md")
    call = ["git", "-C", str(HERE.parents[1]), "archive", commit, *paths]
    archive = subprocess.run(call, check=True, capture_output=True).stdout
    folder.mkdir(parents=True, exist_ok=True)
    extract = ["tar", "--extract", "--no-same-owner"]
    subprocess.run(extract, input=archive, cwd=folder, check=True)
    (folder / "src/pi_heif.py").write_text(PI_HEIF)
    add_old_pillow(commit, folder / "src")


def extending_page(code: Path) -> str:
    """Return the page on stages and subscribers."""
    return (code / "docs/reference/extending.md").read_text()


def copy_examples(code: Path, folder: Path) -> None:
    """Copy the stages and subscribers of the manual; the built-in ones use internal names."""
    page = extending_page(code)
    section = page.partition("## Your own subscriber")[2]
    texts = {"my_subscriber.py": re.findall(PROGRAM, section, re.MULTILINE | re.DOTALL)[0]}
    created = r"Create\s`\S+/(\w+\.py)`.*?" + PROGRAM
    for name, text in re.findall(created, page, re.MULTILINE | re.DOTALL):
        texts[f"{'stages' if 'STAGE = ' in text else 'subscribers'}/{name}"] = text
    for name, text in texts.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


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
