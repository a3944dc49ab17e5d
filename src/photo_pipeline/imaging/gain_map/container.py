"""Append a gain map to a JPEG, split it off again, and find the maps that phones write."""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Final, NamedTuple

from photo_pipeline.imaging.containers.blocks import DAMAGE
from photo_pipeline.imaging.containers.jpeg import MPF, XMP
from photo_pipeline.imaging.containers.jpeg_segments import (
    APP0,
    APP1,
    APP2,
    APP11,
    MAX_PAYLOAD,
    SEGMENT_HEAD,
    SOI,
    head,
    make_segment,
)
from photo_pipeline.imaging.containers.multi_picture import ENTRY, TWO_PICTURES, find_entries
from photo_pipeline.imaging.gain_map.metadata import HDRGM, GainMapMetadata
from photo_pipeline.imaging.metadata.xmp_packet import with_description, without_description

ISO: Final = b"urn:iso:std:iso:ts:21496:-1\0"
APPLE: Final = b"http://ns.apple.com/HDRGainMap/1.0/"
VERSION: Final = bytes(4)
"""The primary picture's ISO payload: minimum reader version and writer version, both 0."""
PRIMARY_TYPE, UNDEFINED_TYPE = 0x030000, 0
"""Picture types in the Multi-Picture Format (MPF) index (CIPA DC-007, 5.2.3.3)."""
BYTE_ORDER_AT: Final = len(MPF)  # The origin of the offsets in the MPF index.
MAX_PICTURES: Final = 8
"""How many further pictures to look at. Phones write up to three, such as a depth map."""
_START: Final = re.compile(rb"\xff\xd8\xff")  # starts a JPEG; twice as fast as ``bytes.find``

DIRECTORY: Final = (
    f'<rdf:Description rdf:about="" xmlns:hdrgm="{HDRGM}"'
    ' xmlns:Container="http://ns.google.com/photos/1.0/container/"'
    ' xmlns:Item="http://ns.google.com/photos/1.0/container/item/" hdrgm:Version="1.0">'
    "<Container:Directory><rdf:Seq>"
    '<rdf:li rdf:parseType="Resource">'
    '<Container:Item Item:Semantic="Primary" Item:Mime="image/jpeg"/></rdf:li>'
    '<rdf:li rdf:parseType="Resource">'
    '<Container:Item Item:Semantic="GainMap" Item:Mime="image/jpeg" Item:Length="{}"/></rdf:li>'
    "</rdf:Seq></Container:Directory></rdf:Description>"
)
"""The XMP directory by which Android 14 finds the map."""


class Parts(NamedTuple):
    """A JPEG without its gain map, and the map as a JPEG without its metadata, or b""."""

    picture: bytes
    gain_map: bytes


def joined(parts: Parts, metadata: GainMapMetadata) -> bytes:
    """Return the picture with the gain map appended, for both ISO and Adobe readers.

    Returns the picture unchanged if its XMP segment has no room for the directory.
    """
    picture, gain_map = parts
    # The second picture in the file is the map, with its metadata in both forms.
    packet = with_description(b"", metadata.xmp())
    map_file = SOI + make_segment(APP1, XMP + packet) + make_segment(APP2, ISO + metadata.iso())
    map_file += gain_map[len(SOI) :]
    # The first picture announces the map in its XMP, and in an ISO segment.
    xmp_start, xmp_end = _xmp(picture)
    old_packet = picture[xmp_start + SEGMENT_HEAD + len(XMP) : xmp_end]
    packet = with_description(old_packet, DIRECTORY.format(len(map_file)))
    if len(XMP + packet) > MAX_PAYLOAD:
        return picture
    announcements = make_segment(APP1, XMP + packet) + make_segment(APP2, ISO + VERSION)
    before_index = picture[:xmp_start] + announcements
    # The MPF index follows. An entry has a picture's type, size and offset, and two unused fields.
    index_size = SEGMENT_HEAD + len(TWO_PICTURES) + 2 * ENTRY.size
    first_size = len(before_index) + index_size + len(picture) - xmp_end
    origin = len(before_index) + SEGMENT_HEAD + BYTE_ORDER_AT
    map_offset = first_size - origin
    entries = ENTRY.pack(PRIMARY_TYPE, first_size, 0, 0, 0)
    entries += ENTRY.pack(UNDEFINED_TYPE, len(map_file), map_offset, 0, 0)
    index = make_segment(APP2, TWO_PICTURES + entries)
    return b"".join((before_index, index, picture[xmp_end:], map_file))


