"""Which renditions show the whole photo, so that a browser can choose from them by width."""

from collections.abc import Collection, Sequence
from typing import Final

from photo_pipeline.domain.photo import Photo, Rendition
from photo_pipeline.domain.presets.visibility import Access
from photo_pipeline.domain.values.pictures.content_credentials import is_copy

SAME_PICTURE: Final = ("resize", "watermark", "detect")
"""Stages whose renditions show the photo as it is, except for watermarks and blurring."""


def whole_pictures(photo: Photo) -> list[Rendition]:
    """Return the public renditions that show the whole photo, in the order of the pipeline."""
    unrestricted = (Access.PUBLIC, Access.SIGNED)
    public = [r for r in photo.renditions if photo.access(r.name, r.stage) in unrestricted]
    return whole_among(public, photo)


def whole_among(
    renditions: Sequence[Rendition], photo: Photo, stages: Collection[str] = SAME_PICTURE
) -> list[Rendition]:
    """Return the uncropped *renditions* of *photo*.

    A stage outside *stages* may have altered the picture, so its renditions and their copies count
    only if the stage has set ``in_srcset``. Animations count only if there are no stills.
    """
    altered = [r.name for r in photo.renditions if r.stage not in stages and not r.in_srcset]
    for name in altered:
        renditions = [r for r in renditions if r.name != name and not is_copy(r.name, name)]
    stills = [r for r in renditions if not r.moving]
    return [r for r in stills or renditions if is_uncropped(r, photo)]


def is_uncropped(rendition: Rendition, photo: Photo) -> bool:
    """Return whether *rendition* has the photo's aspect ratio, except for rounding to pixels."""
    # Cross-multiply the ratios. Being one pixel off changes a product by one side of the photo.
    difference = rendition.width * photo.height - rendition.height * photo.width
    return abs(difference) <= max(photo.width, photo.height)
