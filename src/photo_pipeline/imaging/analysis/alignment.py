"""Find which part of a photo a rendition shows.

``resize`` crops or pads a photo along one side, so only one offset is unknown.
"""

from typing import Final, NamedTuple

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray
from PIL import Image, ImageFilter

from photo_pipeline.domain.values.stage import Box

STEPS: Final = 1024  # along that side
BANDS: Final = 32  # along the other side
SMOOTHING: Final = ImageFilter.BoxBlur((3, 0))  # removes the detail that a thumbnail lacks
MAX_DIFFERENCE: Final = 0.1
"""Pictures match if they differ by at most this share of their contrast. That allows
for compression and an ordinary watermark, but not for a zoom or a frame."""


class Alignment(NamedTuple):
    """The *box* of the photo that is most like the rendition, and their *difference*."""

    box: Box
    difference: float

    @property
    def matches(self) -> bool:
        return self.difference <= MAX_DIFFERENCE

    def to_rendition(self, box: Box) -> Box:
        """Return where a *box* of the photo is in the rendition; it may be outside."""
        left, top, width, height = box
        own_left, own_top, own_width, own_height = self.box
        return (
            (left - own_left) / own_width,
            (top - own_top) / own_height,
            width / own_width,
            height / own_height,
        )


def find_alignment(rendition: Image.Image, photo: Image.Image) -> Alignment:
    """Return the crop or padding of *photo* that is most like *rendition*."""
    cropped = _slide(rendition, photo)
    inverse = _slide(photo, rendition)
    padded = Alignment(inverse.to_rendition((0, 0, 1, 1)), inverse.difference)
    return min(cropped, padded, key=lambda each: each.difference)


def _slide(part: Image.Image, whole: Image.Image) -> Alignment:
    """Return the best position of *part* in *whole*, whose full width or height it has."""
    width = (part.width * whole.height) / (part.height * whole.width)
    if width > 1:
        turn = Image.Transpose.TRANSPOSE
        turned = _slide(part.transpose(turn), whole.transpose(turn))
        top, _, height, _ = turned.box
        return Alignment((0, top, 1, height), turned.difference)
    wanted = _luma(part, max(1, round(width * STEPS)))
    (windows,) = sliding_window_view(_luma(whole, STEPS), wanted.shape)
    differences = [np.abs(window - wanted).mean() for window in windows]
    offset = int(np.argmin(differences))
    contrast = 1 + np.abs(wanted - wanted.mean()).mean()  # never 0
    return Alignment((offset / STEPS, 0, width, 1), float(differences[offset] / contrast))


def _luma(picture: Image.Image, steps: int) -> NDArray[np.float32]:
    small = picture.convert("L").resize((steps, BANDS), Image.Resampling.BILINEAR)
    return np.asarray(small.filter(SMOOTHING), np.float32)
