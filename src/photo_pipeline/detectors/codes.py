"""Read QR codes and barcodes with zxing-cpp."""

import re
from collections.abc import Callable, Sequence
from typing import Any, Final

import numpy as np
from PIL import Image

from photo_pipeline.detectors.detector import Detector, Facts, Loaded, Thresholds
from photo_pipeline.detectors.inference.bounding_boxes import as_fractions
from photo_pipeline.detectors.inference.model_files import ModelUnavailableError
from photo_pipeline.detectors.models import code_reader_problem

MAX_CODES: Final = 20
MAX_TEXT_LENGTH: Final = 1000
"""Characters. A QR code holds up to 7089, and every status document and event has them."""

_UNPRINTABLE: Final = re.compile(r"[\0-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")
"""Control characters command terminals, and those for the writing direction disguise URLs."""

Reader = Callable[[Image.Image], Sequence[Any]]


def detect(read: Reader, picture: Image.Image, _: Thresholds) -> Facts:
    """Return ``codes``, the largest first, with format (such as ``qr_code``), text and box."""
    codes = [_describe(code, picture.size) for code in read(picture.convert("L"))]
    codes.sort(key=lambda code: -code["box"][2] * code["box"][3])
    return {"codes": codes[:MAX_CODES]}


def _describe(code: Any, size: tuple[int, int]) -> dict[str, Any]:
    at = code.position
    corners = (at.top_left, at.top_right, at.bottom_right, at.bottom_left)
    points = np.array([(corner.x, corner.y) for corner in corners], np.float32)
    text = _UNPRINTABLE.sub("\ufffd", code.text.replace("\r\n", "\n"))
    return {
        "format": re.sub(r"\W+", "_", str(code.format).lower()),
        "text": text if len(text) <= MAX_TEXT_LENGTH else f"{text[: MAX_TEXT_LENGTH - 1]}…",
        "box": as_fractions(np.concatenate([points.min(0), points.max(0)]), size),
    }


def _load() -> Loaded[Reader]:
    if reason := code_reader_problem():
        raise ModelUnavailableError(reason)
    from zxingcpp import read_barcodes  # noqa: PLC0415  # optional

    return Loaded(read_barcodes, None)


CODES: Final = Detector(
    name="codes", version=1, available=code_reader_problem, load=_load, infer=detect
)
