"""Decode a picture with all its bits. Pillow's colour modes have only 8 a channel."""

from collections.abc import Iterator
from typing import Any, Final, NamedTuple, Protocol, runtime_checkable

import numpy as np
from numpy.typing import NDArray
from PIL import Image
from PIL.ImageFile import ImageFile
from PIL.TiffImagePlugin import TiffImageFile

from photo_pipeline.imaging.decode.header import reopened
from photo_pipeline.imaging.decode.playback import is_playable
from photo_pipeline.imaging.decode.readers.deep_tiff import tiff_values
from photo_pipeline.imaging.decode.readers.tiff import is_negative
from photo_pipeline.imaging.modes import GREY_MODES, WHITE_16_BIT, WIDE_MODES, white_value

DEEP_COLOUR: Final = ("RGB;16", "RGBA;16", "RGBX;16")  # Pillow's raw modes, without byte order
GREY_AND_ALPHA: Final = "LA;16B"  # a raw mode of PNG
PLAIN_MODES: Final = frozenset({"L", "LA", "RGB", "RGBA"})
BAND_PIXELS: Final = 1 << 16  # How many pixels are copied or converted at once, to save memory.


class Samples(NamedTuple):
    """Pixel values by row, column and channel: grey or RGB, and then alpha if there is one."""

    values: NDArray[Any]
    bits: int

    @property
    def size(self) -> tuple[int, int]:
        height, width, _ = self.values.shape
        return width, height

    @property
    def has_alpha(self) -> bool:
        _, _, channels = self.values.shape
        return bool(channels % 2 == 0)

    @property
    def max_value(self) -> int:
        return (1 << self.bits) - 1


@runtime_checkable
class DeepFile(Protocol):
    """A reader whose library can decode more than 8 bits a channel."""

    @property
    def bit_depth(self) -> int: ...

    def decode_values(self, data: bytes) -> NDArray[Any]:
        """Return the pixels of its file *data*, with ``bit_depth`` bits."""


def is_deep(source: ImageFile) -> bool:
    """Return whether ``deep_samples`` can decode the undecoded *source* with more than 8 bits."""
    if is_playable(source):  # only Pillow composes frames
        return False
    if "transparency" in source.info:  # only Pillow applies a transparent colour
        return False
    if source.mode in WIDE_MODES:
        return True
    if isinstance(source, DeepFile):
        return source.bit_depth > 8 and source.mode in PLAIN_MODES  # noqa: PLR2004
    return _raw_mode(source).startswith((*DEEP_COLOUR, GREY_AND_ALPHA))


def colour_mode(source: ImageFile) -> str:
    """Return L if the file *source* has only greys, else RGB."""
    is_grey = source.mode in GREY_MODES | WIDE_MODES or _raw_mode(source) == GREY_AND_ALPHA
    return "L" if is_grey else "RGB"


def deep_samples(source: ImageFile, data: bytes) -> Samples:
    """Decode the file *data*, whose header is *source*."""
    if source.mode in WIDE_MODES:
        return Samples(_grey_values(reopened(data)), bits=16)
    if isinstance(source, DeepFile):
        return Samples(np.atleast_3d(source.decode_values(data)), source.bit_depth)
    if isinstance(source, TiffImageFile):
        return Samples(tiff_values(source, data), bits=16)
    raw_mode = _raw_mode(source)
    if raw_mode == GREY_AND_ALPHA:  # four bytes a pixel, which RGBA leaves as they are
        return Samples(np.asarray(_decoded_as(data, "RGBA")).view(">u2"), bits=16)
    # Pillow keeps only the high byte of a PNG's value, or the low byte in the opposite byte order.
    values = np.zeros((source.height, source.width, len(source.mode)), np.uint16)
    _append_bytes(values, _decoded_as(data, raw_mode))
    _append_bytes(values, _decoded_as(data, f"{source.mode};16L"))
    return Samples(values, bits=16)


def eight_bit_samples(image: Image.Image) -> Samples:
    """Return the values of an L, LA, RGB or RGBA picture."""
    return Samples(np.atleast_3d(np.asarray(image)), bits=8)


def bands(size: tuple[int, int]) -> Iterator[tuple[int, int, int, int]]:
    """Yield boxes of whole rows that cover a picture of *size*."""
    width, height = size
    rows = max(1, BAND_PIXELS // width)
    for top in range(0, height, rows):
        yield 0, top, width, min(top + rows, height)


def _grey_values(image: ImageFile) -> NDArray[np.uint16]:
    scale = np.float32(WHITE_16_BIT / white_value(image))
    values = np.empty((image.height, image.width, 1), np.uint16)
    for box in bands(image.size):
        _, top, _, bottom = box
        scaled = np.nan_to_num(np.asarray(image.crop(box)) * scale)
        values[top:bottom, :, 0] = scaled.clip(0, WHITE_16_BIT).round()
    return WHITE_16_BIT - values if is_negative(image) else values


def _append_bytes(values: NDArray[np.uint16], image: Image.Image) -> None:
    """Shift *values* up by a byte, and take their low bytes from *image*."""
    for box in bands(image.size):
        _, top, _, bottom = box
        values[top:bottom] <<= 8
        values[top:bottom] |= np.asarray(image.crop(box))


def _raw_mode(source: ImageFile) -> str:
    """Return Pillow's name for the layout of the file's pixels."""
    raw_mode, *_ = _decoder_arguments(source)
    return str(raw_mode)


def _decoder_arguments(source: ImageFile) -> tuple[Any, ...]:
    """Return the raw mode, and then the decoder's options, such as a PNG's interlacing."""
    arguments = source.tile[0].args if source.tile else None
    return arguments if isinstance(arguments, tuple) else (arguments,)


def _decoded_as(data: bytes, raw_mode: str) -> Image.Image:
    source = reopened(data)
    _, *options = _decoder_arguments(source)
    source.tile = [source.tile[0]._replace(args=(raw_mode, *options))]
    source.load()
    return source
