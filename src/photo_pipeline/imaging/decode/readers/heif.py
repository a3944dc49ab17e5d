"""Read the formats in HEIF containers: AVIF and HEIC."""

from contextlib import suppress
from typing import IO, Any, cast

import pillow_heif.options
from PIL import AvifImagePlugin
from PIL.AvifImagePlugin import AvifImageFile
from PIL.ImageFile import ImageFile
from pillow_heif import HeifImageFile

from photo_pipeline.imaging.containers.blocks import DAMAGE
from photo_pipeline.imaging.containers.file_bytes import Data, FileBytes
from photo_pipeline.imaging.containers.heif_picture import UNSPECIFIED_COLOUR, main_picture
from photo_pipeline.imaging.containers.stream_colour import read_stream_colour
from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import HDR, profile_from_cicp
from photo_pipeline.imaging.decode.headers.heif import check_heic
from photo_pipeline.imaging.decode.readers.profiles import add_profile

# Decode in the calling thread: each photo gets one core, and ``is_out_of_memory`` sees one thread.
AvifImagePlugin.DEFAULT_MAX_THREADS = 1
pillow_heif.options.DECODE_THREADS = 0
pillow_heif.options.THUMBNAILS = False  # skip the extra pictures in a HEIC
pillow_heif.options.DEPTH_IMAGES = False
pillow_heif.options.AUX_IMAGES = False


class Avif(AvifImageFile):
    """An AVIF that is cropped as its container says (``clap``), which Pillow ignores."""

    def _open(self) -> None:
        super()._open()
        self._stored_size = self._size
        self._crop_box: tuple[int, int, int, int] | None = None
        self.colour = UNSPECIFIED_COLOUR
        with suppress(*DAMAGE):
            picture = main_picture(FileBytes(cast("IO[bytes]", self.fp)))
            self.colour = picture.colour
            left, top, right, bottom = picture.crop
            cropped_size = right - left, bottom - top
            if picture.size == self._stored_size and picture.size != cropped_size:
                self._crop_box = picture.crop
                self._size = cropped_size

    def load(self) -> Any:
        """Decode the whole frame, which ``load_end`` then crops."""
        if self.tile and self._crop_box:
            self._size = self._stored_size
            self._im = None
            self.tile = [self.tile[0]._replace(extents=(0, 0, *self._stored_size))]
        return super().load()

    def load_end(self) -> None:
        super().load_end()
        if self._crop_box:
            self.im = self.im.crop(self._crop_box)
            self._size = self.im.size


def open_avif(source: IO[bytes]) -> AvifImageFile:
    """Open an AVIF, and make a profile if only H.273 codes describe its colours.

    Removes XMP, because its orientation describes the picture before its conversion to AVIF. Only
    the container's rotation counts, which Pillow reports as the EXIF orientation.
    """
    image = Avif(source)
    image.info.pop("xmp", None)
    _add_colours(image, image.colour, FileBytes(source))
    return image


def open_heic(source: IO[bytes]) -> HeifImageFile:
    """Open a HEIC, and make a profile if only H.273 codes describe its colours.

    Raises the errors of ``check_heic`` before libheif sees the file.
    """
    data = source.read()
    check_heic(data)
    source.seek(0)
    image = HeifImageFile(source)
    colour = UNSPECIFIED_COLOUR
    if codes := image.info.get("nclx_profile"):  # present only if the file has no profile
        colour = codes["color_primaries"], codes["transfer_characteristics"]
    _add_colours(image, colour, data)
    return image


def _add_colours(image: ImageFile, colour: tuple[int, int], data: Data) -> None:
    """Add a profile for the container's *colour*, or for the stream's if that is unspecified."""
    has_profile = "icc_profile" in image.info
    if colour == UNSPECIFIED_COLOUR and not has_profile:
        colour = read_stream_colour(data)
    _, transfer = colour
    if not has_profile or transfer in HDR:  # HDR needs our profile, which tone-maps
        add_profile(image, profile_from_cicp(*colour))
