"""Read a TIFF with 16-bit grey and a second channel, which Pillow cannot unpack."""

from typing import IO, Any, cast

import imagecodecs
import numpy as np
from numpy.typing import NDArray
from PIL import Image
from PIL.TiffImagePlugin import PLANAR_CONFIGURATION

from photo_pipeline.imaging.decode.orientation import orientation, upright
from photo_pipeline.imaging.decode.readers.tiff import DEEP_BITS, PLANAR, Tiff
from photo_pipeline.imaging.decode.readers.whole_frames import WholeFrames


class DeepGreyTiff(WholeFrames, Tiff):
    """A TIFF whose header Pillow reads, and whose pixels imagecodecs decodes."""

    bit_depth = DEEP_BITS

    def decode_values(self, data: bytes) -> NDArray[Any]:
        """Return the channels of the mode, upright as Pillow returns every TIFF."""
        values = imagecodecs.tiff_decode(data, index=self.tell())
        is_planar = self.tag_v2.get(PLANAR_CONFIGURATION) == PLANAR
        planes = values if is_planar else np.moveaxis(values, 2, 0)
        used_planes = map(Image.fromarray, planes[: len(self.getbands())])
        return np.dstack([np.asarray(upright(each, orientation(self))) for each in used_planes])

    def decode_frame(self) -> Image.Image:
        file = cast("IO[bytes]", self.fp)
        file.seek(0)
        high_bytes = (self.decode_values(file.read()) >> 8).astype(np.uint8)
        return Image.frombytes(self.mode, self.size, high_bytes.tobytes())