def split(data: bytes) -> Parts:
    """Undo ``joined``. Any other file is returned whole, even if it has a gain map."""
    with suppress(*DAMAGE, ValueError):
        if entries_at := find_entries(data):
            _, first_size, *_ = ENTRY.unpack_from(data, entries_at)
            index_end = entries_at + 2 * ENTRY.size
            parts, metadata = _strip_gain_map(data[:first_size], data[first_size:], index_end)
            # Equal bytes prove that nothing else is in the file.
            if joined(parts, metadata) == data:
                return parts
    return Parts(data, b"")


def find(data: bytes) -> tuple[bytes, GainMapMetadata | bytes] | None:
    """Return the gain map of a JPEG and its metadata, or None if it has no map.

    The metadata of an Apple map is its raw XMP. Sizes and offsets in the file are ignored, because
    editors leave wrong values. Raises ValueError for a map that cannot be understood.
    """
    if not data.startswith(SOI):
        return None
    segments, _, head_end = head(data)
    announcements = (_announces(marker, data[start:end]) for marker, start, end in segments)
    if head_end is None or not any(announcements):
        return None
    for picture in _secondary_pictures(data, head_end):
        payloads = [(marker, picture[start:end]) for marker, start, end in head(picture).found]
        for marker, payload in payloads:  # ISO metadata takes precedence over XMP
            if marker == APP2 and payload.startswith(ISO):
                return picture, GainMapMetadata.from_iso(payload[len(ISO) :])
        for marker, payload in payloads:
            if marker == APP1 and payload.startswith(XMP):
                if HDRGM.encode() in payload:
                    return picture, GainMapMetadata.from_xmp(payload[len(XMP) :])
                if APPLE in payload:
                    return picture, payload[len(XMP) :]
    return None


def _announces(marker: int, payload: bytes) -> bool:
    if marker == APP2:
        return payload.startswith((MPF, ISO))
    return marker == APP1 and payload.startswith(XMP) and HDRGM.encode() in payload


def _secondary_pictures(data: bytes, at: int) -> Iterator[bytes]:
    """Yield the rest of *data* from each JPEG start marker after the offset *at*."""
    for _ in range(MAX_PICTURES):
        # This cannot match in pixel data, where 0xFF is followed by 0 or a restart code.
        found = _START.search(data, at)
        if found is None:
            return
        picture = data[found.start() :]
        yield picture
        at = found.end() + (head(picture).end or 0)


def _strip_gain_map(first: bytes, second: bytes, mpf_end: int) -> tuple[Parts, GainMapMetadata]:
    """Remove what ``joined`` adds to both pictures; the MPF index in *first* ends at *mpf_end*."""
    _xmp_segment, iso_segment, *_ = head(second).found
    _, iso_start, iso_end = iso_segment
    metadata = GainMapMetadata.from_iso(second[iso_start + len(ISO) : iso_end])
    xmp_start, xmp_end = _xmp(first)
    packet = first[xmp_start + SEGMENT_HEAD + len(XMP) : xmp_end]
    packet = without_description(packet, DIRECTORY.format(len(second)))
    remaining_xmp = make_segment(APP1, XMP + packet) if packet else b""
    picture = b"".join((first[:xmp_start], remaining_xmp, first[mpf_end:]))
    return Parts(picture, SOI + second[iso_end:]), metadata


def _xmp(picture: bytes) -> tuple[int, int]:
    """Return start and end of the XMP segment, or an empty span at which to insert one."""
    at = len(SOI)
    for marker, start, end in head(picture).found:
        if marker not in {APP0, APP1, APP11}:
            break
        if marker == APP1 and picture.startswith(XMP, start):
            return start - SEGMENT_HEAD, end
        at = end
    return at, at
