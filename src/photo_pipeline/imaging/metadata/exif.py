"""Read EXIF, and write the few tags that a rendition keeps, with Pillow (CIPA DC-008)."""

import io
import math
import struct
import warnings
from collections.abc import Iterator, Mapping
from typing import IO, Any, BinaryIO, Final, Literal, override

from PIL.ExifTags import IFD, Base
from PIL.TiffImagePlugin import SUBIFD, IFDRational, ImageFileDirectory_v2

from photo_pipeline.domain.values.texts.groups import Group
from photo_pipeline.imaging.containers.blocks import Block, BlockKind, BrokenContainerError
from photo_pipeline.imaging.containers.tiff import BIG_TIFF, MAX_PREVIEWS, is_reduced
from photo_pipeline.imaging.metadata.iptc import flag_edited, read_digest
from photo_pipeline.imaging.metadata.items import Item, as_field, one_line
from photo_pipeline.imaging.metadata.xmp import LISTS
from photo_pipeline.runtime.text.legacy_encodings import Decode, guess_text

MAX_TAGS: Final = 4096
"""Limit per directory. Cameras write a few hundred tags, and Pillow takes microseconds for each."""

BYTE: Final = 1
ASCII: Final = 2
SHORT: Final = 3
LONG: Final = 4
RATIONAL: Final = 5
UTF8: Final = 129  # new in Exif 3.0

_NUMBER_FORMATS: Final = {SHORT: "<H", LONG: "<I", RATIONAL: "<II"}

EXIF_VERSION: Final = 0x9000
VERSION: Final = b"0232"

FIELDS: Final[dict[int, tuple[str, int]]] = {
    0x010E: ("caption", ASCII),
    0x010F: ("make", ASCII),
    0x0110: ("model", ASCII),
    0x013B: ("creator", ASCII),
    0x8298: ("copyright", ASCII),
    0x829A: ("exposure_time", RATIONAL),
    0x829D: ("f_number", RATIONAL),
    0x8827: ("iso", SHORT),
    0x9003: ("captured_at", ASCII),
    0x9011: ("captured_offset", ASCII),
    0x920A: ("focal_length", RATIONAL),
    0xA434: ("lens_model", ASCII),
}
"""Tag → metadata field, and the type that we write."""
DEVICE_NAMES: Final = frozenset({0x010F, 0x0110, 0xA434})
"""Make, model and lens. After the NUL that ends the name, cameras leave other data in the tag."""
WINDOWS_TEXTS: Final = {0x9C9B: "title", 0x9C9C: "caption", 0x9C9E: "keywords", 0x9C9D: "creator"}
"""The tags of Windows Explorer, in UTF-16. Its lists are separated by semicolons."""
READ_ONLY: Final = {0x9004: "digitized_at", 0x9012: "digitized_offset", 0x9291: "subsecond"}
SENSITIVITIES: Final = frozenset({0x8831, 0x8832, 0x8833})
"""StandardOutputSensitivity, RecommendedExposureIndex and ISOSpeed. They have 32 bits, whereas the
usual tag for the ISO speed ends at 65535."""
IN_IFD0: Final = frozenset({0x010E, 0x010F, 0x0110, 0x013B, 0x8298})

