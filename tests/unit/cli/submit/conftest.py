"""Fixtures of the tests of ``photo-pipeline submit``."""

import pytest

from photo_pipeline.cli.remote import connection
from photo_pipeline.cli.submit import following, upload


@pytest.fixture(autouse=True)
def impatient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shorten the pauses between tries."""
    for module in (connection, following, upload):
        monkeypatch.setattr(module, "backoff_s", lambda _: 0.001)


@pytest.fixture
def quick_polls(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(following, "POLL_PAUSE_S", 0)
    monkeypatch.setattr(following, "MIN_WAIT_S", 0.02)
