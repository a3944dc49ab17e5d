"""The groups of metadata."""

from collections.abc import Iterable
from enum import StrEnum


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


def with_implied(keep: Iterable[str]) -> frozenset[str]:
    """Return the groups to keep. ``creator`` implies ``origin``, the label of AI pictures.

    Renditions thus keep that label by default. Adding ``origin`` to the default groups instead
    would change the version hash of existing presets.
    """
    groups = frozenset(keep)
    return groups | {Group.ORIGIN} if Group.CREATOR in groups else groups
