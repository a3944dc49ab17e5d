"""The texts of a photo, such as its title, creator and date taken, and which source wins.

Each source is a layer that maps field names to text. Lists are separated by SEPARATOR.
"""

from collections.abc import Collection, Mapping
from copy import replace
from typing import Any, Final

from pydantic import BaseModel, Field

from photo_pipeline.domain.values.provenance import AI_SOURCE_TYPES, make_origin
from photo_pipeline.domain.values.stage import (
    ALT_TEXT,
    CAPTION,
    DATA_MINING,
    HEADLINE,
    KEYWORDS,
    OF_FILE,
    ORIGIN,
)
from photo_pipeline.domain.values.texts.camera import EQUIPMENT, EXPOSURE, describe_camera
from photo_pipeline.domain.values.texts.capture_time import refine, time_in_file_name
from photo_pipeline.domain.values.texts.groups import Group
from photo_pipeline.domain.values.texts.licence import LICENCE, licence_of, overlay
from photo_pipeline.domain.values.texts.table import TEXTS, Trait, names_with
from photo_pipeline.runtime.omitted_fields import is_empty

Texts = Mapping[str, str]

SEPARATOR: Final = "; "
EMBEDDED: Final = "embedded"
"""The fact of ``resize`` with the file's layer. It is stored apart from the other facts, which
callers without the ``read`` scope may see."""

TITLE: Final = "title"
CREATOR: Final = "creator"
TAKEN_AT: Final = "taken_at"
RATING: Final = "rating"
KEYWORD_PATHS: Final = "keyword_paths"
"""Keyword hierarchies, such as ``Clients|Smith``. Visitors never see them."""
DIGITIZED_AT: Final = "digitized_at"
"""When the picture was scanned or its file created; used if no layer has TAKEN_AT."""
SUBSECOND: Final = "subsecond"  # the decimals of the file's TAKEN_AT; they only order bursts
SOURCE_TYPE: Final = "digital_source_type"
TOLD_BY: Final = "told_by"  # whether the source type comes from XMP or Content Credentials
AI_SYSTEM: Final = "ai_system"
AI_SYSTEM_VERSION: Final = "ai_system_version"
_TIME_IN_NAME: Final = "time_in_name"  # inherited from the name of a replaced file

TOP_LEVEL: Final = names_with(Trait.TOP_LEVEL)
DETAILS: Final = names_with(Trait.NONE, without=Trait.TOP_LEVEL | Trait.INTERNAL)
EDITABLE: Final = names_with(Trait.EDITABLE)
EDITABLE_DETAILS: Final = names_with(Trait.EDITABLE, without=Trait.TOP_LEVEL)
SEARCHED_DETAILS: Final = names_with(Trait.SEARCHED, without=Trait.TOP_LEVEL)
SENT: Final = tuple(name for name in EDITABLE if name != ALT_TEXT)
"""The texts of the upload form, except the alt text, which is a strict field."""
STORED: Final = (
    *names_with(Trait.NONE),
    *(*EQUIPMENT.values(), *EXPOSURE.values(), RATING, DIGITIZED_AT, TOLD_BY),
)
"""The fields of a file that the status document is made from, or that a replacement inherits."""
_INHERITED: Final = frozenset(STORED) - {*names_with(Trait.PLACE), *EXPOSURE.values(), RATING}
"""A user may replace a file to hide where it was taken, so no place is inherited. The exposure
describes only its own file, and a file without a rating has had its stars removed."""
FIELDS: Final[Mapping[str, Group]] = {
    **{text.name: text.group for text in TEXTS if text.group and text.xmp},
    **dict.fromkeys((*EQUIPMENT.values(), *EXPOSURE.values()), Group.CAMERA),
    **dict.fromkeys(("captured_at", "captured_offset"), Group.CAPTURE_TIME),
    **dict.fromkeys(("projection", "heading", "pitch", "roll"), Group.PANORAMA),
    **dict.fromkeys(("sphere_width", "sphere_height", "area_width", "area_height"), Group.PANORAMA),
    **dict.fromkeys(("area_left", "area_top"), Group.PANORAMA),
}
"""Fields that renditions can keep, by their names in receipts."""
_DESCRIBING: Final = (Group.ALT_TEXT, Group.TITLE, Group.CAPTION, Group.KEYWORDS)
DESCRIPTIONS: Final = frozenset(text.name for text in TEXTS if text.group in _DESCRIBING)
"""These texts may name the people in a photo, so its blurred copies lack them."""
GROUPS: Final[Mapping[str, Group]] = {
    **FIELDS,
    **dict.fromkeys((TAKEN_AT, DIGITIZED_AT), Group.CAPTURE_TIME),
}
"""The groups of the texts that renditions can keep."""
_LABELS: Final = frozenset(
    {SOURCE_TYPE, TOLD_BY, AI_SYSTEM, AI_SYSTEM_VERSION, DATA_MINING, "constraints"}
)
"""A file's AI label and its opt-out of data mining name nobody, and must survive a recovery."""


