"""Find the main picture of an AVIF or HEIC, and how it is shown, without decoding it.

Sources: ISO/IEC 14496-12 and 23008-12; AV1 Image File Format 1.2.
"""

import struct
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from math import floor
from typing import Final

from photo_pipeline.imaging.containers import heif_items
from photo_pipeline.imaging.containers.blocks import MAX_DISPLAY_BYTES, BrokenContainerError
from photo_pipeline.imaging.containers.boxes import Box, file_boxes, find_box, read_boxes
from photo_pipeline.imaging.containers.file_bytes import Data

SAMPLE_ENTRY_HEAD: Final = 78
"""Bytes in a visual sample entry before its child boxes (14496-12, 12.1.3)."""
TRACK_SIZE_AT: Final = (76, 88)
"""The offset of width and height in a track header, by its version (8.3.2)."""

# The box ``ftyp``, with which the file begins.
_MAJOR_BRAND: Final = slice(8, 12)
_COMPATIBLE_BRANDS_AT: Final = 16
_MAX_FTYP_BYTES: Final = 1024

UNSPECIFIED_COLOUR: Final[tuple[int, int]] = 2, 2  # the H.273 codes of primaries and transfer

LEFT_RIGHT, TOP_BOTTOM = 1, 0  # what ``imir`` swaps
ORIENTATIONS: Final = {
    (0, None): 1, (1, None): 8, (2, None): 3, (3, None): 6,
    (0, LEFT_RIGHT): 2, (1, LEFT_RIGHT): 7, (2, LEFT_RIGHT): 4, (3, LEFT_RIGHT): 5,
    (0, TOP_BOTTOM): 4, (1, TOP_BOTTOM): 5, (2, TOP_BOTTOM): 2, (3, TOP_BOTTOM): 7,
}  # fmt: skip
"""The EXIF orientation, by counterclockwise quarter turns and the mirroring after them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HeifPicture:
    """The main picture: its stored size, its crop, and the rotation applied after cropping.

    ``crop`` is left, top, right and bottom. ``orientation`` is the container's rotation as an EXIF
    value, and overrides ``exif``. ``colour`` is primaries and transfer (H.273), 2 if unspecified.
    """

    size: tuple[int, int]
    crop: tuple[int, int, int, int]
    orientation: int
    exif: bytes
    colour: tuple[int, int]


def read_metas(data: Data) -> tuple[list[Box], Box | None]:
    """Return the outermost boxes ``meta``, and ``moov`` if the file has one."""
    boxes = [box for box in file_boxes(data) if box.kind in {b"meta", b"moov"}]
    metas = [box for box in boxes if box.kind == b"meta"]
    return metas, next((box for box in boxes if box.kind == b"moov"), None)


def all_items(data: Data) -> Iterator[heif_items.HeifItem]:
    """Yield the items of a file, including those in ``meta`` boxes that a reader may ignore."""
    metas, _ = read_metas(data)
    for meta in metas:
        for box in read_boxes(data, meta.after_flags, meta.end):
            if box.kind == b"iinf":
                yield from heif_items.read_items(data, box)


def main_picture(data: Data) -> HeifPicture:
    """Describe the main picture, or the first picture track of an animation.

    Raises one of the errors in ``blocks.DAMAGE`` if the file is damaged or truncated.
    """
    metas, moov = read_metas(data)
    brand = data[_MAJOR_BRAND]
    # "avis" means an animation, "avif" a still. The major brand overrides the compatible brands.
    if moov and (brand == b"avis" or (brand != b"avif" and b"avis" in _brands(data))):
        return _track(data, moov)
    if not metas:
        raise BrokenContainerError("no list of items")
    # With several ``meta`` boxes, libheif uses the last, and libavif refuses the file.
    return _item(data, metas[-1])


def _brands(data: Data) -> Sequence[bytes]:
    size = int.from_bytes(data[:4], "big")
    listed = data[_COMPATIBLE_BRANDS_AT : min(size, _MAX_FTYP_BYTES)]
    return [listed[at : at + 4] for at in range(0, len(listed), 4)]


def primary_item(data: Data, pitm: Box) -> int:
    id_at = pitm.after_flags
    id_size = 4 if data[pitm.start] else 2  # 2 bytes in version 0
    return int.from_bytes(data[id_at : id_at + id_size], "big")


def _item(data: Data, meta: Box) -> HeifPicture:
    """Describe the main picture of a still image.

    ``pitm`` names the main item, ``iinf`` lists all items, and ``iref`` links them. ``iprp`` has
    their properties, such as the size (``ispe``).
    """
    boxes = boxes_by_kind(data, meta)
    if not {b"pitm", b"iinf", b"iprp"} <= boxes.keys():
        raise BrokenContainerError("a list of items is missing")
    main = primary_item(data, boxes[b"pitm"])
    references = heif_items.read_references(data, boxes[b"iref"]) if b"iref" in boxes else {}
    locations = heif_items.read_locations(data, boxes)
    tiles = references.get((b"dimg", main), ())
    for number in (main, *tiles):
        if any(end > len(data) for _, end in locations.get(number, ())):
            raise BrokenContainerError("the picture is truncated")
    properties = heif_items.read_properties(data, boxes[b"iprp"], main)
    size_offsets = [box.after_flags for box in properties if box.kind == b"ispe"]
    if not size_offsets:
        raise BrokenContainerError("the picture has no size")
    items = heif_items.read_items(data, boxes[b"iinf"])
    exif_ids = (item.number for item in items if item.kind == b"Exif")
    # A ``cdsc`` reference links metadata to the picture that it describes.
    main_exif_ids = (n for n in exif_ids if main in references.get((b"cdsc", n), ()))
    exif = next((_exif(data, locations.get(number, ())) for number in main_exif_ids), b"")
    size_at = size_offsets[-1]
    width, height = struct.unpack(">II", data[size_at : size_at + 8])
    return _transformed(data, (width, height), properties, exif)


def _track(data: Data, moov: Box) -> HeifPicture:
    """Describe the first AV1 track, skipping auxiliary tracks such as alpha."""
    for track in read_boxes(data, moov.start, moov.end):
        if track.kind != b"trak" or find_box(data, track, b"tref", b"auxl"):
            continue
        header = find_box(data, track, b"tkhd")
        samples = find_box(data, track, b"mdia", b"minf", b"stbl", b"stsd")
        if header is None or samples is None:
            continue
        entries_at = samples.after_flags + 4  # skip the number of entries
        for entry in read_boxes(data, entries_at, samples.end):
            if entry.kind == b"av01":
                version = data[header.start]
                at = header.start + TRACK_SIZE_AT[version]
                width, height = struct.unpack(">II", data[at : at + 8])  # 16.16 fixed point
                properties = list(read_boxes(data, entry.start + SAMPLE_ENTRY_HEAD, entry.end))
                exif = _track_exif(data, track)
                return _transformed(data, (width >> 16, height >> 16), properties, exif)
    raise BrokenContainerError("no track of pictures")


def boxes_by_kind(data: Data, meta: Box) -> dict[bytes, Box]:
    first_boxes: dict[bytes, Box] = {}
    for box in read_boxes(data, meta.after_flags, meta.end):
        first_boxes.setdefault(box.kind, box)
    return first_boxes


def _track_exif(data: Data, track: Box) -> bytes:
    meta = find_box(data, track, b"meta")
    boxes = boxes_by_kind(data, meta) if meta else {}
    if b"iinf" not in boxes:
        return b""
    for item in heif_items.read_items(data, boxes[b"iinf"]):
        if item.kind == b"Exif":
            locations = heif_items.read_locations(data, boxes)
            return _exif(data, locations.get(item.number, ()))
    return b""


def _exif(data: Data, extents: Sequence[tuple[int, int]]) -> bytes:
    """Return the TIFF structure of an EXIF item, whose first 4 bytes give its offset (A.2.1)."""
    payload = b""
    for start, end in extents:
        bytes_left = MAX_DISPLAY_BYTES - len(payload)
        payload += data[start : min(end, start + bytes_left)]
    tiff_at = 4 + int.from_bytes(payload[:4], "big")
    return payload[tiff_at:]


def _transformed(
    data: Data, size: tuple[int, int], properties: Sequence[Box], exif: bytes
) -> HeifPicture:
    """Apply the transformative properties, in this order: crop, rotate, mirror."""
    crop = (0, 0, *size)
    turns = 0
    mirror = None
    colour = UNSPECIFIED_COLOUR
    for box in properties:
        if box.kind == b"clap":
            crop = _aperture(data[box.start : box.end], size) or crop
        elif box.kind == b"irot":
            turns = data[box.start] & 3
        elif box.kind == b"imir":
            mirror = data[box.start] & 1
        elif box.kind == b"colr" and data[box.start : box.start + 4] == b"nclx":
            colour = struct.unpack(">HH", data[box.start + 4 : box.start + 8])
    return HeifPicture(
        size=size, crop=crop, orientation=ORIENTATIONS[turns, mirror], exif=exif, colour=colour
    )


def _aperture(content: bytes, size: tuple[int, int]) -> tuple[int, int, int, int] | None:
    """Return the part to show; None if it does not lie in the picture (14496-12, 12.1.4)."""
    numbers = struct.unpack(">IIIIiIiI", content[:32])  # four numerators with their denominators
    numerators = numbers[::2]
    denominators = numbers[1::2]
    if not all(denominators):
        return None
    width, height, right_of_centre, below_centre = map(
        Fraction, numerators, denominators, strict=True
    )
    full_width, full_height = size
    left = floor(right_of_centre + Fraction(full_width - width, 2))
    top = floor(below_centre + Fraction(full_height - height, 2))
    right = left + floor(width + Fraction(1, 2))
    bottom = top + floor(height + Fraction(1, 2))
    fits = 0 <= left < right <= full_width and 0 <= top < bottom <= full_height
    return (left, top, right, bottom) if fits else None
