"""Groups of metadata, and the choice of those that renditions keep."""

from collections.abc import Iterable, Mapping
from enum import StrEnum
from typing import Annotated, Final, Literal

from pydantic import Field, field_validator

from photo_pipeline.domain.provenance import ReservedRight
from photo_pipeline.domain.stage import Parameters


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


SENT: Final = (
    *("title", "headline", "caption", "keywords", "creator", "credit", "copyright", "usage_terms"),
    "taken_at",
)
"""Fields that a client can send with an upload, besides the alt text."""

Keepable = Literal[
    "copyright",
    "creator",
    "licence",
    "origin",
    "alt_text",
    "title",
    "caption",
    "keywords",
    "camera",
    "capture_time",
    "panorama",
]
"""What a preset can keep. Locations, serial numbers, people, maker notes, embedded previews and
unknown data are always removed."""
_KEPT_BY_DEFAULT: Final = ("copyright", "creator", "licence")

MAX_FIELD: Final = 1000
"""Maximum length of a kept field. Ample for usage terms; each rendition contains a copy."""
MAX_KEYWORDS: Final = 500
MAX_KEYWORDS_LENGTH: Final = 5000
"""Stock photos have up to 100 keywords. All must fit into the 64 KB of XMP that a JPEG holds."""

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
    """Return the groups to keep: with ``creator`` also ``origin``, which names an AI as creator.

    So the label is in renditions by default, and presets stored before there was ``origin`` stay as
    they are, with their versions.
    """
    groups = frozenset(keep)
    return groups | {Group.ORIGIN} if Group.CREATOR in groups else groups


class MetadataParameters(Parameters):
    """The metadata that renditions keep; everything else is removed.

    - ``keep``: groups of fields. ``copyright``; ``creator`` (with credit and ``origin``);
      ``licence`` (with usage terms, web page and data mining); ``origin`` (the digital source type,
      by which AI pictures are labelled, and the AI system; never a prompt); ``alt_text``;
      ``title``; ``caption`` (with the headline); ``keywords``; ``camera`` (make, model, lens,
      exposure; never a serial number); ``capture_time``; ``panorama`` (what viewers need to show a
      360° photo). An empty list keeps nothing.
    - ``data_mining``: the default for photos that do not specify it.
    - ``alt_text``: overrides the embedded alt text; that of an upload takes precedence.
    - ``texts``: other fields that override the embedded metadata; they come from the upload.
    - ``sidecar``: the fields of the upload's sidecar, which ``texts`` override.
    """

    keep: Annotated[tuple[Keepable, ...], Field(max_length=11)] = _KEPT_BY_DEFAULT
    # Left out of stored presets and recipe hashes unless set, so that older ones stay valid.
    data_mining: ReservedRight | None = Field(None, exclude_if=lambda value: value is None)
    alt_text: Annotated[str, Field(max_length=MAX_FIELD)] | None = Field(
        None, exclude_if=lambda value: value is None
    )
    texts: Mapping[str, str] = Field(default_factory=dict, exclude_if=lambda value: not value)
    sidecar: Mapping[str, str] = Field(default_factory=dict, exclude_if=lambda value: not value)

    @field_validator("keep")
    @classmethod
    def _sorted(cls, keep: tuple[Keepable, ...]) -> tuple[Keepable, ...]:
        if len(set(keep)) < len(keep):
            raise ValueError("must not contain a group twice")
        return tuple(sorted(keep))
