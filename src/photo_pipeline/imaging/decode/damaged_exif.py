"""Open a photo and find its orientation despite damaged EXIF."""

import struct
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

from PIL import ExifTags, Image
from PIL.TiffImagePlugin import ImageFileDirectory_v2

from photo_pipeline.imaging.containers.tiff import COUNT_BYTES, ENTRY_BYTES
from photo_pipeline.imaging.decode.orientation import orientation

PREFIX: Final = b"Exif\0\0"
ORIENTED_BY_EXIF: Final = frozenset({"jpeg", "png", "webp"})

type ExifEntry = tuple[
    int, int, int, int
]  # tag, type, number of values, and the values or their offset

_read_value: Final = ImageFileDirectory_v2.__getitem__


def _read_value_or_zero(directory: ImageFileDirectory_v2, tag: int) -> Any:
    """Return 0 for a number that lies outside the EXIF.

    Pillow raises an error for it, also while it opens a JPEG, an AVIF or a TIFF.
    """
    try:
        return _read_value(directory, tag)
    except LookupError:
        if tag not in directory:
            raise
        return 0


ImageFileDirectory_v2.__getitem__ = _read_value_or_zero  # type: ignore[method-assign]


def orient_by_first_entries(
    name: str,
    image: Image.Image,
    count_usable: Callable[[list[ExifEntry], int], int] = lambda entries, _: len(entries),
) -> None:
    """Take the orientation of *image* from what is left of a truncated EXIF directory.

    Pillow would drop the whole directory. *name* is the format. *count_usable* gets the remaining
    entries and the size of the EXIF, and returns how many of the entries count.
    """
    if name not in ORIENTED_BY_EXIF:
        return
    with suppress(Exception):  # the parsers may raise anything on missing or damaged EXIF
        exif = image.info["exif"].removeprefix(PREFIX).removeprefix(PREFIX)
        order = "<" if exif.startswith(b"II") else ">"
        (count_at,) = struct.unpack_from(f"{order}I", exif, 4)
        (count,) = struct.unpack_from(f"{order}H", exif, count_at)
        table_at = count_at + COUNT_BYTES
        remaining = min(count, (len(exif) - table_at) // ENTRY_BYTES)
        table = exif[table_at : table_at + remaining * ENTRY_BYTES]
        usable = count_usable(list(struct.iter_unpack(f"{order}HHII", table)), len(exif))
        if usable < count:
            shortened = exif[:count_at] + struct.pack(f"{order}H", usable) + exif[table_at:]
            repaired = Image.Image()
            repaired.info = image.info | {"exif": shortened}
            Image.Image.getexif(image)[ExifTags.Base.Orientation] = orientation(repaired)
