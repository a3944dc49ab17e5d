"""The facts about a photo that decide where its crops go, and whether it is padded instead.

``resize`` and ``detect`` record these facts once, and all crops use them. If each crop analysed its
own source, sources of different sizes would give different regions. ``imaging/resize/framing.py``
turns the facts into a region.
"""

from typing import Final

from pydantic import BaseModel, Field

from photo_pipeline.domain.values.stage import Box
from photo_pipeline.runtime.omitted_fields import is_none

FRAMING: Final = "framing"
"""The fact of ``resize`` that contains a Framing. Status documents omit it."""
FRAMING_VERSION: Final = 1
"""Increment it when the same facts give other regions, so that stored crops are made again."""
MAX_PADDED_WIDTH: Final = 8
"""Padding may make a picture this many times as wide as the photo. Thinner photos are cropped."""


class SaliencyProfile(BaseModel, frozen=True, extra="ignore"):
    """How much each column and each row of a photo stands out: one byte each, in hexadecimal.

    The bytes are relative to the highest one. ``strength`` is the mean of the whole photo, as a
    share of the range from black to white.
    """

    columns: str
    rows: str
    strength: float


class Framing(BaseModel, frozen=True, extra="ignore"):
    """What is known about the subject of a photo. None means that nothing has looked for it."""

    size: tuple[int, int]  # as displayed
    graphic: bool = False
    faces: tuple[Box, ...] | None = None
    saliency: SaliencyProfile | None = None  # from contrast and colour
    subject: SaliencyProfile | None = Field(default=None, exclude_if=is_none)  # from `detect`


def can_be_padded(size: tuple[int, int], shape: tuple[int, int]) -> bool:
    """Return whether a graphic of *size* is more than a thin strip if it is padded to *shape*."""
    width, height = size
    shape_width, shape_height = shape
    padded_width = height * shape_width / shape_height
    return padded_width <= MAX_PADDED_WIDTH * width
