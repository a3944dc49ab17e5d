"""Small Noto fonts, in place of those that a system may have installed."""

from base64 import b64encode
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

import pytest

from photo_pipeline.imaging.watermark import font_files

FONTS = Path(__file__).with_name("fonts")
URDU, HINDI, THAI = "عائشہ خان", "प्रिया शर्मा", "สมศักดิ์ น้ำใจ"
NEEDS_FRIBIDI = pytest.mark.slow
"""Joined and right-to-left scripts need a library that only ``make test-system`` installs."""


def font_file(script: str) -> Path:
    """Return the font of *script*, such as ``Thai``."""
    return FONTS / f"NotoSans{script}-Regular.ttf"


def font_base64(script: str) -> str:
    """Return the font of *script* as presets carry it."""
    return b64encode(font_file(script).read_bytes()).decode()


@contextmanager
def installed_fonts(folder: Path) -> Iterator[None]:
    """Take the system's fonts from *folder* while the block runs."""
    font_files.system_fonts.cache_clear()
    try:
        with patch.object(font_files, "NOTO_FOLDER", folder):
            yield
    finally:
        font_files.system_fonts.cache_clear()
