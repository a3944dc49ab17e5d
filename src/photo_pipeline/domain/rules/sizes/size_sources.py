"""Choose the source file and the encoding for an on-demand size.

These choices are not part of the picture's hash, so that stored sizes stay in use when a choice
changes.
"""

from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from photo_pipeline.domain.photo import Rendition
from photo_pipeline.domain.presets.encoding import QUALITY
from photo_pipeline.domain.presets.quality import equal_quality, quality_table
from photo_pipeline.domain.rules.sizes.on_demand import SizedPicture
from photo_pipeline.domain.values.stage import ORIGINAL

AVIF_QUALITY: Final = 70
"""Gives about the same SSIMULACRA2 score as the JPEG of quality 82 that the AVIF replaces."""
MIN_REDUCTION: Final = 2  # scaling a file down by more than this removes its artefacts
REDUCED_AVIF_QUALITY: Final = 67  # gives the same score after such a reduction
_TEXTS: Final = "texts"  # the name of an input of ``resize``


class SizeSource(NamedTuple):
    """A way to make a size: the keys of the inputs of ``resize`` by name, and its parameters."""

    keys: Mapping[str, str]
    parameters: Mapping[str, Any]


def sources(picture: SizedPicture) -> Iterator[SizeSource]:
    """Yield each way to make *picture*, the best first.

    A source that is barely larger than the result passes on its compression artefacts, which cost
    bytes and quality. So a much larger rendition comes first, or else the original.
    ``picture.source`` comes last. If the result is a JPEG, a better source would gain too little,
    so only ``picture.source`` is used.
    """
    # If a box exceeds the source, a larger file would reveal more detail than the preset does.
    if picture.format != "jpeg" and _scale(picture) <= 1:
        yield from _better_sources(picture)
    yield _from_rendition(picture, picture.source)


def _better_sources(picture: SizedPicture) -> Iterator[SizeSource]:
    renditions = sorted([picture.source, *picture.larger_copies], key=lambda r: r.width)
    much_larger = [r for r in renditions if _is_much_larger(r.width, picture)]
    needs_largest = not much_larger or picture.is_graphic  # a graphic is crispest from the largest
    if needs_largest and picture.has_better_original:
        yield _from_original(picture)
    best = renditions[-1] if needs_largest else much_larger[0]
    if best is not picture.source:
        yield _from_rendition(picture, best)


def _scale(picture: SizedPicture) -> float:
    """Return the factor by which *picture* scales its source."""
    width, height = picture.dimensions
    horizontal = width / picture.source.width
    vertical = height / picture.source.height
    if picture.size.pads(picture.photo):
        return min(horizontal, vertical)
    return max(horizontal, vertical)


def _is_much_larger(file_width: int, picture: SizedPicture) -> bool:
    min_source_width = MIN_REDUCTION * _scale(picture) * picture.source.width
    return file_width > min_source_width


def _from_rendition(picture: SizedPicture, rendition: Rendition) -> SizeSource:
    return SizeSource({ORIGINAL: rendition.key}, _parameters(picture, rendition.width))


def _from_original(picture: SizedPicture) -> SizeSource:
    """Take the pixels from the original with the photo's edit, and the texts from the rendition.

    The photo's current texts may have changed since the run.
    """
    photo = picture.photo
    parameters = _parameters(picture, photo.width)
    parameters["edit"] = photo.edit.model_dump(mode="json") if photo.edit else None
    parameters["texts_from"] = _TEXTS
    return SizeSource({ORIGINAL: photo.original, _TEXTS: picture.source.key}, parameters)


def _parameters(picture: SizedPicture, file_width: int) -> dict[str, Any]:
    """Return the parameters that make *picture* from a file of *file_width*."""
    parameters = picture.parameters
    (rendition,) = parameters["renditions"]
    is_avif = picture.format == "avif"
    # A conversion changes only the format, not the size. Its quality stays unset, so that
    # ``resize`` limits it to the quality of the source.
    is_conversion = picture.dimensions == (file_width, picture.source.height)
    if is_avif and not is_conversion:
        is_reduced = _is_much_larger(file_width, picture)
        rendition["quality"] = REDUCED_AVIF_QUALITY if is_reduced else AVIF_QUALITY
    # Stored graphics may not be marked, so any source but a JPEG may have coloured text.
    may_be_graphic = picture.source.format != "jpeg"
    if picture.is_graphic or (is_avif and may_be_graphic):
        rendition["chroma"] = "4:4:4"
    rendition |= _raised_encoding(picture, rendition["quality"])
    size_of = "graphic" if picture.is_graphic else "any"
    return {**parameters, "renditions": [rendition], "size_of": size_of}


def _raised_encoding(picture: SizedPicture, usual_quality: int | None) -> dict[str, Any]:
    """Return the encoding that matches a high quality of the source; it is empty for others."""
    format_ = picture.format
    may_be_lossless = format_ == "png" or (format_ == "webp" and picture.is_graphic)
    table = quality_table(picture.photo.preset.stages, picture.source.name)
    if table is None or may_be_lossless:
        return {}
    # The table may have the format `auto`, so only the rendition knows what the quality means.
    rendition = picture.photo.rendition(table.picture)
    if rendition is None or rendition.format == "png" or table.quality <= QUALITY[rendition.format]:
        return {}
    quality = equal_quality(table.quality, rendition.format, format_)
    if quality <= (usual_quality or QUALITY[format_]):
        return {}
    # At a high quality, an AVIF with 4:4:4 reaches the same score in a tenth fewer bytes.
    if format_ == "avif" or table.values.get("chroma") == "4:4:4":
        return {"quality": quality, "chroma": "4:4:4"}
    return {"quality": quality}
