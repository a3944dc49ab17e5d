"""The demo has no keys, so it must not serve the photos of a site."""

from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from photo_pipeline.cli import demo
from photo_pipeline.errors import EmbeddedServerError
from photo_pipeline.runtime.settings import read_settings


@pytest.mark.parametrize(("existing", "used"), [("photos", "."), ("site", "demo")])
async def test_demo_leaves_the_data_of_a_site_alone(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, existing: str, used: str
) -> None:
    (tmp_path / existing).mkdir()
    servers = Mock(side_effect=EmbeddedServerError("the test starts no server"))
    monkeypatch.setattr(demo, "embedded_servers", servers)
    monkeypatch.setattr(demo, "find_binaries", AsyncMock())
    monkeypatch.setattr(demo, "_download_first", AsyncMock())

    with pytest.raises(EmbeddedServerError):
        await demo.run_demo([], read_settings({}), tmp_path, keep_serving=False)

    assert servers.call_args.args[0] == tmp_path / used
