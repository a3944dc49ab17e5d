"""Detect the format and size of an upload from its header."""

from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import IO, BinaryIO, Final

from PIL import Image

from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.imaging.decode.header import read_header
from photo_pipeline.imaging.decode.headers.dng import read_dng
from photo_pipeline.imaging.decode.headers.heif import read_avif, read_heic
from photo_pipeline.imaging.decode.headers.jpeg import read_jpeg
from photo_pipeline.imaging.decode.headers.jpeg_xl import read_jpeg_xl
from photo_pipeline.imaging.decode.headers.png import read_png
from photo_pipeline.imaging.decode.headers.tiff import read_tiff
from photo_pipeline.imaging.decode.headers.webp import read_webp
from photo_pipeline.imaging.decode.orientation import orientation
from photo_pipeline.imaging.decode.pixel_shape import displayed_size
from photo_pipeline.imaging.decode.readers.bmp import Bmp
from photo_pipeline.imaging.decode.readers.gif import Gif
from photo_pipeline.imaging.decode.readers.jpeg2000 import open_jpeg2000
from photo_pipeline.imaging.decode.readers.profiles import HEAD_BYTES

READERS: Final[dict[str, Callable[[IO[bytes]], Image.Image]]] = {
    "jpeg": read_jpeg,
    "png": read_png,
    "webp": read_webp,
    "gif": Gif,
    "tiff": read_tiff,
    "bmp": Bmp,
    "avif": read_avif,
    "heic": read_heic,
    "jpeg2000": open_jpeg2000,
    "jxl": read_jpeg_xl,
    "dng": read_dng,
}
"""None of these readers runs a decoder, or reads more than a few MiB into memory."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Probe:
    """Format, displayed size in pixels, and EXIF orientation (1 to 8) of an image file."""

    format: str
    content_type: str
    width: int
    height: int
    orientation: int


def probe(source: BinaryIO, max_pixels: int, refused: Collection[str] = ()) -> Probe:
    """Read the header of an image, but no pixels.

    *source* must be seekable. It is read from the start, and left at any position. No decoder sees
    the file. Raises EmptyFileError, UnsupportedFormatError (unknown or *refused* format),
    UnreadableImageError (damaged header) and TooManyPixelsError (more than *max_pixels*).
    """
    name, image = read_header(source, max_pixels, READERS, max_bytes=HEAD_BYTES, refused=refused)
    turn = orientation(image)
    width, height = displayed_size(image, turn)
    media_type = FORMATS[name].content_type
    return Probe(format=name, content_type=media_type, width=width, height=height, orientation=turn)
