"""Insert and remove the manifest store of a JPEG, PNG or WebP (C2PA 2.2, annex A).

Removing the store gives the same bytes as before, so signing never changes a later stage's input.

The *manifest store* is the block of bytes that contains a file's Content Credentials.
"""

import struct
import zlib
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

JPEG: Final = b"\xff\xd8\xff"
PNG: Final = b"\x89PNG\r\n\x1a\n"
WEBP: Final = b"RIFF"
MAGIC: Final = (JPEG, PNG, WEBP)  # The formats that can embed a manifest store.
APP0, APP2, APP11, SOS = 0xE0, 0xE2, 0xEB, 0xDA  # JPEG markers; SOS starts the scan
PAYLOAD_AT: Final = 4  # the offset in a JPEG segment, after its marker and length
TWO_PICTURES: Final = bytes.fromhex(
    "4d5046004d4d002a000000080003"  # MPF, big endian, three tags at offset 8
    "b00000070000000430313030"  # version 0100
    "b00100040000000100000002"  # two pictures
    "b00200070000002000000032"  # their entries at offset 50
    "00000000"  # the end of the tags
)  # fmt: skip
"""The start of the Multi-Picture Format (MPF) index in a JPEG with two pictures (CIPA DC-007)."""
ENTRY: Final = struct.Struct(">IIIHH")
"""An MPF entry: a picture's type, size and offset, and two dependent pictures."""
PNG_CHUNK: Final = b"caBX"
PNG_FIRST_CHUNK: Final = 33  # the offset after the signature and IHDR
WEBP_CHUNK: Final = b"C2PA"
JUMBF: Final = b"JP"
"""The first bytes of an APP11 segment with a part of a JUMBF box (ISO/IEC 19566-5, annex D)."""
BOX_NUMBER: Final = 0x211  # identifies our box in each of the JPEG segments that it spans
SEGMENT_HEAD: Final = 8  # "JP", number of the box, number of the segment
BOX_HEAD: Final = 8  # length and type, which each segment repeats
MAX_PAYLOAD: Final = 0xFFFF - 2 - SEGMENT_HEAD - BOX_HEAD  # 2: the length field counts itself


def can_embed(data: bytes) -> bool:
    return data.startswith(MAGIC)


def insertion_offset(data: bytes) -> int:
    if data.startswith(JPEG):  # after the JFIF segment, which must be the first
        # Bytes 0 and 1 start the file. The first segment's marker and length have 2 bytes each.
        first_marker = data[3]
        first_length = int.from_bytes(data[4:6], "big")  # counts from byte 4
        return 4 + first_length if first_marker == APP0 else 2
    return PNG_FIRST_CHUNK if data.startswith(PNG) else len(data)


def wrapped(data: bytes, store: bytes) -> bytes:
    """Return *store* as the segments or the chunk to insert into the file *data*."""
    if data.startswith(JPEG):
        box_head = store[:BOX_HEAD]
        box_content = store[BOX_HEAD:]
        segments = b""
        for number, at in enumerate(range(0, len(box_content), MAX_PAYLOAD), start=1):
            payload = JUMBF + struct.pack(">HI", BOX_NUMBER, number) + box_head
            payload += box_content[at : at + MAX_PAYLOAD]
            segments += struct.pack(">BBH", 0xFF, APP11, 2 + len(payload)) + payload
        return segments
    if data.startswith(PNG):
        chunk = PNG_CHUNK + store
        return struct.pack(">I", len(store)) + chunk + struct.pack(">I", zlib.crc32(chunk))
    return WEBP_CHUNK + struct.pack("<I", len(store)) + store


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
    if entries_at := _entries(data):
        kind, _, *rest_of_entry = ENTRY.unpack_from(data, entries_at)
        _, second_size, *_ = ENTRY.unpack_from(data, entries_at + ENTRY.size)
        entry = ENTRY.pack(kind, size - second_size, *rest_of_entry)
        return b"".join((data[:entries_at], entry, data[entries_at + ENTRY.size :]))
    return data


def _parts(data: bytes) -> Iterator[tuple[int, int]]:
    """Yield the start and end of each segment of the manifest store; stop at corrupt data."""
    with suppress(IndexError, struct.error):
        if data.startswith(JPEG):
            for marker, start, end in _jpeg_segments(data):
                if marker == APP11 and data.startswith(JUMBF, start + PAYLOAD_AT):
                    yield start, end
        elif data.startswith(PNG):
            yield from _png_parts(data)
        elif data.startswith(WEBP):
            yield from _webp_parts(data)


def _entries(data: bytes) -> int:
    """Return the offset of the entries in the index of a JPEG with two pictures, else 0."""
    with suppress(IndexError):
        for marker, start, _ in _jpeg_segments(data):
            if marker == APP2 and data.startswith(TWO_PICTURES, start + PAYLOAD_AT):
                return start + PAYLOAD_AT + len(TWO_PICTURES)
    return 0


def _jpeg_segments(data: bytes) -> Iterator[tuple[int, int, int]]:
    """Yield the marker, start and end of each segment before the first scan."""
    at = 2  # after the start marker
    while data[at] == 0xFF and data[at + 1] != SOS:  # noqa: PLR2004  # 0xFF begins a marker
        if data.startswith(b"\xff\xff", at):  # any number of fill bytes may precede a marker
            at += 1
            continue
        length = int.from_bytes(data[at + 2 : at + 4], "big")
        end = at + 2 + max(2, length)  # the marker has 2 bytes, and so has the length field
        yield data[at + 1], at, end
        at = end


def _png_parts(data: bytes) -> Iterator[tuple[int, int]]:
    at = len(PNG)
    while at < len(data):
        length, kind = struct.unpack_from(">I4s", data, at)
        end = at + 12 + length  # 12 bytes for length, type and checksum
        if kind == PNG_CHUNK:
            yield at, end
        at = end


def _webp_parts(data: bytes) -> Iterator[tuple[int, int]]:
    at = 12  # after "RIFF", the file size and "WEBP"
    while at < len(data):
        kind, length = struct.unpack_from("<4sI", data, at)
        end = at + 8 + length + length % 2  # RIFF pads chunks to an even size
        if kind == WEBP_CHUNK:
            yield at, end
        at = end
