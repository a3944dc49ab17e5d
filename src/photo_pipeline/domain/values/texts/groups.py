"""The groups of metadata, and the fields of each."""

from collections.abc import Iterable
from enum import StrEnum
from typing import Final


class Group(StrEnum):
    """Groups of metadata, as named in privacy receipts."""

    COPYRIGHT = "copyright"
    CREATOR = "creator"
    LICENCE = "licence"
    ORIGIN = "origin"
    ALT_TEXT = "alt_text"
    TITLE = "title"
    CAPTION = "caption"
    KEYWORDS = "keywords"
    CAMERA = "camera"
    CAPTURE_TIME = "capture_time"
    PANORAMA = "panorama"
    GPS = "gps"
    LOCATION = "location"
    SERIAL_NUMBERS = "serial_numbers"
    PERSON = "person"
    MAKER_NOTE = "maker_note"
    THUMBNAIL = "thumbnail"
    CREDENTIALS = "credentials"
    COMMENT = "comment"
    TEXT = "text"
    XMP = "xmp"
    IPTC = "iptc"
    PHOTOSHOP = "photoshop"
    ICC_PROFILE = "icc_profile"
    TECHNICAL = "technical"
    FURTHER_PICTURES = "further_pictures"
    TRAILING_DATA = "trailing_data"
    UNKNOWN = "unknown"


FIELDS: Final[dict[str, Group]] = {
    "creator": Group.CREATOR,
    "credit": Group.CREATOR,
    "copyright": Group.COPYRIGHT,
    "usage_terms": Group.LICENCE,
    "web_statement": Group.LICENCE,
    "licence": Group.LICENCE,
    "licensor_url": Group.LICENCE,
    "data_mining": Group.LICENCE,
    "constraints": Group.LICENCE,
    "digital_source_type": Group.ORIGIN,
    "ai_system": Group.ORIGIN,
    "ai_system_version": Group.ORIGIN,
    "alt_text": Group.ALT_TEXT,
    "title": Group.TITLE,
    "headline": Group.CAPTION,
    "caption": Group.CAPTION,
    "keywords": Group.KEYWORDS,
    "make": Group.CAMERA,
    "model": Group.CAMERA,
    "lens_model": Group.CAMERA,
    "exposure_time": Group.CAMERA,
    "f_number": Group.CAMERA,
    "iso": Group.CAMERA,
    "focal_length": Group.CAMERA,
    "captured_at": Group.CAPTURE_TIME,
    "captured_offset": Group.CAPTURE_TIME,
    **dict.fromkeys(("projection", "heading", "pitch", "roll"), Group.PANORAMA),
    **dict.fromkeys(("sphere_width", "sphere_height", "area_width", "area_height"), Group.PANORAMA),
    **dict.fromkeys(("area_left", "area_top"), Group.PANORAMA),
}
"""Fields that can be kept, by their names in receipts."""


def with_implied(keep: Iterable[str]) -> frozenset[str]:
    """Return the groups to keep. ``creator`` implies ``origin``, the label of AI pictures.

    Renditions thus keep that label by default. Adding ``origin`` to the default groups instead
    would change the version hash of existing presets.
    """
    groups = frozenset(keep)
    return groups | {Group.ORIGIN} if Group.CREATOR in groups else groups
