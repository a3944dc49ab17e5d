"""``submit`` reports the form fields that the service ignored."""

import json
from pathlib import Path

import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.cli.submit.command import submit
from support.api import PHOTO, api_over
from support.pipeline import World


async def test_an_ignored_field_is_reported_once(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    rows = [{"file": name, "folder": "a" * 1001} for name in ("one.jpg", "two.jpg")]
    for row in rows:
        (tmp_path / row["file"]).write_bytes(PHOTO)
    (listed := tmp_path / "photos.json").write_text(json.dumps(rows))
    async with TestServer(api_over(World(mongodb=True))) as server:
        assert await submit([listed], url=str(server.make_url("")), background=True) == 0
    notice = "the service ignored 'folder': folder has 1001 characters"
    assert capsys.readouterr().err.count(notice) == 1
