"""Read QR codes and barcodes with zxing-cpp."""

import math
import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from types import ModuleType
from typing import Any, Final

import numpy as np
from PIL import Image

from photo_pipeline.detectors.detector import Detector, Facts, Loaded, Thresholds
from photo_pipeline.detectors.inference.bounding_boxes import as_fractions
from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.detectors.models import code_reader_problem

MAX_CODES: Final = 20
MAX_TEXT_LENGTH: Final = 1000  # A QR code has up to 7089 characters, too many for every event.

_UNPRINTABLE: Final = re.compile(r"[\0-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")
"""Control characters can manipulate a terminal, and bidirectional overrides can disguise a URL."""

SCAN_LINES: Final = 96
"""How many rows, and how many columns, to scan for barcodes. A barcode must cross two of them."""
MAX_MATRIX_SIDE: Final = 640  # pixels; the search for Data Matrix, Aztec and PDF417 uses this size


def detect(zxing: ModuleType, picture: Image.Image, _: Thresholds) -> Facts:
    """Return ``codes``, the largest first, with format (such as ``qr_code``), text and box."""
    return _read(zxing, _searches(zxing.BarcodeFormat, picture.convert("L")))


def _detect_small(zxing: ModuleType, picture: Image.Image, _: Thresholds) -> Facts:
    """Return ``codes``, even small ones, by searching for all formats at full resolution."""
    formats = zxing.BarcodeFormat
    all_formats = [
        formats.QRCode,
        formats.AllLinear,
        formats.DataMatrix,
        formats.Aztec,
        formats.PDF417,
    ]
    return _read(zxing, [(picture.convert("L"), {"formats": all_formats})])


def _read(zxing: ModuleType, searches: Iterable[tuple[Image.Image, dict[str, Any]]]) -> Facts:
    """Run the *searches*, and skip the codes that an earlier search has found."""
    codes: list[dict[str, Any]] = []
    for grey, options in searches:
        earlier_contents = {(code["format"], code["text"]) for code in codes}
        results = (_describe(code, grey.size) for code in zxing.read_barcodes(grey, **options))
        codes += [
            code for code in results if (code["format"], code["text"]) not in earlier_contents
        ]
    codes.sort(key=_area, reverse=True)
    return {"codes": codes[:MAX_CODES]}


def _area(code: dict[str, Any]) -> float:
    _, _, width, height = code["box"]
    return float(width * height)


def _searches(formats: Any, grey: Image.Image) -> Iterator[tuple[Image.Image, dict[str, Any]]]:
    """Yield pictures and the options to search them with.

    Only QR codes are searched at full size. Doing so for all formats takes four times as long.
    """
    yield grey, {"formats": formats.QRCode}
    quick_options = {"try_invert": False, "try_downscale": False}
    width, height = grey.size
    some_rows = width, min(height, SCAN_LINES)
    some_columns = min(width, SCAN_LINES), height
    for size in (some_rows, some_columns):
        yield (
            grey.resize(size, Image.Resampling.NEAREST),
            {"formats": formats.AllLinear, **quick_options},
        )
    matrix_formats = [formats.DataMatrix, formats.Aztec, formats.PDF417]
    reduction = math.ceil(max(grey.size) / MAX_MATRIX_SIDE)
    yield grey.reduce(reduction), {"formats": matrix_formats, **quick_options}


def _describe(code: Any, size: tuple[int, int]) -> dict[str, Any]:
    position = code.position
    corners = (position.top_left, position.top_right, position.bottom_right, position.bottom_left)
    points = np.array([(corner.x, corner.y) for corner in corners], np.float32)
    text = _UNPRINTABLE.sub("\ufffd", code.text.replace("\r\n", "\n"))
    return {
        "format": re.sub(r"\W+", "_", str(code.format).lower()),
        "text": text if len(text) <= MAX_TEXT_LENGTH else f"{text[: MAX_TEXT_LENGTH - 1]}…",
        "box": as_fractions(np.concatenate([points.min(0), points.max(0)]), size),
    }


def _load() -> Loaded[ModuleType]:
    if reason := code_reader_problem():
        raise ModelUnavailableError(reason)
    import zxingcpp  # noqa: PLC0415  # optional

    return Loaded(zxingcpp, None)


CODES: Final = Detector(
    name="codes", version=1, available=code_reader_problem, load=_load, infer=detect
)
SMALL_CODES: Final = replace(CODES, infer=_detect_small)  # slower, but also finds small codes
