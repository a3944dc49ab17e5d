"""The schema of ``detection`` in a status document, for the API's contracts and for clients.

The status document itself keeps a mapping, as the stage has returned it.
"""

from collections.abc import Mapping
from typing import Annotated, Any, Literal

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field

from photo_pipeline.domain.moderation import Flag

Score = Annotated[float, Field(description="From 0 to 1.")]
Box = Annotated[
    list[float],
    Field(description="Left, top, width and height, in fractions of the displayed picture."),
]


class _Result(BaseModel):
    model_config = ConfigDict(frozen=True, extra="allow")


class DetectedName(_Result):
    """A tag, label, group or rule that applies to the photo."""

    name: str
    score: Score


class DetectedFace(_Result):
    """A face."""

    box: Box
    score: Score
    landmarks: dict[str, list[float]] = Field(
        default_factory=dict, description="x and y of the eyes, the nose and the mouth's corners."
    )


class DetectedObject(_Result):
    """An object that the operator's own model has found."""

    label: str
    score: Score
    box: Box


class DetectedCode(_Result):
    """A QR code or barcode. Its text comes from the uploader: do not trust it."""

    format: str = Field(examples=["qr_code"])
    text: str
    box: Box


class UnsafeScore(_Result):
    """How likely the photo is pornographic, in its worst view."""

    score: Score
    band: Literal["ok", "review", "block"]
    view: str | None = Field(None, description="Missing for the ordinary picture.")


class DetectedView(_Result):
    """Another picture that the file can show, such as a frame of an animation."""

    name: str
    dct_hash: str
    unsafe: Score | None = None


class DominantColour(_Result):
    """A colour, and the share of the picture that has it."""

    hex: str
    share: float
    name: str


class Sharpness(_Result):
    """How sharp the photo is."""

    variance_of_laplacian: float
    verdict: Literal["sharp", "soft", "blurred"]


class Exposure(_Result):
    """The mean luma from 0 to 1, and the shares of clipped pixels."""

    mean: float
    clipped_shadows: float
    clipped_highlights: float
    verdict: Literal["under", "normal", "over"]


class PerceptualHash(_Result):
    """A hash in hexadecimal digits that is similar for similar pictures."""

    algorithm: str
    value: str


class DetectorReport(_Result):
    """Whether a detector has run, and with which model."""

    status: Literal["run", "not_run", "failed"]
    reason: str | None = None
    version: int | None = None
    model_sha256: str | None = None
    thresholds: dict[str, float] = Field(default_factory=dict)


class Detection(_Result):
    """What the photo shows. A field is missing if its detector has not run; others may be added."""

    tags: list[DetectedName] = Field(default_factory=list, description="Everyday words.")
    labels: list[DetectedName] = Field(default_factory=list, description="Classes of ImageNet.")
    groups: list[DetectedName] = Field(default_factory=list, description="Groups of labels.")
    rules: list[DetectedName] = Field(
        default_factory=list, description="The rules of the preset that are met."
    )
    faces: list[DetectedFace] = Field(default_factory=list)
    objects: list[DetectedObject] = Field(default_factory=list)
    codes: list[DetectedCode] = Field(default_factory=list)
    flags: list[Flag] = Field(
        default_factory=list, description="The rules and codes for which a gate holds the photo."
    )
    extra_tags_missing: str | None = Field(None, description="Why they were not checked.")
    unsafe: UnsafeScore | None = None
    views: list[DetectedView] = Field(default_factory=list)
    unchecked: list[str] = Field(
        default_factory=list, description="The parts of the file that could not be rendered."
    )
    blurred: dict[str, int] = Field(
        default_factory=dict, description="The number of blurred faces, by rendition."
    )
    colours: list[DominantColour] = Field(default_factory=list)
    sharpness: Sharpness | None = None
    exposure: Exposure | None = None
    perceptual_hash: PerceptualHash | None = None
    dct_hash: PerceptualHash | None = None
    detectors: dict[str, DetectorReport] = Field(default_factory=dict)
    timings_ms: dict[str, float] = Field(default_factory=dict, description="CPU time by detector.")


DetectionFacts = Annotated[
    Mapping[str, Any], BeforeValidator(lambda facts: facts, json_schema_input_type=Detection)
]
"""Any mapping, described as Detection."""
