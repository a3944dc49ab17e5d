"""Read the properties of an XMP packet (ISO 16684-1).

Pillow's ``getxmp`` needs the package defusedxml, and returns nothing from a damaged packet.
"""

import codecs
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from fractions import Fraction
from itertools import chain
from typing import Any, Final, NamedTuple
from xml.parsers import expat

from photo_pipeline.domain.values.provenance import read_data_mining, read_source_type
from photo_pipeline.domain.values.texts.fields import FIELDS as FIELD_GROUPS
from photo_pipeline.domain.values.texts.fields import KEYWORD_PATHS, RATING
from photo_pipeline.domain.values.texts.groups import Group
from photo_pipeline.domain.values.texts.table import TEXTS, Text, Trait, names_with
from photo_pipeline.imaging.metadata.items import Item, as_field, join_keywords, one_line
from photo_pipeline.imaging.metadata.panorama import GPANO, PROPERTIES, read_number, read_projection
from photo_pipeline.runtime.text.legacy_encodings import Decode, guess_text

MAX_XMP_BYTES: Final = 4 << 20
"""Extended XMP may contain depth maps of megabytes; the fields are in the first kilobytes."""
MAX_DEPTH: Final = 64
MAX_VALUES: Final = 10_000
MAX_AI_SYSTEM_LENGTH: Final = 100  # A longer text may be a prompt instead of a name.
MAX_DENOMINATOR: Final = 1_000_000  # Some programs write 1/60 s as 0.016666666666666666.
PADDING: Final = b"\0 \t\r\n"
_NON_ASCII_TEXT: Final = re.compile(rb'(?<=[>"])[^<>"\x80-\xff]*+[\x80-\xff][^<>"]*')
"""The text between two signs of markup, if it has a byte beyond ASCII."""

RDF: Final = "http://www.w3.org/1999/02/22-rdf-syntax-ns#"
XML: Final = "http://www.w3.org/XML/1998/namespace"
DC: Final = "http://purl.org/dc/elements/1.1/"
PLUS: Final = "http://ns.useplus.org/ldf/xmp/1.0/"
IPTC_EXTENSION: Final = "http://iptc.org/std/Iptc4xmpExt/2008-02-29/"
XMP: Final = "http://ns.adobe.com/xap/1.0/"
EXIF: Final = "http://ns.adobe.com/exif/1.0/"
EXIF_EXTENSION: Final = "http://cipa.jp/exif/1.0/"
TIFF: Final = "http://ns.adobe.com/tiff/1.0/"
NAMESPACES: Final = {
    "dc": DC,
    "photoshop": "http://ns.adobe.com/photoshop/1.0/",
    "xmpRights": "http://ns.adobe.com/xap/1.0/rights/",
    "cc": "http://creativecommons.org/ns#",
    "plus": PLUS,
    "Iptc4xmpExt": IPTC_EXTENSION,
    "Iptc4xmpCore": "http://iptc.org/std/Iptc4xmpCore/1.0/xmlns/",
    "GPano": GPANO,
}
"""The namespaces of the table of texts, by prefix."""
CHINESE_LABELS: Final = frozenset(
    (f"http://www.tc260.org.cn/ns/AIGC/1.0{end}", "AIGC") for end in ("/", "")
)
"""China's label for AI pictures (GB 45438-2025). Some programs leave out the slash."""
STRUCTURE: Final = frozenset({"adobe:ns:meta/", XML, RDF})
"""Namespaces of elements and attributes that are not properties."""
SYNTAX: Final = frozenset({(XML, "lang"), (RDF, "parseType")})
"""Attributes that describe how to read a value."""


def _property(text: Text) -> tuple[str, str]:
    prefix, name = text.xmp_property.split(":")
    return NAMESPACES[prefix], name


