"""Position a watermark once, or tile it over the picture."""

from math import cos, radians, sin, sqrt
from typing import Final, Literal

Position = Literal[
    "top-left", "top", "top-right",
    "left", "centre", "right",
    "bottom-left", "bottom", "bottom-right",
]  # fmt: skip

FREE_SPACE_BEFORE: Final[dict[Position, tuple[float, float]]] = {
    "top-left": (0, 0), "top": (0.5, 0), "top-right": (1, 0),
    "left": (0, 0.5), "centre": (0.5, 0.5), "right": (1, 0.5),
    "bottom-left": (0, 1), "bottom": (0.5, 1), "bottom-right": (1, 1),
}  # fmt: skip
"""For each position, the shares of the free space that lie left of and above the watermark."""

MAX_TILES: Final = 4096  # Limits the time for a tiny watermark on a large picture.

Point = tuple[int, int]


def placed(picture: Point, mark: Point, position: Position, margin: int) -> Point:
    """Return the top left corner of *mark* (a size), at least *margin* pixels from the edges."""
    x_share, y_share = FREE_SPACE_BEFORE[position]
    width, height = picture
    mark_width, mark_height = mark
    max_x = width - mark_width
    max_y = height - mark_height
    x = margin + round((max_x - 2 * margin) * x_share)
    y = margin + round((max_y - 2 * margin) * y_share)
    return max(0, min(x, max_x)), max(0, min(y, max_y))


def tiled(
    picture: Point, mark: Point, turned: Point, *, angle: float, gap: float
) -> tuple[Point, ...]:
    """Return the top left corners of a pattern of watermarks that fills the picture.

    *mark* is the watermark's size, and *turned* its size after rotation by *angle* degrees
    counterclockwise. The lines of the pattern run along the angle. *gap* is the distance between
    watermarks and between lines, as a share of the watermark's width. Every other line is shifted
    by half a step, and one watermark is in the centre. Watermarks may be cut off at the edges.
    """
    width, height = picture
    mark_width, mark_height = mark
    turned_width, turned_height = turned
    x_step = mark_width * (1 + gap)
    y_step = mark_height + mark_width * gap
    # A rotated pattern must fill the circle around the picture.
    radius = sqrt(width**2 + height**2) / 2 + max(turned)
    count = (2 * radius) ** 2 / (x_step * y_step)
    if count > MAX_TILES:
        stretch = sqrt(count / MAX_TILES)
        x_step *= stretch
        y_step *= stretch
    cosine = cos(radians(angle))
    sine = sin(radians(angle))
    lines = int(radius / y_step) + 1
    columns = int(radius / x_step) + 1
    corners = []
    for line in range(-lines, lines + 1):
        y = line * y_step
        for column in range(-columns, columns + 1):
            x = (column + (line % 2) / 2) * x_step  # odd lines are shifted by half a step
            centre_x = width / 2 + x * cosine + y * sine
            centre_y = height / 2 - x * sine + y * cosine
            left = round(centre_x - turned_width / 2)
            top = round(centre_y - turned_height / 2)
            if -turned_width < left < width and -turned_height < top < height:
                corners.append((left, top))
    return tuple(corners)
