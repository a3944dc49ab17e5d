"""``make test`` shows failures and signs of life while make holds back the output of its parts."""

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.paths import ROOT

pytestmark = pytest.mark.slow

TESTS = """
import pytest

@pytest.fixture
def server():
    yield
    open("stopped", "w").close()

def test_good():
    pass

def test_bad():
    raise ValueError("a wrong value")

def test_endless(server):
    open("pipe").read()
"""
PYTEST = f"{sys.executable} -m pytest -q --disable-plugin-autoload -p support.progress"


SKIPPED_TEST = """
import pytest

def test_good():
    pass

def test_skipped():
    pytest.skip("a program is missing")
"""
PARTS = f"""
check-good:
\t@true
check-bad:
\t@false
part-bad:
\t@{PYTEST} test_part.py -k 'not endless'
part-skipping:
\t@{PYTEST} test_skipping.py
part-broken:
\t@{PYTEST} test_broken.py
"""


def _last_lines(folder: Path, *targets: str, **variables: str) -> tuple[int, list[str]]:
    """Make *targets*, and return the exit status and the lines after the last empty one."""
    (folder / "Makefile").write_text(PARTS)
    (folder / "test_part.py").write_text(TESTS)
    (folder / "test_skipping.py").write_text(SKIPPED_TEST)
    (folder / "test_broken.py").write_text("import a_missing_module")
    command = [sys.executable, ROOT / ".ci/show-progress", "20", "make", "--keep-going", *targets]
    environment = {"PATH": os.environ["PATH"], "PYTHONPATH": str(ROOT / "tests"), **variables}
    result = subprocess.run(
        command, cwd=folder, env=environment, capture_output=True, text=True, check=False
    )
    return result.returncode, result.stdout.rpartition("\n\n")[2].splitlines()


def test_last_lines_name_each_failure_and_give_one_total(tmp_path: Path) -> None:
    targets = ("check-bad", "check-good", "part-bad", "part-broken", "part-skipping")
    status, lines = _last_lines(tmp_path, *targets)
    assert status == 2
    assert lines == [
        "FAILED test_part.py::test_bad - ValueError: a wrong value",
        "FAILED test_broken.py - cannot be collected",
        "FAILED make check-bad",
        "FAILED make part-bad",
        "FAILED make part-broken",
        "total: 2 tests passed, 2 failed, 1 skipped; failed checks: 1",
    ]


def test_skipped_test_fails_where_skips_are_refused(tmp_path: Path) -> None:
    status, lines = _last_lines(tmp_path, "part-skipping", TEST_REFUSE_SKIPS="yes")
    assert status == 1
    assert lines == [
        "SKIPPED test_skipping.py::test_skipped",
        "total: 1 tests passed, 1 failed, 0 skipped; failed checks: 0",
    ]


@pytest.fixture
def make(tmp_path: Path) -> Iterator[subprocess.Popen[str]]:
    """Start a part whose last test runs until somebody opens and closes the file ``pipe``."""
    (tmp_path / "test_part.py").write_text(TESTS)
    (tmp_path / "Makefile").write_text(f"part:\n\t@{PYTEST}\n")
    os.mkfifo(tmp_path / "pipe")
    command = [sys.executable, ROOT / ".ci/show-progress", "0.1", "make", "-j2", "--output-sync"]
    with subprocess.Popen(
        ["env", "--default-signal=INT", *command],  # a shell's background jobs ignore the signal
        cwd=tmp_path,
        env={"PATH": os.environ["PATH"], "PYTHONPATH": str(ROOT / "tests")},
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
    ) as process:
        yield process
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)


def test_failure_and_progress_appear_before_the_part_ends(
    make: subprocess.Popen[str], tmp_path: Path
) -> None:
    failure = next(line for line in make.stdout if not line.startswith("still running"))
    assert failure == "FAILED test_part.py::test_bad - ValueError: a wrong value\n"
    assert make.stdout.readline().endswith(" s: 1 tests passed, 1 failed\n")

    (tmp_path / "pipe").write_text("")

    assert "1 failed, 2 passed" in make.stdout.read()
    assert make.wait() == 2


def test_ctrl_c_ends_the_part_and_its_server(make: subprocess.Popen[str], tmp_path: Path) -> None:
    with (tmp_path / "pipe").open("w"):  # waits for the last test
        os.killpg(make.pid, signal.SIGINT)
    make.stdout.read()

    assert make.wait() == 128 + signal.SIGINT
    assert (tmp_path / "stopped").exists()
