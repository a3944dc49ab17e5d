"""Choose the source file and the encoding for an on-demand size.

These choices are not part of the picture's hash, so that APIs and workers of different releases
find each other's files.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from math import prod
from typing import Any, Final

from photo_pipeline.domain.photo import RESIZE, Photo, Rendition
from photo_pipeline.domain.pictures.on_demand import SizedPicture, is_transparent
from photo_pipeline.domain.pictures.personal_watermark import WATERMARK, drawn_texts
from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.domain.presets.visibility import Access
from photo_pipeline.domain.stage import ORIGINAL
from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.domain.texts.fields import with_texts
from photo_pipeline.domain.views.uncropped import whole_pictures

AVIF_QUALITY: Final = 70
"""Gives about the same SSIMULACRA2 score as the JPEG of quality 82 that the AVIF replaces."""
MIN_REDUCTION: Final = 2  # scaling a file down by more than this removes its artefacts
CLEAN_AVIF_QUALITY: Final = 67  # gives the same score after such a reduction
MAX_SOURCE_PIXELS: Final = 25_000_000  # such a JPEG is decoded in a quarter of a second
MAX_WATERMARK_GROWTH: Final = 1.1  # a watermark's share of the width varies, because of rounding


@dataclass(frozen=True, slots=True)
class SizeSource:
    """The key of a file, and the parameters with which ``resize`` makes the size from it."""

    key: str
    parameters: Mapping[str, Any]


def sources(picture: SizedPicture) -> Iterator[SizeSource]:
    """Yield the files that *picture* can be made from, best first; ``picture.source`` is last.

    The artefacts of a barely larger rendition would cost bytes and quality. So a much larger
    rendition with the same content is better, or else the original. A JPEG gains too little.
    """
    photo, source, (width, height) = picture.photo, picture.source, picture.dimensions
    share = max(width / source.width, height / source.height)
    enough = MIN_REDUCTION * share * source.width

    def quality(file_width: int) -> int:
        return CLEAN_AVIF_QUALITY if file_width > enough else AVIF_QUALITY

    # If a box exceeds the source, a larger file would reveal more detail than the preset does.
    if picture.format != "jpeg" and share <= 1:
        larger = [r for r in whole_pictures(photo) if _is_larger_copy(r, picture)]
        options = sorted([source, *larger], key=lambda r: r.width)
        clean = [r for r in options if r.width > enough and not picture.is_graphic]
        best = clean[0] if clean else options[-1]  # a graphic is crispest at its largest size
        if not clean and _is_original_better(picture):
            parameters = _parameters(picture, quality(photo.width))
            yield SizeSource(photo.original, _of_original(photo, parameters))
        if best is not source:
            yield SizeSource(best.key, _parameters(picture, quality(best.width)))
    # If no quality is set, ``resize`` caps the quality of a mere conversion at its source's.
    is_scaled = (width, height) != (source.width, source.height)
    yield SizeSource(source.key, _parameters(picture, quality(source.width) if is_scaled else None))


def _is_larger_copy(other: Rendition, picture: SizedPicture) -> bool:
    """Return whether *other* is larger than, but shows the same as, the source of *picture*.

    Only ``resize`` and ``watermark`` qualify: other stages' pictures may differ in more than size.
    """
    photo, source = picture.photo, picture.source
    is_larger = other.width > source.width and other.width * other.height <= MAX_SOURCE_PIXELS
    if other.stage != source.stage or not is_larger:
        return False
    if other.format != source.format and (other.format == "jpeg" or is_transparent(photo)):
        return False  # a JPEG has artefacts and a background
    if source.stage != WATERMARK:
        return source.stage == RESIZE
    facts, listed = photo.facts(WATERMARK), photo.preset.stages.get(WATERMARK, {}).get("renditions")
    small, large = (r.name.rpartition("-watermarked")[0] for r in (source, other))
    texts = drawn_texts(facts)  # lacks a watermark that was omitted as illegible
    has_own_styles = any(isinstance(each, Mapping) for each in listed or ())
    if has_own_styles or not {small, large} <= texts.keys() or texts[small] != texts[large]:
        return False
    # A small watermark is enlarged to be legible. The box of a tiled one does not show that.
    width, other_width = (facts["marks"][name].get("box", (0, 0, 1))[2] for name in (small, large))
    return bool(width < 1 and width <= MAX_WATERMARK_GROWTH * other_width)


def _is_original_better(picture: SizedPicture) -> bool:
    """Return whether the original has more detail than the source, is cheap, and is as public.

    Only a JPEG qualifies. Other formats may have transparent pixels that a rendition hides.
    """
    photo, source = picture.photo, picture.source
    is_cheap = photo.format == "jpeg" and prod(photo.original_size) <= MAX_SOURCE_PIXELS
    has_more = photo.width > picture.dimensions[0] or photo.bytes > 1.25 * source.bytes
    is_public = photo.access(ORIGINAL) in (Access.PUBLIC, Access.SIGNED)
    is_done = photo.status is PhotoStatus.DONE
    return source.stage == RESIZE and is_cheap and has_more and is_public and is_done


def _of_original(photo: Photo, parameters: Mapping[str, Any]) -> dict[str, Any]:
    """Return *parameters* with the photo's edit and texts, which the original lacks."""
    resize, subject = ResizeParameters.model_validate(parameters), photo.subject
    update = {"edit": subject.edit, "metadata": with_texts(resize.metadata, subject)}
    return resize.model_copy(update=update).model_dump(mode="json")


def _parameters(picture: SizedPicture, avif_quality: int | None) -> Mapping[str, Any]:
    (rendition,) = picture.parameters["renditions"]
    if picture.format == "avif":
        rendition["quality"] = avif_quality
    # Earlier releases did not record graphics, so any source but a JPEG may have coloured text.
    if picture.is_graphic or (picture.format == "avif" and picture.source.format != "jpeg"):
        rendition["chroma"] = "4:4:4"
    size_of = "graphic" if picture.is_graphic else "any"
    return {**picture.parameters, "renditions": [rendition], "size_of": size_of}
