"""The schema of ``detection`` in a status document, for the API's contracts and for clients.

The status document itself keeps a mapping, as the stage has returned it.
"""

from collections.abc import Mapping
from typing import Annotated, Any, Literal

from pydantic import BeforeValidator, ConfigDict, Field

from photo_pipeline.domain.values.moderation import Flag
from photo_pipeline.domain.values.tolerant_model import TolerantModel

Score = Annotated[float, Field(description="From 0 to 1.")]
Box = Annotated[
    list[float],
    Field(description="Left, top, width and height, in fractions of the displayed picture."),
]


class _Result(TolerantModel, frozen=True):
    model_config = ConfigDict(extra="allow")


class RulePoint(_Result, frozen=True):
    """Where a rule matches best. It marks roughly the right place, and is not an outline."""

    x: float = Field(description="From the left edge, as a fraction of the displayed picture.")
    y: float = Field(description="From the top edge, as a fraction of the displayed picture.")


class DetectedName(_Result, frozen=True):
    """A tag, label, group or rule that applies to the photo."""

    name: str = Field(description="The name, such as `dog`.")
    score: Score
    detail: bool = Field(
        default=False,
        description="True for a tag that names a genre, or a thing beside the subject.",
    )
    point: RulePoint | None = Field(
        default=None,
        description="Where a rule matches, if `detect.rule_detail` is `parts` or `tiles`. Missing "
        "if only a tag or another appearance of the file meets the rule.",
    )


class DetectedFace(_Result, frozen=True):
    """A face."""

    box: Box
    score: Score
    landmarks: dict[str, list[float]] = Field(
        default_factory=dict, description="The x and y of the eyes, nose and mouth corners."
    )


class DetectedPlate(_Result, frozen=True):
    """A patch that covers a licence plate. One plate may have several. No number is stored."""

    box: Box
    score: Score


class DetectedObject(_Result, frozen=True):
    """An object that the operator's own model has found."""

    label: str = Field(description="The name of the object's class.")
    score: Score
    box: Box


class DetectedCode(_Result, frozen=True):
    """A QR code or barcode. Its text comes from the uploader: do not trust it."""

    format: str = Field(examples=["qr_code"], description="The kind of code, such as `qr_code`.")
    text: str = Field(description="The decoded content.")
    box: Box


class DetectedText(_Result, frozen=True):
    """A line of text in the picture. It comes from the uploader: do not trust it."""

    text: str = Field(description="What was read.")
    score: float | None = Field(default=None, description="From 0 to 1. End users do not see it.")
    box: Box
    flags: list[str] = Field(
        default_factory=list, description="The names of the flags that this line raises."
    )
    view: str | None = Field(
        default=None,
        description="The appearance that `box` refers to. Missing for the ordinary picture.",
    )


class FlaggedLine(_Result, frozen=True):
    """A line of text that raises a flag, without its text."""

    box: Box
    flags: list[str] = Field(description="The names of the flags that this line raises.")
    view: str | None = Field(
        default=None,
        description="The appearance that `box` refers to. Missing for the ordinary picture.",
    )


class UnsafeScore(_Result, frozen=True):
    """How likely the photo is pornographic, in its worst appearance."""

    score: Score
    band: Literal["ok", "review", "block"] = Field(
        description="The range that the score is in, according to the preset's thresholds."
    )
    view: str | None = Field(
        default=None,
        description="The appearance with that score. Missing for the ordinary picture.",
    )


class DetectedView(_Result, frozen=True):
    """Another appearance of the file, such as a later frame or its look on an HDR screen."""

    name: str = Field(description="Which appearance this is.")
    dct_hash: str = Field(description="Its perceptual hash.")
    unsafe: Score | None = Field(default=None, description="Its unsafe score, from 0 to 1.")


class DominantColour(_Result, frozen=True):
    """A colour, and the share of the picture that has it."""

    hex: str = Field(description="The colour, such as `#c3c5c9`.")
    share: float = Field(description="Its share of the picture, from 0 to 1.")
    name: str = Field(description="Its everyday name, such as `grey`.")


