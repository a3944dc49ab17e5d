"""Write and read JUMBF boxes (ISO/IEC 19566-5), the container of a manifest store.

Hand-written because c2pa-python is optional and exposes no boxes. Uploads must also pass the limits
below before the native code of c2pa-python parses them.

A box has a length, a type and a payload. A *superbox* contains other boxes. The first of these is
its description box, with a UUID, a byte of flags, and optionally a label and a salt.
"""

import json
from collections.abc import Iterator
from itertools import count
from typing import Any, Final, NamedTuple

from photo_pipeline.imaging.containers.boxes import HEADER_BYTES, Box, make_box, read_boxes
from photo_pipeline.imaging.content_credentials import cbor

SUPERBOX: Final = b"jumb"
DESCRIPTION: Final = b"jumd"
TYPE_SUFFIX: Final = bytes.fromhex("00110010800000aa00389b71")
"""The common suffix of the box type UUIDs, which begin with four letters."""
FLAGS_AT: Final = 16  # the offset of the following flags in a description box, after its UUID
REQUESTABLE: Final = 0b00001
LABELLED: Final = 0b00010  # a label follows
PRIVATE: Final = 0b10000  # a salt follows: random bytes that make the hash unguessable
MAX_DEPTH: Final = 16
MAX_BOXES: Final = 10_000  # far above the 100 boxes that some cameras and editors write
MAX_STORE_BYTES: Final = 16 << 20  # Several generations of edits with thumbnails take about 2 MB.
VALUES: Final = frozenset({b"cbor", b"json"})  # the box types that `Content.value` decodes
MAX_VALUE_BYTES: Final = 1 << 20  # Decoding this much takes about a second at worst.


class Content(NamedTuple):
    """A box with content: its type, such as ``cbor``, and the labels of the boxes around it."""

    labels: tuple[str, ...]
    kind: bytes
    payload: bytes

    def value(self) -> Any:
        """Return the value in a box of CBOR or JSON, else None; raise ValueError if invalid."""
        match self.kind:
            case b"cbor":
                return cbor.decode(self.payload)
            case b"json":
                return json.loads(self.payload)
            case _:
                return None


def superbox(kind: bytes, label: str, content: bytes) -> bytes:
    """Return a labelled box that contains the boxes *content*."""
    flags = bytes((LABELLED | REQUESTABLE,))
    description = kind + TYPE_SUFFIX + flags + label.encode() + b"\0"
    return make_box(SUPERBOX, make_box(DESCRIPTION, description) + content)


def cbor_box(label: str, value: Any) -> bytes:
    return superbox(b"cbor", label, make_box(b"cbor", cbor.encode(value)))


def read_contents(data: bytes) -> Iterator[Content]:
    """Yield every box with content in the manifest store *data*, which is not trusted.

    A superbox's salt is a box of type ``salt``. Raises ValueError for invalid or oversized boxes.
    """
    if len(data) > MAX_STORE_BYTES:
        raise ValueError(f"more than {MAX_STORE_BYTES} bytes")
    value_bytes = 0
    for content in _read(data, _boxes(data, 0, len(data)), (), count()):
        if content.kind in VALUES:
            value_bytes += len(content.payload)
            if value_bytes > MAX_VALUE_BYTES:
                raise ValueError(f"more than {MAX_VALUE_BYTES} bytes of values")
        yield content


def _read(
    data: bytes, boxes: Iterator[Box], labels: tuple[str, ...], box_counter: Iterator[int]
) -> Iterator[Content]:
    for kind, start, end in boxes:
        if next(box_counter) == MAX_BOXES:
            raise ValueError(f"more than {MAX_BOXES} boxes")
        if kind != SUPERBOX:
            yield Content(labels, kind, data[start:end])
            continue
        if len(labels) == MAX_DEPTH:
            raise ValueError("invalid JUMBF: nested too deeply")
        children = _boxes(data, start, end)
        flags, rest = _description(data, next(children, None))
        label = b""
        if flags & LABELLED:
            label, _, rest = rest.partition(b"\0")
        inner_labels = (*labels, label.decode())
        if rest:  # a salt, or else unknown data, for which we make up the box type "????"
            yield Content(inner_labels, b"salt" if flags & PRIVATE else b"????", rest)
        yield from _read(data, children, inner_labels, box_counter)


def _description(data: bytes, first: Box | None) -> tuple[int, bytes]:
    """Return the flags in the *first* box of a superbox, and the bytes after them."""
    if first is None or first.kind != DESCRIPTION or first.end - first.start <= FLAGS_AT:
        raise ValueError("invalid JUMBF: a box without description")
    flags_at = first.start + FLAGS_AT
    return data[flags_at], data[flags_at + 1 : first.end]


def _boxes(data: bytes, start: int, end: int) -> Iterator[Box]:
    """Yield the boxes from *start* to *end*.

    Refuses 64-bit sizes: no store needs them, and c2pa-python must see the boxes that were checked.
    """
    for box in read_boxes(data, start, end):
        if box.start != start + HEADER_BYTES:
            raise ValueError("invalid JUMBF: a box has a 64-bit size")
        yield box
        start = box.end
