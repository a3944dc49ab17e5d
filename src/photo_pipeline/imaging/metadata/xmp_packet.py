"""Write a minimal XMP packet (ISO 16684-1)."""

from collections.abc import Mapping
from html import escape  # xml.sax.saxutils would import urllib.request
from typing import Final

from photo_pipeline.domain.values.provenance import SOURCE_TYPES, data_mining_uri
from photo_pipeline.imaging.metadata import xmp
from photo_pipeline.imaging.metadata.panorama import GPANO, PROPERTIES


def make_xmp(fields: Mapping[str, str]) -> bytes:
    """Return a packet with *fields*, or b"" if XMP has no property for any of them.

    Equal fields give equal bytes. Each property has the structure that its specification requires.
    """
    present = [field for field in _TEMPLATES if fields.get(field)]
    if not present:
        return b""
    body = "".join(_TEMPLATES[field].format(_escaped(field, fields[field])) for field in present)
    declared = "".join(
        f' xmlns:{prefix}="{uri}"' for prefix, uri in _NAMESPACES.items() if f"<{prefix}:" in body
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
    if field in xmp.LISTS:
        names = (escape(name, quote=False) for name in value.split("; "))
        return "".join(f"<rdf:li>{name}</rdf:li>" for name in names)
    return escape(value, quote=False).replace('"', "&quot;")


_ALTERNATIVE: Final = '<rdf:Alt><rdf:li xml:lang="x-default">{}</rdf:li></rdf:Alt>'
_TEMPLATES: Final = {
    "creator": "<dc:creator><rdf:Seq>{}</rdf:Seq></dc:creator>",
    "copyright": f"<dc:rights>{_ALTERNATIVE}</dc:rights>",
    "credit": "<photoshop:Credit>{}</photoshop:Credit>",
    "usage_terms": f"<xmpRights:UsageTerms>{_ALTERNATIVE}</xmpRights:UsageTerms>",
    "web_statement": "<xmpRights:WebStatement>{}</xmpRights:WebStatement>",
    "licence": '<cc:license rdf:resource="{}"/>',
    "licensor_url": '<plus:Licensor><rdf:Seq><rdf:li rdf:parseType="Resource">'
    "<plus:LicensorURL>{}</plus:LicensorURL></rdf:li></rdf:Seq></plus:Licensor>",
    "data_mining": "<plus:DataMining>{}</plus:DataMining>",
    "constraints": f"<plus:OtherConstraints>{_ALTERNATIVE}</plus:OtherConstraints>",
    "digital_source_type": "<Iptc4xmpExt:DigitalSourceType>"
    f"{SOURCE_TYPES}{{}}</Iptc4xmpExt:DigitalSourceType>",
    "ai_system": "<Iptc4xmpExt:AISystemUsed>{}</Iptc4xmpExt:AISystemUsed>",
    "ai_system_version": "<Iptc4xmpExt:AISystemVersionUsed>{}</Iptc4xmpExt:AISystemVersionUsed>",
    "alt_text": "<Iptc4xmpCore:AltTextAccessibility>"
    f"{_ALTERNATIVE}</Iptc4xmpCore:AltTextAccessibility>",
    "title": f"<dc:title>{_ALTERNATIVE}</dc:title>",
    "headline": "<photoshop:Headline>{}</photoshop:Headline>",
    "caption": f"<dc:description>{_ALTERNATIVE}</dc:description>",
    "keywords": "<dc:subject><rdf:Bag>{}</rdf:Bag></dc:subject>",
    **{field: f"<GPano:{name}>{{}}</GPano:{name}>" for field, name in PROPERTIES.items()},
}
_HEAD: Final = (
    '<?xpacket begin="\ufeff" id="W5M0MpCehiHzreSzNTczkc9d"?>'
    f'<x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:RDF xmlns:rdf="{xmp.RDF}">'
)
_NAMESPACES: Final = {
    "dc": xmp.DC,
    "photoshop": xmp.PHOTOSHOP,
    "xmpRights": xmp.RIGHTS,
    "cc": xmp.CC,
    "plus": xmp.PLUS,
    "Iptc4xmpExt": xmp.IPTC_EXTENSION,
    "Iptc4xmpCore": xmp.IPTC_CORE,
    "GPano": GPANO,
}
_TAIL: Final = '</rdf:RDF></x:xmpmeta><?xpacket end="r"?>'
