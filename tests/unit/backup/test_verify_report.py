"""The last line of ``photo-pipeline verify``."""

import pytest

from photo_pipeline.backup.verify.report import VerificationReport, Violation

LOST = Violation("01a2", "original", "missing_blob", "")


@pytest.mark.parametrize(
    ("number", "summary"),
    [
        (1, "1 photo with 1 rendition checked; 1 violation"),
        (2, "2 photos with 2 renditions checked; 2 violations"),
    ],
)
def test_summary_uses_singular_and_plural(number: int, summary: str) -> None:
    report = VerificationReport(photos=number, renditions=number, violations=[LOST] * number)
    assert report.summary == summary
