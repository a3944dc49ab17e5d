"""Decode an original with an old ``DecoderVersion`` into the picture that was judged and edited.

- An orientation is ignored after a damaged EXIF tag, and in a JPEG 2000.
- A grey TIFF whose alpha is a plane of its own is invisible.
- A GIF frame that reaches beyond the canvas enlarges it.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from typing import IO, Final, override

from PIL import Image
from PIL.ImageFile import ImageFile
from PIL.TiffImagePlugin import PLANAR_CONFIGURATION

from photo_pipeline.domain.values.pictures.decoding import DecoderVersion
from photo_pipeline.imaging.containers.tiff import OFFSET_BYTES
from photo_pipeline.imaging.decode.damaged_exif import ExifEntry, orient_by_first_entries
from photo_pipeline.imaging.decode.headers.tiff import VALUE_BYTES
from photo_pipeline.imaging.decode.readers.gif import Gif
from photo_pipeline.imaging.decode.readers.tiff import PLANAR, Tiff, open_any_tiff

OPAQUE: Final = 255

# Not an argument, because every stage decodes, also those of other packages through the SDK.
_version: Final = ContextVar("decoder_version", default=DecoderVersion.CURRENT)


@contextmanager
def decoding_as(version: DecoderVersion) -> Iterator[None]:
    """Open all files with the rules of *version* inside this block."""
    token = _version.set(version)
    try:
        yield
    finally:
        _version.reset(token)


def is_legacy() -> bool:
    return _version.get() <= DecoderVersion.WIDE_PALETTES


def is_lenient_with_jpeg() -> bool:
    return _version.get() <= DecoderVersion.LENIENT_JPEG


def orient_as_stored(name: str, image: Image.Image) -> None:
    """Make *image*, whose format is *name*, ignore the orientations that old versions ignore."""
    if name == "jpeg2000":
        image.info.pop("xmp", None)
    orient_by_first_entries(name, image, _count_undamaged)


def _count_undamaged(entries: list[ExifEntry], exif_bytes: int) -> int:
    """Return the number of *entries* before the first one whose value lies outside the EXIF."""
    total_bytes = 0
    for index, (_, type_, value_count, offset) in enumerate(entries):
        value_bytes = value_count * VALUE_BYTES[type_] if type_ < len(VALUE_BYTES) else 0
        if value_bytes > OFFSET_BYTES:
            total_bytes += value_bytes
            is_skipped = total_bytes > exif_bytes  # a wrong length, unlike a wrong offset
            if not is_skipped and offset + value_bytes > exif_bytes:
                return index
    return len(entries)


class _LegacyTiff(Tiff):
    @override
    def load_end(self) -> None:
        super().load_end()
        if self.mode in {"LA", "La", "PA"} and self.tag_v2.get(PLANAR_CONFIGURATION) == PLANAR:
            self.putalpha(0)


class _LegacyGif(Gif):
    @override
    def _handle_overflow(self, width: int, height: int) -> None:
        """Give the area by which an opaque frame has enlarged the canvas its first colour."""
        if self._frame_transparency is not None:
            return
        palette = self._frame_palette.palette if self._frame_palette else bytes(3)
        colour = (*palette[:3], OPAQUE)
        self.im.paste(colour, (width, 0, *self.size))
        self.im.paste(colour, (0, height, *self.size))


LEGACY_OPENERS: Final[dict[str, Callable[[IO[bytes]], ImageFile]]] = {
    "gif": _LegacyGif,
    "tiff": partial(open_any_tiff, plugin=_LegacyTiff),
}
