"""The orientation of a picture."""

from enum import StrEnum
from typing import Final

MAX_SQUARE_DIFFERENCE_PERCENT: Final = 5  # of the shorter side


class Orientation(StrEnum):
    """The values of the search term ``orientation``."""

    LANDSCAPE = "landscape"
    PORTRAIT = "portrait"
    SQUARE = "square"


def orientation_of(width: int, height: int) -> Orientation:
    if 100 * abs(width - height) <= MAX_SQUARE_DIFFERENCE_PERCENT * min(width, height):
        return Orientation.SQUARE
    return Orientation.LANDSCAPE if width > height else Orientation.PORTRAIT
