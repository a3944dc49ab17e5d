"""Read photos and annotations of the validation set of WIDER FACE."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import islice
from pathlib import Path
from typing import Final, NamedTuple

from PIL import Image

LONGEST_SIDE: Final = 1280
MIN_SIDE: Final = 12
MIN_LARGE_SIDE: Final = 24
STEP: Final = 16
FIRST_FOR_TUNING: Final = 0
FIRST_FOR_RESULTS: Final = 4
"""Every STEP-th photo is used. The others are unseen, so they can judge a later change."""


class Annotation(NamedTuple):
    """A line of the annotations. ``blur`` and ``occlusion`` are 0, 1 or 2 (heavy)."""

    left: int
    top: int
    width: int
    height: int
    blur: int
    has_extreme_expression: int
    has_extreme_light: int
    is_invalid: int
    occlusion: int
    has_extreme_pose: int


class Face(NamedTuple):
    """An annotated face in a picture that was resized by *scale*."""

    annotation: Annotation
    scale: float

    @property
    def side(self) -> float:
        return self.scale * min(self.annotation.width, self.annotation.height)

    @property
    def region(self) -> tuple[int, ...]:
        left, top, width, height, *_ = self.annotation
        return tuple(round(self.scale * edge) for edge in (left, top, left + width, top + height))


class Scene(NamedTuple):
    """A picture of at most LONGEST_SIDE pixels, and its faces of at least MIN_SIDE pixels."""

    picture: Image.Image
    faces: list[Face]


def _is_plainly_visible(face: Annotation) -> bool:
    difficulties = face.blur == 2, face.has_extreme_light, face.occlusion, face.has_extreme_pose
    return not any(difficulties)


def _large(condition: Callable[[Annotation], object]) -> Callable[[Face], bool]:
    return lambda face: face.side >= MIN_LARGE_SIDE and bool(condition(face.annotation))


GROUPS: Final[Mapping[str, Callable[[Face], bool]]] = {
    "12 to 23 pixels": lambda face: face.side < MIN_LARGE_SIDE,
    "24 to 47 pixels": lambda face: MIN_LARGE_SIDE <= face.side < 2 * MIN_LARGE_SIDE,
    "48 pixels or more": lambda face: face.side >= 2 * MIN_LARGE_SIDE,
    "from 24 pixels, plainly visible": _large(_is_plainly_visible),
    "from 24 pixels, in an extreme pose": _large(lambda face: face.has_extreme_pose),
    "from 24 pixels, in extreme light": _large(lambda face: face.has_extreme_light),
    "from 24 pixels, partly hidden": _large(lambda face: face.occlusion == 1),
    "from 24 pixels, mostly hidden": _large(lambda face: face.occlusion == 2),
}


def wider(folder: Path, *, tuning: bool = False) -> Iterator[Scene]:
    """Yield every STEP-th photo, in the order of their names."""
    annotations = _read_annotations(folder / "wider_face_val_bbx_gt.txt")
    first = FIRST_FOR_TUNING if tuning else FIRST_FOR_RESULTS
    for name in sorted(annotations)[first::STEP]:
        yield scene(folder / "images" / name, annotations[name])


def scene(path: Path, annotations: Sequence[Annotation] = ()) -> Scene:
    picture = Image.open(path).convert("RGB")
    picture.info.clear()  # the service would convert the colours of a picture with a profile
    scale = min(1, LONGEST_SIDE / max(picture.size))
    picture.thumbnail((LONGEST_SIDE, LONGEST_SIDE))
    faces = [Face(each, scale) for each in annotations if not each.is_invalid]
    return Scene(picture, [face for face in faces if face.side >= MIN_SIDE])


def _read_annotations(file: Path) -> dict[str, list[Annotation]]:
    """Read a file that has each photo's name, its number of faces, and a line for each face."""
    lines = iter(file.read_text().splitlines())
    annotations = {}
    for name in lines:
        count = max(1, int(next(lines)))  # a photo without faces has a line of zeros
        annotations[name] = [Annotation(*map(int, line.split())) for line in islice(lines, count)]
    return annotations
