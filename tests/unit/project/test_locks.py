"""The lock files install without a compiler on every supported processor and Python."""

import re
import subprocess
import sys
import tomllib
from itertools import product
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from uv import find_uv_bin

from support.paths import ROOT

LOCKS = ROOT / "deploy" / "requirements"
NAMES = ("build", "dev", "embedded", "example", "runtime", "uv")  # all but those of single tools
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
PYTHONS = re.findall(r"Python :: (3\.\d+)", "\n".join(PROJECT["classifiers"]))
GLIBC = "2_28"  # the minimum that docs/start/install.md names
PURE_PYTHON_WITHOUT_WHEEL = "pyvips"

CASES = list(product(NAMES, ("x86_64", "aarch64"), PYTHONS))


@pytest.mark.slow
@pytest.mark.parametrize(("lock", "processor", "python"), CASES)
def test_lock_resolves_from_wheels(lock: str, processor: str, python: str, tmp_path: Path) -> None:
    excluded = tmp_path / "excluded.txt"
    excluded.write_text(PURE_PYTHON_WITHOUT_WHEEL)
    command = [
        find_uv_bin(), "pip", "install", "--dry-run", "--only-binary=:all:", "--require-hashes",
        f"--python={sys.executable}", f"--target={tmp_path / 'empty'}", f"--excludes={excluded}",
        f"--python-platform={processor}-manylinux_{GLIBC}", f"--python-version={python}",
        f"--requirements={LOCKS / lock}.lock",
    ]  # fmt: skip
    try:
        done = subprocess.run(command, check=False, capture_output=True, text=True, timeout=120)
    except subprocess.TimeoutExpired:
        pytest.skip("the package index does not respond")
    if re.search("Failed to (fetch|download)|Request failed", done.stderr):
        pytest.skip(f"uv cannot reach the package index: {done.stderr}")
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("lock", ["dev", "embedded", "runtime"])
def test_only_x86_64_gets_the_simd_resampler(lock: str) -> None:
    """Without it, x86-64 would silently be slower."""
    text = (LOCKS / f"{lock}.lock").read_text()
    (line,) = re.findall(r"^(cykooz-resizer==.*) \\$", text, flags=re.MULTILINE)
    installs = Requirement(line).marker.evaluate
    assert installs({"sys_platform": "linux", "platform_machine": "x86_64"})
    assert not installs({"sys_platform": "linux", "platform_machine": "aarch64"})
