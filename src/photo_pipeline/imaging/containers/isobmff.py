"""Read the boxes of AVIF, HEIC and JPEG 2000 files.

Sources: ISO/IEC 14496-12 and 23008-12 (AVIF and HEIC), 15444-1, annex I (JPEG 2000).
"""

from collections.abc import Iterator
from typing import Final

from photo_pipeline.imaging.containers.blocks import Block, BlockKind, check_depth
from photo_pipeline.imaging.containers.boxes import Box, read_boxes
from photo_pipeline.imaging.containers.heif_items import read_items, read_locations

ITEM_BOXES: Final = frozenset({b"iref", b"idat", b"iloc", b"iinf"})
"""Boxes that list the items and their locations. A repeated one is reported as an unknown block."""
CONTAINERS: Final = frozenset({b"iprp", b"ipco", b"dinf", b"moov", b"trak", b"mdia", b"minf"})
PICTURE: Final = frozenset(
    {
        *(b"ftyp", b"mdat", b"pitm", b"ipma"),
        *(b"ispe", b"pixi", b"av1C", b"hvcC", b"auxC", b"irot", b"imir", b"clap", b"pasp"),
        *(b"a1op", b"lsel", b"a1lx", b"clli", b"mdcv", b"amve", b"dref", b"url ", b"grpl"),
    }
)
SEQUENCE: Final = frozenset(
    {b"mvhd", b"tkhd", b"mdhd", b"vmhd", b"nmhd", b"stbl", b"edts", b"tref"}
)
JP2_PICTURE: Final = frozenset(
    {b"jP  ", b"ftyp", b"jp2h", b"jp2c", b"ihdr", b"bpcc", b"pclr", b"cmap", b"cdef"}
)
UUIDS: Final[dict[bytes, BlockKind]] = {
    bytes.fromhex("be7acfcb97a942e89c71999491e3afac"): BlockKind.XMP,
    bytes.fromhex("33c7a4d2b81d4723a0baf1a3e097ad38"): BlockKind.IPTC,
    bytes.fromhex("0537cdab9d0c4431a72afa561f2a113e"): BlockKind.EXIF,
    b"JpgTiffExif->JP2": BlockKind.EXIF,
    bytes.fromhex("d8fec3d61b0e483c92975828877ec481"): BlockKind.CREDENTIALS,
}
UUID_BYTES: Final = 16
HANDLER_NAME_AT: Final = 24  # the offset in ``hdlr``, after its fixed fields
HANDLER_NAMES: Final = frozenset({b"", b"libavif"})
ITEM_NAMES: Final = frozenset({b"", b"Color", b"Alpha", b"Exif", b"XMP"})
"""The names that encoders give to handlers and items. Any other name may be private."""
CODED_ITEMS: Final = frozenset({b"av01", b"hvc1", b"grid", b"iovl", b"iden", b"tmap"})


def heif_blocks(data: bytes) -> Iterator[Block]:
    item_extents: list[tuple[int, int]] = []
    data_boxes: list[Box] = []
    is_sequence = False
    for box in read_boxes(data, 0, len(data)):
        if box.kind == b"meta":
            yield from _meta(data, box, item_extents)
        elif box.kind == b"moov":
            is_sequence = True
            yield Block(BlockKind.PICTURES)
            yield from _properties(data, box)
        elif box.kind == b"mdat":
            data_boxes.append(box)
        elif box.kind != b"ftyp":
            yield from _other(data, box)
    # Add up the overlap of each item's byte ranges with each ``mdat`` box.
    used_bytes = sum(
        max(0, min(end, box.end) - max(start, box.start))
        for box in data_boxes
        for start, end in set(item_extents)
    )
    # Report bytes that no item uses, except in an animation, whose frames are not items.
    if not is_sequence and used_bytes < sum(box.end - box.start for box in data_boxes):
        yield Block(BlockKind.TRAILING, name="mdat")


