"""Read the header of a WebP (RFC 9649)."""

import struct
from typing import IO, Final

from photo_pipeline.imaging.containers.blocks import MAX_DISPLAY_BYTES, BrokenContainerError
from photo_pipeline.imaging.containers.file_bytes import FileBytes
from photo_pipeline.imaging.containers.webp import (
    FIRST_CHUNK,
    declared_size,
    padded_end,
    read_chunks,
)
from photo_pipeline.imaging.decode.headers.without_pixels import WithoutPixels

KEY_FRAME: Final = b"\x9d\x01\x2a"  # the start code of a lossy picture
LOSSLESS: Final = 0x2F  # the signature of a lossless picture
SIDE_BITS: Final = 14  # of width and of height
SIDE_MASK: Final = (1 << SIDE_BITS) - 1
METADATA: Final = {b"EXIF": ("exif", 0x08), b"XMP ": ("xmp", 0x04)}
"""Pillow's name for the content of a chunk, and the flag that must be set for it."""


def read_webp(source: IO[bytes]) -> WithoutPixels:
    """Return a WebP without its pixels; raise BrokenContainerError if the file is truncated."""
    data = FileBytes(source)
    size = declared_size(data)
    kind = data[12:16]  # the type of the first chunk
    head = data[20:30]  # the first bytes of its content
    if kind == b"VP8X":  # the extended format stores width - 1 and height - 1 in 3 bytes each
        width = int.from_bytes(head[4:7], "little") + 1
        height = int.from_bytes(head[7:10], "little") + 1
        return WithoutPixels((width, height), **_metadata(data, size, flags=head[0]))
    if kind == b"VP8L" and head[0] == LOSSLESS:
        (bits,) = struct.unpack("<I", head[1:5])
        width = (bits & SIDE_MASK) + 1
        height = ((bits >> SIDE_BITS) & SIDE_MASK) + 1
        return WithoutPixels((width, height))
    if kind == b"VP8 " and head[3:6] == KEY_FRAME:
        width, height = struct.unpack("<HH", head[6:10])
        return WithoutPixels((width & SIDE_MASK, height & SIDE_MASK))
    raise BrokenContainerError("no picture")


def _metadata(data: FileBytes, size: int, *, flags: int) -> dict[str, bytes]:
    """Return the EXIF and XMP that *flags* announce, and validate the chunks up to *size*."""
    metadata: dict[str, bytes] = {}
    has_picture = False
    for kind, start, end in read_chunks(data, FIRST_CHUNK, size):
        if padded_end(start, end) > size:  # libwebp requires the padding
            raise BrokenContainerError("a chunk is truncated")
        name, flag = METADATA.get(kind, ("", 0))
        if flags & flag and name not in metadata:
            metadata[name] = data[start : min(end, start + MAX_DISPLAY_BYTES)]
        has_picture |= kind in {b"VP8 ", b"VP8L", b"ANMF"}
    if not has_picture:
        raise BrokenContainerError("no picture")
    return metadata
