"""Convert pictures between pixel modes, and handle their transparency."""

from typing import Final, cast

import numpy as np
from PIL import Image

GREY_MODES: Final = frozenset({"1", "L", "LA", "La"})
WIDE_MODES: Final = frozenset({"I", "I;16", "I;16L", "I;16B", "I;16N", "F"})

WHITE_16_BIT: Final = 65_535
WHITES: Final[dict[str, tuple[float, ...]]] = {"I": (255.0, 65_535.0), "F": (1.0, 255.0, 65_535.0)}
"""Possible values of white in a TIFF of integers or floats, which does not state its range. White
is the lowest of these values that no pixel exceeds, or else the brightest pixel."""

MAX_PALETTE_COLOURS: Final = 256  # Colours that the palette of a PNG can have.
MIN_VISIBLE_ALPHA: Final = 128  # Alpha from which a pixel counts as visible.
GREY: Final = (128, 128, 128)


def plain(image: Image.Image) -> Image.Image:
    """Convert *image* to L, LA, RGB, RGBA or CMYK, with alpha only if a pixel is transparent.

    Scales greys of more than 8 bits, which Pillow would clip. A colour that stands for
    transparent becomes alpha.
    """
    if image.mode in WIDE_MODES:
        image = _eight_bits(image)
    grey = image.mode in GREY_MODES
    if image.has_transparency_data:
        return without_idle_alpha(as_mode(image, "LA" if grey else "RGBA"))
    if image.mode == "CMYK":
        return image
    return as_mode(image, "L" if grey else "RGB")


def as_mode(image: Image.Image, mode: str) -> Image.Image:
    """Convert *image* to *mode*; return it without a copy if it has that mode already."""
    return image if image.mode == mode else image.convert(mode)


def without_idle_alpha(image: Image.Image) -> Image.Image:
    """Remove the alpha of an LA or RGBA picture if every pixel is opaque."""
    if is_transparent(image):
        return image
    return image.convert(image.mode.removesuffix("A"))


def is_transparent(image: Image.Image) -> bool:
    if image.mode not in {"LA", "RGBA"}:
        return False
    min_alpha, _ = image.getchannel("A").getextrema()
    return min_alpha != 255  # noqa: PLR2004  # opaque


def without_hidden_colours(image: Image.Image) -> Image.Image:
    """Clear the colours of invisible pixels: editors keep them when they remove something."""
    if image.mode != "RGBA":
        return image
    visible = Image.new("RGBA", image.size)
    visible.paste(image, mask=image.getchannel("A").point(lambda alpha: 255 if alpha else 0))
    return visible


def with_palette(image: Image.Image) -> Image.Image:
    """Convert *image* (RGB or RGBA) to a palette without loss, unless it has too many colours."""
    colours = image.getcolors(MAX_PALETTE_COLOURS)
    if colours is None:
        return image
    channels = 3 if image.mode == "RGB" else 4
    counted_colours = cast("list[tuple[int, tuple[int, ...]]]", colours)
    rgba = np.array([[*colour, 255][:4] for _, colour in counted_colours], np.uint8)
    # Pack each RGBA colour into one integer, so that a binary search finds its palette index.
    packed_colours = np.sort(rgba.view(np.uint32).ravel())
    pixels = np.asarray(as_mode(image, "RGBA")).view(np.uint32)[..., 0]
    indexed = Image.fromarray(np.searchsorted(packed_colours, pixels).astype(np.uint8))
    entries = packed_colours.view(np.uint8).reshape(-1, 4)[:, :channels]
    indexed.putpalette(entries.tobytes(), image.mode)
    return indexed


def white_value(image: Image.Image) -> float:
    """Return the value of white in a picture that has one of the WIDE_MODES."""
    if image.mode.startswith("I;16"):
        return WHITE_16_BIT
    _, highest = image.getextrema()
    brightest = float(highest)  # type: ignore[arg-type]  # a number, because there is one band
    return next((white for white in WHITES[image.mode] if brightest <= white), brightest)


def _eight_bits(image: Image.Image) -> Image.Image:
    """Scale greys of more than 8 bits to L, or to LA if one grey value means transparent."""
    gain = 255 / white_value(image)
    transparent = None
    if image.mode.startswith("I;16"):
        transparent = image.info.get("transparency")
        image = image.convert("I")
    grey = image.point(lambda value: value * gain + 0.5).convert("L")
    if not isinstance(transparent, int):
        return Image.merge("L", (grey,))  # a copy without ``info``, which describes the old depth
    table = [255] * (WHITE_16_BIT + 1)
    table[transparent] = 0
    return Image.merge("LA", (grey, image.point(table, "L")))


def visible_mask(image: Image.Image) -> Image.Image | None:
    """Return a mask (0 or 255) of the visible pixels, or None if all or none are visible."""
    if image.mode != "RGBA":
        return None
    mask = image.getchannel("A").point(lambda alpha: 255 if alpha >= MIN_VISIBLE_ALPHA else 0)
    return mask if mask.getextrema() == (0, 255) else None


def on_grey(image: Image.Image) -> Image.Image:
    """Return a picture as RGB on middle grey, which is how the detection models get it."""
    return on_background(image, GREY)


def on_background(image: Image.Image, colour: str | tuple[int, ...]) -> Image.Image:
    """Convert an L, LA, RGB or RGBA picture to RGB, with *colour* behind transparent pixels."""
    if not is_transparent(image):
        return as_mode(image, "RGB")
    flat = Image.new("RGB", image.size, colour)
    flat.paste(image, mask=image)
    return flat