def _meta(data: bytes, meta: Box, item_extents: list[tuple[int, int]]) -> Iterator[Block]:
    """Yield the blocks in *meta*, and append the byte ranges of its items to *item_extents*."""
    boxes: dict[bytes, Box] = {}
    for box in read_boxes(data, meta.after_flags, meta.end):
        if box.kind in ITEM_BOXES and box.kind not in boxes:
            boxes[box.kind] = box
        else:
            yield from _properties(data, box)
    if iref := boxes.get(b"iref"):
        references = read_boxes(data, iref.after_flags, iref.end)
        if any(box.kind == b"thmb" for box in references):
            yield Block(BlockKind.THUMBNAIL)
    locations = read_locations(data, boxes)
    for extents in locations.values():
        item_extents += extents
    if b"iinf" in boxes:
        for item in read_items(data, boxes[b"iinf"]):
            name, *types = item.texts
            if name not in ITEM_NAMES:
                yield Block(BlockKind.UNKNOWN, name="name")
            payload = b"".join(data[start:end] for start, end in locations.get(item.number, ()))
            content_type = types[0] if types else b""
            yield from _item(item.kind, content_type, payload)


def _item(kind: bytes, content_type: bytes, payload: bytes) -> Iterator[Block]:
    if kind == b"Exif":
        # The first 4 bytes say how many more bytes precede the TIFF structure.
        tiff_at = 4 + int.from_bytes(payload[:4], "big")
        yield Block(BlockKind.EXIF, payload[tiff_at:].removeprefix(b"Exif\0\0"))
    elif kind == b"mime" and content_type == b"application/rdf+xml":
        yield Block(BlockKind.XMP, payload)
    elif kind not in CODED_ITEMS:
        yield Block(BlockKind.UNKNOWN, payload, name=kind.decode("latin-1"))


def _properties(data: bytes, box: Box, depth: int = 1) -> Iterator[Block]:
    check_depth(depth)
    if box.kind in CONTAINERS:
        for inner in read_boxes(data, box.start, box.end):
            yield from _properties(data, inner, depth + 1)
    elif box.kind == b"hdlr":
        name = data[box.start + HANDLER_NAME_AT : box.end].strip(b"\0")
        if name not in HANDLER_NAMES:
            yield Block(BlockKind.TEXT, name)
    elif box.kind == b"colr":
        colour_type = data[box.start : box.start + 4]
        if colour_type in {b"prof", b"rICC"}:
            yield Block(BlockKind.ICC, data[box.start + 4 : box.end])
    elif box.kind not in PICTURE | SEQUENCE:
        yield from _other(data, box)


def _other(data: bytes, box: Box) -> Iterator[Block]:
    if box.kind == b"uuid":
        uuid_end = box.start + UUID_BYTES
        kind = UUIDS.get(data[box.start : uuid_end], BlockKind.UNKNOWN)
        payload = data[uuid_end : box.end].removeprefix(b"Exif\0\0")
        if kind is BlockKind.CREDENTIALS:
            # Skip version and flags, the purpose, and an 8-byte offset (C2PA 2.2, A.5.1).
            _purpose, _, payload = payload[4:].partition(b"\0")
            payload = payload[8:]
        yield Block(kind, payload)
    # Report every other box, unless it is padding that contains only zeros.
    elif box.kind not in {b"free", b"skip"} or data[box.start : box.end].strip(b"\0"):
        yield Block(BlockKind.UNKNOWN, data[box.start : box.end], name=box.kind.decode("latin-1"))


def jp2_blocks(data: bytes) -> Iterator[Block]:
    """Yield the blocks of a JP2; comments in a bare codestream (J2K) are not read."""
    for box in read_boxes(data, 0, len(data)):
        inner = read_boxes(data, box.start, box.end) if box.kind == b"jp2h" else (box,)
        for part in inner:
            if part.kind == b"colr" and data[part.start] > 1:  # methods above 1 embed a profile
                profile_at = part.start + 3  # after method, precedence and approximation
                yield Block(BlockKind.ICC, data[profile_at : part.end])
            elif part.kind in {b"res ", b"colr"}:
                yield Block(BlockKind.TECHNICAL)
            elif part.kind == b"xml ":
                yield Block(BlockKind.XMP, data[part.start : part.end])
            elif part.kind not in JP2_PICTURE:
                yield from _other(data, part)
