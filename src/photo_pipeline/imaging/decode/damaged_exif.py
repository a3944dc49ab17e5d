"""Open a photo despite damaged EXIF, and with the orientation that it was stored with."""

import struct
from contextlib import suppress
from typing import Any, Final

from PIL import ExifTags, Image
from PIL.TiffImagePlugin import ImageFileDirectory_v2

from photo_pipeline.imaging.containers.tiff import COUNT_BYTES, ENTRY_BYTES, OFFSET_BYTES
from photo_pipeline.imaging.decode.headers.tiff import VALUE_BYTES
from photo_pipeline.imaging.decode.orientation import orientation

PREFIX: Final = b"Exif\0\0"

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


def orient_by_tags_before_damage(image: Image.Image) -> None:
    """Let only the tags before the first damage in the EXIF of *image* give its orientation.

    Stored photos were oriented in this way, and their covers and crops are fractions of that
    picture. Pillow would read past a value that lies outside the EXIF, and drop a whole directory
    that is too short for its count.
    """
    with suppress(Exception):  # the parsers may raise anything on damaged EXIF
        exif = image.info.get("exif", b"").removeprefix(PREFIX).removeprefix(PREFIX)
        if exif and (shortened := _shortened(exif)):
            undamaged = Image.Image()
            undamaged.info = image.info | {"exif": shortened}
            Image.Image.getexif(image)[ExifTags.Base.Orientation] = orientation(undamaged)


def _shortened(exif: bytes) -> bytes | None:
    """Return *exif* with its first directory ending before the damage, or None if it has none.

    Pillow does not say where the damage is, so this function visits the entries itself.
    """
    order = "<" if exif.startswith(b"II") else ">"
    (start,) = struct.unpack_from(f"{order}I", exif, 4)
    (count,) = struct.unpack_from(f"{order}H", exif, start)
    total_bytes = 0
    for index in range(count):
        at = start + COUNT_BYTES + index * ENTRY_BYTES
        if at + ENTRY_BYTES > len(exif):
            break
        _, type_, value_count, offset = struct.unpack_from(f"{order}HHII", exif, at)
        value_bytes = value_count * VALUE_BYTES[type_] if type_ < len(VALUE_BYTES) else 0
        if value_bytes > OFFSET_BYTES:
            total_bytes += value_bytes
            is_skipped = total_bytes > len(exif)  # a wrong length, unlike a wrong offset
            if not is_skipped and offset + value_bytes > len(exif):
                break
    else:
        return None
    return exif[:start] + struct.pack(f"{order}H", index) + exif[start + COUNT_BYTES :]
