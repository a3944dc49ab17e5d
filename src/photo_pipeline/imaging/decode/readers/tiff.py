"""Read a TIFF: strips or tiles, compressed or not, also in CMYK, 16 bits, or grey floats."""

from collections.abc import Mapping
from importlib import import_module
from typing import IO, Any, Final, override

from PIL import TiffImagePlugin
from PIL.TiffImagePlugin import (
    BITSPERSAMPLE,
    COMPRESSION,
    COMPRESSION_INFO,
    OPEN_INFO,
    PHOTOMETRIC_INTERPRETATION,
    SAMPLEFORMAT,
    SAMPLESPERPIXEL,
    SUBIFD,
    TiffImageFile,
)

from photo_pipeline.domain.values.pictures.formats import RAW
from photo_pipeline.errors import UnsupportedFormatError
from photo_pipeline.imaging.containers.tiff import MAX_PREVIEWS, is_reduced

WHITE_IS_ZERO: Final = 0
BLACK_IS_ZERO: Final = 1
PALETTE: Final = 3
PLANAR: Final = 2  # a planar configuration: one plane for each channel
FLOAT: Final = 3  # a sample format
DEEP_BITS: Final = 16
DEEP_GREY_MODES: Final = {0: "L", 1: "La", 2: "LA"}
"""The mode of 16-bit grey with a second channel: unspecified, premultiplied alpha, or alpha."""
DNG_VERSION: Final = 0xC612
SENSOR_DATA: Final = frozenset({32803, 34892})
"""Photometric interpretations of raw files: colour filter array, and linear raw (DNG 1.7)."""
RAW_COMPRESSIONS: Final = frozenset({32767, 32769, 32770, 34713, 65000, 65535})
"""The raw compressions of Sony, Samsung, Nikon, Kodak and Pentax."""
RAW_MESSAGE: Final = f"The file is {RAW}, not a TIFF image."

# Always use libtiff: Pillow's own decoder assumes 8 bits if channels are stored separately.
TiffImagePlugin.READ_LIBTIFF = True
# Pillow lists compression 50001 (WebP) as supported, but its libtiff cannot read it.
COMPRESSION_INFO.pop(50001, None)


def _add_missing_modes() -> None:
    """Add what Pillow's table lacks: some kinds with fill order 2, and DEEP_GREY_MODES.

    A key is byte order, interpretation, sample format, fill order, bits, and extra samples.
    """
    for order in (b"II", b"MM"):
        for interpretation, bits in ((WHITE_IS_ZERO, 8), (PALETTE, 1), (PALETTE, 2), (PALETTE, 4)):
            modes = OPEN_INFO[order, interpretation, (1,), 1, (bits,), ()]
            OPEN_INFO[order, interpretation, (1,), 2, (bits,), ()] = modes
        for extra, mode in DEEP_GREY_MODES.items():
            OPEN_INFO[order, BLACK_IS_ZERO, (1,), 1, (16, 16), (extra,)] = mode, mode


_add_missing_modes()


class Tiff(TiffImageFile):
    """A TIFF; raises UnsupportedFormatError for kinds that Pillow cannot read."""

    @override
    def _setup(self) -> None:
        try:
            super()._setup()
        except (SyntaxError, KeyError) as exc:  # no entry in one of the plug-in's tables
            raise UnsupportedFormatError(_why_unsupported(self.tag_v2)) from exc


def _why_unsupported(tags: Mapping[int, Any]) -> str:
    compression = tags.get(COMPRESSION, 1)
    if (
        DNG_VERSION in tags
        or tags.get(PHOTOMETRIC_INTERPRETATION) in SENSOR_DATA
        or compression in RAW_COMPRESSIONS
    ):
        return RAW_MESSAGE
    if compression not in COMPRESSION_INFO:
        return f"TIFF with compression {compression} is not supported."
    bits = max(tags.get(BITSPERSAMPLE, (1,)))
    if max(tags.get(SAMPLEFORMAT, (1,))) == FLOAT:
        return f"{bits}-bit float TIFF is not supported."
    return f"TIFF with {tags.get(SAMPLESPERPIXEL, 1)} x {bits} bits a pixel is not supported."


def open_tiff(source: IO[bytes], plugin: type[Tiff] = Tiff) -> TiffImageFile:
    """Open a TIFF, and skip its leading previews.

    Raises UnsupportedFormatError if the first page is the preview of a picture in a SubIFD, as in
    most camera raw files.
    """
    image = plugin(source)
    if is_reduced(image.tag_v2) and SUBIFD in image.tag_v2:
        raise UnsupportedFormatError(RAW_MESSAGE)
    try:
        while is_reduced(image.tag_v2) and image.tell() < MAX_PREVIEWS:
            image.seek(image.tell() + 1)
    except EOFError:  # it has nothing but previews
        image.seek(0)
    return image


def open_any_tiff(source: IO[bytes], plugin: type[Tiff] = Tiff) -> TiffImageFile:
    """Open a TIFF like ``open_tiff``, with a plug-in that can decode its pixels."""
    image = open_tiff(source, plugin)
    bits, *_ = image.tag_v2.get(BITSPERSAMPLE, (1,))
    if bits != DEEP_BITS or image.mode not in DEEP_GREY_MODES.values():
        return image
    # Imported here, so that the API, which reads only headers, does not load NumPy.
    deep_tiff = import_module("photo_pipeline.imaging.decode.readers.deep_tiff")
    source.seek(0)
    return open_tiff(source, deep_tiff.DeepGreyTiff)


def is_negative(image: object) -> bool:
    """Return whether *image* is a 16-bit TIFF in which 0 is white: Pillow does not invert these."""
    return (
        isinstance(image, TiffImageFile)
        and image.mode.startswith("I;16")
        and image.tag_v2.get(PHOTOMETRIC_INTERPRETATION) == WHITE_IS_ZERO
    )
