"""Read the metadata of an image file, and write the fields that a rendition keeps.

Pillow reads EXIF. The containers are read here, because Pillow would decode a PNG to find what
follows its pixels, and reads neither extended XMP nor XMP in GIF and JPEG 2000.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from PIL.PngImagePlugin import PngInfo

from photo_pipeline.domain.presets.metadata import FIELDS, Group, with_implied
from photo_pipeline.imaging.containers.blocks import Block, Kind, tolerant
from photo_pipeline.imaging.containers.chunks import (
    XMP_KEYWORD,
    gif_blocks,
    png_blocks,
    webp_blocks,
)
from photo_pipeline.imaging.containers.isobmff import heif_blocks, jp2_blocks
from photo_pipeline.imaging.containers.jpeg import jpeg_blocks
from photo_pipeline.imaging.metadata.exif import exif_items, make_exif
from photo_pipeline.imaging.metadata.iptc import iptc_items, resource_blocks
from photo_pipeline.imaging.metadata.items import Item, decoded, names, one_line
from photo_pipeline.imaging.metadata.manifest_items import manifest_items
from photo_pipeline.imaging.metadata.xmp import LISTS, xmp_items
from photo_pipeline.imaging.metadata.xmp_packet import make_xmp

MAX_NESTING: Final = 4
"""XMP in Photoshop resources in EXIF is three deep; deeper is a forgery."""

TEXT_FIELDS: Final = {"author": "creator", "artist": "creator", "copyright": "copyright"}
"""Registered PNG keywords, in any case; some programs write ``Artist``."""
IGNORED: Final = frozenset({Group.TECHNICAL, Group.UNKNOWN, Group.PHOTOSHOP})
"""Groups in an original that reveal nothing about the photo or the people in it."""

OF_CAMERAS: Final = re.compile(
    r"(olympus|minolta|konica minolta|samsung)? *digital camera|sony dsc|exif_jpeg_picture|dcim.*",
    re.IGNORECASE,
)
"""Captions that cameras write into the EXIF of every photo."""

JPEG: Final = b"\xff\xd8\xff"
TIFF: Final = frozenset({b"II*\0", b"MM\0*", b"II+\0", b"MM\0+"})
READERS: Final[tuple[tuple[int, bytes, Callable[[bytes], Iterator[Block]]], ...]] = (
    (0, b"\x89PNG", png_blocks),
    (0, b"RIFF", webp_blocks),
    (0, b"GIF8", gif_blocks),
    (4, b"ftyp", heif_blocks),
    (4, b"jP  ", jp2_blocks),
)
"""Offset of the magic number, the number, and the reader of the format."""

_STANDARDS: Final = (Kind.EDITED_IPTC, Kind.XMP, Kind.EXIF, Kind.TIFF, Kind.IPTC, Kind.TEXT)
"""Ordered by precedence: XMP is Unicode, and current programs write it. An IPTC that was edited
after the XMP is newer, and wins, as the Metadata Working Group advises."""
SHORTEST_CUT: Final = 32
"""IPTC truncates names at 32 bytes, and other texts at greater lengths."""


@dataclass(frozen=True, slots=True)
class Metadata:
    """The fields of a file that can be kept, and the groups of all its metadata."""

    fields: Mapping[str, str]
    groups: frozenset[Group]

    def kept(self, keep: Iterable[str]) -> dict[str, str]:
        """Return the fields of the groups named in *keep*."""
        wanted = with_implied(keep)
        return {name: value for name, value in self.fields.items() if FIELDS[name] in wanted}


def read_metadata(data: bytes) -> Metadata:
    """Return the metadata of the image file *data*, up to the first damage.

    Decodes no pixels. Texts are cleaned and bounded. If several standards contain a field, the
    first in _STANDARDS wins.
    """
    found: dict[str, dict[int, str]] = {}
    groups: set[Group] = set()
    for block in file_blocks(data, every_byte=False):
        for standard, item in block_items(block):
            groups.add(item.group)
            if item.field and item.value and not _is_camera_default(standard, item):
                found.setdefault(item.field, {}).setdefault(_STANDARDS.index(standard), item.value)
    fields = {name: _best(found[name]) for name in FIELDS if name in found}
    for name in LISTS & fields.keys():
        fields[name] = names(fields[name])
    return Metadata(fields, frozenset(groups - IGNORED))


def _is_camera_default(standard: Kind, item: Item) -> bool:
    """Return whether *item* is a camera's default caption.

    The parsers must not filter it: the privacy check compares what they read with what was written.
    A rendition keeps such a caption, because it has it in XMP too.
    """
    is_exif_caption = item.field == "caption" and standard in {Kind.EXIF, Kind.TIFF}
    return is_exif_caption and OF_CAMERAS.fullmatch(item.value) is not None


def _best(values: Mapping[int, str]) -> str:
    """Return the value of the best standard; *values* are keyed by index in _STANDARDS."""
    best = values[min(values)]
    if len(best.encode()) < SHORTEST_CUT or _STANDARDS[min(values)] is not Kind.EDITED_IPTC:
        return best
    return max((value for value in values.values() if value.startswith(best)), key=len)


def file_blocks(data: bytes, *, every_byte: bool) -> Iterator[Block]:
    """Yield the blocks of the image file *data* that are not its picture.

    *every_byte* includes what is between and after the scans of a JPEG. A BMP has none.
    """
    if data.startswith(JPEG):
        return tolerant(jpeg_blocks(data, every_byte=every_byte))
    if data[:4] in TIFF:
        return iter((Block(Kind.TIFF, data),))
    for offset, magic, reader in READERS:
        if data.startswith(magic, offset):
            return tolerant(reader(data))
    return iter(())


def block_items(block: Block, nesting: int = 0) -> Iterator[tuple[Kind, Item]]:
    """Yield each piece of metadata in *block*, with the standard that it is written in."""
    parsed: Iterable[Item | Block]
    match block.kind:
        case _ if nesting > MAX_NESTING:
            parsed = (Item(Group.UNKNOWN),)
        case Kind.EXIF | Kind.TIFF:
            parsed = exif_items(block.data, is_file=block.kind is Kind.TIFF)
        case Kind.XMP:
            parsed = xmp_items(block.data)
        case Kind.IPTC | Kind.EDITED_IPTC:
            parsed = iptc_items(block.data)
        case Kind.PHOTOSHOP:
            parsed = resource_blocks(block.data)
        case Kind.CREDENTIALS:
            parsed = manifest_items(block.data)
        case Kind.TEXT:
            field = TEXT_FIELDS.get(block.name.lower(), "")
            group = FIELDS.get(field, Group.TEXT)
            parsed = (Item(group, field, one_line(decoded(block.data))),)
        case _:
            parsed = (Item(Group(block.kind)),)
    for part in parsed:
        if isinstance(part, Block):
            yield from block_items(part, nesting + 1)
        else:
            yield block.kind, part


def save_options(format_: str, fields: Mapping[str, str]) -> dict[str, Any]:
    """Return the options with which Pillow's ``save`` writes *fields* and no other metadata.

    Writes EXIF (creator, copyright, camera, time) and XMP (all but camera and time), because many
    programs read only one of them. *format_* is jpeg, png, webp or avif.
    """
    exif, xmp = make_exif(fields), make_xmp(fields)
    options: dict[str, Any] = {}
    if exif:
        options["exif"] = b"Exif\0\0" + exif if format_ == "jpeg" else exif
    if xmp and format_ == "png":
        texts = PngInfo()
        texts.add_itxt(XMP_KEYWORD, xmp.decode())
        options["pnginfo"] = texts
    elif xmp:
        options["xmp"] = xmp
    return options