FIELDS: Final[dict[tuple[str, str], str]] = {
    **{_property(text): text.name for text in TEXTS if text.xmp and text.group},
    **dict.fromkeys(CHINESE_LABELS, "digital_source_type"),
    **{(GPANO, name): field for field, name in PROPERTIES.items()},
}
LISTS: Final = frozenset({"creator", "keywords"})
KEYWORD_TREES: Final = {
    ("http://ns.adobe.com/lightroom/1.0/", "hierarchicalSubject"): "|",
    ("http://www.digikam.org/ns/1.0/", "TagsList"): "/",
    ("http://ns.microsoft.com/photo/1.0/", "LastKeywordXMP"): "/",
}
"""Properties with keyword trees, and what separates the levels of a path."""
INTERNAL_TREES: Final = frozenset({"darktable", "_Digikam_Internal_Tags_"})
READ_AS: Final[dict[tuple[str, ...], str]] = {
    **{_property(text): text.name for text in TEXTS if text.xmp and not text.group},
    (NAMESPACES["photoshop"], "DateCreated"): "captured_at",
    (EXIF, "DateTimeOriginal"): "captured_at",
    (EXIF, "DateTimeDigitized"): "digitized_at",
    (XMP, "CreateDate"): "digitized_at",
    (XMP, "Rating"): RATING,
    (TIFF, "Make"): "make",
    (TIFF, "Model"): "model",
    (EXIF_EXTENSION, "LensModel"): "lens_model",
    (f"{EXIF}aux/", "Lens"): "lens_model",
    (EXIF, "ExposureTime"): "exposure_time",
    (EXIF, "FNumber"): "f_number",
    (EXIF, "FocalLength"): "focal_length",
    (EXIF_EXTENSION, "PhotographicSensitivity"): "iso",
    (EXIF, "ISOSpeedRatings"): "iso",
    (EXIF_EXTENSION, "RecommendedExposureIndex"): "iso",
    (EXIF, "RecommendedExposureIndex"): "iso",  # where Adobe's programs write it
    **{
        (IPTC_EXTENSION, structure, IPTC_EXTENSION, name): field
        for structure in ("LocationShown", "LocationCreated")
        for name, field in (
            ("Sublocation", "location"),
            ("City", "city"),
            ("ProvinceState", "state"),
            ("CountryName", "country"),
        )
    },
    (XMP, "Identifier"): "identifier",
    (DC, "source"): "source",
}
"""Properties that are read but never written, by path. A field's first entry takes precedence."""
LICENSOR: Final = (PLUS, "Licensor")
"""The only structure that contains a field of this photo. In other structures, a creator is someone
else: a person in a region of the photo, or the author of a source picture."""


def _url(value: str) -> str:
    return value if value.startswith(("https://", "http://")) else ""


def _system(value: str) -> str:
    return value if len(value) <= MAX_AI_SYSTEM_LENGTH else ""


def _integer(value: str) -> str:
    return str(int(value)) if re.fullmatch(r"[0-9]{1,9}", value) else ""


def _rating(value: str) -> str:
    """Return the whole stars, from -1 to 5, else "". XMP allows decimals."""
    found = re.fullmatch(r"(-1|[0-5])(\.[0-9]+)?", value)
    return found[1] if found else ""


def _rational(value: str) -> str:
    """Return a positive number as the fraction that a rendition's EXIF would have, else ""."""
    if not re.fullmatch(r"[0-9]{1,10}(\.[0-9]{1,20}|/[1-9][0-9]{0,9})?", value):
        return ""
    number = Fraction(value).limit_denominator(MAX_DENOMINATOR)
    return f"{number.numerator}/{number.denominator}" if number else ""


READERS: Final[Mapping[str, Callable[[str], str]]] = {
    **dict.fromkeys(names_with(Trait.URL), _url),
    **dict.fromkeys(("ai_system", "ai_system_version"), _system),
    "data_mining": read_data_mining,
    "digital_source_type": read_source_type,
    **dict.fromkeys(PROPERTIES, read_number),
    "projection": read_projection,
    **dict.fromkeys(("exposure_time", "f_number", "focal_length"), _rational),
    "iso": _integer,
    RATING: _rating,
}
"""Fields that are not free text. Their readers return "" for a value that does not belong there."""

PATTERNS: Final = (
    (Group.GPS, r"\bGPS"),
    (Group.SERIAL_NUMBERS, r"SerialNumber|\bImageUniqueID"),
    (Group.LOCATION, r"\b(City|State|Country|Location|Sublocation|ProvinceState|WorldRegion)"),
    (Group.PERSON, r"Owner|Person|PromptWriter|\bRegion"),
    (Group.PERSON, r"\b(Creator(?!Tool)|Authors|Caption|Photographer|Licensor)"),
    (Group.THUMBNAIL, r"\bThumbnail"),
    (Group.FURTHER_PICTURES, r"\b(MicroVideo|MotionPhoto|Directory)"),
    (Group.CAMERA, r"\b(Make|Model|Lens|Exposure|FNumber|ISO|Photographic|Focal|Aperture|Flash)"),
    (Group.CAPTURE_TIME, r"\bDateTime|Date\b"),
    (Group.COMMENT, r"\b(description|title|Headline|UserComment)\b|\bExtDescr|\bAIPrompt"),
)
"""The group of a property, by the names in its path."""

