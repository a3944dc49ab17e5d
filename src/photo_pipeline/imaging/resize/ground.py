"""Choose the background ("ground") of transparent pictures, and pad pictures to a size."""

from collections.abc import Iterable
from typing import Final

import numpy as np
from PIL import Image, ImageChops, ImageStat

from photo_pipeline.imaging.modes import is_transparent, on_background, without_hidden_colours
from photo_pipeline.imaging.scale import fit

SIDE: Final = 256  # Pictures are measured at this longest side, at which thin lines still show.
MIN_DIFFERENCE: Final = 16.0
"""Visible pixels must differ from the background by this many levels on average to be seen."""
OTHERS: Final = ("#ffffff", "#222222")  # Backgrounds to use if the wanted one hides the picture.


def ground(image: Image.Image, wanted: str) -> str:
    """Return the background *wanted*, or another if the picture would vanish (white on white)."""
    if not is_transparent(image):
        return wanted
    small = image.resize(fit(image.size, SIDE), Image.Resampling.BOX, reducing_gap=2.0)
    if _difference(small, wanted) >= MIN_DIFFERENCE:
        return wanted
    return max(OTHERS, key=lambda colour: _difference(small, colour))


def on_ground(
    images: Iterable[Image.Image], size: tuple[int, int], photo: Image.Image
) -> tuple[Image.Image, ...]:
    """Pad each of *images* to *size*, with the image in the centre.

    The padding has the most frequent edge colour of *photo*, because resizing blends the edges.
    """
    width, height = photo.size
    edge_rows = (0, 0, width, 1), (0, height - 1, width, height)
    edge_columns = (0, 0, 1, height), (width - 1, 0, width, height)
    strips = map(photo.crop, edge_rows + edge_columns)
    pixels = (np.asarray(without_hidden_colours(strip)) for strip in strips)
    edges = np.concatenate([each.reshape(-1, each.shape[-1]) for each in pixels])
    colours, counts = np.unique(edges, axis=0, return_counts=True)
    colour = tuple(colours[counts.argmax()].tolist())
    return tuple(_pasted(image, Image.new(image.mode, size, colour)) for image in images)


def _pasted(image: Image.Image, canvas: Image.Image) -> Image.Image:
    left = (canvas.width - image.width) // 2
    top = (canvas.height - image.height) // 2
    canvas.paste(image, (left, top))
    return canvas


def _difference(image: Image.Image, colour: str) -> float:
    """Return how far the visible pixels of an RGBA picture are from *colour*, 0 to 255.

    A fully transparent picture gets 255, because no other colour would show more of it.
    """
    background = Image.new("RGB", image.size, colour)
    difference = ImageChops.difference(on_background(image, colour), background)
    channel_means = ImageStat.Stat(difference).mean
    mean_opacity = ImageStat.Stat(image.getchannel("A")).mean[0] / 255
    return max(channel_means) / mean_opacity if mean_opacity else 255.0
