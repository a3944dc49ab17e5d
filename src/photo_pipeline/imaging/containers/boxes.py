"""Walk through the boxes of AVIF, HEIC, JPEG 2000, JPEG XL and JUMBF (ISO/IEC 14496-12, 4.2)."""

import struct
from collections.abc import Iterator
from typing import Final, NamedTuple

from photo_pipeline.imaging.containers.blocks import BrokenContainerError
from photo_pipeline.imaging.containers.file_bytes import Data

MAX_BOXES: Final = 100_000
"""A grid of 100 million pixels has a few thousand tiles, each with a handful of boxes."""
HEADER_BYTES: Final = 8  # size and type
LARGE_HEADER_BYTES: Final = 16  # with a 64-bit size after the type
VERSION_AND_FLAGS_BYTES: Final = 4
"""The content of a "full box", such as ``meta``, begins with its version and flags."""


class Box(NamedTuple):
    """A box: its type, and where its content starts and ends."""

    kind: bytes
    start: int
    end: int

    @property
    def after_flags(self) -> int:
        """Where the content of a full box continues after its version and flags."""
        return self.start + VERSION_AND_FLAGS_BYTES


def read_boxes(data: Data, start: int, end: int) -> Iterator[Box]:
    """Yield the boxes from *start* to *end*; raise an error if they do not fit in that range."""
    for _ in range(MAX_BOXES):
        if start >= end:
            return
        box, start = _box(data, start, end)
        if start > end or box.end < box.start:
            raise BrokenContainerError("a box is truncated")
        yield box
    if start < end:
        raise BrokenContainerError("too many boxes")


def file_boxes(data: Data) -> Iterator[Box]:
    """Yield the outermost boxes of a file without checking their sizes, as libheif does.

    Some phones append other data, which is read as boxes of arbitrary size. So the last box may be
    truncated, and a box that is smaller than its own header has ``end`` < ``start``.
    """
    start, end = 0, len(data)
    for _ in range(MAX_BOXES):
        if start + HEADER_BYTES > end:
            return
        box, start = _box(data, start, end)
        yield box
    raise BrokenContainerError("too many boxes")


def _box(data: Data, start: int, end: int) -> tuple[Box, int]:
    """Return the box at *start*, and where the next one starts."""
    content_start = start + HEADER_BYTES
    try:
        size, kind = struct.unpack(">I4s", data[start:content_start])
        if size == 1:  # a 64-bit size follows
            content_start = start + LARGE_HEADER_BYTES
            (size,) = struct.unpack(">Q", data[start + HEADER_BYTES : content_start])
    except struct.error as exc:
        raise BrokenContainerError("a box is truncated") from exc
    box_end = start + size if size else end  # size 0 means "up to the end"
    return Box(kind, content_start, box_end), box_end


def find_box(data: Data, inside: Box, *path: bytes) -> Box | None:
    """Return the first box at *path*, such as ``mdia``, ``minf``; None if one is missing."""
    parent = inside
    for kind in path:
        children = read_boxes(data, parent.start, parent.end)
        child = next((box for box in children if box.kind == kind), None)
        if child is None:
            return None
        parent = child
    return parent


def make_box(kind: bytes, content: bytes) -> bytes:
    return struct.pack(">I4s", HEADER_BYTES + len(content), kind) + content
