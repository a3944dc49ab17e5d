"""Read the formats in HEIF containers: AVIF and HEIC."""

from contextlib import suppress
from typing import IO, Any, Final, override

import imagecodecs
import numpy as np
import pillow_heif.options
from numpy.typing import NDArray
from PIL import AvifImagePlugin, Image
from PIL.AvifImagePlugin import AvifImageFile
from PIL.ImageFile import ImageFile
from pillow_heif import HeifImageFile

from photo_pipeline.imaging.containers.blocks import DAMAGE
from photo_pipeline.imaging.containers.file_bytes import Data, FileBytes
from photo_pipeline.imaging.containers.heif_picture import UNSPECIFIED_COLOUR, main_picture
from photo_pipeline.imaging.containers.stream_colour import read_av1_depth, read_stream_colour
from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import profile_from_cicp
from photo_pipeline.imaging.decode.headers.heif import check_heic
from photo_pipeline.imaging.decode.readers.profiles import add_profile
from photo_pipeline.imaging.decode.readers.whole_frames import WholeFrames

# Decode in the calling thread: each photo gets one core, and ``is_out_of_memory`` sees one thread.
AvifImagePlugin.DEFAULT_MAX_THREADS = 1
pillow_heif.options.DECODE_THREADS = 0
pillow_heif.options.THUMBNAILS = False  # skip the extra pictures in a HEIC
pillow_heif.options.DEPTH_IMAGES = False
pillow_heif.options.AUX_IMAGES = False

MAX_AVIF_PIXELS: Final = 2**31 - 1  # Pillow passes its limit to libavif as a C integer


class Avif(AvifImageFile):
    """An AVIF that may have as many pixels as any other picture."""

    bit_depth = 8

    def decode_values(self, data: bytes) -> NDArray[Any]:
        """Decode with the libavif of imagecodecs, because Pillow's gives only 8 bits."""
        return np.asarray(imagecodecs.avif_decode(data, index=0, numthreads=1))

    @override
    def load(self) -> Any:
        """Double Pillow's pixel limit for this call, because it gives libavif only half of it."""
        limit = Image.MAX_IMAGE_PIXELS
        Image.MAX_IMAGE_PIXELS = limit and 2 * min(limit, MAX_AVIF_PIXELS)
        try:
            return super().load()
        finally:
            Image.MAX_IMAGE_PIXELS = limit


class CroppedAvif(WholeFrames):
    """An AVIF that is cropped as its container says (``clap``), which Pillow ignores."""

    format = AvifImageFile.format

    def __init__(self, source: IO[bytes], whole: Avif, box: tuple[int, int, int, int]) -> None:
        self._whole = whole
        self._box = box
        super().__init__(source)

    @override
    def _open(self) -> None:
        left, top, right, bottom = self._box
        self._size = right - left, bottom - top
        self._mode = self._whole.mode
        self.info = self._whole.info  # shared, because loading a frame adds its duration
        self.n_frames = self._whole.n_frames
        self.is_animated = self._whole.is_animated

    @property
    def bit_depth(self) -> int:
        return self._whole.bit_depth

    @override
    def seek(self, frame: int) -> None:
        self._whole.seek(frame)

    @override
    def tell(self) -> int:
        return self._whole.tell()

    @override
    def decode_frame(self) -> Image.Image:
        return self._whole.crop(self._box)

    def decode_values(self, data: bytes) -> NDArray[Any]:
        left, top, right, bottom = self._box
        return self._whole.decode_values(data)[top:bottom, left:right]


class Heic(HeifImageFile):
    """A HEIC that can also be decoded with all its bits."""

    @property
    def bit_depth(self) -> int:
        return int(self.info["bit_depth"])

    def decode_values(self, data: bytes) -> NDArray[Any]:
        heif = pillow_heif.open_heif(data, convert_hdr_to_8bit=False, hdr_to_16bit=False)
        return np.asarray(heif)


def open_avif(source: IO[bytes]) -> ImageFile:
    """Open an AVIF, and make a profile if only H.273 codes describe its colours.

    Removes XMP, because its orientation describes the picture before its conversion to AVIF. Only
    the container's rotation counts, which Pillow reports as the EXIF orientation.
    """
    whole = Avif(source)
    whole.info.pop("xmp", None)
    whole.bit_depth = read_av1_depth(FileBytes(source))
    image: ImageFile = whole
    colour = UNSPECIFIED_COLOUR
    with suppress(*DAMAGE):
        picture = main_picture(FileBytes(source))
        colour = picture.colour
        if picture.size == whole.size and picture.crop != (0, 0, *whole.size):
            image = CroppedAvif(source, whole, picture.crop)
    _add_colours(image, colour, FileBytes(source))
    return image


def open_heic(source: IO[bytes]) -> Heic:
    """Open a HEIC, and make a profile if only H.273 codes describe its colours.

    Raises the errors of ``check_heic`` before libheif sees the file.
    """
    data = source.read()
    check_heic(data)
    source.seek(0)
    image = Heic(source)  # type: ignore[no-untyped-call]  # pillow_heif is untyped
    colour = UNSPECIFIED_COLOUR
    if codes := image.info.get("nclx_profile"):  # present only if the file has no profile
        colour = codes["color_primaries"], codes["transfer_characteristics"]
    _add_colours(image, colour, data)
    return image


def _add_colours(image: ImageFile, colour: tuple[int, int], data: Data) -> None:
    """Add a profile for the container's *colour*, or for the stream's if that is unspecified.

    An embedded profile overrides both, as in Chromium.
    """
    if "icc_profile" in image.info:
        return
    if colour == UNSPECIFIED_COLOUR:
        colour = read_stream_colour(data)
    add_profile(image, profile_from_cicp(*colour))