IMAGE_RESOURCES: Final = 0x8649
NESTED: Final = {
    0x02BC: BlockKind.XMP,
    0x83BB: BlockKind.IPTC,
    IMAGE_RESOURCES: BlockKind.PHOTOSHOP,
    0x8773: BlockKind.ICC,
    0xCD41: BlockKind.CREDENTIALS,
}
"""Tags that contain metadata of another standard."""
GROUPS: Final[dict[int, Group]] = {
    tag: group
    for group, tags in (
        (Group.CREATOR, (0x013B,)),
        (Group.COPYRIGHT, (0x8298,)),
        (Group.GPS, (IFD.GPSInfo,)),
        (Group.MAKER_NOTE, (0x927C, 0xC634)),
        (Group.SERIAL_NUMBERS, (0xA420, 0xA431, 0xA435, 0xC62F, 0xC65D)),
        # Owner, photographer, editors, author (Windows), and the computer (named after its owner).
        (Group.PERSON, (0xA430, 0xA437, 0xA438, 0x9C9D, 0x013C)),
        (Group.CAPTION, (0x010E,)),
        (Group.COMMENT, (0x010D, 0x011D, 0x9213, 0x9286, 0xA436)),
        (Group.COMMENT, (0x9C9B, 0x9C9C, 0x9C9E, 0x9C9F)),
        (Group.CAPTURE_TIME, (0x0132, 0x9003, 0x9004, *range(0x9010, 0x9013))),
        (Group.CAPTURE_TIME, range(0x9290, 0x9293)),
        (Group.CAMERA, (0x010F, 0x0110, 0x0131, 0x829A, 0x829D, 0x8822, 0x8827, *SENSITIVITIES)),
        (Group.CAMERA, (*range(0x9201, 0x9210), *range(0xA401, 0xA40D))),
        (Group.CAMERA, (*range(0xA432, 0xA435), 0xA439, 0xA43A, 0xA43B, 0xA43C)),
    )
    for tag in tags
}
"""Tag → group; all other tags are technical."""
DISPLAY_TAGS: Final = frozenset({Base.Orientation, Base.XResolution, Base.YResolution})
"""Tags that say how to display or print the picture, each with one number."""
DISPLAY_TAG: Final = Item(Group.TECHNICAL, read_as="display")

HEAD: Final = b"II*\0\x08\0\0\0"  # A little-endian TIFF header; the first directory is at byte 8.
NUMBER_BYTES: Final = 8  # The size of the longest number, a RATIONAL.

# Pillow skips tags of unknown types, so make it read UTF8 like ASCII.
_LOADERS: Final = ImageFileDirectory_v2._load_dispatch  # noqa: SLF001
_LOADERS.setdefault(UTF8, _LOADERS[ASCII])


class Directory(ImageFileDirectory_v2):
    """The tags of a directory whose values can be read. ``raw`` has the bytes of each value."""

    raw: dict[int, bytes]

    @override
    def load(self, fp: IO[bytes]) -> None:
        """Read the directory twice, because Pillow decodes each value only once, by its type."""
        start = fp.tell()
        super().load(fp)
        self.tagtype = dict.fromkeys(self.tagtype, BYTE)
        values = dict(self)
        self.raw = {tag: value for tag, value in values.items() if value}
        fp.seek(start)
        super().load(fp)
        for tag in values.keys() - self.raw.keys():
            del self[tag]


def exif_items(data: bytes, decode: Decode, *, is_file: bool = False) -> list[Item | Block]:
    """Return the metadata in a TIFF structure, up to the first damage.

    Metadata of other standards is returned as blocks. With *is_file* the structure is a TIFF
    file: its further directories are pages, not thumbnails.
    """
    items: list[Item | Block] = []
    # Pillow warns about every odd tag. The filter is not thread-safe, but stages run in processes.
    with warnings.catch_warnings(action="ignore"):
        try:
            items.extend(_read(data, decode, is_file=is_file))
        except Exception:  # noqa: BLE001  # Pillow may raise anything on a broken structure
            items.append(Item(Group.UNKNOWN))
    return items


def _read(data: bytes, decode: Decode, *, is_file: bool) -> Iterator[Item | Block]:
    # Pillow calls ``getbuffer`` on a bare BytesIO, which copies the whole file.
    file = io.BufferedReader(io.BytesIO(data))
    main = _load(file)
    previews: list[Directory] = []
    # Skip leading previews, except in a DNG (with SubIFDs), whose first page has the metadata.
    skips_previews = is_file and SUBIFD not in main
    while skips_previews and main.next and is_reduced(main) and len(previews) < MAX_PREVIEWS:
        previews.append(main)
        main = _load(file, main.next)
    # Use the raw bytes: some programs write IPTC as integers, of which Pillow decodes only one.
    raw = main.raw
    digest = read_digest(raw.get(IMAGE_RESOURCES, b""))
    for tag, kind in NESTED.items():
        if tag in raw:
            yield flag_edited(Block(kind, raw[tag]), digest)
    for directory in (main, *previews):
        yield from _tags(directory, decode)
    if main.next not in {0, main.offset}:  # another directory follows
        yield Item(Group.FURTHER_PICTURES if is_file else Group.THUMBNAIL)
    if IFD.Exif in main:
        yield from _tags(_load(file, main[IFD.Exif]), decode)
    if IFD.GPSInfo in main:
        yield from (Item(Group.GPS) for _ in _load(file, main[IFD.GPSInfo]))


