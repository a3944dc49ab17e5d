"""Give the releases up to 0.10.0 their Pillow 13.0, because their readers fail with a later one."""

import fcntl
import re
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path
from tempfile import TemporaryDirectory

REPOSITORY = Path(__file__).parents[2]
LAST_RELEASE = "50d6067"
"""The last release that needs this Pillow. Its lock file has the hashes."""
FOLDER = Path(sysconfig.get_path("data"), "pillow-13.0")
"""This is in the virtual environment, because each Python version has a wheel of its own."""


def add_old_pillow(commit: str, source: Path) -> None:
    """Put Pillow 13.0 into the *source* folder of *commit*, unless that commit is too new."""
    call = ["git", "merge-base", "--is-ancestor", commit, LAST_RELEASE]
    if subprocess.run(call, cwd=REPOSITORY, check=False).returncode != 0:
        return
    with FOLDER.with_name("pillow-13.0.lock").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not FOLDER.is_dir():
            _install()
    # A copy, because the sandbox may not follow a link out of the folders of its modules.
    shutil.copytree(FOLDER, source, dirs_exist_ok=True)


def _install() -> None:
    call = ["git", "show", f"{LAST_RELEASE}:deploy/requirements/runtime.lock"]
    lock = subprocess.check_output(call, cwd=REPOSITORY, text=True)
    (pin,) = re.findall(r"^pillow==.*\n(?: +--hash.*\n)+", lock, flags=re.MULTILINE)
    with TemporaryDirectory(dir=FOLDER.parent) as temporary:
        requirements = Path(temporary, "requirements.txt")
        requirements.write_text(pin)
        packages = Path(temporary, "packages")
        options = ["--quiet", "--require-hashes", "--only-binary=:all:", f"--target={packages}"]
        install = [sys.executable, "-m", "pip", "install", *options, "-r", requirements]
        subprocess.run(install, check=True)
        packages.rename(FOLDER)
