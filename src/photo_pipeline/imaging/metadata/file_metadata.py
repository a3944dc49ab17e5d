"""Read the metadata of an image file, and write the fields that a rendition keeps.

Pillow reads EXIF. The containers are read here, because Pillow would decode a PNG to find what
follows its pixels, and reads neither extended XMP nor XMP in GIF and JPEG 2000.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import reduce
from typing import Any, Final, NamedTuple

from PIL.PngImagePlugin import PngInfo

from photo_pipeline.domain.values.texts import capture_time
from photo_pipeline.domain.values.texts.fields import (
    DETAILS,
    DIGITIZED_AT,
    FIELDS,
    RATING,
    SUBSECOND,
    TAKEN_AT,
)
from photo_pipeline.domain.values.texts.groups import Group, with_implied
from photo_pipeline.imaging.containers import jpeg_segments
from photo_pipeline.imaging.containers.blocks import Block, BlockKind, tolerant
from photo_pipeline.imaging.containers.gif import gif_blocks
from photo_pipeline.imaging.containers.isobmff import heif_blocks, jp2_blocks
from photo_pipeline.imaging.containers.jpeg import jpeg_blocks
from photo_pipeline.imaging.containers.jpeg_xl import jxl_blocks
from photo_pipeline.imaging.containers.png import XMP_KEYWORD, png_blocks
from photo_pipeline.imaging.containers.webp import webp_blocks
from photo_pipeline.imaging.metadata.camera_defaults import has_grok_signature, is_camera_default
from photo_pipeline.imaging.metadata.exif import exif_items, make_exif
from photo_pipeline.imaging.metadata.iptc import iptc_items, resource_blocks
from photo_pipeline.imaging.metadata.items import Item, as_field, one_line
from photo_pipeline.imaging.metadata.manifest_items import manifest_items
from photo_pipeline.imaging.metadata.xmp import LISTS, xmp_items
from photo_pipeline.imaging.metadata.xmp_packet import make_xmp
from photo_pipeline.runtime.text.legacy_encodings import Decode, guess_text, with_guessed_encoding

MAX_NESTING: Final = 4
"""XMP in Photoshop resources in EXIF is three levels deep. Deeper nesting means a forged file."""

TEXT_FIELDS: Final = {"author": "creator", "artist": "creator", "copyright": "copyright"}
"""Registered PNG keywords, in any case; some programs write ``Artist``."""
IGNORED: Final = frozenset({Group.TECHNICAL, Group.UNKNOWN, Group.PHOTOSHOP})
"""Groups in an original that reveal nothing about the photo or the people in it."""

_TIME_PREFIXES: Final = {TAKEN_AT: "captured", DIGITIZED_AT: "digitized"}
"""EXIF and IPTC store a time in parts: the items PREFIX_at, PREFIX_time and PREFIX_offset."""
_DETAILS: Final = {*DETAILS, RATING, SUBSECOND} - FIELDS.keys()

TIFF: Final = frozenset({b"II*\0", b"MM\0*", b"II+\0", b"MM\0+"})
READERS: Final[tuple[tuple[int, bytes, Callable[[bytes], Iterator[Block]]], ...]] = (
    (0, b"\x89PNG", png_blocks),
    (0, b"RIFF", webp_blocks),
    (0, b"GIF8", gif_blocks),
    (4, b"ftyp", heif_blocks),
    (4, b"jP  ", jp2_blocks),
    (4, b"JXL ", jxl_blocks),
)
"""For each format: the offset of its signature, the signature, and its reader."""

_STANDARDS: Final = (
    BlockKind.EDITED_IPTC,
    BlockKind.XMP,
    BlockKind.EXIF,
    BlockKind.TIFF,
    BlockKind.IPTC,
    BlockKind.TEXT,
)
"""Ordered by precedence. XMP ranks high because it is Unicode, and current programs write it. IPTC
that was edited after the XMP is newer, and overrides it, as the Metadata Working Group advises."""
SHORTEST_CUT: Final = 32  # IPTC truncates names at 32 bytes, and other texts at greater lengths.


@dataclass(frozen=True, slots=True)
class Metadata:
    """The fields of a file that can be kept, and the groups of all its metadata.

    ``details`` are the other texts for the status document, such as the city and the date taken.
    """

    fields: Mapping[str, str]
    groups: frozenset[Group]
    details: Mapping[str, str] = field(default_factory=dict)

    @property
    def texts(self) -> dict[str, str]:
        """The file's embedded texts. The capture time appears only as ``taken_at``."""
        fields = {k: v for k, v in self.fields.items() if FIELDS[k] is not Group.CAPTURE_TIME}
        return {**fields, **self.details}

    def kept(self, keep: Iterable[str]) -> dict[str, str]:
        wanted = with_implied(keep)
        return {name: value for name, value in self.fields.items() if FIELDS[name] in wanted}


