"""Check the padding around pictures that are fitted into a box of another aspect ratio."""

import io
from dataclasses import replace
from typing import Final

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from photo_pipeline.errors import PhotoPipelineError
from photo_pipeline.imaging.checks.fidelity import WHOLE, Made
from photo_pipeline.imaging.decode.header import only_our_errors, open_header
from photo_pipeline.imaging.modes import on_background

BLENDED_BORDER_PX: Final = 16
"""Pixels beside the photo to ignore: lossy formats blend them with the photo."""
MAX_NOISE: Final = 8.0  # Standard deviation in levels up to which padding is uniform.
MAX_COLOUR_DISTANCE: Final = 32
"""Levels by which padding may differ from the photo's edge colour, even at the lowest quality."""


def crop_padding(made: Made) -> Made:
    """Return the rendition *made* without its padding, if it has any.

    The padding must have a single colour that also occurs at an edge of the photo. Otherwise the
    result is an empty file, which fails the fidelity check.
    """
    left, top, relative_width, relative_height = made.region  # in multiples of the photo's size
    if left >= 0 and top >= 0:  # the region of a padded rendition starts outside the photo
        return made
    try:
        with only_our_errors():
            _, picture = open_header(io.BytesIO(made.data), max_pixels=None)
            picture.load()
    except PhotoPipelineError:
        return replace(made, data=b"", region=WHOLE)
    photo_width = max(1, round(picture.width / relative_width))
    photo_height = max(1, round(picture.height / relative_height))
    x = (picture.width - photo_width) // 2
    y = (picture.height - photo_height) // 2
    photo_box = (x, y, x + photo_width, y + photo_height)
    out = io.BytesIO()
    if _is_uniform(picture, photo_box, made):  # otherwise the file stays empty
        picture.crop(photo_box).save(out, "PNG", compress_level=0)
    return replace(made, data=out.getvalue(), region=WHOLE)


def _is_uniform(picture: Image.Image, photo_box: tuple[int, int, int, int], made: Made) -> bool:
    """Return whether the padding around *photo_box* is one colour, found at the photo's edges."""
    pixels = _pixels(picture, made.background)
    left, top, right, bottom = photo_box
    above = pixels[: max(0, top - BLENDED_BORDER_PX)]
    below = pixels[bottom + BLENDED_BORDER_PX :]
    before = pixels[:, : max(0, left - BLENDED_BORDER_PX)]
    after = pixels[:, right + BLENDED_BORDER_PX :]
    padding = np.concatenate([each.reshape(-1, 3) for each in (above, below, before, after)])
    if not len(padding):
        return True

    # Compare the padding's mean colour with each pixel on the four edges of the photo.
    whole = made.reference.image
    width, height = whole.size
    edge_rows = (0, 0, width, 1), (0, height - 1, width, height)
    edge_columns = (0, 0, 1, height), (width - 1, 0, width, height)
    strips = [whole.crop(edge) for edge in edge_rows + edge_columns]
    edges = np.concatenate([_pixels(strip, made.background).reshape(-1, 3) for strip in strips])
    distances = np.abs(edges - padding.mean(axis=0)).max(axis=1)
    return bool(padding.std(axis=0).max() <= MAX_NOISE and distances.min() <= MAX_COLOUR_DISTANCE)


def _pixels(image: Image.Image, background: str) -> NDArray[np.uint8]:
    flat = image.convert("RGBA") if image.has_transparency_data else image
    return np.asarray(on_background(flat, background))
