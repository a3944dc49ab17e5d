"""Distinguish graphics from photographs, and encode them with exact colours.

Lossy formats store colour at half the resolution. That is invisible in photographs, but makes
coloured text and thin lines dark and smudged.
"""

from copy import replace
from typing import Final

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from photo_pipeline.domain.presets.encoding import AUTO, Encoding
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.domain.values.stage import Picture
from photo_pipeline.imaging.decode.colour import Gamut
from photo_pipeline.imaging.encode import NO_FIELDS, ExactEncoding, Fields, encode
from photo_pipeline.imaging.modes import as_mode, is_transparent, without_hidden_colours

SAMPLE_ROWS: Final = 32  # Enough to cross some lines of text on any page.
SAMPLE_COLUMNS: Final = 512  # With 32 rows, measuring takes half a millisecond.

# A *step* is the difference in levels between horizontal neighbours, in the channel that differs
# most.
MAX_NOISE_STEP: Final = 8  # Neighbours count as equal up to this step.
MIN_EDGE_STEP: Final = 32
MIN_EQUAL_SHARE: Final = 0.5  # A graphic has at least this share of equal neighbours.
MIN_EDGE_SHARE: Final = 0.45
"""In a graphic, more than this share of the unequal neighbours are edges. The share is 0.5 to 1 in
graphics, and 0 to 0.35 in those photographs that have many equal neighbours."""
MIN_EVEN_SHARE: Final = 0.8
"""A picture is even, like a poster, if this share of its steps are 0 or 1."""
MIN_EDGE_SHARE_IF_EVEN: Final = 0.25  # The edges of an even picture may be lost in JPEG noise.
MAX_SHADING: Final = 10
"""Limit on small steps (2 to MAX_NOISE_STEP) per edge. JPEG noise gives a graphic up to 9. A
blurred photograph has far more, even if its only edges are a frame or a cut-out."""
MAX_DITHERED_COLOURS: Final = 32
"""With so few colours, any picture is a graphic, such as a dithered scan."""

MAX_LOSSLESS_RATIO: Final = 2  # Choose a lossless file if it is at most this many times as large.
SMALL_BYTES: Final = 16_384
"""Transparent logos up to this size stay PNG, which every program can open."""
LARGE_BYTES: Final = 65_536
MAX_LARGE_RATIO: Final = 3
"""A transparent graphic is lossless, unless the file exceeds both LARGE_BYTES and MAX_LARGE_RATIO
times the size of a lossy WebP. Such a picture is mostly a photograph."""
SHADE_STEP: Final = 17  # gives 16 levels, from 0 to 255
CONTRAST_SIDE: Final = 7  # A pixel's contrast is its difference from the mean of such a square.


def is_graphic(image: Image.Image) -> bool:
    """Return whether *image* consists of lines, text and flat colours.

    *image* (RGB or RGBA) must be at full size: a reduced graphic looks like a photograph.
    """
    sample = _sample(image)
    if sample.getcolors(MAX_DITHERED_COLOURS):  # None if there are more colours
        return True
    pixels = np.asarray(sample, np.int16)
    steps = np.abs(pixels[:, 1:] - pixels[:, :-1]).max(axis=2)
    unequal_count = np.count_nonzero(steps > MAX_NOISE_STEP)
    edge_count = np.count_nonzero(steps >= MIN_EDGE_STEP)
    even_count = np.count_nonzero(steps <= 1)
    shading_count = steps.size - even_count - unequal_count
    if shading_count > MAX_SHADING * edge_count:
        return False
    is_even = even_count >= MIN_EVEN_SHARE * steps.size
    min_edge_share = MIN_EDGE_SHARE_IF_EVEN if is_even else MIN_EDGE_SHARE
    is_flat = unequal_count <= (1 - MIN_EQUAL_SHARE) * steps.size
    has_sharp_edges = edge_count > min_edge_share * unequal_count
    return bool(is_flat and has_sharp_edges)


def _sample(image: Image.Image) -> Image.Image:
    """Return pieces of evenly spaced rows along the diagonal of *image*, one below the other."""
    width = min(SAMPLE_COLUMNS, image.width)
    rows = min(SAMPLE_ROWS, image.height)
    sample = Image.new(image.mode, (width, rows))
    for row in range(rows):
        left = (image.width - width) * row // rows
        top = (2 * row + 1) * image.height // (2 * rows)
        sample.paste(image.crop((left, top, left + width, top + 1)), (0, row))
    return without_hidden_colours(sample)