def read_metadata(data: bytes) -> Metadata:
    """Return the metadata of the image file *data*, up to the first damage.

    Decodes no pixels. Texts are cleaned and bounded. If several standards contain a field, the
    first in _STANDARDS wins.
    """
    # Keep values that look like camera defaults, because in a rendition a user has supplied them.
    return read_blocks(lambda: file_blocks(data, every_byte=False), verbatim=True)


class _Rank(NamedTuple):
    """The precedence of a value among those of its field; the lowest rank wins."""

    is_substitute: bool  # whether the value is from a substitute tag (``Item.read_as``)
    standard: int  # the index in _STANDARDS


type _ValuesByField = dict[str, dict[_Rank, str]]
"""Values by field and rank."""


def read_blocks(find_blocks: Callable[[], Iterable[Block]], *, verbatim: bool = False) -> Metadata:
    """Return the metadata in a file's blocks, without cameras' default values unless *verbatim*.

    *find_blocks* may be called twice. A list of all blocks might not fit into memory, because they
    can be compressed.
    """
    values_by_field, groups = with_guessed_encoding(
        lambda decode: _collect(find_blocks(), decode, verbatim=verbatim)
    )

    parse = capture_time.parse_capture_time if verbatim else capture_time.parse_device_time
    times = {name: _time(values_by_field, prefix, parse) for name, prefix in _TIME_PREFIXES.items()}

    # Take the best value of each field, and normalise the capture time and the lists.
    fields = {name: _best(values_by_field[name]) for name in FIELDS if name in values_by_field}
    fields["captured_at"], fields["captured_offset"] = capture_time.as_exif(times[TAKEN_AT])
    for name in LISTS & fields.keys():
        fields[name] = as_field(name, fields[name])

    details = {name: _best(values_by_field[name]) for name in values_by_field if name in _DETAILS}
    return Metadata(
        fields={name: text for name, text in fields.items() if text},
        groups=frozenset(groups - IGNORED),
        details={name: text for name, text in (details | times).items() if text},
    )


def _collect(
    blocks: Iterable[Block], decode: Decode, *, verbatim: bool
) -> tuple[_ValuesByField, set[Group]]:
    """Return the values in *blocks* by field and rank, and the groups of all their metadata."""
    groups: set[Group] = set()
    found: list[tuple[str, _Rank, str]] = []
    for block in blocks:
        for standard, item in block_items(block, decode):
            groups.add(item.group)
            name = item.field or item.read_as
            if name and item.value:
                rank = _Rank(is_substitute=not item.field, standard=_STANDARDS.index(standard))
                found.append((name, rank, item.value))

    from_grok = has_grok_signature(value for _, _, value in found)
    values_by_field: _ValuesByField = {}
    for name, rank, value in found:
        if verbatim or not is_camera_default(name, value, from_grok=from_grok):
            values = values_by_field.setdefault(name, {})
            values.setdefault(rank, value)  # of values with equal rank, the first wins
    return values_by_field, groups


