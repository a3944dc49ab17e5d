"""Measure how sharp a picture is."""

from typing import Any, Final

import numpy as np
from PIL import Image

SATURATED: Final = 255  # The Laplacian is clipped here: beyond it, an edge is sharp anyway.
BLURRED_BELOW: Final = 12.0
SOFT_BELOW: Final = 50.0
"""Thresholds of the variance at 640 px, from 40 wallpaper photographs. Unblurred, 85 % are above
50. With a Gaussian blur of 1 px, 80 % are below 50; with 2 px, 97 % are below 12. Pictures without
detail, such as sky or fog, count as blurred."""


def sharpness(luma: Image.Image) -> dict[str, Any]:
    """Return the variance of the Laplacian, and a verdict: sharp, soft or blurred.

    Pech-Pacheco et al., "Diatom autofocusing in brightfield microscopy" (ICPR 2000), with the
    four-neighbour kernel, over all pixels but the border.
    """
    if min(luma.size) < 3:  # noqa: PLR2004  # no pixel has all neighbours
        return {"variance_of_laplacian": 0.0, "verdict": "blurred"}
    pixels = np.asarray(luma).astype(np.int16)
    laplacian = pixels[:-2, 1:-1] + pixels[2:, 1:-1]  # the neighbours above and below
    laplacian += pixels[1:-1, :-2]  # left
    laplacian += pixels[1:-1, 2:]  # right
    laplacian -= 4 * pixels[1:-1, 1:-1]
    np.clip(laplacian, -SATURATED, SATURATED, out=laplacian)
    # einsum sums each row's squares without a copy. 32 bits suffice for rows of 33,000 pixels.
    squares = np.einsum("ij,ij->i", laplacian, laplacian, dtype=np.int32).sum()
    variance = float(squares / laplacian.size - (laplacian.sum() / laplacian.size) ** 2)
    if variance < BLURRED_BELOW:
        verdict = "blurred"
    elif variance < SOFT_BELOW:
        verdict = "soft"
    else:
        verdict = "sharp"
    return {"variance_of_laplacian": round(variance, 2), "verdict": verdict}
