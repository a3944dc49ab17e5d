"""The layout of a TIFF, whose main picture may follow previews."""

from collections.abc import Mapping
from typing import Any, Final

BIG_TIFF: Final = 43  # the magic number of files with offsets of 64 bits
SUBFILE_TYPE: Final = 0x00FE
REDUCED: Final = 1  # the bit of SUBFILE_TYPE that marks a preview
MAX_PREVIEWS: Final = 10

# A BigTIFF has larger fields than these.
COUNT_BYTES: Final = 2  # A directory begins with the number of its entries.
ENTRY_BYTES: Final = 12  # tag, type, count, and the value or its offset
OFFSET_BYTES: Final = 4  # A value of up to this size is stored in its entry, instead of an offset.


def is_reduced(tags: Mapping[int, Any]) -> bool:
    """Return whether the page with these *tags* is the preview of another one (NewSubfileType)."""
    return bool(tags.get(SUBFILE_TYPE, 0) & REDUCED)
