"""Measure how light or dark a picture is."""

from typing import Any, Final

from PIL import Image

CLIPPED_SHADOW: Final = 2
CLIPPED_HIGHLIGHT: Final = 253
"""Luma (0 to 255) at which a pixel counts as clipped; JPEG shifts it by one or two."""
UNDER_BELOW: Final = 0.2
OVER_ABOVE: Final = 0.8
"""Thresholds of the mean luma. In sRGB, middle grey is 0.46, two stops darker is 0.23, and one stop
brighter is 0.63. A photo of snow or of the night may be "over" or "under" on purpose."""


def exposure(luma: Image.Image, visible: Image.Image | None) -> dict[str, Any]:
    """Return the mean luma (0 to 1), the shares of clipped pixels, and a verdict.

    Only pixels in the mask *visible* count, or all pixels if it is None. *luma* is the result of
    Pillow's conversion to mode L (ITU-R BT.601 on sRGB values).
    """
    histogram = luma.histogram(visible)
    count = sum(histogram)
    mean = sum(value * pixels for value, pixels in enumerate(histogram)) / (255 * count)
    if mean < UNDER_BELOW:
        verdict = "under"
    elif mean > OVER_ABOVE:
        verdict = "over"
    else:
        verdict = "normal"
    return {
        "mean": round(mean, 4),
        "clipped_shadows": round(sum(histogram[: CLIPPED_SHADOW + 1]) / count, 4),
        "clipped_highlights": round(sum(histogram[CLIPPED_HIGHLIGHT:]) / count, 4),
        "verdict": verdict,
    }
