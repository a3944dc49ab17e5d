"""Read the header of an AVIF or HEIC, and refuse what no camera writes."""

from typing import IO, Final

from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.imaging.containers.blocks import BrokenContainerError
from photo_pipeline.imaging.containers.boxes import file_boxes
from photo_pipeline.imaging.containers.file_bytes import Data, FileBytes
from photo_pipeline.imaging.containers.heif_picture import all_items, main_picture
from photo_pipeline.imaging.decode.headers.without_pixels import WithoutPixels
from photo_pipeline.imaging.decode.orientation import SIDEWAYS, UPRIGHT

HEIC_ITEMS: Final = frozenset({b"hvc1", b"grid", b"tmap", b"jpeg", b"Exif", b"mime", b"uri "})
"""What phones and cameras write: pictures, grids of them, HDR, thumbnails (Sony), and metadata."""


def read_avif(source: IO[bytes]) -> WithoutPixels:
    """Return the main picture of an AVIF, or its first frame."""
    data = FileBytes(source)
    picture = main_picture(data)
    if any(box.kind == b"mdat" and box.end > len(data) for box in file_boxes(data)):
        raise BrokenContainerError("the pixels are truncated")
    left, top, right, bottom = picture.crop
    image = WithoutPixels((right - left, bottom - top), exif=picture.exif)
    image.set_orientation(picture.orientation)
    return image


def read_heic(source: IO[bytes]) -> WithoutPixels:
    """Return the main picture of a HEIC, upright; raise the errors of ``check_heic``."""
    data = FileBytes(source)
    check_heic(data)
    picture = main_picture(data)
    left, top, right, bottom = picture.crop
    size = right - left, bottom - top
    sideways = picture.orientation in SIDEWAYS
    image = WithoutPixels(size[::-1] if sideways else size, exif=picture.exif)
    image.set_orientation(UPRIGHT)  # libheif rotates while decoding, so ignore EXIF
    return image


def check_heic(data: Data) -> None:
    """Refuse a HEIC with items that libheif must not see.

    Many libheif vulnerabilities were in the code for rare items, such as ``iden``. Texts that are
    not ASCII would crash the plug-in, and the process with it. Raises UnreadableImageError, or a
    parsing error such as BrokenContainerError if the lists of items are damaged.
    """
    # A ``mini`` box has items that ``all_items`` does not find, so refuse the box itself.
    box_kinds = {box.kind for box in file_boxes(data)}
    item_kinds = {b"mini"} if b"mini" in box_kinds else set()
    for item in all_items(data):
        item_kinds.add(item.kind)
        if not all(text.isascii() for text in (item.kind, *item.texts)):
            raise UnreadableImageError("The image cannot be read: the name of an item is not ASCII")
    if refused_kinds := item_kinds - HEIC_ITEMS:
        name = refused_kinds.pop().decode("latin-1")
        if not name.isprintable():
            raise BrokenContainerError("an item has no type")
        raise UnreadableImageError(
            f"The image cannot be read: it has a part of the type {name!r}, which cameras do not "
            "write. Save it as JPEG."
        )
