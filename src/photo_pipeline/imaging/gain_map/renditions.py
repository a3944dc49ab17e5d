"""Add the matching part of a photo's gain map to its renditions and their copies."""

from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from photo_pipeline.domain.rules.detection_inputs import MIN_HDR_SIDE
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.stage import HDR, Note, Picture
from photo_pipeline.errors import PhotoPipelineError
from photo_pipeline.imaging.decode.colour_spaces.conversion import MAP_REDUCTION, Highlights
from photo_pipeline.imaging.gain_map.container import split
from photo_pipeline.imaging.gain_map.picture import (
    GainMap,
    can_carry,
    from_highlights,
    read_gain_map,
)
from photo_pipeline.imaging.scale import Region

OMITTED: Final = "hdr_omitted"


class GainMaps:
    """The gain map of one photo, if it has one, and *notes* on renditions that lose it."""

    def __init__(self, notes: list[Note]) -> None:
        self._notes = notes
        self._photo_map: GainMap | None = None

    def find(
        self, photo: bytes, highlights: Highlights | None, side: float, edit: PhotoEdit | None
    ) -> None:
        """Read the gain map of the file *photo*, or make one of a PQ or HLG picture's *highlights*.

        *side* is the photo's longest side at the largest rendition's scale. It and *highlights* are
        taken after the *edit*.
        """
        if highlights is not None:
            self._photo_map = from_highlights(highlights)
            return
        try:
            self._photo_map = read_gain_map(photo, side / MAP_REDUCTION, edit)
        except PhotoPipelineError:
            reason = "its gain map is damaged or of an unknown kind"
            self._notes.append(Note(OMITTED, f"The photo is rendered in SDR: {reason}"))

    def add_to(self, picture: Picture, region: Region) -> Picture:
        """Return *picture*, which shows *region* of the photo, with its gain map if possible."""
        is_padded = min(region) < 0  # the region extends beyond the photo
        if self._photo_map is None or is_padded or not can_carry(picture):
            return picture
        return self._photo_map.part(region, (picture.width, picture.height)).joined_to(picture)

    def facts(self, pictures: Iterable[Picture]) -> dict[str, float]:
        """Return the HDR headroom as a fact, and add a note for large pictures without a map."""
        if self._photo_map is None:
            return {}
        large_pictures = [each for each in pictures if max(each.width, each.height) >= MIN_HDR_SIDE]
        sdr_names = [each.name for each in large_pictures if not split(each.data).gain_map]
        if sdr_names:
            reason = "only JPEG can keep it"
            names = ", ".join(sdr_names)
            have = "have" if len(sdr_names) > 1 else "has"
            self._notes.append(Note(OMITTED, f"{names} {have} no gain map: {reason}"))
        any_has_map = len(sdr_names) < len(large_pictures)
        return {HDR: round(self._photo_map.headroom, 2)} if any_has_map else {}


def gain_map_for(picture: Picture, source: bytes) -> GainMap | None:
    """Return the gain map of *source* for *picture*, which shows all of it.

    Returns None if *source* has no map, or if *picture* cannot carry one. The caller applies the
    picture's edits to the map too, and then calls ``joined_to``.
    """
    if not can_carry(picture):
        return None
    size = picture.width, picture.height
    with suppress(PhotoPipelineError):  # the ``resize`` stage adds a note about a damaged map
        gain_map = read_gain_map(source, max(size) / MAP_REDUCTION)
        return gain_map and gain_map.part((0, 0, 1, 1), size)
    return None


def without_gain_map(rendition: bytes) -> bytes:
    return split(rendition).picture
