"""Which renditions show the whole photo, so that a browser can choose from them by width."""

from collections.abc import Collection
from typing import Final

from photo_pipeline.domain.photo import Photo, Rendition
from photo_pipeline.domain.pictures.content_credentials import is_copy

SAME_PICTURE: Final = ("resize", "watermark", "detect")
"""Stages whose renditions show the photo as it is, except for watermarks and blurred faces."""


def whole_pictures(photo: Photo, stages: Collection[str] = SAME_PICTURE) -> list[Rendition]:
    """Return the public, uncropped renditions, in the order of the pipeline.

    Renditions of stages outside *stages* count only if they have ``in_srcset``. Animations are
    among them only if there are no stills.
    """
    others = [r.name for r in photo.renditions if r.stage not in stages and not r.in_srcset]
    same = [
        r
        for r in photo.renditions
        if not photo.withholds(r.name, r.stage)
        and not photo.preset.reserves(r.name, r.stage)
        and not (others and any(r.name == o or is_copy(r.name, o) for o in others))
    ]
    return [r for r in [r for r in same if not r.moving] or same if is_uncropped(r, photo)]


def is_uncropped(rendition: Rendition, photo: Photo) -> bool:
    """Return whether *rendition* has the photo's aspect ratio, except for rounding to pixels."""
    difference = rendition.width * photo.height - rendition.height * photo.width
    return abs(difference) <= max(photo.width, photo.height)
