"""Find the faces to blur. Missing a face is worse here than a false positive.

Each rendition is searched separately. A face that is found in one rendition is also blurred in
smaller renditions with the same crop. A rendition with a gain map or transparency is also searched
as other screens or backgrounds would show it, which takes three to four times as long.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from photo_pipeline.detectors.detector import Detector, Facts, Thresholds
from photo_pipeline.detectors.faces import FACES, MAX_OVERLAP, Effort, detect, split
from photo_pipeline.detectors.inference.bounding_boxes import non_max_suppression
from photo_pipeline.detectors.inference.session import Session
from photo_pipeline.detectors.registry import run_detectors
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.stage import Box
from photo_pipeline.errors import BlurUnavailableError
from photo_pipeline.imaging.blur import ellipse_around
from photo_pipeline.imaging.scale import larger

ENLARGED_TO: Final = 1024
"""Longest side in pixels to which small pictures, and pieces of long ones, are enlarged. In a
thumbnail of 320 px, this finds faces of about 4 pixels instead of 7. People recognise familiar
faces at 7 x 10 pixels: Sinha, Balas, Ostrovsky and Russell, "Face recognition by humans: nineteen
results" (2006)."""
LONG_ENLARGED_TO: Final = 8192  # the limit for a whole long picture, because each piece takes time
THOROUGH: Final = Effort(longest=2048, candidates=8000, faces=5000, in_doubt=True, small_floor=-0.4)
"""This search costs three times as much as the default search. The network underrates small faces,
and a wrong small patch does little harm. So at the default ``blur_score``, a small box counts from
an output of 0.1, and a large box from 0.36. A crowd then has up to five times as many boxes, and
the limit on ``faces`` must still admit a crowd of a thousand clear faces."""
TURNS: Final = (Image.Transpose.ROTATE_90, Image.Transpose.ROTATE_180, Image.Transpose.ROTATE_270)
"""Copies with these rotations are searched too, with the default effort, for people who lie down or
are upside down. Each search finds faces that are tilted by up to about 45 degrees."""

HAIR_MARGIN: Final = 0.25
"""The blur covers hair by reaching above a face's box, but the hair of a rotated face is elsewhere.
So the box of a rotated face is extended beyond the forehead by this share of its height."""


@dataclass(frozen=True, slots=True)
class FacesToHide:
    """Boxes of faces in fractions of the picture, and the CPU milliseconds to find them."""

    faces: tuple[Box, ...]
    cost_ms: float


@dataclass(frozen=True, slots=True)
class KnownFaces:
    """Faces found in one rendition of *size*. In other renditions, a watermark may hide them."""

    size: tuple[int, int]
    faces: tuple[Box, ...]

    def missed(self, size: tuple[int, int], found: Sequence[Box]) -> tuple[Box, ...]:
        """Return the known faces that are not among *found* in a rendition of *size*.

        The result is empty for another aspect ratio, because faces are elsewhere in such a crop.
        """
        width, height = self.size
        other_width, other_height = size
        ratio_difference = abs(width * other_height - height * other_width)  # cross-multiplied
        if ratio_difference > max(*self.size, *size):  # more than rounding to pixels explains
            return ()
        boxes = np.array(found, np.float64).reshape(-1, 4)  # a crowd has thousands
        return tuple(face for face in self.faces if not _is_covered(face, boxes))


def _is_covered(face: Box, boxes: NDArray[np.float64]) -> bool:
    """Return whether one of *boxes* covers more than half of *face*."""
    left, top, width, height = boxes.T
    face_left, face_top, face_width, face_height = face
    common_width = np.minimum(left + width, face_left + face_width) - np.maximum(left, face_left)
    common_height = np.minimum(top + height, face_top + face_height) - np.maximum(top, face_top)
    common_area = np.maximum(common_width, 0) * np.maximum(common_height, 0)
    return bool((2 * common_area > face_width * face_height).any())


