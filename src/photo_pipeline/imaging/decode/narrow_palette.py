"""Correct a TIFF whose palette has 8-bit values in its 16-bit fields, as some scanners write it.

Pillow shows such a file as black. libtiff assumes 8 bits if no value exceeds 255. The file itself
is corrected, so that a stage with a decoder of its own checks the colours that renditions show.
"""

import io
from typing import Final

from PIL import Image, TiffTags
from PIL.TiffImagePlugin import COLORMAP, TiffImageFile

from photo_pipeline.imaging.containers.file_bytes import FileBytes
from photo_pipeline.imaging.decode.header import reopened
from photo_pipeline.imaging.decode.headers.tiff import KEPT, Directories

MAX_NARROW_VALUE: Final = 255
TIFF_BYTE_ORDERS: Final = (b"II", b"MM")


def _has_narrow_palette(image: Image.Image) -> bool:
    """Return whether *image*, of which only the header is needed, is such a TIFF."""
    if not isinstance(image, TiffImageFile) or image.mode not in {"P", "PA"}:
        return False
    tags = image.tag_v2
    return tags.tagtype[COLORMAP] == TiffTags.SHORT and max(tags[COLORMAP]) <= MAX_NARROW_VALUE


def with_wide_palette(data: bytes) -> bytes:
    """Return the file *data* with a correct palette; raise the errors of ``reopened``."""
    if not data.startswith(TIFF_BYTE_ORDERS) or not _has_narrow_palette(reopened(data)):
        return data
    directories = Directories(FileBytes(io.BytesIO(data)), KEPT)
    tags = directories.main_page()
    if COLORMAP not in tags:
        return data
    palette = tags[COLORMAP]
    # A repeated byte scales 255 to 65,535, in either byte order. The other byte of a value is 0.
    pairs = zip(palette.value[::2], palette.value[1::2], strict=True)
    wide = b"".join(bytes([first | second]) * 2 for first, second in pairs)
    return data[: palette.at] + wide + data[palette.at + len(wide) :]
