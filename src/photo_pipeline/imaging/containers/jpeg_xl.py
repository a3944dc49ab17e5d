"""Read the boxes of a JPEG XL file (ISO/IEC 18181-2). A bare codestream has none."""

from collections.abc import Iterator
from typing import Final

from photo_pipeline.imaging.containers.blocks import Block, BlockKind, BrokenContainerError
from photo_pipeline.imaging.containers.boxes import Box, file_boxes, make_box
from photo_pipeline.imaging.containers.file_bytes import Data

CODESTREAM: Final = b"\xff\x0a"
CODESTREAM_OFFSETS: Final = {b"jxlc": 0, b"jxlp": 4}
"""Where the codestream starts in each kind of box: a partial one (``jxlp``) has an index first."""
PICTURE: Final = frozenset(
    {b"JXL ", b"ftyp", b"jxll", b"jxli", b"jbrd", b"jhgm", *CODESTREAM_OFFSETS}
)
MAX_METADATA_BYTES: Final = 4 << 20  # Limit of a compressed box, after decompression.


def codestream_head(data: Data, length: int) -> bytes:
    """Return the first *length* bytes of the codestream; raise an error if a box is truncated."""
    if data[:2] == CODESTREAM:
        return data[:length]
    head = b""
    for box in file_boxes(data):
        if box.kind in CODESTREAM_OFFSETS:
            if box.end > len(data):
                raise BrokenContainerError("a box is truncated")
            start = box.start + CODESTREAM_OFFSETS[box.kind]
            missing = length - len(head)
            head += data[start : min(box.end, start + missing)]
    return head


def has_gain_map(data: bytes) -> bool:
    return data[:2] != CODESTREAM and any(box.kind == b"jhgm" for box in file_boxes(data))


def jxl_blocks(data: bytes) -> Iterator[Block]:
    """Yield the blocks of a JPEG XL container: the first box of each kind."""
    skipped = set(PICTURE)
    for box in file_boxes(data):
        # A Brotli-compressed box (``brob``) starts with the type of its content.
        kind = data[box.start : box.start + 4] if box.kind == b"brob" else box.kind
        if kind in skipped:
            continue
        skipped.add(kind)
        if kind == b"Exif":
            content = _content(data, box)
            # The first 4 bytes say how many more bytes precede the TIFF structure.
            tiff_at = 4 + int.from_bytes(content[:4], "big")
            yield Block(BlockKind.EXIF, content[tiff_at:])
        elif kind == b"xml ":
            yield Block(BlockKind.XMP, _content(data, box))
        elif kind == b"jumb":  # Content Credentials are parsed with their box header, so rebuild it
            yield Block(BlockKind.CREDENTIALS, make_box(kind, _content(data, box)))
        else:
            yield Block(BlockKind.UNKNOWN, name=kind.decode("latin-1"))


def _content(data: bytes, box: Box) -> bytes:
    if box.kind != b"brob":
        return data[box.start : box.end]
    import imagecodecs  # noqa: PLC0415  # large, and the API never needs it

    try:
        compressed = data[box.start + 4 : box.end]  # after the type of the content
        return bytes(imagecodecs.brotli_decode(compressed, out=MAX_METADATA_BYTES))
    except (RuntimeError, ValueError) as exc:
        raise BrokenContainerError("a compressed box is damaged or too large") from exc
