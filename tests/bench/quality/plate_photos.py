"""Read annotated photos of cars and motorcycles, and compose collages and panoramas of cars."""

import random
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from PIL import Image

from photo_pipeline.imaging.scale import Region

WIDTH: Final = 2048
COLLAGES: Final = ((2, 2), (3, 2), (3, 3), (4, 3), (4, 4))  # columns and rows
PANORAMAS: Final = ((3, 1), (4, 1), (6, 1), (5, 2))


class Scene(NamedTuple):
    """A picture, and the region in pixels and the number of each annotated plate."""

    picture: Image.Image
    plates: dict[Region, str]


def annotations(benchmark: Path, *, tuning: bool = False) -> list[Path]:
    """Return the files of every other car, shuffled. The detector was tuned on one half."""
    files = sorted(file for part in ("eu", "us") for file in (benchmark / part).glob("*.txt"))
    half = files[0::2] if tuning else files[1::2]
    random.Random(1).shuffle(half)  # noqa: S311
    return half


def car(annotation: Path) -> Scene:
    _, *box, number = annotation.read_text().split()[:6]
    left, top, width, height = map(int, box)
    picture = Image.open(annotation.with_suffix(".jpg")).convert("RGB")
    return Scene(picture, {(left, top, left + width, top + height): number})


def motorcycles(folder: Path) -> Iterator[Scene]:
    """Yield the photos of a data set in YOLO's format, whose annotations have no numbers."""
    for path in sorted((folder / "images").glob("*.jpg")):
        picture = Image.open(path).convert("RGB")
        lines = (folder / "labels" / f"{path.stem}.txt").read_text().splitlines()
        yield Scene(picture, {_yolo_region(line, picture.size): "" for line in lines})


def _yolo_region(line: str, size: tuple[int, int]) -> Region:
    """Return the bounding box of a line with a class, and then a box or a polygon's corners."""
    _, *fractions = map(float, line.split())
    xs = [fraction * size[0] for fraction in fractions[0::2]]
    ys = [fraction * size[1] for fraction in fractions[1::2]]
    if len(xs) > 2:
        return min(xs), min(ys), max(xs), max(ys)
    centre_x, width = xs
    centre_y, height = ys
    return centre_x - width / 2, centre_y - height / 2, centre_x + width / 2, centre_y + height / 2


def grids(files: Sequence[Path], shapes: Sequence[tuple[int, int]]) -> Iterator[Scene]:
    """Yield a picture for each of *shapes*. Each car is cropped to 4:3 around its plate."""
    cars = map(car, files)
    for columns, rows in shapes:
        width = WIDTH // columns
        height = width * 3 // 4
        grid = Scene(Image.new("RGB", (WIDTH, rows * height)), {})
        for index in range(columns * rows):
            row, column = divmod(index, columns)
            _paste(next(cars), grid, (column * width, row * height), (width, height))
        yield grid


def _paste(scene: Scene, grid: Scene, corner: tuple[int, int], size: tuple[int, int]) -> None:
    picture = scene.picture
    (((left, top, right, bottom), number),) = scene.plates.items()
    scale = max(size[0] / picture.width, size[1] / picture.height)
    width, height = (int(side / scale) for side in size)
    x = min(max(0, (left + right - width) / 2), picture.width - width)
    y = min(max(0, (top + bottom - height) / 2), picture.height - height)
    grid.picture.paste(picture.resize(size, box=(x, y, x + width, y + height)), corner)
    left, right = (corner[0] + scale * (edge - x) for edge in (left, right))
    top, bottom = (corner[1] + scale * (edge - y) for edge in (top, bottom))
    grid.plates[left, top, right, bottom] = number
