"""Find which part of a photo a rendition shows.

A rendition of ``resize`` has the photo's full width or height, so only one offset is unknown.
"""

from typing import Final, NamedTuple

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray
from PIL import Image

from photo_pipeline.domain.stage import Box

STEPS: Final = 1024  # along the photo's side that the rendition may crop
BANDS: Final = 32  # along the other side
MAX_DIFFERENCE: Final = 0.15
"""Pictures match if they differ by at most this share of the rendition's contrast. That allows
for compression and an ordinary watermark, but not for a zoom or a frame."""


class Framing(NamedTuple):
    """The *box* of the photo that is most like the rendition, and whether their pixels match."""

    box: Box
    matches: bool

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


def find_framing(rendition: Image.Image, photo: Image.Image) -> Framing:
    """Slide *rendition* over *photo*, and return the best position. Alpha is ignored."""
    width = (rendition.width * photo.height) / (rendition.height * photo.width)
    if width > 1:
        turn = Image.Transpose.TRANSPOSE
        turned = find_framing(rendition.transpose(turn), photo.transpose(turn))
        top, _, height, _ = turned.box
        return Framing((0, top, 1, height), turned.matches)
    part = _luma(rendition, max(1, round(width * STEPS)))
    (windows,) = sliding_window_view(_luma(photo, STEPS), part.shape)
    differences = [np.abs(window - part).mean() for window in windows]
    offset = int(np.argmin(differences))
    contrast = np.abs(part - part.mean()).mean()
    matches = bool(differences[offset] <= MAX_DIFFERENCE * contrast)
    return Framing((offset / STEPS, 0, width, 1), matches)


def _luma(picture: Image.Image, steps: int) -> NDArray[np.float32]:
    small = picture.convert("L").resize((steps, BANDS), Image.Resampling.BILINEAR)
    return np.asarray(small, np.float32)
