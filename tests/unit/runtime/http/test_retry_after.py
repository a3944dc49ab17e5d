"""The header ``Retry-After`` comes from other servers, which may send anything."""

from datetime import UTC, datetime

import pytest

from photo_pipeline.runtime.http.retry_after import retry_after_s


@pytest.mark.parametrize(
    ("value", "seconds"),
    [
        ("7", 7),
        ("Thu, 01 Jan 2026 00:01:00 GMT", 60),
        ("Wed, 01 Jan 2025 00:00:00 GMT", 0),
        ("soon", None),
        (f"Mon, 01 Jan {'9' * 20} 00:00:00 GMT", None),
    ],
)
def test_value_is_read_or_ignored(value, seconds):
    assert retry_after_s(value, now=datetime(2026, 1, 1, tzinfo=UTC)) == seconds
