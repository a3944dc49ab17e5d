"""Read the metadata segments of a JPEG (ITU-T T.81, annex B), and what follows its end."""

import struct
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Final, NamedTuple

from photo_pipeline.imaging.containers.blocks import Block, BlockKind, BrokenContainerError
from photo_pipeline.imaging.containers.boxes import HEADER_BYTES
from photo_pipeline.imaging.containers.jpeg_segments import (
    APP0,
    APP1,
    APP2,
    APP11,
    APP13,
    APP14,
    COM,
    EOI,
    SOS,
    Segment,
    head,
    segments,
)

PICTURE: Final = frozenset(
    {0xC4, 0xD9, SOS, 0xDB, 0xDD, *range(0xC0, 0xC4), *range(0xC5, 0xCC), *range(0xCD, 0xD0)}
)
"""Markers of tables, frames, scans and the end."""
LAST_BYTES: Final = 256
"""How many bytes at the file's end to search for the end marker: some cameras append zeros."""
JFIF_BYTES: Final = 14  # size of a JFIF segment without a thumbnail
EXIF: Final = b"Exif\0\0"
XMP: Final = b"http://ns.adobe.com/xap/1.0/\0"
MPF: Final = b"MPF\0"
PHOTOSHOP: Final = b"Photoshop 3.0\0"
RESOURCE: Final = b"8BIM"  # the first bytes of each of Photoshop's image resources

SIGNATURES: Final[tuple[tuple[int, bytes, BlockKind], ...]] = (
    (APP1, EXIF, BlockKind.EXIF),
    (APP1, b"Exif\0\xff", BlockKind.EXIF),
    (APP1, XMP, BlockKind.XMP),
    (APP0, b"JFXX\0", BlockKind.THUMBNAIL),
    (APP2, b"ICC_PROFILE\0", BlockKind.ICC),
    (APP2, MPF, BlockKind.PICTURES),
    (APP13, PHOTOSHOP, BlockKind.PHOTOSHOP),
    (APP14, b"Adobe", BlockKind.TECHNICAL),
)
JUMBF: Final = b"JP"
"""The first bytes of an APP11 segment with a part of a JUMBF box (ISO/IEC 19566-5, annex D)."""
JUMBF_PART: Final = struct.Struct(">2sHI")
"""The header of each part of a box: the JUMBF signature, the box number, and the part number."""
CONTENT_TYPE_AT: Final = slice(16, 20)
"""Where a JUMBF box names its content; ``c2pa`` means Content Credentials."""
EXTENDED_XMP: Final = b"http://ns.adobe.com/xmp/extension/\0"
GUID_BYTES: Final = 32
EXTENDED_XMP_HEAD: Final = 40  # GUID, full length and offset, before the bytes


class _BoxPart(NamedTuple):
    """The part of a JUMBF box that one segment contains."""

    box: int
    number: int
    payload: bytes


def jpeg_blocks(data: bytes, *, every_byte: bool) -> Iterator[Block]:
    """Yield the blocks of a JPEG.

    *every_byte* includes blocks between and after the scans. Otherwise reading stops at the first
    scan and checks only the file's end. That finds metadata, but cannot prove its absence.
    """
    # Extended XMP and JUMBF boxes can span several segments. Their parts are joined below.
    xmp_parts: list[bytes] = []
    jumbf_parts: list[_BoxPart] = []
    segment_spans, _, read_up_to = segments(data) if every_byte else head(data)
    for marker, payload in _payloads(data, segment_spans):
        if marker == APP1 and payload.startswith(EXTENDED_XMP):
            xmp_parts.append(payload[len(EXTENDED_XMP) :])
        elif marker == APP11 and payload.startswith(JUMBF) and len(payload) > JUMBF_PART.size:
            _, box, number = JUMBF_PART.unpack_from(payload)
            jumbf_parts.append(_BoxPart(box, number, payload[JUMBF_PART.size :]))
        else:
            yield from _segment(marker, payload)
    if read_up_to is None:
        raise BrokenContainerError("the picture has no end")
    # Sorting puts the parts in order: each begins with its GUID, the full length and its offset.
    for _, parts in groupby(sorted(xmp_parts), lambda part: part[:GUID_BYTES]):
        yield Block(BlockKind.XMP, b"".join(part[EXTENDED_XMP_HEAD:] for part in parts))
    for _, box_parts in groupby(sorted(jumbf_parts), lambda part: part.box):
        yield _box([part.payload for part in box_parts])
    if not every_byte and data[-LAST_BYTES:].rstrip(b"\0").endswith(EOI):
        read_up_to = len(data)  # the file ends like a JPEG, so assume that it has no trailing data
    if read_up_to < len(data):
        yield Block(BlockKind.TRAILING, data[read_up_to:] if every_byte else b"")


def _payloads(data: bytes, spans: Sequence[Segment]) -> list[tuple[int, bytes]]:
    """Return the marker and payload of each segment that is not a part of the picture.

    Photoshop continues long image resources in the next segments, which are joined to the first.
    """
    segment_parts: list[tuple[int, list[bytes]]] = []
    follows_photoshop = False
    for marker, start, end in spans:
        if marker in PICTURE:
            continue
        payload = data[start:end]
        is_photoshop = marker == APP13 and payload.startswith(PHOTOSHOP)
        if is_photoshop and follows_photoshop and not payload.startswith(PHOTOSHOP + RESOURCE):
            _, parts = segment_parts[-1]
            parts.append(payload.removeprefix(PHOTOSHOP))
        else:
            segment_parts.append((marker, [payload]))
        follows_photoshop = is_photoshop
    return [(marker, b"".join(parts)) for marker, parts in segment_parts]


def _box(parts: Sequence[bytes]) -> Block:
    """Join the parts of a JUMBF box, each of which repeats the box's header."""
    data = b"".join((parts[0], *(part[HEADER_BYTES:] for part in parts[1:])))
    is_c2pa = data[CONTENT_TYPE_AT] == b"c2pa"
    return Block(BlockKind.CREDENTIALS if is_c2pa else BlockKind.UNKNOWN, data, name="APP11")


def _segment(marker: int, payload: bytes) -> Iterator[Block]:
    if marker == COM:
        yield Block(BlockKind.COMMENT, payload)
        return
    if marker == APP0 and payload.startswith(b"JFIF\0"):
        if len(payload) != JFIF_BYTES:
            yield Block(BlockKind.THUMBNAIL, payload[JFIF_BYTES:])
        return
    for number, signature, kind in SIGNATURES:
        if marker == number and payload.startswith(signature):
            yield Block(kind, payload[len(signature) :])
            return
    yield Block(BlockKind.UNKNOWN, payload, name=f"APP{marker - APP0}")
