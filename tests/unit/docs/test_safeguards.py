"""The manual lists the safeguards that the code has."""

import re

from photo_pipeline.settings.safeguards import Safeguard
from support.manual import page

SUBJECT_AND_RELEASE = re.compile(r"^\| \[?(\w+)[^|]*\| (\d+\.\d+) \|", flags=re.MULTILINE)


def test_table_has_a_row_for_each_safeguard() -> None:
    rows = SUBJECT_AND_RELEASE.findall(page("reference/safeguards"))

    assert sorted(rows) == sorted((rule.subject, rule.release) for rule in Safeguard)
