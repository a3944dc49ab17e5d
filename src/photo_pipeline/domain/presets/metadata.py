"""The parameters that say which groups of metadata renditions keep."""

from collections.abc import Mapping
from typing import Annotated, Final, Literal

from pydantic import Field, field_validator

from photo_pipeline.domain.presets.keys import Internal
from photo_pipeline.domain.values.provenance import ReservedRight
from photo_pipeline.domain.values.stage import DATA_MINING, Parameters, Subject
from photo_pipeline.domain.values.texts.fields import GROUPS, TAKEN_AT
from photo_pipeline.domain.values.texts.groups import Group, with_implied
from photo_pipeline.runtime.omitted_fields import is_empty, is_none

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


class MetadataParameters(Parameters, frozen=True):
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
    data_mining: ReservedRight | None = Field(default=None, exclude_if=is_none)
    """What renditions say about data mining if the photo itself says nothing."""
    alt_text: Annotated[str, Field(max_length=MAX_FIELD)] | None = Field(
        default=None, exclude_if=is_none
    )
    """Overrides the alt text in the file. The alt text of an upload takes precedence."""
    texts: Internal[Mapping[str, str]] = Field(default_factory=dict, exclude_if=is_empty)
    """The upload's fields, which override the embedded metadata."""
    sidecar: Internal[Mapping[str, str]] = Field(default_factory=dict, exclude_if=is_empty)
    """The fields of the upload's sidecar, which ``texts`` override."""
    inherited: Internal[Mapping[str, str]] = Field(default_factory=dict, exclude_if=is_empty)
    """The texts of replaced files, which the embedded metadata override."""

    @field_validator("keep")
    @classmethod
    def _sorted(cls, keep: tuple[Keepable, ...]) -> tuple[Keepable, ...]:
        if len(set(keep)) < len(keep):
            raise ValueError("must not contain a group twice")
        return tuple(sorted(keep))


def with_texts(metadata: MetadataParameters, subject: Subject) -> MetadataParameters:
    """Return *metadata* with the texts of *subject* that renditions keep."""
    groups = with_implied(metadata.keep)
    kept_names = {name for name, group in GROUPS.items() if group in groups}
    client_texts = dict(subject.texts)
    if subject.taken_at is not None:
        client_texts[TAKEN_AT] = subject.taken_at
    if metadata.data_mining:
        kept_names.add(DATA_MINING)
    overrides = {
        "alt_text": subject.alt_text if Group.ALT_TEXT in groups else None,
        "texts": {name: text for name, text in client_texts.items() if name in kept_names},
        "sidecar": {name: text for name, text in subject.sidecar.items() if name in kept_names},
        "inherited": {name: text for name, text in subject.inherited.items() if name in kept_names},
    }
    return metadata.model_copy(update={name: value for name, value in overrides.items() if value})
