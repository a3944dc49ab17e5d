"""Read the header of a PNG (third edition, 5.3)."""

import io
import struct
from typing import IO, Final

from PIL.PngImagePlugin import PngImageFile

from photo_pipeline.imaging.containers.blocks import MAX_DISPLAY_BYTES, BrokenContainerError
from photo_pipeline.imaging.containers.chunks import (
    CHUNK_HEAD,
    PNG_CHECKSUM_BYTES,
    PNG_FIRST_CHUNK,
    XMP_KEYWORD,
)
from photo_pipeline.imaging.containers.file_bytes import FileBytes
from photo_pipeline.imaging.decode.readers.png import open_png

DISPLAY_CHUNKS: Final = frozenset({b"IHDR", b"pHYs", b"eXIf"})
TEXTS: Final = frozenset({b"tEXt", b"zTXt", b"iTXt"})
KEYWORDS: Final = (f"{XMP_KEYWORD}\0".encode(), b"Raw profile type exif\0")
MAX_KEYWORD_LENGTH: Final = 80  # with the byte that ends it


def read_png(source: IO[bytes]) -> PngImageFile:
    """Open a PNG with only the chunks that determine its size, orientation and pixel shape.

    Visits every chunk, so that the caller's limit on reads refuses a file with too many chunks.
    """
    data = FileBytes(source)
    # The key is a chunk's name, and whether it follows the pixels. So a repeated chunk replaces
    # the earlier one, and all IDAT chunks become a single empty chunk.
    chunks: dict[tuple[bytes, bool], bytes] = {}
    at = PNG_FIRST_CHUNK
    after_pixels = False
    while True:
        start = at + CHUNK_HEAD
        head = data[at:start]
        if len(head) < CHUNK_HEAD:
            break
        length, kind = struct.unpack(">I4s", head)
        if kind == b"IEND":
            break
        end = start + length
        keyword = data[start : start + MAX_KEYWORD_LENGTH] if kind in TEXTS else b""
        if kind == b"IDAT":
            after_pixels = True
            chunks[kind, after_pixels] = _chunk(kind, content=b"", checksum=b"")
        elif kind in DISPLAY_CHUNKS or keyword.startswith(KEYWORDS):
            content = data[start : start + min(length, MAX_DISPLAY_BYTES)]
            checksum = data[end : end + PNG_CHECKSUM_BYTES]
            name = keyword.partition(b"\0")[0] or kind
            chunks[name, after_pixels] = _chunk(kind, content, checksum)
        at = end + PNG_CHECKSUM_BYTES
        if at > len(data) and not after_pixels:
            raise BrokenContainerError("a chunk is truncated")
    signature = data[:PNG_FIRST_CHUNK]
    last_chunk = _chunk(b"IEND", content=b"", checksum=b"")
    return open_png(io.BytesIO(b"".join((signature, *chunks.values(), last_chunk))))


def _chunk(kind: bytes, content: bytes, checksum: bytes) -> bytes:
    head = struct.pack(">I4s", len(content), kind)
    return head + content + checksum.rjust(PNG_CHECKSUM_BYTES, b"\0")
