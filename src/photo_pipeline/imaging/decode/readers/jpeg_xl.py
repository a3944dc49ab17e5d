"""Read a JPEG XL with the libjxl that imagecodecs brings.

This module calls the C interface (``jxl/decode.h``), because the Python function of imagecodecs
returns no colour profile: wide-gamut and HDR photos would get wrong colours.
"""

import ctypes
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from importlib import import_module
from typing import IO, Any, Final, cast, override

import numpy as np
from numpy.typing import NDArray
from PIL import ExifTags, Image

from photo_pipeline.errors import UnsupportedFormatError
from photo_pipeline.imaging.containers.blocks import BrokenContainerError
from photo_pipeline.imaging.containers.jpeg_xl import has_gain_map
from photo_pipeline.imaging.decode.colour_spaces import icc_profiles
from photo_pipeline.imaging.decode.readers.profiles import add_profile
from photo_pipeline.imaging.decode.readers.whole_frames import WholeFrames

# The extension module links to libjxl, so the library's functions are found through it.
LIBRARY: Final = ctypes.CDLL(import_module("imagecodecs._jpegxl").__file__)
LIBRARY.JxlDecoderCreate.restype = ctypes.c_void_p

# Values of JxlDecoderStatus:
NEEDS_BUFFER: Final = 5
COLOUR_ENCODING: Final = 0x100
FULL_IMAGE: Final = 0x1000

PIXEL_PROFILE: Final = 1  # JXL_COLOR_PROFILE_TARGET_DATA
DATA_TYPES: Final = {8: 2, 16: 3}  # JxlDataType by bits
COLOUR_SPACE_AT: Final = slice(16, 20)  # in the header of an ICC profile
Fields = ctypes.c_uint32 * 64  # A buffer for any libjxl structure, indexed in 32-bit fields.

# Indices into JxlBasicInfo:
WIDTH, HEIGHT = 1, 2
BITS: Final = 3
KEEPS_PROFILE: Final = 9
HAS_PREVIEW: Final = 10
IS_ANIMATED: Final = 11
ORIENTATION: Final = 12
COLOUR_CHANNELS: Final = 13
ALPHA_BITS: Final = 15

TRANSFER: Final = 20  # an index into JxlColorEncoding
LINEAR, SRGB = 8, 13  # values of JxlTransferFunction


class JpegXl(WholeFrames):
    """The first frame of a JPEG XL, without its orientation.

    ``info["has_more"]`` is true if the file has further frames, a preview or a gain map.
    """

    format = "JXL"

    @override
    def _open(self) -> None:
        self._data = cast("IO[bytes]", self.fp).read()
        with _decoder(self._data) as (call, info):
            length = ctypes.c_size_t()
            call("GetICCProfileSize", PIXEL_PROFILE, ctypes.byref(length))
            profile = ctypes.create_string_buffer(length.value)
            call("GetColorAsICCProfile", PIXEL_PROFILE, profile, length)
            encoding = Fields()
            with suppress(BrokenContainerError):  # a file with an ICC profile has no encoding
                call("GetColorAsEncodedProfile", PIXEL_PROFILE, encoding)
        if profile.raw[COLOUR_SPACE_AT] == b"CMYK":
            raise UnsupportedFormatError("JPEG XL in CMYK is not supported.")
        self._size = info[WIDTH], info[HEIGHT]
        colours = "L" if info[COLOUR_CHANNELS] == 1 else "RGB"
        self._mode = colours + ("A" if info[ALPHA_BITS] else "")
        self.bit_depth = 16 if info[BITS] > 8 else 8  # noqa: PLR2004  # libjxl scales the values
        self.info["icc_profile"] = profile.raw
        transfer = encoding[TRANSFER]
        if colours == "L" and transfer in icc_profiles.HDR:  # a grey profile has no tag ``cicp``
            add_profile(self, icc_profiles.profile_from_cicp(icc_profiles.SRGB, transfer))
        self.getexif()[ExifTags.Base.Orientation] = info[ORIENTATION]
        self.info["has_more"] = info[IS_ANIMATED] or info[HAS_PREVIEW] or has_gain_map(self._data)

    @override
    def decode_frame(self) -> Image.Image:
        return Image.frombytes(self.mode, self.size, self._decode(self._data, bits=8).data)

    def decode_values(self, data: bytes) -> NDArray[Any]:
        return self._decode(data, self.bit_depth)

    def _decode(self, data: bytes, bits: int) -> NDArray[Any]:
        pixels = np.zeros((self.height, self.width, len(self.mode)), f"uint{bits}")
        with _decoder(data) as (call, _):
            call("ProcessInput", expected=NEEDS_BUFFER)
            layout = Fields(len(self.mode), DATA_TYPES[bits])  # JxlPixelFormat
            call("SetImageOutBuffer", layout, pixels.ctypes, ctypes.c_size_t(pixels.nbytes))
            call("ProcessInput", expected=FULL_IMAGE)
        return pixels


@contextmanager
def _decoder(data: bytes) -> Iterator[tuple[Callable[..., None], Any]]:
    """Read the header; yield a function that calls the decoder, and the file's JxlBasicInfo."""
    decoder = ctypes.c_void_p(LIBRARY.JxlDecoderCreate(None))
    if decoder.value is None:
        raise MemoryError

    def call(name: str, *arguments: object, expected: int = 0) -> None:
        if getattr(LIBRARY, f"JxlDecoder{name}")(decoder, *arguments) != expected:
            raise BrokenContainerError(f"{name} failed")

    try:
        call("SubscribeEvents", COLOUR_ENCODING | FULL_IMAGE)
        call("SetKeepOrientation", 1)
        call("SetUnpremultiplyAlpha", 1)
        call("SetInput", data, ctypes.c_size_t(len(data)))
        call("ProcessInput", expected=COLOUR_ENCODING)
        info = Fields()
        colours = Fields()
        call("GetBasicInfo", info)
        if not info[KEEPS_PROFILE]:  # a lossy file: its colours can be decoded to any space
            call("GetColorAsEncodedProfile", PIXEL_PROFILE, colours)
            if colours[TRANSFER] == LINEAR:  # linear values would show banding in 8 bits
                colours[TRANSFER] = SRGB
                call("SetPreferredColorProfile", colours)
        yield call, info
    finally:
        LIBRARY.JxlDecoderDestroy(decoder)
