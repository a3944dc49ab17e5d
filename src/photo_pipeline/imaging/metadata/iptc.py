"""Read IPTC-IIM datasets (IIM 4.2), and the Photoshop image resources that contain them.

Pillow reads them only from JPEG and TIFF, and raises an error at the first damage instead of
returning what it has read.
"""

import struct
from collections.abc import Iterator
from contextlib import suppress
from hashlib import md5
from typing import Final

from photo_pipeline.domain.values.texts.groups import Group
from photo_pipeline.domain.values.texts.table import TEXTS
from photo_pipeline.imaging.containers.blocks import DAMAGE, Block, BlockKind
from photo_pipeline.imaging.metadata.items import Item, as_field, one_line
from photo_pipeline.runtime.text.legacy_encodings import Decode

TAG_MARKER: Final = 0x1C
HEADER_BYTES: Final = 5  # of a dataset: marker, record, number, and 2 bytes of length
ENVELOPE, APPLICATION = 1, 2  # the records about the file, and about the content
CHARACTER_SET: Final = 90  # in the envelope
CODECS: Final = {
    b"A": "cp1252",  # a superset of ISO 8859-1
    b"B": "iso8859-2", b"C": "iso8859-3", b"D": "iso8859-4", b"L": "iso8859-5", b"G": "iso8859-6",
    b"F": "iso8859-7", b"H": "iso8859-8", b"M": "iso8859-9", b"V": "iso8859-10",
    b"Y": "iso8859-13", b"_": "iso8859-14", b"b": "iso8859-15", b"f": "iso8859-16",
}  # fmt: skip
"""The parts of ISO 8859 by the last letter of their escape sequences (ISO 2022)."""
MAX_LENGTH: Final = 0x8000  # Larger values mark an extended length, which no program writes.
MAX_DATASETS: Final = 10_000
MAX_RESOURCES: Final = 10_000

FIELDS: Final = {text.iptc: text.name for text in TEXTS if text.iptc and text.group}
READ_AS: Final = {
    55: "captured_at",
    60: "captured_time",
    62: "digitized_at",
    63: "digitized_time",
    **{text.iptc: text.name for text in TEXTS if text.iptc and not text.group},
}
"""Datasets that are read for the status document, but never written to renditions."""
LISTS: Final = frozenset({25, 80})  # Datasets with one value each, which may be repeated.
GROUPS: Final[dict[int, Group]] = {
    **{text.iptc: text.group or Group.IPTC for text in TEXTS if text.iptc},
    **dict.fromkeys((26, 27, 90, 92, 95, 100, 101), Group.LOCATION),
    **dict.fromkeys((85, 118, 122), Group.PERSON),
    **dict.fromkeys((55, 60, 62, 63), Group.CAPTURE_TIME),
}
RESOURCES: Final[dict[int, BlockKind]] = {
    0x0404: BlockKind.IPTC,
    0x0409: BlockKind.THUMBNAIL,
    0x040C: BlockKind.THUMBNAIL,
    0x040F: BlockKind.ICC,
    0x0422: BlockKind.EXIF,
    0x0423: BlockKind.EXIF,
    0x0424: BlockKind.XMP,
}

DIGEST: Final = 0x0425
"""The resource with the MD5 that the IPTC datasets had when they were last copied to XMP."""


def iptc_items(data: bytes, decode: Decode) -> Iterator[Item]:
    """Yield the metadata in IPTC datasets, up to the first damage."""
    yield Item(Group.IPTC)
    position = 0
    lists: dict[int, list[str]] = {}
    codec = ""
    for _ in range(MAX_DATASETS):
        if len(data) < position + HEADER_BYTES or data[position] != TAG_MARKER:
            break
        record, number, length = struct.unpack_from(">xBBH", data, position)
        if length >= MAX_LENGTH:
            break
        value_start = position + HEADER_BYTES
        position = value_start + length
        value = data[value_start:position]
        if (record, number) == (ENVELOPE, CHARACTER_SET):  # an escape sequence, such as ESC - A
            is_iso_8859 = value[1:2] in b",-./"
            codec = CODECS.get(value[2:], "") if is_iso_8859 else ""
        if record != APPLICATION or number not in GROUPS:  # other datasets may be binary
            continue
        text = one_line(value.decode(codec, "replace") if codec else decode(value))
        if number in LISTS:
            lists.setdefault(number, []).append(text)
        else:
            yield Item(GROUPS[number], FIELDS.get(number, ""), text, READ_AS.get(number, ""))
    for number, values in lists.items():
        field = FIELDS[number]
        yield Item(GROUPS[number], field, as_field(field, "; ".join(values)))


def resource_blocks(data: bytes) -> Iterator[Block | Item]:
    """Yield the blocks in image resources (Adobe Photoshop File Formats Specification)."""
    yield Item(Group.PHOTOSHOP)
    digest = read_digest(data)
    try:
        for number, content in _resources(data):
            if number in RESOURCES:
                yield flag_edited(Block(RESOURCES[number], content), digest)
    except DAMAGE:
        yield Item(Group.UNKNOWN)


def read_digest(resources: bytes) -> bytes:
    with suppress(*DAMAGE):
        return next((data for number, data in _resources(resources) if number == DIGEST), b"")
    return b""


def flag_edited(block: Block, digest: bytes) -> Block:
    """Return *block*, as EDITED_IPTC if it has IPTC datasets that do not match the *digest*.

    A TIFF pads the datasets to 32 bits, and programs hash them with or without that padding.
    """
    if block.kind is not BlockKind.IPTC or not digest:
        return block
    unpadded = block.data.rstrip(b"\0")
    versions = (block.data, *(unpadded + bytes(zeros) for zeros in range(4)))
    is_current = any(md5(data, usedforsecurity=False).digest() == digest for data in versions)
    return block if is_current else Block(BlockKind.EDITED_IPTC, block.data)


def _resources(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield the number and content of each image resource; raise an error if one is damaged."""
    position = 0
    for _ in range(MAX_RESOURCES):
        if data[position : position + 4] != b"8BIM":
            break
        (number,) = struct.unpack_from(">H", data, position + 4)
        name_at = position + 6  # after "8BIM" and the number
        name_size = 1 + data[name_at]  # a length byte and the name
        length_at = name_at + name_size + name_size % 2  # padded to an even size
        (length,) = struct.unpack_from(">I", data, length_at)
        content_at = length_at + 4
        yield number, data[content_at : content_at + length]
        position = content_at + length + length % 2
