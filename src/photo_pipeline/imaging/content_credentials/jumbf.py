"""Write and read JUMBF boxes (ISO/IEC 19566-5), the container of a manifest store.

Hand-written because c2pa-python is optional and exposes no boxes. Uploads must also pass the limits
below before the native code of c2pa-python parses them.

A box has a length, a type and a payload. A *superbox* contains other boxes. The first of these is
its description box, with a UUID, a byte of flags, and optionally a label and a salt.
"""

import json
import struct
from collections.abc import Iterator
from itertools import count
from typing import Any, Final, NamedTuple

from photo_pipeline.imaging.content_credentials import cbor

HEADER_BYTES: Final = 8  # the length and type of a box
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


def box(kind: bytes, payload: bytes) -> bytes:
    return struct.pack(">I4s", HEADER_BYTES + len(payload), kind) + payload


def superbox(kind: bytes, label: str, content: bytes) -> bytes:
    """Return a labelled box that contains the boxes *content*."""
    flags = bytes((LABELLED | REQUESTABLE,))
    description = kind + TYPE_SUFFIX + flags + label.encode() + b"\0"
    return box(SUPERBOX, box(DESCRIPTION, description) + content)


def cbor_box(label: str, value: Any) -> bytes:
    return superbox(b"cbor", label, box(b"cbor", cbor.encode(value)))


def read_contents(data: bytes) -> Iterator[Content]:
    """Yield every box with content in the manifest store *data*, which is not trusted.

    A superbox's salt is a box of type ``salt``. Raises ValueError for invalid or oversized boxes.
    """
    if len(data) > MAX_STORE_BYTES:
        raise ValueError(f"more than {MAX_STORE_BYTES} bytes")
    value_bytes = 0
    for content in _read(data, (), MAX_DEPTH, count()):
        if content.kind in VALUES:
            value_bytes += len(content.payload)
            if value_bytes > MAX_VALUE_BYTES:
                raise ValueError(f"more than {MAX_VALUE_BYTES} bytes of values")
        yield content


def _read(
    data: bytes, labels: tuple[str, ...], depth_left: int, box_counter: Iterator[int]
) -> Iterator[Content]:
    at = 0
    while at < len(data):
        if next(box_counter) == MAX_BOXES:
            raise ValueError(f"more than {MAX_BOXES} boxes")
        kind, payload, at = _next(data, at)
        if kind != SUPERBOX:
            yield Content(labels, kind, payload)
            continue
        if not depth_left:
            raise ValueError("invalid JUMBF: nested too deeply")
        description_kind, description, content_at = _next(payload, 0)
        if description_kind != DESCRIPTION or len(description) <= FLAGS_AT:
            raise ValueError("invalid JUMBF: a box without description")
        flags = description[FLAGS_AT]
        label = b""
        rest = description[FLAGS_AT + 1 :]
        if flags & LABELLED:
            label, _, rest = rest.partition(b"\0")
        inner_labels = (*labels, label.decode())
        if rest:  # a salt, or else unknown data, for which we make up the box type "????"
            yield Content(inner_labels, b"salt" if flags & PRIVATE else b"????", rest)
        yield from _read(payload[content_at:], inner_labels, depth_left - 1, box_counter)


def _next(data: bytes, at: int) -> tuple[bytes, bytes, int]:
    """Return type and payload of the box at offset *at*, and the offset of the next one."""
    start = at + HEADER_BYTES
    if start > len(data):
        raise ValueError("invalid JUMBF: a box is truncated")
    length, kind = struct.unpack_from(">I4s", data, at)
    end = at + length if length else len(data)  # the length 0 means "up to the end"
    if not start <= end <= len(data):
        raise ValueError("invalid JUMBF: a box is truncated")
    return kind, data[start:end], end
