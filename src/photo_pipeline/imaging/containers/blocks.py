"""Blocks: the parts of an image file other than its pixel data."""

import struct
from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from photo_pipeline.errors import UnreadableImageError

MAX_DISPLAY_BYTES: Final = 1 << 20
"""Limit on the EXIF or XMP that is read to find out how a picture is displayed."""
MAX_DEPTH: Final = 16
"""Limit on chunks or boxes inside each other. Real files have at most five levels."""


class BlockKind(StrEnum):
    """The format of a block. A kind that is not parsed has the value of its metadata group."""

    EXIF = "exif"  #: a TIFF structure
    TIFF = "tiff"  #: a whole TIFF file
    XMP = "xmp"
    IPTC = "iptc"  #: IIM datasets
    EDITED_IPTC = "edited_iptc"  #: changed after the XMP, by a program that does not write XMP
    PHOTOSHOP = "photoshop"  #: image resources
    TEXT = "text"
    CREDENTIALS = "credentials"  #: a manifest store of C2PA
    ICC = "icc_profile"
    COMMENT = "comment"
    TIME = "capture_time"
    THUMBNAIL = "thumbnail"
    TECHNICAL = "technical"
    PICTURES = "further_pictures"  #: further pictures, or an index of them
    TRAILING = "trailing_data"  #: after the end of the picture
    UNKNOWN = "unknown"


@dataclass(frozen=True, slots=True)
class Block:
    """A part of a file other than its pixel data; ``name`` is the keyword of a text."""

    kind: BlockKind
    data: bytes = b""
    name: str = ""


class BrokenContainerError(ValueError):
    """The file violates the rules of its container format. Only ``imaging`` sees this error."""


DAMAGE = (BrokenContainerError, IndexError, struct.error, OverflowError)
"""The errors that reading a broken file raises."""


def check_depth(depth: int) -> None:
    """Refuse a file that nests its chunks or boxes deeper than MAX_DEPTH."""
    if depth > MAX_DEPTH:
        reason = f"its parts are nested more than {MAX_DEPTH} levels deep"
        raise UnreadableImageError(f"The image cannot be read: {reason}.")


def tolerant(blocks: Iterator[Block]) -> Iterator[Block]:
    """Yield *blocks* up to the first damage, which becomes an UNKNOWN block."""
    try:
        yield from blocks
    except DAMAGE:
        yield Block(BlockKind.UNKNOWN, name="damage")
