"""Choose the source file and the encoding for an on-demand size.

These choices are not part of the picture's hash, so that APIs and workers of different releases
find each other's files.
"""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.pictures.on_demand import SizedPicture
from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.domain.texts.fields import with_texts

AVIF_QUALITY: Final = 70
"""Gives about the same SSIMULACRA2 score as the JPEG of quality 82 that the AVIF replaces."""
MIN_REDUCTION: Final = 2  # scaling a file down by more than this removes its artefacts
CLEAN_AVIF_QUALITY: Final = 67  # gives the same score after such a reduction


def sources(picture: SizedPicture) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield the key of each file that *picture* can be made from, and the parameters of ``resize``.

    The artefacts of a barely larger rendition would cost bytes and quality. So a much larger one
    comes first, or else the original; a JPEG gains too little. ``picture.source`` comes last.
    """
    photo, source, (width, height) = picture.photo, picture.source, picture.dimensions
    share = max(width / source.width, height / source.height)
    enough = MIN_REDUCTION * share * source.width
    # If a box exceeds the source, a larger file would reveal more detail than the preset does.
    if picture.format != "jpeg" and share <= 1:
        options = sorted([source, *picture.larger_copies], key=lambda r: r.width)
        clean = [r for r in options if r.width > enough and not picture.is_graphic]
        best = clean[0] if clean else options[-1]  # a graphic is crispest at its largest size
        if not clean and picture.has_better_original:
            yield photo.original, _of_original(photo, _parameters(picture, photo.width, enough))
        if best is not source:
            yield best.key, _parameters(picture, best.width, enough)
    yield source.key, _parameters(picture, source.width, enough)


def _of_original(photo: Photo, parameters: Mapping[str, Any]) -> dict[str, Any]:
    """Return *parameters* with the photo's edit and texts, which the original lacks."""
    resize, subject = ResizeParameters.model_validate(parameters), photo.subject
    update = {"edit": subject.edit, "metadata": with_texts(resize.metadata, subject)}
    return resize.model_copy(update=update).model_dump(mode="json")


def _parameters(picture: SizedPicture, file_width: int, enough: float) -> Mapping[str, Any]:
    (rendition,), source = picture.parameters["renditions"], picture.source
    # If no quality is set, ``resize`` caps the quality of a mere conversion at its source's.
    if picture.format == "avif" and picture.dimensions != (file_width, source.height):
        rendition["quality"] = CLEAN_AVIF_QUALITY if file_width > enough else AVIF_QUALITY
    # Earlier releases did not record graphics, so any source but a JPEG may have coloured text.
    if picture.is_graphic or (picture.format == "avif" and source.format != "jpeg"):
        rendition["chroma"] = "4:4:4"
    size_of = "graphic" if picture.is_graphic else "any"
    return {**picture.parameters, "renditions": [rendition], "size_of": size_of}
