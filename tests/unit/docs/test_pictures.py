"""The pictures of the manual match their scripts."""

import runpy
import sys
from pathlib import Path

import pytest
from PIL import Image, ImageChops, ImageStat

from support.manual import DOCS


@pytest.mark.slow
@pytest.mark.usefixtures("understanding")
def test_overview_picture_matches_its_script(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    shown, drawn = DOCS / "pictures" / "overview.jpg", tmp_path / "overview.jpg"
    assert shown.stat().st_size < 200_000
    monkeypatch.setattr(sys, "argv", ["make_overview.py", str(drawn)])
    runpy.run_path(str(DOCS / "pictures" / "make_overview.py"), run_name="__main__")
    with Image.open(shown) as one, Image.open(drawn) as other:
        difference = ImageStat.Stat(ImageChops.difference(one, other))
    assert max(difference.mean) < 1