_EXTRA_CONTENT: Final = Item(Group.XMP)
"""Reports that a property has more than its field keeps, so that the privacy check finds it."""

EMPTY: Final = "\0"  # The value of an element without content. XML has no such character.


class _Refused(Exception):  # noqa: N818  # only ends the parsing
    """The packet has a document type, or exceeds a limit."""


_Path = tuple[tuple[str, str], ...]
"""The namespace and name of each element from the outermost property to a value."""


class _ValueCollector:
    """The handlers for expat, which collect the path, language and text of each value."""

    def __init__(self) -> None:
        self.values: list[tuple[_Path, str, str]] = []
        self._path: list[tuple[str, str]] = []
        self._languages = [""]
        self._text = ""
        self._is_empty = False

    def start(self, tag: str, attributes: Mapping[str, str]) -> None:
        self._end_text()
        if len(self._path) >= MAX_DEPTH:
            raise _Refused
        self._path.append(_name(tag))
        self._languages.append(attributes.get(f"{XML} lang", ""))
        self._is_empty = not attributes
        for key, value in attributes.items():
            namespace, name = _name(key)
            if (namespace, name) == (RDF, "resource"):
                self._add(self._path, value)
            elif (namespace, name) not in SYNTAX:
                # ``_add`` omits names in STRUCTURE namespaces, but this attribute may hide data.
                kept_namespace = "" if namespace in STRUCTURE else namespace
                self._add([*self._path, (kept_namespace, name)], value)

    def end(self, _: str) -> None:
        self._end_text()
        namespace, name = self._path[-1]
        if self._is_empty and (namespace, name) not in FIELDS and namespace not in STRUCTURE:
            self._add(self._path, EMPTY)  # its name alone could carry information
        self._is_empty = False
        self._path.pop()
        self._languages.pop()

    def text(self, data: str) -> None:
        self._text += data

    def comment(self, text: str) -> None:
        self._add([("", "comment")], text)

    def instruction(self, target: str, text: str) -> None:
        if target != "xpacket":
            self._add([("", "instruction")], target + text)

    def refuse(self, *_: Any) -> None:
        raise _Refused

    def _end_text(self) -> None:
        if text := self._text.strip():
            self._add(self._path, text)
            self._is_empty = False
        self._text = ""

    def _add(self, path: list[tuple[str, str]], value: str) -> None:
        if len(self.values) >= MAX_VALUES:
            raise _Refused
        if value:
            names = tuple((space, name) for space, name in path if space not in STRUCTURE)
            self.values.append((names, self._languages[-1], value))


class Packet(NamedTuple):
    """The properties of a packet: path, language and text of each, up to the first damage."""

    values: Sequence[tuple[_Path, str, str]]
    is_damaged: bool


def read_packet(data: bytes, decode: Decode = guess_text) -> Packet:
    """Read the XMP packet *data*.

    Document types and entities count as damage: XMP needs none, and they can expand without end.
    """
    collector = _ValueCollector()
    is_damaged = False
    parser = expat.ParserCreate(namespace_separator=" ")
    parser.buffer_text = True
    parser.StartElementHandler = collector.start
    parser.EndElementHandler = collector.end
    parser.CharacterDataHandler = collector.text
    parser.CommentHandler = collector.comment
    parser.ProcessingInstructionHandler = collector.instruction
    parser.StartDoctypeDeclHandler = collector.refuse
    parser.EntityDeclHandler = collector.refuse
    packet_bytes = _without_padding(data)[:MAX_XMP_BYTES]
    try:
        parser.Parse(_as_utf8(packet_bytes, decode), True)  # noqa: FBT003  # C function
    except expat.ExpatError, _Refused, LookupError, ValueError:
        # expat raises LookupError for an unknown encoding, and ValueError for a multi-byte one.
        is_damaged = True
    return Packet(collector.values, is_damaged)


