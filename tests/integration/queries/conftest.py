"""Fixtures for tests that count what a query reads."""

from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.mongo.queries import changing_photos


@pytest.fixture
def no_recent_changes(monkeypatch: pytest.MonkeyPatch) -> None:
    """Lists also read the photos that have just changed, so let the test's set-up be long ago."""
    monkeypatch.setattr(changing_photos, "utc_now", lambda: utc_now() + timedelta(days=1))
