"""Plan size and crop of each rendition, and resample the photo accordingly."""

from collections.abc import Iterable, Sequence
from copy import replace
from dataclasses import dataclass
from functools import cache
from typing import Final

from PIL import Image

from photo_pipeline.domain.presets.encoding import AUTO
from photo_pipeline.domain.presets.rendition import RenditionParameters
from photo_pipeline.domain.values.pictures.edit import Point
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.domain.values.pictures.framing import Framing, can_be_padded
from photo_pipeline.domain.values.stage import Box, Subject
from photo_pipeline.imaging.resize.crop import (
    WHOLE,
    crop_region,
    surrounding_region,
    towards_subject,
)
from photo_pipeline.imaging.resize.ground import ground, on_ground
from photo_pipeline.imaging.resize.saliency import saliency_profile
from photo_pipeline.imaging.scale import Region, fit, shrink

START: Final = (0.0, 0.0)  # the focal point at the top left corner


@dataclass(frozen=True, slots=True, kw_only=True)
class Framed:
    """The plan for one rendition: its size in pixels, and which part of the photo it shows.

    If the region is larger than the photo, the rendition shows all of it, padded.
    """

    rendition: RenditionParameters
    size: tuple[int, int]
    region: Region

    @property
    def box(self) -> Box:
        """The region as left, top, width and height."""
        left, top, right, bottom = self.region
        return left, top, right - left, bottom - top

    @property
    def is_on_ground(self) -> bool:
        """Whether the photo is padded with a background ("ground") to fill a larger region."""
        return min(self.region) < 0

    @property
    def photo(self) -> Framed:
        """The plan without the padding around the photo."""
        if not self.is_on_ground:
            return self
        left, top, right, bottom = self.region
        width = max(1, round(self.size[0] / (right - left)))
        height = max(1, round(self.size[1] / (bottom - top)))
        return replace(self, size=(width, height), region=WHOLE)

    @property
    def longest_side(self) -> float:
        """The longest side in pixels that the uncropped photo would have at the same scale."""
        left, top, right, bottom = self.region
        return max(self.size[0] / (right - left), self.size[1] / (bottom - top))


def framed(
    renditions: Iterable[RenditionParameters],
    displayed: tuple[int, int],
    subject: Subject,
    image: Image.Image | None = None,
    *,
    framing: Framing | None = None,
    ratio: tuple[int, int] | None = None,
) -> list[Framed]:
    """Plan each rendition of a photo whose displayed size is *displayed*.

    *image* is the photo at any size. Crops follow the focal point of *subject*, or else *framing*.
    If *framing* is None, it is built from the faces of *subject* and the saliency of *image*.
    *ratio* is the aspect ratio that the renditions had before they were rounded to pixels.
    """
    if framing is None:
        saliency = None if image is None else saliency_profile(image)
        framing = Framing(size=displayed, faces=subject.faces, saliency=saliency)
    plans = []
    # ``ground`` replaces a background colour on which a transparent photo would be invisible.
    best_background = cache(lambda colour: colour if image is None else ground(image, colour))
    for rendition in renditions:
        shape = rendition.shape(displayed)
        region = WHOLE
        canvas_size = displayed
        if shape != displayed:
            is_smart = rendition.gravity == "smart"
            centre = subject.focal_point or _centre(framing, ratio or shape, is_smart=is_smart)
            if centre is None:  # pad the photo instead of cropping it
                region = surrounding_region(displayed, shape)
                canvas_size = _padded_size(displayed, region)
            else:
                region = crop_region(displayed, shape, focal_point=centre)
        size = rendition.size(canvas_size)
        if rendition.format != AUTO:
            size = fit(size, FORMATS[rendition.format].max_side)
        background = best_background(rendition.background)
        with_background = replace(rendition, background=background)
        plans.append(Framed(rendition=with_background, size=size, region=region))
    return plans


def _padded_size(size: tuple[int, int], region: Region) -> tuple[int, int]:
    """Return the size in pixels of a *region* that surrounds a photo of *size*."""
    width, height = size
    left, top, right, bottom = region
    return round(width * (right - left)), round(height * (bottom - top))


def _centre(framing: Framing, ratio: tuple[int, int], *, is_smart: bool) -> Point | None:
    """Return the point that crops with *ratio* are centred on, or None if the photo is padded.

    The result depends neither on the file that is cropped nor on the size of the crop, because one
    pixel of rounding could decide between two subjects.
    """
    if framing.graphic and is_smart:
        return None if can_be_padded(framing.size, ratio) else START
    interest = framing.saliency if is_smart else None
    faces = framing.faces or ()
    region = crop_region(framing.size, ratio, faces=faces, interest=interest)
    if is_smart and framing.subject:
        region = towards_subject(framing.subject, region, faces)
    left, top, right, bottom = region
    return (left + right) / 2, (top + bottom) / 2


def render(frames: Sequence[Image.Image], one: Framed) -> Image.Image:
    """Resample the rendition *one* from the smallest of *frames* that is large enough.

    *frames* are the whole photo at several sizes, from large to small. If no frame is large enough,
    the first is used. Starting from a small frame halves the time, at no visible loss of quality.
    """
    if one.is_on_ground:
        unpadded = render(frames, one.photo)
        (padded,) = on_ground([unpadded], one.size, frames[0])
        return padded
    min_side = one.longest_side - 0.5  # because sizes are rounded to whole pixels
    large_enough = [frame for frame in frames if max(frame.size) >= min_side]
    frame = large_enough[-1] if large_enough else frames[0]
    width, height = frame.size
    left, top, right, bottom = one.region
    region = (left * width, top * height, right * width, bottom * height)
    size = one.size
    if one.region == WHOLE and frame is frames[0] and not one.rendition.enlarge:
        # Do not enlarge a frame that the preset's ``tolerance`` has left slightly too small.
        size = min(size[0], width), min(size[1], height)
    return shrink(frame, size, region)
