"""Make AVIF and HEIC files with other boxes than encoders write, around pixels that they coded."""

import struct

from photo_pipeline.imaging.containers.boxes import Box, read_boxes
from photo_pipeline.imaging.containers.heif_items import (
    read_items,
    read_locations,
    read_properties,
)


def box(kind: bytes, *content: bytes, wide: bool = False, to_the_end: bool = False) -> bytes:
    """Return a box, with a size of 64 bits if *wide*, or none if it goes *to_the_end*."""
    data = b"".join(content)
    if wide:
        return struct.pack(">I4sQ", 1, kind, 16 + len(data)) + data
    return struct.pack(">I4s", 0 if to_the_end else 8 + len(data), kind) + data


def clap(width: int, height: int, right: int = 0, down: int = 0) -> bytes:
    """Return the part of a picture to show; *right* and *down* move it from the centre."""
    return box(b"clap", struct.pack(">IIIIiIiI", width, 1, height, 1, right, 1, down, 1))


def item(number: int, kind: bytes, name: bytes = b"") -> bytes:
    return box(b"infe", b"\2\0\0\0", struct.pack(">HH", number, 0), kind, name, b"\0")


def _coded(data: bytes) -> tuple[bytes, list[bytes], bytes]:
    """Return type, properties and bytes of the first item."""
    meta = next(each for each in read_boxes(data, 0, len(data)) if each.kind == b"meta")
    boxes = {each.kind: each for each in read_boxes(data, meta.start + 4, meta.end)}
    first = next(read_items(data, boxes[b"iinf"]))
    properties = read_properties(data, boxes[b"iprp"], first.number)
    ((start, end),) = read_locations(data, boxes)[first.number]
    return first.kind, [_whole(data, each) for each in properties], data[start:end]


def _whole(data: bytes, each: Box) -> bytes:
    return data[each.start - 8 : each.end]


def rebuilt(
    data: bytes,
    *properties: bytes,
    items: tuple[bytes, ...] = (),
    size: tuple[int, int] | None = None,
    free: int = 0,
    pixels_first: bool = False,
    wide: bool = False,
    to_the_end: bool = False,
) -> bytes:
    """Return *data*, a file with one picture, in other boxes.

    *properties* and *items* are added, *size* replaces that of the picture, and *free* bytes
    precede it.
    """
    kind, known, payload = _coded(data)
    if size:
        ispe = box(b"ispe", bytes(4), struct.pack(">II", *size))
        known = [ispe if each[4:8] == b"ispe" else each for each in known]
    known = [each for each in known if each[4:8] not in {b"irot", b"imir", b"clap"}]
    known += properties
    mdat = box(b"mdat", payload, wide=wide, to_the_end=to_the_end)
    head = data[: int.from_bytes(data[:4], "big")]
    space = box(b"free", bytes(free), wide=wide)

    def meta(offset: int) -> bytes:
        first_added = len(known) - len(properties) + 1
        links = bytes(at | (0x80 if at >= first_added else 0) for at in range(1, len(known) + 1))
        return box(
            b"meta",
            bytes(4),
            box(b"hdlr", bytes(8), b"pict", bytes(13)),
            box(b"pitm", bytes(4), struct.pack(">H", 1)),
            box(
                b"iloc",
                bytes(4),
                b"\x44\0",
                struct.pack(">HHHHII", 1, 1, 0, 1, offset, len(payload)),
            ),
            box(b"iinf", bytes(4), struct.pack(">H", 1 + len(items)), item(1, kind), *items),
            box(
                b"iprp",
                box(b"ipco", *known),
                box(b"ipma", bytes(4), struct.pack(">IHB", 1, 1, len(links)), links),
            ),
            wide=wide,
        )

    parts = [head, space, mdat, meta(0)] if pixels_first else [head, space, meta(0), mdat]
    offset = sum(map(len, parts[: parts.index(mdat)])) + len(mdat) - len(payload)
    return b"".join(meta(offset) if part == meta(0) else part for part in parts)


def with_gain_map(photo: bytes, gain_map: bytes, numbers: bytes, *properties: bytes) -> bytes:
    """Return the HEIC *photo* with the HEIC *gain_map* as an auxiliary picture, as Samsung does.

    *numbers* are those of ISO 21496-1. *properties*, such as a rotation, are added to both
    pictures.
    """
    pictures = [_coded(photo), _coded(gain_map)]
    kind = box(b"auxC", bytes(4), b"urn:com:samsung:photo:2024:aux:hdrgainmap\0")
    known, links = [], b""
    for number, (_, own, _) in enumerate(pictures, start=1):
        own = [each for each in own if each[4:8] != b"irot"]  # noqa: PLW2901
        own += [*properties, *([kind] if number > 1 else [])]
        links += struct.pack(">HB", number, len(own))
        links += bytes(
            at | (0x80 if each in properties else 0)  # rotations are essential
            for at, each in enumerate(own, start=len(known) + 1)
        )
        known += own
    payloads = [payload for _, _, payload in pictures] + [b"\0" + numbers]
    head = photo[: int.from_bytes(photo[:4], "big")]

    def meta(offset: int) -> bytes:
        locations = b""
        for number, payload in enumerate(payloads, start=1):
            locations += struct.pack(">HHHII", number, 0, 1, offset, len(payload))
            offset += len(payload)
        entries = [item(1, pictures[0][0]), item(2, pictures[1][0]), item(3, b"tmap")]
        return box(
            b"meta",
            bytes(4),
            box(b"hdlr", bytes(8), b"pict", bytes(13)),
            box(b"pitm", bytes(4), struct.pack(">H", 1)),
            box(b"iloc", bytes(4), b"\x44\0", struct.pack(">H", 3), locations),
            box(b"iinf", bytes(4), struct.pack(">H", 3), *entries),
            box(
                b"iref",
                bytes(4),
                box(b"dimg", struct.pack(">HHHH", 3, 2, 1, 2)),
                box(b"auxl", struct.pack(">HHH", 2, 1, 1)),
            ),
            box(
                b"iprp",
                box(b"ipco", *known),
                box(b"ipma", bytes(4), struct.pack(">I", 2), links),
            ),
        )

    start = len(head) + len(meta(0)) + 8
    return head + meta(start) + box(b"mdat", *payloads)
