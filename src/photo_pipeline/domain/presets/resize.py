"""Parameters of the ``resize`` stage: which renditions to make of a photo."""

from collections.abc import Mapping
from functools import lru_cache
from typing import Annotated, Any, Final, Literal, Self

from pydantic import Field, PositiveInt, ValidationInfo, field_validator, model_validator

from photo_pipeline.domain.presets.encoding import MAX_QUALITY
from photo_pipeline.domain.presets.keys import Internal
from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.presets.rendition import MAX_RENDITIONS, RenditionParameters, Side
from photo_pipeline.domain.presets.validation import IN_PRESETS_FILE
from photo_pipeline.domain.values.pictures.edit import EditParameter, Fraction
from photo_pipeline.domain.values.pictures.framing import Framing
from photo_pipeline.domain.values.stage import DELIVERY, Box, Parameters
from photo_pipeline.runtime.omitted_fields import is_empty, is_none

MAX_FACES: Final = 100
MAX_TOLERANCE: Final = 0.1
WATERMARK_SHARE: Final = "watermark_share"  # a fact: how much of `watermark_box` a crop shows


class ResizeParameters(Parameters, frozen=True):
    """Which renditions to make of a photo."""

    sizes: Annotated[tuple[Side, ...], Field(max_length=MAX_RENDITIONS)] = (2048, 1280, 640, 320)
    """Longest sides in pixels. Each makes a rendition of the whole photo in the format `auto`,
    named after the size."""
    quality: Annotated[int, Field(ge=1, le=MAX_QUALITY)] | None = None
    """The quality of the renditions in `sizes`. Above 82, it also raises the quality of their
    on-demand sizes. Default: 82."""
    renditions: Annotated[tuple[RenditionParameters, ...], Field(max_length=MAX_RENDITIONS)] = ()
    """More renditions, such as crops and other formats."""
    tolerance: Annotated[float, Field(ge=0, le=MAX_TOLERANCE)] = 0.0
    """How much smaller than requested the largest rendition may be.

    With 0, sizes are exact. With 0.05, the rendition `2048` of a 4000 px JPEG has 2000 px, because
    decoding at 1/2, 1/4 or 1/8 scale saves about a third of the time of resizing. Renditions with
    `fit = "fill"` are always exact.
    """
    # These four omit their defaults, so that older preset versions and recipe hashes stay valid.
    hdr: bool = Field(default=True, exclude_if=lambda hdr: hdr)
    """Whether JPEGs of 640 px or more keep the gain map of an HDR photo."""
    wide_gamut: bool = Field(default=False, exclude_if=is_empty)
    """Whether the renditions of a photo with a wide gamut are in Display P3 instead of sRGB."""
    sharpen: Annotated[float, Field(ge=0, le=1)] = Field(default=0, exclude_if=is_empty)
    """How much to sharpen the renditions and on-demand sizes of a photograph that is scaled down:
    0.5 looks natural, and 1 is strong. See docs/reference/presets.md."""
    delivery: bool = Field(default=False, exclude_if=is_empty)
    """Adds the rendition `delivery`, for download links: the photo at its full size, with only the
    metadata that renditions keep. It is never public. See docs/reference/shares.md."""
    metadata: MetadataParameters = MetadataParameters()
    """Which metadata the renditions keep."""
    focal_point: tuple[Fraction, Fraction] | None = None
    """The point that crops keep, as fractions of width and height. The focal point of an upload
    overrides it."""
    faces: Internal[Annotated[tuple[Box, ...], Field(max_length=MAX_FACES)]] = ()
    """The faces that crops show if there is no focal point."""
    first_frame: Internal[bool] = Field(default=False, exclude_if=is_empty)
    """Set if a rendition in the presets file says `animation = "first"`."""
    edit: Internal[EditParameter] = None
    """The photo's edit."""
    watermark_box: Internal[Box | None] = Field(default=None, exclude_if=is_none)
    """The watermark that an on-demand crop should not cut."""
    size_of: Internal[Literal["any", "graphic"] | None] = Field(default=None, exclude_if=is_none)
    """Set for an on-demand size, which needs no facts. A scaled graphic looks like a
    photograph, so the worker says if the source is one."""
    framing: Internal[Framing | None] = Field(default=None, exclude_if=is_none)
    """The recorded facts that an on-demand crop follows."""
    ratio: Internal[tuple[PositiveInt, PositiveInt] | None] = Field(
        default=None, exclude_if=is_none
    )
    """The exact aspect ratio of a public crop."""
    framing_only: Internal[bool] = Field(default=False, exclude_if=is_empty)
    """Make no rendition, and only find the facts that `framing` lacks."""
    texts_from: Internal[str | None] = Field(default=None, exclude_if=is_none)
    """The input whose metadata an on-demand size keeps, if not that of the original."""

    @model_validator(mode="before")
    @classmethod
    def _with_first_frame(cls, given: Any, info: ValidationInfo) -> Any:
        """Record an explicit ``animation = "first"``, because a stored preset has all defaults."""
        if info.context != IN_PRESETS_FILE or not isinstance(given, Mapping):
            return given
        renditions = given.get("renditions")
        if not isinstance(renditions, list | tuple):
            return given
        for rendition in renditions:
            if isinstance(rendition, Mapping) and rendition.get("animation") == "first":
                return {**given, "first_frame": True}
        return given

    @field_validator("sizes")
    @classmethod
    def _largest_first(cls, sizes: tuple[int, ...]) -> tuple[int, ...]:
        if len(set(sizes)) < len(sizes):
            raise ValueError("each size may be listed only once")
        return tuple(sorted(sizes, reverse=True))

    @model_validator(mode="after")
    def _unique_names(self) -> Self:
        if not self.names:
            raise ValueError("no renditions to make: set sizes or renditions")
        names = self.all_names
        if len(set(names)) < len(names):
            raise ValueError(f"each rendition needs its own name: {', '.join(names)}")
        return self

    @property
    def wanted(self) -> tuple[RenditionParameters, ...]:
        """All renditions to make: first ``sizes``, then ``renditions``."""
        return (*(_sized(side, self.quality) for side in self.sizes), *self.renditions)

    @property
    def names(self) -> tuple[str, ...]:
        return tuple(rendition.name for rendition in self.wanted)

    @property
    def all_names(self) -> tuple[str, ...]:
        """The ``names`` of the wanted renditions, and ``delivery``."""
        return (*self.names, DELIVERY) if self.delivery else self.names

    @property
    def crops(self) -> bool:
        """Whether renditions may show only a part of the photo."""
        return any(rendition.fit == "fill" for rendition in self.renditions)

    @property
    def shows_faces(self) -> bool:
        """Whether crops should follow detected faces, because no focal point or faces are given."""
        return self.crops and self.focal_point is None and not self.faces


@lru_cache(maxsize=256)  # every photo needs the same few sizes, many times
def _sized(side: int, quality: int | None) -> RenditionParameters:
    return RenditionParameters(name=str(side), longest_side=side, quality=quality)
