"""Run the JavaScript unit tests in tests/js."""

import re

from support.node import node


def test_javascript_unit_tests_pass() -> None:
    report = node(
        "--import=./tests/js/environment.js",
        "--test",
        "--test-isolation=none",  # one process for all files
        "--test-reporter=tap",
        "tests/js/*.test.js",
    )
    assert re.search(r"^# pass [1-9]", report, re.MULTILINE), report
