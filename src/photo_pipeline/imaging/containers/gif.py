"""Read the metadata blocks of a GIF."""

from collections.abc import Iterator
from typing import Final

from photo_pipeline.imaging.containers.blocks import Block, BlockKind

XMP: Final = b"!\xff\x0bXMP DataXMP"
CREDENTIALS: Final = b"!\xff\x0bC2PA_GIF\1\0\0"
XMP_END: Final = b"\1\xff\xfe\xfd"
"""The first bytes of the fixed trailer that follows the XMP packet in a GIF."""


def gif_blocks(data: bytes) -> Iterator[Block]:
    """Yield XMP and Content Credentials of a GIF, found by their signatures."""
    start = data.find(XMP)
    if start >= 0:  # XMP is stored in one piece, not in sub-blocks
        start += len(XMP)
        yield Block(BlockKind.XMP, data[start : data.find(XMP_END, start)])
    start = data.find(CREDENTIALS)
    if start >= 0:
        at = start + len(CREDENTIALS)
        parts = []
        while length := data[at]:  # each sub-block starts with its length
            parts.append(data[at + 1 : at + 1 + length])
            at += 1 + length
        yield Block(BlockKind.CREDENTIALS, b"".join(parts))
