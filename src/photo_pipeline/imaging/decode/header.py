"""Open image files with one plug-in of Pillow each, without decoding pixels."""

import io
import re
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager
from importlib import import_module
from typing import IO, BinaryIO, Final, cast

from PIL import Image
from PIL.ImageFile import ImageFile

from photo_pipeline import errors
from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import hdr_profile
from photo_pipeline.imaging.decode.damaged_exif import orient_by_first_entries
from photo_pipeline.imaging.decode.headers.dng import is_dng
from photo_pipeline.imaging.decode.legacy import LEGACY_OPENERS, is_legacy, orient_as_stored
from photo_pipeline.imaging.decode.limited_reads import LimitedReads
from photo_pipeline.imaging.decode.out_of_memory import raise_if_out_of_memory
from photo_pipeline.imaging.decode.pixel_limit import check_pixels
from photo_pipeline.imaging.decode.readers.bmp import Bmp
from photo_pipeline.imaging.decode.readers.gif import Gif
from photo_pipeline.imaging.decode.readers.jpeg import open_jpeg
from photo_pipeline.imaging.decode.readers.jpeg2000 import open_jpeg2000
from photo_pipeline.imaging.decode.readers.png import open_png
from photo_pipeline.imaging.decode.readers.profiles import add_camera_profile, add_profile
from photo_pipeline.imaging.decode.readers.tiff import open_any_tiff
from photo_pipeline.imaging.decode.sniff import HEAD_BYTES, check_format, sniff


def _lazy(module: str, name: str) -> Callable[[IO[bytes]], ImageFile]:
    """Return a plug-in that is imported, with its C library, only when a file needs it.

    So the API, which decodes nothing, never loads libwebp, libavif, libheif, libjxl and LibRaw.
    """
    return lambda source: cast("ImageFile", getattr(import_module(module), name)(source))


_HEIF: Final = "photo_pipeline.imaging.decode.readers.heif"

OPENERS: Final[dict[str, Callable[[IO[bytes]], ImageFile]]] = {
    "jpeg": open_jpeg,
    "png": open_png,
    "webp": _lazy("photo_pipeline.imaging.decode.readers.webp", "WebP"),
    "gif": Gif,
    "tiff": open_any_tiff,
    "bmp": Bmp,
    "avif": _lazy(_HEIF, "open_avif"),
    "heic": _lazy(_HEIF, "open_heic"),
    "jpeg2000": open_jpeg2000,
    "jxl": _lazy("photo_pipeline.imaging.decode.readers.jpeg_xl", "JpegXl"),
    "dng": _lazy("photo_pipeline.imaging.decode.readers.dng", "Dng"),
}
"""The plug-ins are called directly, not through ``Image.open``. So a file reaches no other plug-in,
and only the first picture of a multi-picture JPEG is read."""

MAX_SIDE: Final = 1_000_000
"""Limit on width and height: a decoder takes time for each row, even if the row has one pixel."""

REASONS: Final = (
    (r"unsupported|not yet supported|cannot handle|unknown (pixel|data)",
     "the file uses a rare variant of its format"),
    (r"too much memory|decompressed data too large", "its texts or its profile are too large"),
    ("", "the file is damaged or incomplete"),  # matches every other error
)  # fmt: skip
"""Patterns for errors of the plug-ins, and what they mean."""


@contextmanager
def only_our_errors() -> Iterator[None]:
    """Turn all errors of Pillow into UnreadableImageError.

    Pillow's own pixel limit becomes TooManyPixelsError instead. MemoryError and ImportError (of a
    missing library) are re-raised, because they say nothing about the image.
    """
    try:
        yield
    except MemoryError, ImportError, errors.PhotoPipelineError:
        raise
    except (Image.DecompressionBombError, Image.DecompressionBombWarning) as exc:
        msg = f"A frame or tile of the image has more than {Image.MAX_IMAGE_PIXELS} pixels."
        raise errors.TooManyPixelsError(msg) from exc
    except Exception as exc:
        raise_if_out_of_memory()
        # On damaged files the plug-ins raise SyntaxError, struct.error, KeyError, OverflowError,
        # AssertionError and others: no list of them would be complete.
        reason = next(text for words, text in REASONS if re.search(words, str(exc).lower()))
        raise errors.UnreadableImageError(f"The image cannot be read: {reason}.") from exc


def open_header(source: BinaryIO, max_pixels: int | None) -> tuple[str, ImageFile]:
    """Return the name of the format, and Pillow's image, not decoded yet.

    The image keeps reading from *source*. Raises the errors of ``read_header``.
    """
    openers = OPENERS | LEGACY_OPENERS if is_legacy() else OPENERS
    name, image = read_header(source, max_pixels, openers)
    if isinstance(cast("object", image.fp), LimitedReads):
        image.fp = source  # remove the wrapper: the faster ways to decode a JPEG need a BytesIO
    return name, image


def read_header[HeaderT: Image.Image](
    source: BinaryIO,
    max_pixels: int | None,
    readers: Mapping[str, Callable[[IO[bytes]], HeaderT]],
    *,
    max_bytes: int | None = None,
    refused: Collection[str] = (),
) -> tuple[str, HeaderT]:
    """Return the name of the format, and what its reader returns for *source*.

    *source* must be seekable. *max_bytes* limits each single read. Raises EmptyFileError,
    UnsupportedFormatError (also for *refused* formats), UnreadableImageError for a damaged header,
    and TooManyPixelsError above *max_pixels* (None: no limit).
    """
    source.seek(0)
    name = sniff(source.read(HEAD_BYTES), refused)
    if name == "tiff":
        name = "dng" if is_dng(cast("IO[bytes]", LimitedReads(source))) else "tiff"
        name = check_format(name, refused)
    source.seek(0)
    limited = LimitedReads(source, max_bytes)
    with only_our_errors():
        image = readers[name](cast("IO[bytes]", limited))
    limited.release()
    if is_legacy():
        orient_as_stored(name, image)
    else:
        orient_by_first_entries(name, image)
    width, height = image.size
    check_pixels(width, height, max_pixels)
    if max(width, height) > MAX_SIDE:
        raise errors.TooManyPixelsError(
            f"The image has {width} x {height} pixels; a side may have {MAX_SIDE}."
        )
    return name, image


def reopened(data: bytes) -> ImageFile:
    """Open an image that was accepted at upload, without decoding it.

    An empty file or unknown format therefore means damage: it raises UnreadableImageError, as a
    damaged header does. Raises TooManyPixelsError above the limit of this process.
    """
    try:
        _, source = open_header(io.BytesIO(data), Image.MAX_IMAGE_PIXELS)
    except (errors.EmptyFileError, errors.UnsupportedFormatError) as exc:
        raise errors.UnreadableImageError(str(exc)) from exc
    add_camera_profile(source)
    add_profile(source, hdr_profile(source.info.get("icc_profile") or b""))
    return source