def _best(values: Mapping[_Rank, str]) -> str:
    """Return the best-ranked value, or a longer version of it if edited IPTC has truncated it."""
    rank, best = min(values.items())
    is_edited_iptc = _STANDARDS[rank.standard] is BlockKind.EDITED_IPTC
    if len(best.encode()) >= SHORTEST_CUT and is_edited_iptc:
        return max((value for value in values.values() if value.startswith(best)), key=len)
    return best


def _time(values_by_field: _ValuesByField, prefix: str, parse: Callable[[str], str]) -> str:
    """Return the time from the best standard, completed by the other standards, or ""."""
    # IPTC stores the time of day apart from the date, and EXIF the UTC offset. Append such a suffix
    # to the date of the same standard, unless the result is invalid.
    times_of_day = values_by_field.get(f"{prefix}_time", {})
    utc_offsets = values_by_field.get(f"{prefix}_offset", {})
    suffixes = times_of_day | utc_offsets
    dates = values_by_field.get(f"{prefix}_at", {})
    times = []
    for rank in sorted(dates, key=lambda rank: rank.standard):
        full_date = f"{dates[rank]} {suffixes.get(rank, '')}"
        text = full_date if capture_time.parse_capture_time(full_date) else dates[rank]
        times.append(parse(text))
    valid_times = [time for time in times if time]
    return reduce(capture_time.refine, valid_times) if valid_times else ""


def file_blocks(data: bytes, *, every_byte: bool) -> Iterator[Block]:
    """Yield the blocks of the image file *data* that are not its picture.

    *every_byte* includes blocks between and after the scans of a JPEG. A BMP has no blocks.
    """
    if data.startswith(jpeg_segments.SIGNATURE):
        return tolerant(jpeg_blocks(data, every_byte=every_byte))
    if data[:4] in TIFF:
        return iter((Block(BlockKind.TIFF, data),))
    for offset, magic, reader in READERS:
        if data.startswith(magic, offset):
            return tolerant(reader(data))
    return iter(())


def block_items(
    block: Block, decode: Decode = guess_text, nesting: int = 0
) -> Iterator[tuple[BlockKind, Item]]:
    """Yield each piece of metadata in *block*, with the standard that it is written in."""
    parsed: Iterable[Item | Block]
    match block.kind:
        case _ if nesting > MAX_NESTING:
            parsed = (Item(Group.UNKNOWN),)
        case BlockKind.EXIF | BlockKind.TIFF:
            parsed = exif_items(block.data, decode, is_file=block.kind is BlockKind.TIFF)
        case BlockKind.XMP:
            parsed = xmp_items(block.data, decode)
        case BlockKind.IPTC | BlockKind.EDITED_IPTC:
            parsed = iptc_items(block.data, decode)
        case BlockKind.PHOTOSHOP:
            parsed = resource_blocks(block.data)
        case BlockKind.CREDENTIALS:
            parsed = manifest_items(block.data)
        case BlockKind.TEXT:
            name = TEXT_FIELDS.get(block.name.lower(), "")
            text = one_line(decode(block.data))
            parsed = (Item(FIELDS.get(name, Group.TEXT), name, text),)
        case _:
            parsed = (Item(Group(block.kind)),)
    for part in parsed:
        if isinstance(part, Block):
            yield from block_items(part, decode, nesting + 1)
        else:
            yield block.kind, part


def save_options(
    format_: str, fields: Mapping[str, str], display_tags: Mapping[int, int] | None = None
) -> dict[str, Any]:
    """Return the options with which Pillow's ``save`` writes *fields* and no other metadata.

    Writes EXIF (creator, copyright, camera, time) and XMP (all but camera and time), because many
    programs read only one of them. *format_* is jpeg, png, webp or avif.
    """
    exif = make_exif(fields, display_tags)
    xmp = make_xmp(fields)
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