def _load(file: BinaryIO, offset: int | None = None) -> Directory:
    file.seek(0)
    # The header has 8 bytes, or 16 in a BigTIFF. It points to the first directory.
    head = file.read(8)
    if BIG_TIFF in head[2:4]:
        head += file.read(8)
    directory = Directory(head)
    start = directory.next if offset is None else offset
    if _count(file, start) > MAX_TAGS:
        raise BrokenContainerError("too many tags")
    file.seek(start)
    directory.load(file)
    return directory


def _count(file: BinaryIO, start: int) -> int:
    """Return how many tags the directory at *start* claims to have."""
    file.seek(0)
    head = file.read(4)
    order: Literal["little", "big"] = "little" if head.startswith(b"II") else "big"
    file.seek(start)
    return int.from_bytes(file.read(8 if BIG_TIFF in head[2:] else 2), order)


def _tags(directory: Directory, decode: Decode) -> Iterator[Item]:
    for tag in directory:  # Pillow decodes a value only when it is asked for
        if tag in FIELDS:
            yield _field_item(tag, directory[tag], decode)
        elif tag in WINDOWS_TEXTS:
            text = directory.raw[tag].decode("utf-16-le", "ignore")
            field = WINDOWS_TEXTS[tag]
            text = text.replace(";", "; ") if field in LISTS else text
            yield Item(GROUPS[tag], value=as_field(field, text), read_as=field)
        elif tag in READ_ONLY:
            text = _text(ASCII, directory[tag], decode)
            yield Item(GROUPS[tag], value=text, read_as=READ_ONLY[tag])
        elif tag in SENSITIVITIES:
            yield Item(GROUPS[tag], value=_text(LONG, directory[tag], decode), read_as="iso")
        elif tag in DISPLAY_TAGS and len(directory.raw[tag]) <= NUMBER_BYTES:
            yield DISPLAY_TAG
        elif tag == EXIF_VERSION:
            if len(directory[tag]) != len(VERSION):  # report it unless it is a plain version
                yield Item(Group.TECHNICAL)
        elif tag != IFD.Exif and tag not in NESTED:
            yield Item(GROUPS.get(tag, Group.TECHNICAL))


def _field_item(tag: int, value: Any, decode: Decode) -> Item:
    field, type_ = FIELDS[tag]
    if tag in DEVICE_NAMES and isinstance(value, str):
        value, _, _ = value.partition("\0")
    return Item(GROUPS[tag], field, _text(type_, value, decode))


class _Recorder(io.BytesIO):
    """A file with a copy of its data, ``unread``, in which every byte read is set to zero."""

    def __init__(self, data: bytes) -> None:
        super().__init__(data)
        self.unread = bytearray(data)

    @override
    def read(self, size: int | None = -1, /) -> bytes:
        start = self.tell()
        chunk = super().read(size)
        self.unread[start : start + len(chunk)] = bytes(len(chunk))
        return chunk


def has_hidden_bytes(data: bytes) -> bool:
    """Return whether a TIFF structure has bytes besides a rendition's tags and their values.

    Zeros do not count. Tags that a rendition must not have are reported by ``exif_items``.
    """
    file = _Recorder(data)
    with warnings.catch_warnings(action="ignore"):
        try:
            main = _load(file)
            exif_ifds = [_load(file, main[IFD.Exif])] if IFD.Exif in main else []
            if file.unread.strip(b"\0"):
                return True
            for directory in (main, *exif_ifds):
                has_skipped_tags = len(directory) < _count(file, directory.offset)
                tags = (tag for tag in FIELDS if tag in directory)
                if has_skipped_tags or any(_is_longer_than_its_text(directory, t) for t in tags):
                    return True
        except Exception:  # noqa: BLE001  # Pillow may raise anything on a broken structure
            return True
    return False