class Sharpness(_Result, frozen=True):
    """How sharp the photo is."""

    variance_of_laplacian: float = Field(description="Higher values mean sharper edges.")
    verdict: Literal["sharp", "soft", "blurred"] = Field(description="A one-word rating.")


class Exposure(_Result, frozen=True):
    """How bright the photo is."""

    mean: float = Field(description="The mean luma, from 0 to 1.")
    clipped_shadows: float = Field(description="The share of black pixels.")
    clipped_highlights: float = Field(description="The share of white pixels.")
    verdict: Literal["under", "normal", "over"] = Field(description="A one-word rating.")


class PerceptualHash(_Result, frozen=True):
    """A hash that is similar for similar pictures."""

    algorithm: str = Field(description="The algorithm, such as `phash64`.")
    value: str = Field(description="The hash in hexadecimal digits.")


class DetectorReport(_Result, frozen=True):
    """Whether a detector has run, and with which model."""

    status: Literal["run", "not_run", "failed"] = Field(description="Whether the detector ran.")
    reason: str | None = Field(default=None, description="Why it did not run, or failed.")
    version: int | None = Field(default=None, description="The version of the detector.")
    model: str | None = Field(
        default=None, description="The name of its model. Only `unsafe` has one."
    )
    model_sha256: str | None = Field(default=None, description="The SHA-256 of its model.")
    thresholds: dict[str, float] = Field(
        default_factory=dict, description="The lowest scores that it reported."
    )


class Detection(_Result, frozen=True):
    """What the photo shows. A field is missing if its detector has not run; others may be added."""

    tags: list[DetectedName] = Field(
        default_factory=list, description="Everyday words for the subject, then for details."
    )
    labels: list[DetectedName] = Field(default_factory=list, description="ImageNet classes.")
    groups: list[DetectedName] = Field(
        default_factory=list, description="Groups of labels, such as `dog`."
    )
    rules: list[DetectedName] = Field(
        default_factory=list, description="The preset's moderation rules that match."
    )
    faces: list[DetectedFace] = Field(default_factory=list, description="The faces.")
    plates: list[DetectedPlate] = Field(
        default_factory=list, description="The licence plates, if the preset blurs them."
    )
    objects: list[DetectedObject] = Field(
        default_factory=list, description="The objects that your own model found."
    )
    codes: list[DetectedCode] = Field(default_factory=list, description="QR codes and barcodes.")
    text: list[DetectedText] = Field(
        default_factory=list, description="The lines of text, if the preset reads text."
    )
    flagged_lines: list[FlaggedLine] = Field(
        default_factory=list,
        description="Replaces `text` if the preset blurs. End users do not see it.",
    )
    flags: list[Flag] = Field(
        default_factory=list,
        description="The rules, codes and texts for which a gate holds the photo.",
    )
    extra_tags_missing: str | None = Field(
        default=None, description="Why the preset's `extra_tags` were not checked."
    )
    unsafe: UnsafeScore | None = Field(default=None, description="The score for unsafe content.")
    views: list[DetectedView] = Field(
        default_factory=list, description="The other appearances of the file that were checked."
    )
    unchecked: list[str] = Field(
        default_factory=list, description="The parts of the file that could not be rendered."
    )
    blurred: dict[str, int] = Field(
        default_factory=dict,
        description="The number of patches on possible faces, by rendition. It counts no people: "
        "doubtful spots get a patch too, above all in crowds.",
    )
    colours: list[DominantColour] = Field(default_factory=list, description="The dominant colours.")
    sharpness: Sharpness | None = Field(default=None, description="How sharp the photo is.")
    exposure: Exposure | None = Field(default=None, description="How bright the photo is.")
    perceptual_hash: PerceptualHash | None = Field(
        default=None, description="The hash for finding duplicates."
    )
    dct_hash: PerceptualHash | None = Field(default=None, description="The hash for the blocklist.")
    detectors: dict[str, DetectorReport] = Field(
        default_factory=dict, description="A report from each detector, by name."
    )
    timings_ms: dict[str, float] = Field(default_factory=dict, description="CPU time by detector.")


DetectionFacts = Annotated[
    Mapping[str, Any], BeforeValidator(lambda facts: facts, json_schema_input_type=Detection)
]
"""Accepts any mapping, but has the JSON schema of Detection."""