def _with_fewer_shades(image: Image.Image) -> Image.Image:
    """Round the shades that scaling has put along edges, where the contrast hides the error.

    That saves 60 % of a lossless WebP. Flat areas and gradients keep their colours. libwebp calls
    this near-lossless, but Pillow has no option for it.
    """
    image = without_hidden_colours(image)
    rounded_channels = []
    error = contrast = np.zeros((image.height, image.width), np.int16)  # in the worst channel
    for channel in image.split():
        levels = np.asarray(channel, np.int16)
        rounded = (levels + SHADE_STEP // 2) // SHADE_STEP * SHADE_STEP
        error = np.maximum(error, np.abs(levels - rounded))
        contrast = np.maximum(contrast, np.abs(levels - _local_mean(levels)))
        rounded_channels.append(Image.fromarray(rounded.astype(np.uint8)))
    # Pack each pixel into one integer, so that whole colours can be compared.
    colours = np.asarray(as_mode(image, "RGBA")).view(np.uint32)[..., 0]
    keep = error > contrast
    for shift in (1, -1):  # a pixel is flat if it equals both neighbours on one side
        keep |= (colours == np.roll(colours, shift, 0)) & (colours == np.roll(colours, shift, 1))
    result = Image.merge(image.mode, rounded_channels)
    result.paste(image, mask=Image.fromarray(keep))
    return result


def _local_mean(levels: NDArray[np.int16]) -> NDArray[np.int16]:
    """Average the square around each pixel. Pillow's ``BoxBlur`` takes three times as long."""
    height, width = levels.shape
    padded = np.pad(levels, CONTRAST_SIDE // 2, mode="edge")
    area = CONTRAST_SIDE**2
    columns = np.zeros_like(padded[:height])
    total = np.full_like(levels, area // 2)  # so that the division rounds to the nearest level
    for top in range(CONTRAST_SIDE):
        columns += padded[top : top + height]
    for left in range(CONTRAST_SIDE):
        total += columns[:, left : left + width]
    return total // area


def encode_graphic(
    name: str,
    image: Image.Image,
    encoding: Encoding,
    fields: Fields = NO_FIELDS,
    gamut: Gamut = Gamut.SRGB,
    *,
    scaled: bool = False,
) -> Picture:
    """Encode a graphic like ``encode``, with exact colours where *encoding* allows.

    A PNG gets a palette. With the format ``auto``, or WebP without a quality, the result is a
    lossless WebP if that is small enough; its edges are rounded if *image* was *scaled*. Otherwise
    ``auto`` gives a PNG or a 4:4:4 JPEG.
    """
    is_auto = encoding.format == AUTO
    if is_auto:
        encoding = replace(encoding, chroma="4:4:4")
    exact_encoding = ExactEncoding(**encoding.model_dump(include=set(Encoding.model_fields)))
    if encoding.format == "png":
        return encode(name, image, exact_encoding, fields, gamut)
    default_picture = encode(name, image, encoding, fields, gamut)
    may_be_lossless = is_auto or (encoding.format == "webp" and encoding.quality is None)
    is_small_png = default_picture.format == "png" and len(default_picture.data) <= SMALL_BYTES
    if not may_be_lossless or is_small_png or max(image.size) > FORMATS["webp"].max_side:
        return default_picture
    exact_webp = replace(exact_encoding, format="webp")
    pixels = _with_fewer_shades(image) if scaled else image
    # Encode both, because an estimate of their sizes often chooses wrongly.
    lossless = encode(name, pixels, exact_webp, fields, gamut)
    if default_picture.format == "png" and len(lossless.data) > LARGE_BYTES:
        lossy = encode_photo(name, image, encoding, fields, gamut)
        if len(lossless.data) > MAX_LARGE_RATIO * len(lossy.data):
            return lossy
    is_small_enough = len(lossless.data) <= MAX_LOSSLESS_RATIO * len(default_picture.data)
    return lossless if is_small_enough else default_picture


def encode_photo(
    name: str,
    image: Image.Image,
    encoding: Encoding,
    fields: Fields = NO_FIELDS,
    gamut: Gamut = Gamut.SRGB,
) -> Picture:
    """Encode a photograph like ``encode``, but as WebP if it is transparent.

    As a PNG, the photograph would be ten times as large.
    """
    fits = max(image.size) <= FORMATS["webp"].max_side
    if encoding.format == AUTO and fits and is_transparent(image):
        encoding = replace(encoding, format="webp")
    return encode(name, image, encoding, fields, gamut)
