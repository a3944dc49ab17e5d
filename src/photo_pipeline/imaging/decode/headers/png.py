"""Read the header of a PNG (third edition, 5.3)."""

import io
from typing import IO, Final

from PIL.PngImagePlugin import PngImageFile

from photo_pipeline.imaging.containers.blocks import MAX_DISPLAY_BYTES, BrokenContainerError
from photo_pipeline.imaging.containers.file_bytes import FileBytes
from photo_pipeline.imaging.containers.png import (
    CHECKSUM_BYTES,
    CHUNK_HEAD,
    SIGNATURE,
    TEXTS,
    XMP_KEYWORD,
    read_chunks,
)
from photo_pipeline.imaging.decode.readers.png import open_png

DISPLAY_CHUNKS: Final = frozenset({b"IHDR", b"pHYs", b"eXIf"})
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
    after_pixels = False
    for kind, start, end in read_chunks(data):
        if kind == b"IEND":
            break
        if kind == b"IDAT":
            if not after_pixels:
                chunks[kind, True] = _chunk(kind, content=b"", checksum=b"")
            after_pixels = True
            continue
        if not after_pixels and end + CHECKSUM_BYTES > len(data):
            raise BrokenContainerError("a chunk is truncated")
        keyword = data[start : start + MAX_KEYWORD_LENGTH] if kind in TEXTS else b""
        if kind in DISPLAY_CHUNKS or keyword.startswith(KEYWORDS):
            content = data[start : min(end, start + MAX_DISPLAY_BYTES)]
            checksum = data[end : end + CHECKSUM_BYTES]
            name = keyword.partition(b"\0")[0] or kind
            chunks[name, after_pixels] = _chunk(kind, content, checksum)
    signature = data[: len(SIGNATURE)]
    last_chunk = _chunk(b"IEND", content=b"", checksum=b"")
    return open_png(io.BytesIO(b"".join((signature, *chunks.values(), last_chunk))))


def _chunk(kind: bytes, content: bytes, checksum: bytes) -> bytes:
    head = CHUNK_HEAD.pack(len(content), kind)
    return head + content + checksum.rjust(CHECKSUM_BYTES, b"\0")
