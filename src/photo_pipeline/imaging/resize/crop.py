"""Choose the crop that fills a box of another aspect ratio.

A crop spans the picture on one axis, and can move along the other. On that other axis, *start* is
its position and *extent* its length, in fractions of the picture. *shares* has the share of the
saliency in each cell (column or row) along that axis.
"""

from collections.abc import Sequence
from typing import Final, NamedTuple

import numpy as np

from photo_pipeline.domain.values.pictures.framing import SaliencyProfile
from photo_pipeline.domain.values.stage import Box
from photo_pipeline.imaging.resize.saliency import Map, profile_of, shares_along
from photo_pipeline.imaging.scale import Region

WHOLE: Final[Region] = (0.0, 0.0, 1.0, 1.0)

STEPS: Final = 200  # Number of crop positions to compare.
HAIR: Final = 0.4
CHIN: Final = 0.1
EAR: Final = 0.15
"""The margins of a head above, below and beside its face, as shares of the face's sides: detectors
return faces from the forehead to the chin."""
MIN_FACE: Final = 0.001
"""The size assumed for a face that is given as a point, as a share of the picture."""
UPPER: Final = 0.6
"""Which of several equally good crops to take, from the highest (0) to the lowest (1). Above 0.5,
the crop shows more of the body and less of the sky."""
NEARLY: Final = 0.999  # Positions that reach this share of the best score count as equally good.
USUAL: Final = (0.5, 0.3)
"""Where subjects usually are, from the left and from the top: heads are above the middle."""
SUBJECT_LEVELS: Final = (0.03, 0.15)
"""The subject reaches as far as the saliency exceeds this share of its peak. The first level keeps
the faint parts of a product on a plain background, and the second ignores a busier background."""
BLURRED_CELLS: Final = 1  # Blurring widens the subject by this many rows or columns on each side.
OBJECT_LEVEL: Final = 0.4
"""In front of a busy background, an object reaches as far as the saliency exceeds this share."""
MIN_OBJECT_SALIENCY: Final = 0.03
"""A crop moves only for an object with this much saliency. Saliency is contrast times area: 0.03 is
a full-contrast object that covers 3 % of the picture. A fainter peak may be just the body of an
animal, whose head the move would cut off."""
OBJECT_MARGIN: Final = 0.08  # The space beside such an object, as a share of the crop.
FACE_WEIGHT: Final = 10
"""A face's area times this factor is its weight, which is compared with the subject's saliency."""
MIN_LOST_SALIENCY: Final = 0.01
"""The subject overrides the faces only if a crop around the faces would lose more saliency than
this. Clouds and hills have less, so they do not displace a distant person."""
MIN_SUBJECT_SHARE: Final = 0.7
"""A crop moves to the detected subject only if it can show this share of it. Otherwise a standing
person would lose the space above the head."""
MIN_SUBJECT_GAIN: Final = 0.01  # Crops whose shares of that subject differ less are equally good.
SHIFT_STEPS: Final = 20  # Number of ever shorter moves towards that subject to try.
MAX_SHIFT: Final = 0.3  # How far a crop may move for a watermark, as a share of the crop.
CLEARANCE: Final = 0.01  # The distance from such a crop's edge to the watermark.


def crop_region(
    size: tuple[int, int],
    shape: tuple[int, int],
    *,
    focal_point: tuple[float, float] | None = None,
    faces: Sequence[Box] = (),
    interest: Map | SaliencyProfile | None = None,
) -> Region:
    """Return the largest region of a picture of *size* with the aspect ratio of *shape*.

    The region is left, top, right and bottom in fractions. With a *focal_point* (x, y in
    fractions), it is centred there as far as the picture allows. Otherwise it shows as many *faces*
    as possible, unless they are tiny beside the subject that *interest* shows (see ``saliency``).
    By default it is centred.
    """
    width, height = _extent(size, shape)
    horizontal = width < height  # the direction in which the crop can move
    extent = width if horizontal else height
    if focal_point is not None:
        start = focal_point[0 if horizontal else 1] - extent / 2
    elif interest is not None:
        profile = interest if isinstance(interest, SaliencyProfile) else profile_of(interest)
        start = _at_faces_or_subject(faces, profile, extent, horizontal=horizontal)
    elif faces:
        start = _around(faces, extent, horizontal=horizontal)
    else:
        start = (1 - extent) / 2
    start = _clamped(start, 0.0, 1 - extent)
    return (start, 0.0, start + extent, 1.0) if horizontal else (0.0, start, 1.0, start + extent)


