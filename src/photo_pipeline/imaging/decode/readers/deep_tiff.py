"""Decode a TIFF with several channels of 16 bits. Pillow keeps 8 bits, or cannot unpack it."""

from typing import IO, Any, Final, cast, override

import imagecodecs
import numpy as np
from numpy.typing import NDArray
from PIL import Image
from PIL.TiffImagePlugin import PLANAR_CONFIGURATION, TiffImageFile

from photo_pipeline.imaging.decode.orientation import SIDEWAYS, orientation
from photo_pipeline.imaging.decode.readers.tiff import DEEP_BITS, PLANAR, Tiff
from photo_pipeline.imaging.decode.readers.whole_frames import WholeFrames

UPSIDE_DOWN: Final = frozenset({3, 4, 7, 8})
MIRRORED: Final = frozenset({2, 3, 6, 7})
"""The orientations that reverse the rows, and the columns, after SIDEWAYS has swapped the two."""


def tiff_values(source: TiffImageFile, data: bytes) -> NDArray[Any]:
    """Return the channels of the mode of *source*, upright as Pillow returns every TIFF."""
    values: NDArray[Any] = imagecodecs.tiff_decode(data, index=source.tell())
    if source.tag_v2.get(PLANAR_CONFIGURATION) == PLANAR:
        values = np.moveaxis(values, 0, 2)
    turn = orientation(source)
    if turn in SIDEWAYS:
        values = values.swapaxes(0, 1)
    if turn in UPSIDE_DOWN:
        values = values[::-1]
    if turn in MIRRORED:
        values = values[:, ::-1]
    return values[..., : len(source.getbands())]


class DeepGreyTiff(WholeFrames, Tiff):
    """A TIFF with grey and a second channel, of which Pillow reads only the header."""

    bit_depth = DEEP_BITS

    def decode_values(self, data: bytes) -> NDArray[Any]:
        return tiff_values(self, data)

    @override
    def decode_frame(self) -> Image.Image:
        file = cast("IO[bytes]", self.fp)
        file.seek(0)
        high_bytes = (self.decode_values(file.read()) >> 8).astype(np.uint8)
        return Image.frombytes(self.mode, self.size, high_bytes.tobytes())
