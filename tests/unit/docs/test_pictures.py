"""The pictures of the manual match their scripts."""

import re
import runpy
import sys
from pathlib import Path

import pytest
from PIL import Image, ImageChops, ImageStat

from support.manual import DOCS, page


@pytest.mark.slow
@pytest.mark.usefixtures("understanding")
def test_overview_picture_matches_its_script(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    shown, drawn = DOCS / "pictures" / "overview.jpg", tmp_path / "overview.jpg"
    assert shown.stat().st_size < 200_000
    monkeypatch.setattr(sys, "argv", ["make_overview.py", str(drawn)])
    script = runpy.run_path(str(DOCS / "pictures" / "make_overview.py"), run_name="__main__")
    with Image.open(shown) as one, Image.open(drawn) as other:
        assert one.size == other.size
        # Scores and doubtful tags differ between processors; test_tags.py judges them.
        without_tags = (0, 0, script["TAGS"], one.height)
        difference = ImageStat.Stat(ImageChops.difference(one, other).crop(without_tags))
    assert max(difference.mean) < 1


@pytest.mark.slow
def test_watermark_pictures_match_the_presets_of_the_guide(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys, "argv", ["make_watermarks.py", str(tmp_path)])
    runpy.run_path(str(DOCS / "pictures" / "make_watermarks.py"), run_name="__main__")
    names = re.findall(r"\(\.\./pictures/(.+?)\)", page("guides/watermarks"))
    assert sorted(names) == sorted(path.name for path in tmp_path.iterdir())
    for name in names:
        with Image.open(DOCS / "pictures" / name) as shown, Image.open(tmp_path / name) as drawn:
            assert shown.size == drawn.size
            difference = ImageChops.difference(shown, drawn).convert("L")
        assert difference.reduce(8).getextrema()[1] < 16, name
