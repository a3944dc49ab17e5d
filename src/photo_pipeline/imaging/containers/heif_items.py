"""Read the lists of items in an AVIF or HEIC (ISO/IEC 14496-12, 8.11, and 23008-12)."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from photo_pipeline.imaging.containers.blocks import BrokenContainerError
from photo_pipeline.imaging.containers.boxes import VERSION_AND_FLAGS_BYTES, Box, read_boxes
from photo_pipeline.imaging.containers.file_bytes import Data

MAX_ENTRIES: Final = 20_000
"""Limit on the entries of each kind of list: a 100-megapixel grid has a few thousand tiles."""
MAX_TEXTS: Final = 3  # the name of an item, the type of its content, and how that is compressed
FIRST_TYPED_VERSION: Final = 2  # From this version on, an entry contains its item's type.
_IN_IDAT: Final = 1  # the construction method of an item whose offsets are relative to ``idat``


@dataclass(frozen=True, slots=True)
class HeifItem:
    """An item. ``texts`` starts with its name, which a content type may follow."""

    number: int
    kind: bytes
    texts: Sequence[bytes]


def read_items(data: Data, iinf: Box) -> Iterator[HeifItem]:
    """Yield all items of the box ``iinf``. Entries of old versions have an empty ``kind``."""
    count_size = 4 if data[iinf.start] else 2  # 2 bytes in version 0
    for entry in read_boxes(data, iinf.after_flags + count_size, iinf.end):
        content = data[entry.start : entry.end]
        version = content[0]
        at = VERSION_AND_FLAGS_BYTES
        id_size = 4 if version > FIRST_TYPED_VERSION else 2  # 4 bytes from version 3 on
        number = int.from_bytes(content[at : at + id_size], "big")
        at += id_size + 2  # also skip the protection index
        texts_at = at if version < FIRST_TYPED_VERSION else at + 4
        kind = content[at:texts_at]
        yield HeifItem(number, kind, content[texts_at:].split(b"\0", MAX_TEXTS))


class _Numbers:
    """Read consecutive numbers from a box's content, after *head* bytes of version and flags."""

    def __init__(self, data: Data, box: Box, head: int = VERSION_AND_FLAGS_BYTES) -> None:
        self._data = data[box.start : box.end]
        self._at = head
        self.version = self._data[0]
        self.flags = self._data[3]  # the lowest of the three bytes of flags

    def read(self, size: int) -> int:
        self._at += size
        if self._at > len(self._data):
            raise BrokenContainerError("a list is truncated")
        return int.from_bytes(self._data[self._at - size : self._at], "big")


class _Entries:
    """Limit the number of entries: a small forged file can declare millions of empty entries."""

    def __init__(self) -> None:
        self._left = MAX_ENTRIES

    def count(self, number: int) -> range:
        """Return ``range(number)``; raise BrokenContainerError once the total is too large."""
        self._left -= number
        if self._left < 0:
            raise BrokenContainerError("too many entries")
        return range(number)


def read_locations(
    data: Data, boxes: Mapping[bytes, Box]
) -> Mapping[int, Sequence[tuple[int, int]]]:
    """Return the byte ranges of each item, by item number; *boxes* are the children of ``meta``."""
    if b"iloc" not in boxes:
        return {}
    numbers = _Numbers(data, boxes[b"iloc"])
    idat_start = boxes[b"idat"].start if b"idat" in boxes else 0
    sizes = numbers.read(2)  # four field sizes in bytes, 4 bits each
    offset_size, length_size, base_size, index_size = (sizes >> n & 0xF for n in (12, 8, 4, 0))
    id_size = 4 if numbers.version > 1 else 2
    locations: dict[int, list[tuple[int, int]]] = {}
    budget = _Entries()
    item_count = numbers.read(id_size)
    for _ in budget.count(item_count):
        item = numbers.read(id_size)
        construction_method = numbers.read(2) & 0xF if numbers.version else 0
        numbers.read(2)  # data reference: always the file itself
        origin = numbers.read(base_size)
        if construction_method == _IN_IDAT:
            origin += idat_start
        extents = []
        extent_count = numbers.read(2)
        for _ in budget.count(extent_count):
            if numbers.version:
                numbers.read(index_size)
            start = origin + numbers.read(offset_size)
            length = numbers.read(length_size)
            extents.append((start, start + length))
        locations[item] = extents
    return locations


def read_references(data: Data, iref: Box) -> Mapping[tuple[bytes, int], Sequence[int]]:
    """Return the numbers of the referenced items, by reference type and referring item."""
    id_size = 4 if data[iref.start] else 2  # 2 bytes in version 0
    budget = _Entries()
    references: defaultdict[tuple[bytes, int], list[int]] = defaultdict(list)
    for box in read_boxes(data, iref.after_flags, iref.end):
        numbers = _Numbers(data, box, head=0)
        item = numbers.read(id_size)
        count = numbers.read(2)
        references[box.kind, item] += [numbers.read(id_size) for _ in budget.count(count)]
    return references


def read_properties(data: Data, iprp: Box, item: int) -> list[Box]:
    """Return the property boxes of *item*, such as its size and rotation."""
    all_properties: list[Box] = []
    associations = []
    for box in read_boxes(data, iprp.start, iprp.end):
        if box.kind == b"ipco":
            all_properties = all_properties or list(read_boxes(data, box.start, box.end))
        elif box.kind == b"ipma":
            associations.append(box)
    item_properties = []
    budget = _Entries()
    for ipma in associations:  # lists each item's properties as 1-based indices into ``ipco``
        numbers = _Numbers(data, ipma)
        # An index has 1 or 2 bytes. The mask drops its top bit, which is the flag "essential".
        index_size, mask = (2, 0x7FFF) if numbers.flags & 1 else (1, 0x7F)
        id_size = 4 if numbers.version else 2
        item_count = numbers.read(4)
        for _ in budget.count(item_count):
            is_wanted = numbers.read(id_size) == item
            count = numbers.read(1)
            indices = [numbers.read(index_size) & mask for _ in budget.count(count)]
            if is_wanted:
                item_properties += [
                    all_properties[index - 1]
                    for index in indices
                    if 0 < index <= len(all_properties)
                ]
    return item_properties
