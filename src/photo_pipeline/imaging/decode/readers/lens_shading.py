"""Correct the dark, tinted corners in the sensor data of phones (DNG 1.7, opcode GainMap).

Android phones leave this to the program that develops the file, and LibRaw skips all opcodes.
"""

import struct
from collections.abc import Iterator
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

GAIN_MAP: Final = 9
OPCODE: Final = struct.Struct(">I8xI")  # id and length
MAP: Final = struct.Struct(">4I8x4I4dI")  # area, steps, grid size, spacing and origin, planes
MAX_OPCODES: Final = 16  # Phones write four opcodes, one for each position in the colour filter.


def correct_shading(raw: Any, opcodes: bytes) -> None:
    """Multiply the mosaic of *raw*, a ``rawpy.RawPy``, by the gain maps among *opcodes*."""
    for data in _gain_maps(opcodes):
        mosaic = raw.raw_image_visible
        top, left, bottom, right, y_step, x_step, *grid = MAP.unpack_from(data)
        rows, columns, y_spacing, x_spacing, y_origin, x_origin, planes = grid
        area = mosaic[top:bottom:y_step, left:right:x_step]
        has_several_planes = bool(mosaic.shape[2:])  # an axis besides rows and columns
        if has_several_planes or not area.size:
            continue
        points = np.frombuffer(data, ">f4", rows * columns * planes, MAP.size)
        grid_gains = points.reshape(rows, columns, planes)[..., 0].astype(np.float32)
        height, width = mosaic.shape
        # Find each pixel's centre in fractions of the picture, and then in steps of the grid.
        area_height, area_width = area.shape
        ys = (top + y_step * np.arange(area_height) + 0.5) / height
        xs = (left + x_step * np.arange(area_width) + 0.5) / width
        grid_ys = (ys - y_origin) / (y_spacing or 1)
        grid_xs = (xs - x_origin) / (x_spacing or 1)
        # Interpolate the gains at these positions: first along x, then along y.
        gains_along_x = _interpolated(grid_gains.T, grid_xs).T
        gains = _interpolated(gains_along_x, grid_ys)
        colour = raw.raw_color(raw.sizes.top_margin + top, raw.sizes.left_margin + left)
        black = np.float32(raw.black_level_per_channel[colour])
        area[:] = np.clip((area - black) * gains + black + 0.5, 0, raw.white_level)


def _gain_maps(opcodes: bytes) -> Iterator[bytes]:
    at = 4  # after the number of opcodes
    count = int.from_bytes(opcodes[:at], "big")
    for _ in range(min(count, MAX_OPCODES)):
        kind, length = OPCODE.unpack_from(opcodes, at)
        start = at + OPCODE.size
        at = start + length
        if kind == GAIN_MAP:
            yield opcodes[start:at]


def _interpolated(rows: NDArray[Any], positions: NDArray[Any]) -> NDArray[Any]:
    """Interpolate *rows* linearly at fractional *positions*, which are clamped to the ends."""
    positions = positions.clip(0, len(rows) - 1)
    before = positions.astype(int)
    share = (positions - before).astype(np.float32)[:, None]
    after = np.minimum(before + 1, len(rows) - 1)
    return np.asarray(rows[before] * (1 - share) + rows[after] * share)