class TextLayers(BaseModel, frozen=True, extra="ignore"):
    """The sources of a photo's texts. Later layers override earlier layers; see ``overlay``."""

    filename: str = Field(default="", exclude=True)  # the last resort for TAKEN_AT
    # The metadata of the files that the current file has replaced.
    inherited: Texts = Field(default_factory=dict, exclude_if=is_empty)
    # The file's metadata. ``imaging/metadata/file_metadata.py`` ranks XMP, EXIF and IPTC.
    embedded: Texts = Field(default_factory=dict, exclude=True)
    sidecar: Texts = Field(default_factory=dict)  # from the sidecar file; see also ``with_blanks``
    upload: Texts = Field(default_factory=dict)  # the form fields
    edits: Texts = Field(default_factory=dict)  # later changes; "" removes a text
    # The values of LICENCE in `upload` and `edits` that a key has sent or fixed.
    trusted_licences: tuple[str, ...] = Field(default=(), exclude_if=lambda urls: not urls)
    # True if the fields of the sidecar are stored in ``upload``.
    mixed: bool = Field(default=False, exclude_if=is_empty)

    @property
    def of_file(self) -> dict[str, str]:
        """The texts of the files and the sidecar. A sidecar cannot remove an AI label."""
        embedded = _completed(self.embedded, self.inherited)
        sidecar = self.sidecar
        texts = overlay(embedded, sidecar)
        if TAKEN_AT in embedded and sidecar.get(TAKEN_AT):
            texts[TAKEN_AT] = refine(sidecar[TAKEN_AT], embedded[TAKEN_AT])
        if embedded.get(SOURCE_TYPE) in AI_SOURCE_TYPES:
            texts[SOURCE_TYPE] = embedded[SOURCE_TYPE]
        elif SOURCE_TYPE in sidecar:
            texts.pop(TOLD_BY, None)  # it described the file's source type, not the sidecar's
        return texts

    @property
    def given(self) -> dict[str, str]:
        return {**self.upload, **self.edits}

    @property
    def resolved(self) -> dict[str, str]:
        """The texts that apply."""
        texts = overlay(self.of_file, self.given)
        texts[LICENCE] = licence_of(texts)
        digitized_at = texts.pop(DIGITIZED_AT, "")
        time_in_former_name = texts.pop(_TIME_IN_NAME, "")
        if TAKEN_AT not in texts:
            time_in_name = time_in_file_name(self.filename) or time_in_former_name
            texts[TAKEN_AT] = digitized_at or time_in_name
        return {name: text for name, text in texts.items() if text}

    @property
    def shown(self) -> dict[str, Any]:
        """The fields of the status document that follow from the texts; None without a value."""
        texts = self.resolved
        origin = make_origin(
            texts.get(SOURCE_TYPE),
            texts.get(AI_SYSTEM),
            told_by="credentials" if texts.get(TOLD_BY) == "credentials" else "xmp",
        )
        return {
            **{name: texts.get(name) for name in TOP_LEVEL},
            KEYWORDS: texts[KEYWORDS].split(SEPARATOR) if KEYWORDS in texts else None,
            RATING: int(texts[RATING]) if RATING in texts else None,
            "camera": describe_camera(texts),
            "details": {name: texts[name] for name in DETAILS if name in texts} or None,
            ORIGIN: origin and origin.model_dump(),
        }

    @property
    def inherited_fields(self) -> tuple[str, ...]:
        """The fields of the status document that show an inherited text, as dotted paths."""
        shown = _by_path(self.shown)
        own = _by_path(replace(self, inherited={}).shown)
        return tuple(sorted(path for path, value in shown.items() if value != own.get(path)))

    @property
    def legacy_texts(self) -> dict[str, str]:
        """The field ``texts``. It is part of the recipe hash, and a stale copy counts as an edit.

        So it keeps its stored form: it lacks some fields, such as the title, and has an alt text
        only after an edit.
        """
        texts = {
            name: text
            for name, text in {**self.sidecar, **self.given}.items()
            if name in FIELDS and name not in (TITLE, ALT_TEXT)
        }
        if ALT_TEXT in self.edits:
            texts[ALT_TEXT] = " ".join(self.edits[ALT_TEXT].split())
        return texts

    @property
    def stored(self) -> dict[str, Any]:
        """The fields of the status document that contain these layers."""
        is_empty = not (self.inherited or self.sidecar or self.upload or self.edits)
        return {"text_layers": None if is_empty else self.model_dump(), "texts": self.legacy_texts}

    @property
    def overridden_names(self) -> tuple[str, ...]:
        """The names of the texts with which clients override those of the file."""
        return tuple(sorted({*self.sidecar, *self.given}))

    def with_blanks(self, lost_names: Collection[str]) -> TextLayers:
        """Return these layers with "" for each lost text that the file would otherwise supply.

        The blanks go into the sidecar's layer, so that whatever a client sends later replaces them.
        """
        kept = {*self.overridden_names, *_LABELS}
        blanks = {name: "" for name in lost_names if name not in kept}
        return replace(self, sidecar={**self.sidecar, **blanks})

    def adding(self, *, upload: Texts | None = None, edits: Texts | None = None) -> TextLayers:
        upload = {**self.upload, **(upload or {})}
        edits = {**self.edits, **(edits or {})}
        return replace(self, upload=upload, edits=edits)

    def trusting(self, texts: Texts) -> TextLayers:
        """Return these layers after a key has sent or fixed *texts*, which they already have."""
        in_use = {self.upload.get(LICENCE, ""), self.edits.get(LICENCE, "")} - {""}
        trusted = in_use & {*self.trusted_licences, texts.get(LICENCE, "")}
        return replace(self, trusted_licences=tuple(sorted(trusted)))

    def with_new_file(self, filename: str, embedded: Texts, *, keep: bool = True) -> TextLayers:
        """Return these layers for a replacement, which may *keep* the texts of earlier files."""
        own = {name: text for name, text in self.embedded.items() if name in _INHERITED}
        if time_in_name := time_in_file_name(self.filename):
            own[_TIME_IN_NAME] = time_in_name
        inherited = _completed(own, self.inherited) if keep else {}
        update = {"filename": filename, "inherited": inherited, EMBEDDED: embedded}
        return self.model_copy(update=update)

    def unexplained(self, texts: Texts, alt_text: str | None) -> Texts:
        """Return the values of the fields ``texts`` and ``alt_text`` that these layers lack.

        A stored photo may have form fields and edits together in ``texts``, and the upload's alt
        text only in ``alt_text``.
        """
        expected = self.legacy_texts
        extra = {name: text for name, text in texts.items() if text != expected.get(name)}
        # During a run, `alt_text` may still be the inherited text although the new file has been
        # read. The layers explain that value.
        if alt_text is None or alt_text == self.inherited.get(ALT_TEXT):
            return extra
        if alt_text != extra.get(ALT_TEXT, self.resolved.get(ALT_TEXT)):
            extra[ALT_TEXT] = alt_text
        return extra

    def with_guessed(self, texts: Texts, *, was_edited: bool) -> TextLayers:
        """Split the *texts* of a photo without stored layers into form fields and edits.

        If the photo was ever edited, every text that could be an edit counts as an edit.
        """
        editable = (ALT_TEXT, *OF_FILE) if was_edited else ()
        edits = {name: text for name, text in texts.items() if name in editable}
        upload = {name: text for name, text in texts.items() if name not in editable}
        return replace(self, upload=upload, edits=edits, mixed=True)

    def with_upload(
        self, upload: Texts, sidecar: Texts | None, *, fixed: Collection[str] = ()
    ) -> TextLayers:
        """Return these layers after a correction of the upload.

        Fields that *upload* omits stay unchanged, and "" removes a field. *sidecar* replaces the
        earlier sidecar, except for the *fixed* fields.
        """
        new_sidecar = {name: text for name, text in (sidecar or {}).items() if name not in fixed}
        fixed_sidecar = {name: text for name, text in self.sidecar.items() if name in fixed}
        blanks = {name: text for name, text in self.sidecar.items() if not text}
        replaced_names = set(upload)
        if self.mixed:  # the earlier sidecar's fields are in `self.upload`
            replaced_names.update(new_sidecar)
        # Existing empty texts stay, because the back end has set them to hide the file's texts.
        remaining_upload = {
            name: text for name, text in self.upload.items() if name not in replaced_names
        }
        update = {
            "upload": remaining_upload | {name: text for name, text in upload.items() if text},
            "sidecar": self.sidecar if sidecar is None else blanks | new_sidecar | fixed_sidecar,
            "mixed": self.mixed and not new_sidecar,
        }
        return self.model_copy(update=update)


