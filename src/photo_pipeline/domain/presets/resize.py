"""Parameters of the stage ``resize``: which renditions to make of a photo."""

from typing import Annotated, Final, Self

from pydantic import Field, field_validator, model_validator

from photo_pipeline.domain.pictures.edit import EditParameter, Fraction
from photo_pipeline.domain.presets.encoding import MAX_QUALITY
from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.presets.rendition import MAX_RENDITIONS, RenditionParameters, Side
from photo_pipeline.domain.stage import Box, Parameters

MAX_FACES: Final = 100
MAX_TOLERANCE: Final = 0.1


class ResizeParameters(Parameters):
    """Which renditions to make of a photo.

    - ``sizes``: longest sides in pixels. Each makes a rendition of the whole photo, named after
      the size, in the format ``auto``.
    - ``quality``: the quality of these JPEGs, 1 to 95; 82 if it is missing.
    - ``renditions``: tables that describe further renditions, such as crops and other formats.
    - ``tolerance``: how much smaller than asked the largest rendition may be, as a fraction. A JPEG
      can be decoded at 1/2, 1/4 or 1/8 of its size for less than half the cost: with 0.05, the
      rendition ``2048`` of a photo of 4000 px has 2000 px. 0 gives exact sizes. Renditions that
      fill a box (``fit = "fill"``) always have the exact size.
    - ``hdr``: whether JPEGs from 640 px on keep the gain map of an HDR photo, which is then as
      bright on an HDR screen as the phone shows it.
    - ``metadata``: which metadata the renditions keep.
    - ``focal_point`` and ``faces``: what crops should show. The focal point given with an upload
      replaces that of the preset. Without both, crops show the faces in the photo.
    """

    sizes: Annotated[tuple[Side, ...], Field(max_length=MAX_RENDITIONS)] = (2048, 1280, 640, 320)
    quality: Annotated[int, Field(ge=1, le=MAX_QUALITY)] | None = None
    renditions: Annotated[tuple[RenditionParameters, ...], Field(max_length=MAX_RENDITIONS)] = ()
    tolerance: Annotated[float, Field(ge=0, le=MAX_TOLERANCE)] = 0.05
    # Left out of stored presets and recipe hashes unless false, so that older ones stay valid.
    hdr: bool = Field(default=True, exclude_if=lambda hdr: hdr)
    metadata: MetadataParameters = MetadataParameters()
    focal_point: tuple[Fraction, Fraction] | None = None
    faces: Annotated[tuple[Box, ...], Field(max_length=MAX_FACES)] = ()
    edit: EditParameter = None

    @field_validator("sizes")
    @classmethod
    def _largest_first(cls, sizes: tuple[int, ...]) -> tuple[int, ...]:
        if len(set(sizes)) < len(sizes):
            raise ValueError("each size may be listed only once")
        return tuple(sorted(sizes, reverse=True))

    @model_validator(mode="after")
    def _unique_names(self) -> Self:
        names = self.names
        if not names:
            raise ValueError("no renditions to make: set sizes or renditions")
        if len(set(names)) < len(names):
            raise ValueError(f"each rendition needs its own name: {', '.join(names)}")
        return self

    @property
    def wanted(self) -> tuple[RenditionParameters, ...]:
        """All renditions to make, those of ``sizes`` first."""
        sized = (
            RenditionParameters(name=str(side), longest_side=side, quality=self.quality)
            for side in self.sizes
        )
        return (*sized, *self.renditions)

    @property
    def names(self) -> tuple[str, ...]:
        """The names of all renditions."""
        return tuple(rendition.name for rendition in self.wanted)

    @property
    def crops(self) -> bool:
        """Whether renditions may show only a part of the photo."""
        return any(rendition.fit == "fill" for rendition in self.renditions)

    @property
    def shows_faces(self) -> bool:
        """Whether crops show the faces in the photo, because no focal point or faces are given."""
        return self.crops and self.focal_point is None and not self.faces
