"""Insert and remove the manifest store of a JPEG, PNG or WebP (C2PA 2.2, annex A).

Removing the store gives the same bytes as before, so signing never changes a later stage's input.

The *manifest store* is the block of bytes that contains a file's Content Credentials.
"""

import struct
import zlib
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from photo_pipeline.imaging.containers import jpeg_segments, png, webp
from photo_pipeline.imaging.containers.blocks import DAMAGE
from photo_pipeline.imaging.containers.boxes import HEADER_BYTES
from photo_pipeline.imaging.containers.jpeg import JUMBF, JUMBF_PART
from photo_pipeline.imaging.containers.jpeg_segments import (
    APP0,
    APP11,
    MAX_PAYLOAD,
    SEGMENT_HEAD,
    SOI,
    head,
    make_segment,
)
from photo_pipeline.imaging.containers.multi_picture import ENTRY, find_entries

JPEG: Final = jpeg_segments.SIGNATURE
PNG: Final = png.SIGNATURE
WEBP: Final = webp.SIGNATURE
MAGIC: Final = (JPEG, PNG, WEBP)  # The formats that can embed a manifest store.
PNG_AFTER_HEADER: Final = 33  # the offset after the signature and IHDR
BOX_NUMBER: Final = 0x211  # identifies our box in each of the JPEG segments that it spans
MAX_PART_BYTES: Final = MAX_PAYLOAD - JUMBF_PART.size - HEADER_BYTES
"""How much of the box's content fits in a JPEG segment, which also repeats the box's header."""


def can_embed(data: bytes) -> bool:
    return data.startswith(MAGIC)


def insertion_offset(data: bytes) -> int:
    if data.startswith(JPEG):  # after the JFIF segment, which must be the first
        # Bytes 0 and 1 start the file. The first segment's marker and length have 2 bytes each.
        first_marker = data[3]
        first_length = int.from_bytes(data[4:6], "big")  # counts from byte 4
        return 4 + first_length if first_marker == APP0 else len(SOI)
    return PNG_AFTER_HEADER if data.startswith(PNG) else len(data)


def wrapped(data: bytes, store: bytes) -> bytes:
    """Return *store* as the segments or the chunk to insert into the file *data*."""
    if data.startswith(JPEG):
        box_head = store[:HEADER_BYTES]
        box_content = store[HEADER_BYTES:]
        segments = b""
        for number, at in enumerate(range(0, len(box_content), MAX_PART_BYTES), start=1):
            payload = JUMBF_PART.pack(JUMBF, BOX_NUMBER, number) + box_head
            payload += box_content[at : at + MAX_PART_BYTES]
            segments += make_segment(APP11, payload)
        return segments
    if data.startswith(PNG):
        checksum = struct.pack(">I", zlib.crc32(png.CREDENTIALS + store))
        return png.CHUNK_HEAD.pack(len(store), png.CREDENTIALS) + store + checksum
    return webp.CHUNK_HEAD.pack(webp.CREDENTIALS, len(store)) + store


def inserted(data: bytes, segments: bytes) -> bytes:
    """Return the file *data* with *segments*, the result of ``wrapped``."""
    at = insertion_offset(data)
    signed = b"".join((data[:at], segments, data[at:]))
    return with_size(signed, len(signed))


def removed(data: bytes) -> bytes:
    """Return the file *data* without its manifest store."""
    kept_parts = []
    at = 0
    for start, end in _parts(data):
        kept_parts.append(data[at:start])
        at = end
    if not kept_parts:  # the file has no manifest store
        return data
    unsigned = b"".join((*kept_parts, data[at:]))
    return with_size(unsigned, len(unsigned))


def with_size(data: bytes, size: int) -> bytes:
    """Return *data* with its headers updated for a file of *size* bytes.

    A WebP stores its own size. A JPEG with two pictures stores the size of the first picture.
    """
    if data.startswith(WEBP):
        riff_size = struct.pack("<I", size - 8)  # does not count "RIFF" and this field
        return b"".join((data[:4], riff_size, data[8:]))
    if not data.startswith(JPEG):
        return data
    if entries_at := find_entries(data):
        kind, _, *rest_of_entry = ENTRY.unpack_from(data, entries_at)
        _, second_size, *_ = ENTRY.unpack_from(data, entries_at + ENTRY.size)
        entry = ENTRY.pack(kind, size - second_size, *rest_of_entry)
        return b"".join((data[:entries_at], entry, data[entries_at + ENTRY.size :]))
    return data


def _parts(data: bytes) -> Iterator[tuple[int, int]]:
    """Yield the start and end of each segment of the manifest store; stop at corrupt data."""
    if data.startswith(JPEG):
        for marker, start, end in head(data).found:
            if marker == APP11 and data.startswith(JUMBF, start):
                yield start - SEGMENT_HEAD, end
    elif data.startswith(PNG):
        for kind, start, end in png.read_chunks(data):
            if kind == png.CREDENTIALS:
                yield start - png.CHUNK_HEAD.size, end + png.CHECKSUM_BYTES
    elif data.startswith(WEBP):
        with suppress(*DAMAGE):
            for kind, start, end in webp.read_chunks(data, webp.FIRST_CHUNK, len(data)):
                if kind == webp.CREDENTIALS:
                    yield start - webp.CHUNK_HEAD.size, webp.padded_end(start, end)
