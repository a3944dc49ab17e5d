"""Let the API poll for its listeners without delay."""

import pytest

from photo_pipeline.runtime import poller


def poll_quickly(monkeypatch: pytest.MonkeyPatch) -> None:
    """Poll photos and credentials every 10 ms."""
    monkeypatch.setattr(poller, "align_to_tick", lambda _: 0.01)
