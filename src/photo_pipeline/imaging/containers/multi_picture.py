"""Find the Multi-Picture Format (MPF) index that a rendition with a gain map has (CIPA DC-007)."""

import struct
from typing import Final

from photo_pipeline.imaging.containers.jpeg_segments import APP2, head

TWO_PICTURES: Final = bytes.fromhex(
    "4d5046004d4d002a000000080003"  # MPF, big endian, three tags at offset 8
    "b00000070000000430313030"  # version 0100
    "b00100040000000100000002"  # two pictures
    "b00200070000002000000032"  # their entries at offset 50
    "00000000"  # the end of the tags
)  # fmt: skip
"""The start of the index in a JPEG with two pictures."""
ENTRY: Final = struct.Struct(">IIIHH")
"""An MPF entry: a picture's type, size and offset, and two dependent pictures."""


def find_entries(data: bytes) -> int | None:
    """Return the offset of the two entries in the index of the JPEG *data*, if it has one."""
    for marker, start, _ in head(data).found:
        if marker == APP2 and data.startswith(TWO_PICTURES, start):
            return start + len(TWO_PICTURES)
    return None