def xmp_items(data: bytes, decode: Decode = guess_text) -> Iterator[Item]:
    """Yield the metadata in a packet, up to the first damage, which is an UNKNOWN item."""
    packet = read_packet(data, decode)
    if packet.is_damaged:
        yield Item(Group.UNKNOWN)
    yield from _read_only_items(packet)
    values_by_field: dict[str, list[str]] = {}
    for path, language, text in packet.values:
        field = _field_at(path)
        if field is None:
            yield Item(_group(path))
            continue
        if path[-1] in CHINESE_LABELS:  # the label also names the producer
            yield _EXTRA_CONTENT
        value = READERS[field](text) if field in READERS else text
        if value:
            _add_value(values_by_field.setdefault(field, []), value, language)
        else:  # an invalid value fills no field, but still counts for its group
            yield Item(FIELD_GROUPS[field])
    for field, values in values_by_field.items():
        yield from _field_items(field, values)


def _field_at(path: _Path) -> str | None:
    """Return the field that the value at *path* fills, or None if it fills no field."""
    describes_photo = len(path) == 1 or path[:-1] == (LICENSOR,)
    return FIELDS.get(path[-1]) if describes_photo else None


def _add_value(values: list[str], value: str, language: str) -> None:
    """Add *value* to the *values* of a property. The default language goes first."""
    if language == "x-default":
        values.insert(0, value)
    else:
        values.append(value)


def _field_items(field: str, values: Sequence[str]) -> Iterator[Item]:
    """Yield the item that merges the *values* of *field*, and report what the merge drops."""
    # Several values of a field that is not a list are translations of the first value.
    is_list = field in LISTS
    has_translations = not is_list and len(values) > 1
    raw_text = "; ".join(values) if is_list else values[0]
    clean_text = as_field(field, raw_text)
    yield Item(FIELD_GROUPS[field], field, clean_text)
    if has_translations or clean_text.split() != raw_text.split():
        yield _EXTRA_CONTENT


def _read_only_items(packet: Packet) -> Iterator[Item]:
    """Yield the values of READ_AS and KEYWORD_TREES. ``xmp_items`` reports their real groups."""
    values_by_path: dict[tuple[str, ...], list[str]] = {}
    for path, language, value in packet.values:
        flat_path = tuple(chain.from_iterable(path))  # like the keys of READ_AS and KEYWORD_TREES
        if value != EMPTY:
            _add_value(values_by_path.setdefault(flat_path, []), value, language)
    for name, field in READ_AS.items():
        if values := values_by_path.get(name):
            text = one_line("; ".join(values) if field == "people" else values[0])
            if field in READERS:
                text = READERS[field](text)
            yield Item(Group.TECHNICAL, value=text, read_as=field)
    if keyword_paths := join_keywords(_keyword_paths(values_by_path)):
        yield Item(Group.TECHNICAL, value=keyword_paths, read_as=KEYWORD_PATHS)


def _keyword_paths(values_by_path: Mapping[tuple[str, ...], Sequence[str]]) -> Iterator[str]:
    """Yield the keyword paths of all programs as Lightroom writes them: "Animals|Birds"."""
    for name, separator in KEYWORD_TREES.items():
        for keyword_path in values_by_path.get(name, ()):
            levels = keyword_path.split(separator)
            if levels[0] not in INTERNAL_TREES:
                yield "|".join(levels)


def _without_padding(data: bytes) -> bytes:
    """Strip the zeros and spaces around a packet, but no half of a UTF-16 character."""
    if data.startswith((b"\0<\0", codecs.BOM_UTF16_BE)):
        return data.rstrip(PADDING)
    if data.startswith((b"<\0", codecs.BOM_UTF16_LE)):
        return data.rstrip(PADDING) + b"\0"  # the second byte of the last ">"
    return data.strip(PADDING)


def _as_utf8(data: bytes, decode: Decode) -> bytes:
    """Convert a packet to UTF-8, because some programs write an undeclared legacy encoding."""
    if b"\0" in data[:4] or b"encoding=" in data[:100]:  # UTF-16, or declared
        return data
    # Decode only the texts, because the English of the markup would outweigh a short name.
    return _NON_ASCII_TEXT.sub(lambda text: decode(text[0]).encode(), data, count=MAX_VALUES)


def _name(tag: str) -> tuple[str, str]:
    namespace, _, name = tag.rpartition(" ")
    return namespace, name


def _group(path: _Path) -> Group:
    names = " ".join(name for _, name in path)
    return next((group for group, pattern in PATTERNS if re.search(pattern, names)), Group.XMP)