def _by_path(shown: Mapping[str, Any]) -> dict[str, Any]:
    """Return the *shown* fields, with a path such as ``details.people`` for each detail."""
    fields = dict(shown)
    details = fields.pop("details") or {}
    return fields | {f"details.{name}": text for name, text in details.items()}


def _completed(texts: Texts, former: Texts) -> dict[str, str]:
    """Return the *texts* of a file, and those of the *former* file that it does not contradict."""
    outdated: set[str] = set()
    if any(name in texts for name in EQUIPMENT.values()):
        outdated.update(EQUIPMENT.values())  # do not mix two cameras
    if KEYWORDS in texts:
        outdated.add(KEYWORD_PATHS)
    if AI_SYSTEM in texts:
        outdated.add(AI_SYSTEM_VERSION)
    if SOURCE_TYPE in texts and texts[SOURCE_TYPE] not in AI_SOURCE_TYPES:
        # The new file does not claim to be AI, but an inherited AI system would label it as such.
        outdated.update((AI_SYSTEM, AI_SYSTEM_VERSION))
    kept = {name: text for name, text in former.items() if name not in outdated}
    return overlay(kept, texts)


def embedded_layer(facts: Mapping[str, Any], stored: Texts | None) -> dict[str, str]:
    """Return the file's layer, from the *facts* of ``resize`` or as *stored*.

    Stored photos may have only a few texts from the file, each as a separate fact.
    """
    default = {DATA_MINING: facts.get(DATA_MINING)}  # the preset's, if the file has none
    texts = facts.get(EMBEDDED, stored)
    if texts is None:
        origin = facts.get(ORIGIN) or {}
        texts = {
            **{name: facts.get(name) for name in (ALT_TEXT, HEADLINE, CAPTION)},
            KEYWORDS: SEPARATOR.join(facts.get(KEYWORDS, ())),
            SOURCE_TYPE: origin.get("source_type"),
            AI_SYSTEM: origin.get(AI_SYSTEM),
            TOLD_BY: origin.get(TOLD_BY),
        }
    return {name: text for name, text in {**default, **texts}.items() if text}
