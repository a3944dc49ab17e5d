"""Append the result of each test to the file that ``.ci/show-progress`` reads."""

import os
from pathlib import Path

import pytest


def pytest_configure(config: pytest.Config) -> None:
    # Without the variable, neither xdist's workers nor a pytest within a test report too.
    if name := os.environ.pop("TEST_PROGRESS_FILE", None):
        config.pluginmanager.register(Progress(Path(name)))


class Progress:
    """Writes each line at once and in one piece, because all parts share the file."""

    def __init__(self, file: Path) -> None:
        self._file = file

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if report.failed:
            self._append(f"FAILED {report.nodeid} - cannot be collected")
        elif report.skipped:
            self._append(f"SKIPPED {report.nodeid}")

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.failed:
            crash = getattr(report.longrepr, "reprcrash", None)
            message = crash.message if crash else report.longreprtext
            first_line = message.partition("\n")[0]
            self._append(f"FAILED {report.nodeid} - {first_line}")
        elif report.skipped:
            self._append(f"SKIPPED {report.nodeid}")
        elif report.when == "call":
            self._append("passed")

    def _append(self, line: str) -> None:
        with self._file.open("a", errors="replace") as file:
            file.write(f"{line}\n")
