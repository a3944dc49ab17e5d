"""What ``check`` says about the probe port."""

import pytest

from photo_pipeline.settings import read_settings
from photo_pipeline.tools.check.access import check_probes
from photo_pipeline.tools.check.finding import Severity


async def test_probe_port_is_not_called_private_without_mongodb(
    monkeypatch: pytest.MonkeyPatch, closed_port: int
) -> None:
    monkeypatch.setattr("photo_pipeline.storage.mongo.client.TIMEOUT_MS", 200)
    settings = read_settings({"PHOTO_MONGO_URL": f"mongodb://127.0.0.1:{closed_port}/photos"})
    finding = await check_probes(settings)
    assert finding.verdict is Severity.WARNING
    assert "MongoDB is unavailable" in finding.text