def _is_longer_than_its_text(directory: Directory, tag: int) -> bool:
    """Return whether a tag has more bytes than the text or number that is read from it."""
    _, type_ = FIELDS[tag]
    text = _text(type_, directory[tag], guess_text)
    value = directory.raw[tag].rstrip(b"\0 ")
    if tag in DEVICE_NAMES and b"\0" in value:
        return True
    return len(value) > max(NUMBER_BYTES, len(text.encode()))


def _text(type_: int, value: Any, decode: Decode) -> str:
    """Return *value* as text, in the form that it has in a tag of *type_*.

    Some programs write an f-number as an integer, or an ISO speed as a text. Returns "" for
    numbers that do not fit into *type_*.
    """
    if isinstance(value, tuple) and value:
        value = value[0]
    if isinstance(value, str):
        value = value.encode("latin-1")  # Pillow decodes every text as Latin-1
    if isinstance(value, IFDRational):
        text = f"{value.numerator}/{value.denominator}"
    elif isinstance(value, bytes):
        # A copyright may have two parts: the photographer's and the editor's.
        parts = (one_line(decode(part)) for part in value.split(b"\0"))
        text = one_line("; ".join(part for part in parts if part))
    else:
        text = str(value)
    if type_ == ASCII:
        return text
    return "/".join(map(str, _numbers(type_, text)))


def _numbers(type_: int, text: str) -> tuple[int, ...]:
    """Return the integer or fraction in *text*; nothing if it does not fit into a tag of *type_*.

    A fraction is reduced, because Pillow writes 28/10 as 14/5, and the privacy check compares a
    rendition's texts with those of its source.
    """
    parts = text.split("/")
    if type_ == RATIONAL and len(parts) == 1:
        parts.append("1")
    try:
        numbers = tuple(map(int, parts))
        struct.pack(_NUMBER_FORMATS[type_], *numbers)  # checks their count and range
    except ValueError, struct.error:
        return ()
    if type_ != RATIONAL:
        return numbers
    divisor = math.gcd(*numbers) or 1  # cameras write 0/0 for an unknown value
    return tuple(number // divisor for number in numbers)


def make_exif(fields: Mapping[str, str], display_tags: Mapping[int, int] | None = None) -> bytes:
    """Return a TIFF structure with *fields* and *display_tags*, or b"" if it would have no tag.

    Equal fields give equal bytes. Texts are UTF-8, as the Metadata Working Group advises.
    ``Image.Exif`` takes no types, and would write a lens such as "Voigtländer" as numbers or with
    a question mark. So this uses Pillow's directories.
    """
    main = ImageFileDirectory_v2(HEAD)
    exif_ifd = ImageFileDirectory_v2(HEAD, group=IFD.Exif)
    for tag, (field, type_) in FIELDS.items():
        value = _tag_value(type_, fields.get(field, ""))
        if value is not None:
            directory = main if tag in IN_IFD0 else exif_ifd
            directory.tagtype[tag] = type_
            directory[tag] = value
    main.update(display_tags or {})
    if not exif_ifd:
        return HEAD + main.tobytes(len(HEAD)) if main else b""
    exif_ifd[EXIF_VERSION] = VERSION
    main[IFD.Exif] = 0  # a placeholder, to measure the directory
    offset = len(HEAD) + len(main.tobytes(len(HEAD)))
    main[IFD.Exif] = offset
    return HEAD + main.tobytes(len(HEAD)) + exif_ifd.tobytes(offset)


def _tag_value(type_: int, text: str) -> bytes | int | IFDRational | None:
    """Return the value for a tag of *type_*, or None if *text* is empty or does not fit."""
    if type_ == ASCII:
        return text.encode() or None
    numbers = _numbers(type_, text)
    if not numbers:
        return None
    return IFDRational(*numbers) if type_ == RATIONAL else numbers[0]
