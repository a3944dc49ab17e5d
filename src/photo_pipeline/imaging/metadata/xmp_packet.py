"""Write a minimal XMP packet (ISO 16684-1)."""

from collections.abc import Mapping
from html import escape  # xml.sax.saxutils would import urllib.request
from typing import Final

from photo_pipeline.domain.values.provenance import SOURCE_TYPES, data_mining_uri
from photo_pipeline.domain.values.texts.fields import DESCRIPTIONS
from photo_pipeline.domain.values.texts.table import TEXTS
from photo_pipeline.imaging.metadata import xmp
from photo_pipeline.imaging.metadata.panorama import PROPERTIES


def make_xmp(fields: Mapping[str, str]) -> bytes:
    """Return a packet with *fields*, or b"" if XMP has no property for any of them.

    Equal fields give equal bytes. Each property has the structure that its specification requires.
    """
    present = [field for field in _TEMPLATES if fields.get(field)]
    if not present:
        return b""
    body = "".join(_TEMPLATES[field].format(_escaped(field, fields[field])) for field in present)
    declared = "".join(
        f' xmlns:{prefix}="{uri}"'
        for prefix, uri in xmp.NAMESPACES.items()
        if f"<{prefix}:" in body
    )
    description = f'<rdf:Description rdf:about=""{declared}>{body}</rdf:Description>'
    return with_description(b"", description)


def with_description(packet: bytes, description: str) -> bytes:
    """Return *packet*, which is from ``make_xmp`` or empty, with one more ``rdf:Description``."""
    before = packet.removesuffix(_TAIL.encode()) or _HEAD.encode()
    return b"".join((before, description.encode(), _TAIL.encode()))


def without_description(packet: bytes, description: str) -> bytes:
    rest = packet.replace(description.encode(), b"")
    return b"" if rest == (_HEAD + _TAIL).encode() else rest


def _escaped(field: str, value: str) -> str:
    if field == "data_mining":
        value = data_mining_uri(value)
    if field == "digital_source_type":
        value = SOURCE_TYPES + value
    if field in xmp.LISTS:
        names = (escape(name, quote=False) for name in value.split("; "))
        return "".join(f"<rdf:li>{name}</rdf:li>" for name in names)
    return escape(value, quote=False).replace('"', "&quot;")


_TYPES: Final = {
    "": "<NAME>{}</NAME>",
    "Alt": '<NAME><rdf:Alt><rdf:li xml:lang="x-default">{}</rdf:li></rdf:Alt></NAME>',
    "Seq": "<NAME><rdf:Seq>{}</rdf:Seq></NAME>",
    "Bag": "<NAME><rdf:Bag>{}</rdf:Bag></NAME>",
    "Resource": '<NAME rdf:resource="{}"/>',
    "Licensor": '<plus:Licensor><rdf:Seq><rdf:li rdf:parseType="Resource">'
    "<NAME>{}</NAME></rdf:li></rdf:Seq></plus:Licensor>",
}
_TEMPLATES: Final = {
    **{
        text.name: _TYPES[text.xmp_type].replace("NAME", text.xmp_property)
        for text in sorted(TEXTS, key=lambda text: text.name in DESCRIPTIONS)  # the rights first
        if text.xmp and text.group
    },
    **{field: f"<GPano:{name}>{{}}</GPano:{name}>" for field, name in PROPERTIES.items()},
}
_HEAD: Final = (
    '<?xpacket begin="\ufeff" id="W5M0MpCehiHzreSzNTczkc9d"?>'
    f'<x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:RDF xmlns:rdf="{xmp.RDF}">'
)
_TAIL: Final = '</rdf:RDF></x:xmpmeta><?xpacket end="r"?>'
