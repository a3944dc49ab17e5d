"""Read the lists of items in an AVIF or HEIC (ISO/IEC 14496-12, 8.11, and 23008-12)."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from photo_pipeline.imaging.containers.blocks import BrokenContainerError
from photo_pipeline.imaging.containers.box_reader import Box, read_boxes
from photo_pipeline.imaging.containers.file_bytes import Data

MAX_ENTRIES: Final = 20_000
"""Limit on the entries of each kind of list: a 100-megapixel grid has a few thousand tiles."""
MAX_TEXTS: Final = 3  # the name of an item, the type of its content, and how that is compressed
WITH_TYPES: Final = 2  # the first version of an entry that names the type of its item


@dataclass(frozen=True, slots=True)
class HeifItem:
    """An item: its number and type, then its name, and for some types the type of its content."""

    number: int
    kind: bytes
    texts: Sequence[bytes]


def read_items(data: Data, iinf: Box) -> Iterator[HeifItem]:
    """Yield all items of the box ``iinf``; old entries without a type have an empty one."""
    for entry in read_boxes(data, iinf.start + (8 if data[iinf.start] else 6), iinf.end):
        content = data[entry.start : entry.end]
        version, at = content[0], 4
        size = 4 if version > WITH_TYPES else 2
        number = int.from_bytes(content[at : at + size], "big")
        at += size + 2
        if version < WITH_TYPES:
            yield HeifItem(number, b"", content[at:].split(b"\0", MAX_TEXTS))
        else:
            yield HeifItem(number, content[at : at + 4], content[at + 4 :].split(b"\0", MAX_TEXTS))


class _Numbers:
    """Read consecutive numbers from a box's content, after *head* bytes of version and flags."""

    def __init__(self, data: Data, box: Box, head: int = 4) -> None:
        self._data = data[box.start : box.end]
        self._at = head
        self.version, self.flags = self._data[0], self._data[3]

    def read(self, size: int) -> int:
        """Return the next number, of *size* bytes."""
        self._at += size
        if self._at > len(self._data):
            raise BrokenContainerError("a list is truncated")
        return int.from_bytes(self._data[self._at - size : self._at], "big")


class _Entries:
    """Count entries: a forged file has millions of them, which may take no space in it."""

    def __init__(self) -> None:
        self._left = MAX_ENTRIES

    def count(self, number: int) -> range:
        """Return the indices of *number* further entries."""
        self._left -= number
        if self._left < 0:
            raise BrokenContainerError("too many entries")
        return range(number)


def read_locations(
    data: Data, boxes: Mapping[bytes, Box]
) -> Mapping[int, Sequence[tuple[int, int]]]:
    """Return item number → start and end of its parts in the file.

    *boxes* are those in ``meta``, by type.
    """
    if b"iloc" not in boxes:
        return {}
    numbers = _Numbers(data, boxes[b"iloc"])
    idat = boxes[b"idat"].start if b"idat" in boxes else 0
    sizes = numbers.read(2)
    offset, length, base, index = (sizes >> shift & 15 for shift in (12, 8, 4, 0))
    wide = 4 if numbers.version > 1 else 2
    locations: dict[int, list[tuple[int, int]]] = {}
    entries = _Entries()
    for _ in entries.count(numbers.read(wide)):
        item = numbers.read(wide)
        method = numbers.read(2) & 15 if numbers.version else 0
        numbers.read(2)  # data reference: always the file itself
        origin = numbers.read(base) + (idat if method == 1 else 0)
        extents = []
        for _ in entries.count(numbers.read(2)):
            numbers.read(index if numbers.version else 0)
            start = origin + numbers.read(offset)
            extents.append((start, start + numbers.read(length)))
        locations[item] = extents
    return locations


def read_references(data: Data, iref: Box) -> Mapping[tuple[bytes, int], Sequence[int]]:
    """Return type of reference and number of an item → numbers of the items that it refers to."""
    wide = 4 if data[iref.start] else 2
    entries = _Entries()
    found: defaultdict[tuple[bytes, int], list[int]] = defaultdict(list)
    for box in read_boxes(data, iref.start + 4, iref.end):
        numbers = _Numbers(data, box, head=0)
        item = numbers.read(wide)
        found[box.kind, item] += [numbers.read(wide) for _ in entries.count(numbers.read(2))]
    return found


def read_properties(data: Data, iprp: Box, item: int) -> list[Box]:
    """Return the properties of *item*, in their order."""
    available: list[Box] = []
    lists = []
    for box in read_boxes(data, iprp.start, iprp.end):
        if box.kind == b"ipco":
            available = available or list(read_boxes(data, box.start, box.end))
        elif box.kind == b"ipma":
            lists.append(box)
    found = []
    entries = _Entries()
    for ipma in lists:
        numbers = _Numbers(data, ipma)
        size, mask = (2, 0x7FFF) if numbers.flags & 1 else (1, 0x7F)
        for _ in entries.count(numbers.read(4)):
            is_wanted = numbers.read(4 if numbers.version else 2) == item
            indices = [numbers.read(size) & mask for _ in entries.count(numbers.read(1))]
            if is_wanted:
                found += [available[index - 1] for index in indices if 0 < index <= len(available)]
    return found
