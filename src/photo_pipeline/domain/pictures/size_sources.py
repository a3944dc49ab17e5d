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
REDUCED_AVIF_QUALITY: Final = 67  # gives the same score after such a reduction


def sources(picture: SizedPicture) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield the key of each file that *picture* can be made from, and the parameters of ``resize``.

    The artefacts of a barely larger rendition would cost bytes and quality. So a much larger one
    comes first, or else the original; a JPEG gains too little. ``picture.source`` comes last.
    """
    # If a box exceeds the source, a larger file would reveal more detail than the preset does.
    if picture.format != "jpeg" and _scale(picture) <= 1:
        yield from _better_sources(picture)
    yield picture.source.key, _parameters(picture, picture.source.width)


def _better_sources(picture: SizedPicture) -> Iterator[tuple[str, Mapping[str, Any]]]:
    photo = picture.photo
    renditions = sorted([picture.source, *picture.larger_copies], key=lambda r: r.width)
    much_larger = [r for r in renditions if _is_much_larger(r.width, picture)]
    if much_larger and not picture.is_graphic:  # a graphic is crispest at its largest size
        best = much_larger[0]
    else:
        best = renditions[-1]
        if picture.has_better_original:
            parameters = _parameters(picture, photo.width)
            yield photo.original, _for_original(photo, parameters)
    if best is not picture.source:
        yield best.key, _parameters(picture, best.width)


def _scale(picture: SizedPicture) -> float:
    """Return the factor by which *picture* scales its source."""
    width, height = picture.dimensions
    horizontal = width / picture.source.width
    vertical = height / picture.source.height
    return max(horizontal, vertical)


def _is_much_larger(file_width: int, picture: SizedPicture) -> bool:
    min_source_width = MIN_REDUCTION * _scale(picture) * picture.source.width
    return file_width > min_source_width


def _for_original(photo: Photo, parameters: Mapping[str, Any]) -> dict[str, Any]:
    """Return *parameters* with the photo's edit and texts, which the original lacks."""
    resize = ResizeParameters.model_validate(parameters)
    metadata = with_texts(resize.metadata, photo.subject)
    update = {"edit": photo.edit, "metadata": metadata}
    return resize.model_copy(update=update).model_dump(mode="json")


def _parameters(picture: SizedPicture, file_width: int) -> Mapping[str, Any]:
    """Return the parameters that make *picture* from a file of *file_width*."""
    parameters = picture.parameters
    (rendition,) = parameters["renditions"]
    is_avif = picture.format == "avif"
    # If no quality is set, ``resize`` caps the quality of a mere conversion at its source's.
    is_conversion = picture.dimensions == (file_width, picture.source.height)
    if is_avif and not is_conversion:
        is_reduced = _is_much_larger(file_width, picture)
        rendition["quality"] = REDUCED_AVIF_QUALITY if is_reduced else AVIF_QUALITY
    # Earlier releases did not record graphics, so any source but a JPEG may have coloured text.
    may_be_graphic = picture.source.format != "jpeg"
    if picture.is_graphic or (is_avif and may_be_graphic):
        rendition["chroma"] = "4:4:4"
    size_of = "graphic" if picture.is_graphic else "any"
    return {**parameters, "renditions": [rendition], "size_of": size_of}
