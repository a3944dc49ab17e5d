"""Groups of metadata, and the parameters that say which groups renditions keep."""

from collections.abc import Iterable, Mapping
from enum import StrEnum
from typing import Annotated, Final, Literal

from pydantic import Field, field_validator

from photo_pipeline.domain.presets.keys import Internal
from photo_pipeline.domain.values.provenance import ReservedRight
from photo_pipeline.domain.values.stage import Parameters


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
"""Limits a kept field, because each rendition contains a copy. It is ample for usage terms."""
MAX_KEYWORDS: Final = 500
MAX_KEYWORDS_LENGTH: Final = 5000
"""Stock photos have up to 100 keywords. All must fit into the 64 KB of XMP that a JPEG has."""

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


class MetadataParameters(Parameters):
    """The metadata that renditions keep; everything else is removed.

    - `copyright` is the copyright notice.
    - `creator` is the creator and the credit line. It includes `origin`.
    - `licence` is the usage terms, the licence URLs, and the constraints, such as data mining.
    - `origin` is the label of AI pictures (IPTC digital source type) and the name and version of
      the AI system, but never the prompt.
    - `alt_text`, `title` and `keywords` are the fields with these names, and `caption` includes the
      headline.
    - `camera` is the make, model, lens and exposure, but never a serial number.
    - `capture_time` is the date taken, with its time zone.
    - `panorama` is what viewers need to show a 360° photo (`GPano`). Crops do not keep it.

    Blurred copies never have `alt_text`, `title`, `caption` or `keywords`.
    """

    keep: Annotated[tuple[Keepable, ...], Field(max_length=11)] = _KEPT_BY_DEFAULT
    """The groups of fields to keep. An empty list keeps nothing."""
    # Omitted unless set, so that the versions of older presets and recipe hashes stay valid.
    data_mining: ReservedRight | None = Field(None, exclude_if=lambda value: value is None)
    """What renditions say about data mining if the photo itself says nothing."""
    alt_text: Annotated[str, Field(max_length=MAX_FIELD)] | None = Field(
        None, exclude_if=lambda value: value is None
    )
    """Overrides the alt text in the file. The alt text of an upload takes precedence."""
    texts: Internal[Mapping[str, str]] = Field(
        default_factory=dict, exclude_if=lambda value: not value
    )
    """The upload's fields, which override the embedded metadata."""
    sidecar: Internal[Mapping[str, str]] = Field(
        default_factory=dict, exclude_if=lambda value: not value
    )
    """The fields of the upload's sidecar, which ``texts`` override."""
    inherited: Internal[Mapping[str, str]] = Field(
        default_factory=dict, exclude_if=lambda value: not value
    )
    """The texts of replaced files, which the embedded metadata override."""

    @field_validator("keep")
    @classmethod
    def _sorted(cls, keep: tuple[Keepable, ...]) -> tuple[Keepable, ...]:
        if len(set(keep)) < len(keep):
            raise ValueError("must not contain a group twice")
        return tuple(sorted(keep))
