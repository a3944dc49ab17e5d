"""Walk through the RIFF chunks of a WebP, and read its metadata blocks (RFC 9649, 2.7)."""

import struct
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from photo_pipeline.imaging.containers.blocks import (
    DAMAGE,
    Block,
    BlockKind,
    BrokenContainerError,
    check_depth,
)
from photo_pipeline.imaging.containers.file_bytes import Data

SIGNATURE: Final = b"RIFF"
CHUNK_HEAD: Final = struct.Struct("<4sI")  # type and length
MAX_CHUNKS: Final = 100_000  # An animation has one chunk for each frame.
FIRST_CHUNK: Final = 12  # the offset after "RIFF", the file size and "WEBP"
PICTURE: Final = frozenset({b"VP8X", b"VP8 ", b"VP8L", b"ALPH", b"ANIM"})
FRAME_HEAD: Final = 16  # position, size, duration and flags of an ANMF, before its chunks
CREDENTIALS: Final = b"C2PA"
KINDS: Final = {
    b"EXIF": BlockKind.EXIF,
    b"XMP ": BlockKind.XMP,
    b"ICCP": BlockKind.ICC,
    CREDENTIALS: BlockKind.CREDENTIALS,
}


def read_chunks(data: Data, at: int, limit: int) -> Iterator[tuple[bytes, int, int]]:
    """Yield each chunk's type, and the start and end of its content, from *at* to *limit*.

    Raises an error if a chunk does not fit in that range. Only its padding may be missing.
    """
    for _ in range(MAX_CHUNKS):
        if at >= limit:
            return
        start = at + CHUNK_HEAD.size
        kind, length = CHUNK_HEAD.unpack(data[at:start])
        end = start + length
        if end > limit:
            raise BrokenContainerError("a chunk is truncated")
        yield kind, start, end
        at = padded_end(start, end)
    raise BrokenContainerError("too many chunks")


def padded_end(start: int, end: int) -> int:
    """Return the offset after a chunk's content, which RIFF pads to an even size."""
    return end + (end - start) % 2


def declared_size(data: Data) -> int:
    """Return the file size in the header; raise BrokenContainerError if the file is shorter."""
    size = CHUNK_HEAD.size + int.from_bytes(data[4:8], "little")  # the whole file is a chunk
    if size > len(data):
        raise BrokenContainerError("the file is truncated")
    return size


def webp_blocks(data: bytes) -> Iterator[Block]:
    size = declared_size(data)
    yield from _blocks(data, FIRST_CHUNK, size)
    if size < len(data):
        yield Block(BlockKind.TRAILING, data[size:])


def is_lossless_webp(data: bytes) -> bool:
    with suppress(*DAMAGE):
        for kind, _, _ in read_chunks(data, FIRST_CHUNK, len(data)):
            if kind not in {b"VP8X", b"ICCP"}:  # these precede the pixels
                return kind == b"VP8L"
    return False


def _blocks(data: bytes, at: int, limit: int, depth: int = 1) -> Iterator[Block]:
    check_depth(depth)
    for kind, start, end in read_chunks(data, at, limit):
        if kind == b"ANMF":
            yield from _blocks(data, start + FRAME_HEAD, end, depth + 1)
        elif kind in KINDS:
            yield Block(KINDS[kind], data[start:end].removeprefix(b"Exif\0\0"))
        elif kind not in PICTURE:
            yield Block(BlockKind.UNKNOWN, data[start:end], name=kind.decode("latin-1"))