def towards_subject(subject: SaliencyProfile, region: Region, faces: Sequence[Box]) -> Region:
    """Move *region* to where it shows most of the detected *subject*, until it would cut a head."""
    start, end, horizontal = _span(region)
    extent = end - start
    shares = shares_along(subject, horizontal=horizontal)
    starts = np.linspace(0, 1 - extent, STEPS + 1)
    shown = _inside(shares, starts, extent)
    best_starts = starts[shown >= shown.max() - MIN_SUBJECT_GAIN]
    target = float(best_starts[len(best_starts) // 2])
    share_before, share_at_target = _inside(shares, np.array([start, target]), extent)
    if share_at_target < max(MIN_SUBJECT_SHARE, share_before + MIN_SUBJECT_GAIN):
        return region
    for step in range(SHIFT_STEPS, 0, -1):
        moved = _shifted(region, (target - start) * step / SHIFT_STEPS, horizontal=horizontal)
        if _keeps_heads(faces, region, moved):
            return moved
    return region


def without_cutting(box: Box, region: Region, faces: Sequence[Box]) -> Region:
    """Move *region* a little, so that *box* is wholly inside or outside, unless it costs a head."""
    start, end, horizontal = _span(region)
    x, y, width, height = box
    box_start, box_end = (x, x + width) if horizontal else (y, y + height)
    # Each shift puts one side of the region next to one edge of the box. Try the smallest first.
    edges = box_start - CLEARANCE, box_end + CLEARANCE
    shifts = [_clamped(edge - side, -start, 1 - end) for edge in edges for side in (start, end)]
    for shift in sorted([0, *shifts], key=abs):
        moved = _shifted(region, shift, horizontal=horizontal)
        if _keeps_heads(faces, region, moved) and shown_share(box, moved) in (0, 1):
            max_shift = MAX_SHIFT * (end - start)
            return moved if 0 < abs(shift) <= max_shift else region
    return region


class _Span(NamedTuple):
    """Where a region begins and ends, in the direction in which it can move."""

    start: float
    end: float
    horizontal: bool


def _span(region: Region) -> _Span:
    left, top, right, bottom = region
    if right - left < 1:
        return _Span(left, right, horizontal=True)
    return _Span(top, bottom, horizontal=False)


def _keeps_heads(faces: Sequence[Box], before: Region, after: Region) -> bool:
    heads = [_with_hair_and_ears(face) for face in faces]
    heads += faces  # a head that does not fit must not trade its chin for its hair
    return all(shown_share(head, after) >= shown_share(head, before) for head in heads)


def _with_hair_and_ears(face: Box) -> Box:
    x, y, width, height = face
    return x - EAR * width, y - HAIR * height, (1 + 2 * EAR) * width, (1 + HAIR) * height


def _shifted(region: Region, shift: float, *, horizontal: bool) -> Region:
    left, top, right, bottom = region
    x, y = (shift, 0) if horizontal else (0, shift)
    return left + x, top + y, min(right + x, 1), min(bottom + y, 1)


def _clamped(value: float, lowest: float, highest: float) -> float:
    return min(max(value, lowest), highest)


def shown_share(box: Box, region: Region) -> float:
    """Return the share of *box* that lies in *region*, rounded to hundredths."""
    left, top, right, bottom = region
    x, y, width, height = box
    width = max(width, MIN_FACE)
    height = max(height, MIN_FACE)
    across = max(0, min(x + width, right) - max(x, left))
    down = max(0, min(y + height, bottom) - max(y, top))
    return round(across * down / (width * height), 2)


def surrounding_region(size: tuple[int, int], shape: tuple[int, int]) -> Region:
    """Return the smallest region around a picture of *size* with the aspect ratio of *shape*."""
    width, height = _extent(shape, size)  # the picture's share of the region
    x_margin = (1 / width - 1) / 2
    y_margin = (1 / height - 1) / 2
    return -x_margin, -y_margin, 1 + x_margin, 1 + y_margin


def _extent(size: tuple[int, int], shape: tuple[int, int]) -> tuple[float, float]:
    """Return the width and height of the largest region in fractions; one of them is 1."""
    # The aspect ratios are cross-multiplied, so that they compare exactly.
    width, height = size
    shape_width, shape_height = shape
    shape_ratio = shape_width * height
    picture_ratio = shape_height * width
    if shape_ratio < picture_ratio:
        return shape_ratio / picture_ratio, 1.0
    return 1.0, picture_ratio / shape_ratio


def _at_faces_or_subject(
    faces: Sequence[Box], profile: SaliencyProfile, extent: float, *, horizontal: bool
) -> float:
    """Return the start of the region that shows the faces, unless the subject outweighs them."""
    shares = shares_along(profile, horizontal=horizontal)
    start_for_subject = _at_subject(shares, extent, horizontal=horizontal)
    start_for_subject = _with_whole_object(start_for_subject, shares, profile.strength, extent)
    if not faces:
        return start_for_subject
    start_for_faces = _around(faces, extent, horizontal=horizontal)
    starts = np.array([start_for_subject, start_for_faces])
    share_at_subject, share_at_faces = _inside(shares, starts, extent)
    lost_saliency = profile.strength * (share_at_subject - share_at_faces)
    face_area = sum(width * height for _, _, width, height in faces)
    weight_of_faces = max(FACE_WEIGHT * face_area, MIN_LOST_SALIENCY)
    return start_for_subject if lost_saliency > weight_of_faces else start_for_faces


def _around(faces: Sequence[Box], extent: float, *, horizontal: bool) -> float:
    """Return the start of the region of *extent* that shows the most heads.

    A head scores its face's area times its visible share ** 4, so a cut-off head hardly counts.
    """
    lefts, tops, widths, heights = np.array(faces, np.float64).T
    widths = np.maximum(widths, MIN_FACE)
    heights = np.maximum(heights, MIN_FACE)
    before, after = (EAR, EAR) if horizontal else (HAIR, CHIN)
    face_starts = lefts if horizontal else tops
    face_sizes = widths if horizontal else heights
    head_starts = np.maximum(face_starts - before * face_sizes, 0)
    head_ends = np.minimum(face_starts + (1 + after) * face_sizes, 1)
    if not horizontal:  # a head that does not fit loses its hair, and keeps its chin
        fitting_starts = np.minimum(head_ends - extent, face_starts)
        head_starts = np.maximum(head_starts, fitting_starts)
    starts = np.linspace(0, 1 - extent, STEPS + 1)
    crop_starts = starts[:, None]  # a column, to compare every position with every head
    overlaps = np.minimum(head_ends, crop_starts + extent) - np.maximum(head_starts, crop_starts)
    visible_shares = np.clip(overlaps / (head_ends - head_starts), 0, 1)
    face_areas = widths * heights
    scores = visible_shares**4 @ face_areas
    best_starts = starts[scores >= NEARLY * scores.max()]
    position = 0.5 if horizontal else UPPER
    return float(best_starts[int(len(best_starts) * position)])


def _at_subject(shares: Map, extent: float, *, horizontal: bool) -> float:
    """Return the start of the region of *extent* that has the subject in its centre.

    If the subject does not fit, the region has the highest saliency, and regions near the usual
    position of subjects are preferred.
    """
    cell_size = 1 / len(shares)
    for level in SUBJECT_LEVELS:
        salient = np.flatnonzero(shares > level * shares.max())
        subject_start = float(salient[0]) * cell_size
        subject_end = float(salient[-1] + 1) * cell_size
        if subject_end - subject_start - 2 * BLURRED_CELLS * cell_size <= extent:
            return (subject_start + subject_end - extent) / 2
    starts = np.linspace(0, 1 - extent, STEPS + 1)
    distances = starts + extent / 2 - USUAL[0 if horizontal else 1]
    scores = _inside(shares, starts, extent) - distances**2
    return float(starts[scores.argmax()])


def _with_whole_object(start: float, shares: Map, strength: float, extent: float) -> float:
    """Move the region at *start* if it cuts a single, prominent object that would fit into it."""
    object_cells = np.flatnonzero(shares > OBJECT_LEVEL * shares.max())
    span = object_cells[-1] - object_cells[0] + 1
    is_single = len(object_cells) == span  # the cells have no gap between them
    is_prominent = strength * shares[object_cells].sum() >= MIN_OBJECT_SALIENCY
    if not (is_single and is_prominent):
        return start
    cell_size = 1 / len(shares)
    object_start = float(object_cells[0]) * cell_size
    object_end = float(object_cells[-1] + 1) * cell_size
    spare = extent - (object_end - object_start)
    # The object's real edge may lie anywhere in the next cell.
    is_whole = start <= object_start - cell_size and object_end + cell_size <= start + extent
    if is_whole or spare < 0:
        return start
    margin = min(spare / 2, OBJECT_MARGIN * extent)
    return _clamped(start, object_end + margin - extent, object_start - margin)


def _inside(shares: Map, starts: Map, extent: float) -> Map:
    """Return the share of the saliency in the regions of *extent* that begin at *starts*."""
    edges = np.linspace(0, 1, len(shares) + 1)
    cumulative = np.concatenate([[0.0], np.cumsum(shares)])
    before_start: Map = np.interp(starts, edges, cumulative)
    before_end: Map = np.interp(starts + extent, edges, cumulative)
    return before_end - before_start