def edited_faces(faces: Sequence[Box], edit: PhotoEdit) -> tuple[Box, ...]:
    """Return where *faces* of the original are after *edit*; boxes may reach beyond the picture.

    A head is left out if it is completely covered, or if the edit cannot have cut it.
    """
    boxes = []
    for face in faces:
        covered_share = edit.covered_share(ellipse_around(face, (1, 1)))
        if covered_share == 1 or not (covered_share or edit.crop):
            continue
        left, top, width, height = face
        crown = HAIR_MARGIN * height if edit.rotate else 0
        x1, y1 = edit.to_edited((left, top - crown))
        x2, y2 = edit.to_edited((left + width, top + height))
        x1, x2 = sorted((x1, x2))  # an edit may swap corners
        y1, y2 = sorted((y1, y2))
        if max(x1, y1) < 1 and min(x2, y2) > 0:  # at least partly inside the picture
            boxes.append((x1, y1, x2 - x1, y2 - y1))
    return tuple(boxes)


def faces_to_hide(picture: Image.Image, score: float) -> FacesToHide:
    """Find all faces of at least *score* in an upright RGB picture.

    Faces must be at least 12 pixels wide, or 0.6 % of the longest side in pictures above 2048
    pixels. Raises MemoryError, and BlurUnavailableError if the detector cannot run or reaches its
    maximum number of faces.
    """
    left, top, right, bottom = split(picture.size)[0]  # a long picture is searched in equal pieces
    length_in_pieces = max(picture.size) / max(right - left, bottom - top)
    longest_side = min(round(ENLARGED_TO * length_in_pieces), LONG_ENLARGED_TO)
    thresholds = {THOROUGH_FACES.name: {"score": score}}
    detections = run_detectors(larger(picture, longest_side), thresholds, (THOROUGH_FACES,))
    report = detections.reports[THOROUGH_FACES.name]
    if report["status"] != "run":
        raise BlurUnavailableError(f"the face detector cannot run: {report['reason']}")
    faces = tuple(tuple(face["box"]) for face in detections.facts["faces"])
    if len(faces) >= THOROUGH.faces:
        raise BlurUnavailableError(f"too many faces to blur: {len(faces)} or more")
    return FacesToHide(faces, detections.timings_ms[THOROUGH_FACES.name])


def _detect_all_rotations(network: Session, picture: Image.Image, thresholds: Thresholds) -> Facts:
    """Return ``faces`` with box and score.

    A face may be found in several rotations. The default searches score such duplicates more
    reliably, so their results take precedence over those of the THOROUGH search.
    """
    faces = [*detect(network, picture, thresholds)["faces"]]
    for turn in TURNS:
        faces += [
            {"box": _rotate_back(face["box"], turn), "score": face["score"]}
            for face in detect(network, picture.transpose(turn), thresholds)["faces"]
        ]
    default_count = len(faces)
    faces += detect(network, picture, thresholds, THOROUGH)["faces"]
    boxes = np.array([face["box"] for face in faces], np.float32).reshape(-1, 4)
    boxes[:, 2:] += boxes[:, :2]  # width and height become right and bottom
    ranks = np.array([face["score"] for face in faces], np.float32)
    ranks[:default_count] += 1  # scores are at most 1, so these faces now rank first
    best_rows = non_max_suppression(boxes, ranks, MAX_OVERLAP, most=THOROUGH.faces)
    return {"faces": [{name: faces[i][name] for name in ("box", "score")} for i in best_rows]}


def _rotate_back(box: Box, turn: Image.Transpose) -> Box:
    """Map *box* from a rotated picture back to the upright picture, and add HAIR_MARGIN."""
    left, forehead, width, height = box
    top = max(0, forehead - HAIR_MARGIN * height)
    height += forehead - top
    match turn:
        case Image.Transpose.ROTATE_90:
            return 1 - top - height, left, height, width
        case Image.Transpose.ROTATE_270:
            return top, 1 - left - width, height, width
        case _:
            return 1 - left - width, 1 - top - height, width, height


THOROUGH_FACES: Final[Detector[Session]] = replace(FACES, infer=_detect_all_rotations)
