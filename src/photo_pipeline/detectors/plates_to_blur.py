"""Find the licence plates of a photo once, and locate them in each rendition.

The search uses the original, because a rendition may be small, cropped or watermarked.
"""

from dataclasses import dataclass
from typing import Final

from PIL import Image

from photo_pipeline.detectors.inference.bounding_boxes import FRACTION_DIGITS
from photo_pipeline.detectors.plates import MIN_SCORE, PLATE_DETECTOR
from photo_pipeline.detectors.registry import Detections, run_detectors
from photo_pipeline.domain.values.facts.detect import PLATES
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.stage import Box
from photo_pipeline.errors import BlurUnavailableError
from photo_pipeline.imaging.analysis.alignment import find_alignment
from photo_pipeline.imaging.decode.opening import displayed_size, open_noted
from photo_pipeline.imaging.modes import on_grey

SHORTER_SIDE: Final = 1280  # pixels; a tile then has the resolution of the model
MAX_LONGER_SIDE: Final = 6144


@dataclass(frozen=True, slots=True)
class PhotoPlates:
    """The edited photo, and the *detections* of its plates."""

    picture: Image.Image
    detections: Detections

    def boxes_in(self, rendition: Image.Image) -> tuple[Box, ...]:
        """Return the plates in *rendition*. Raises like ``find_photo_plates``.

        A rendition gets its own search too if it shows other pixels than the photo: a custom stage
        may have moved them.
        """
        opaque = on_grey(rendition)
        alignment = find_alignment(opaque, self.picture)
        boxes = [alignment.to_rendition(each["box"]) for each in self.detections.facts[PLATES]]
        if not alignment.matches:
            found = _search(opaque)
            boxes += [each["box"] for each in found.facts[PLATES]]
        return tuple(filter(None, map(_visible_part, boxes)))


def find_photo_plates(original: bytes, edit: PhotoEdit | None) -> PhotoPlates:
    """Search the photo. Raises MemoryError, and BlurUnavailableError if the detector cannot run."""
    picture = _open(original, edit)
    found = _search(picture)
    # A crop or a cover may leave too little of a plate, and small sideways plates are missed.
    if edit and (edit.hides_parts or edit.rotate):
        unedited = _search(_open(original, None))
        for plate in unedited.facts[PLATES]:
            box = _visible_part(_after_edit(plate["box"], edit))
            if box and _may_be_missed(plate["box"], edit):
                found.facts[PLATES].append({**plate, "box": list(box)})
        total_ms = found.timings_ms[PLATES] + unedited.timings_ms[PLATES]
        found.timings_ms[PLATES] = round(total_ms, 1)
    return PhotoPlates(picture, found)


def _may_be_missed(box: Box, edit: PhotoEdit) -> bool:
    """Return whether *edit* may keep the search from finding what is left of a plate."""
    left, top, width, height = box
    share = edit.covered_share((left, top, left + width, top + height))
    return share < 1 and bool(share or edit.crop or edit.rotate)


def _after_edit(box: Box, edit: PhotoEdit) -> Box:
    left, top, width, height = box
    x1, y1 = edit.to_edited((left, top))
    x2, y2 = edit.to_edited((left + width, top + height))
    return min(x1, x2), min(y1, y2), abs(x2 - x1), abs(y2 - y1)


def _open(original: bytes, edit: PhotoEdit | None) -> Image.Image:
    size = displayed_size(original)
    shorter, longer = sorted(edit.size(size) if edit else size)
    box = min(SHORTER_SIDE * longer // shorter, MAX_LONGER_SIDE)
    return on_grey(open_noted(original, box, edit=edit, wide_gamut=True).image)


def _search(picture: Image.Image) -> Detections:
    found = run_detectors(picture, {PLATES: {"score": MIN_SCORE}}, (PLATE_DETECTOR,))
    report = found.reports[PLATES]
    if report["status"] != "run":
        raise BlurUnavailableError(f"the plate detector cannot run: {report['reason']}")
    return found


def _visible_part(box: Box) -> Box | None:
    x, y, width, height = box
    left = round(max(0, x), FRACTION_DIGITS)
    top = round(max(0, y), FRACTION_DIGITS)
    width = round(min(1, x + width) - left, FRACTION_DIGITS)
    height = round(min(1, y + height) - top, FRACTION_DIGITS)
    return (left, top, width, height) if min(width, height) > 0 else None
