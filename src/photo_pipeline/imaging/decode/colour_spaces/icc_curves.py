"""Read the curves and the matrix of an ICC profile (ICC.1:2022).

Pillow's LittleCMS binding converts RGB only with 8 bits, and reports no curve.
"""

import struct
from typing import Final

import numpy as np
from numpy.typing import NDArray

from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import CONTENT_AT, FIXED_ONE, Tags

_CURVE_VALUES_AT: Final = 12
_PARAMETER_NAMES: Final = {0: "g", 1: "gab", 2: "gabc", 3: "gabcd", 4: "gabcdef"}
"""The parameters of a parametric curve, by its function type (10.18)."""

type Numbers = NDArray[np.float64]


def matrix_to_xyz(tags: Tags) -> Numbers:
    """Return X, Y and Z of red, green and blue as rows. Raises KeyError or struct.error."""
    names = (b"rXYZ", b"gXYZ", b"bXYZ")
    rows = [struct.unpack_from(">3i", tags[name], CONTENT_AT) for name in names]
    return np.asarray(np.array(rows) / FIXED_ONE)


def apply_curve(tag: bytes, values: Numbers) -> Numbers:
    """Return the linear light of *values* (0 to 1). Raises KeyError, ValueError or struct.error."""
    if tag.startswith(b"para"):
        return _apply_parametric(tag, values)
    (count,) = struct.unpack_from(">I", tag, CONTENT_AT)
    points = np.frombuffer(tag, ">u2", count, offset=_CURVE_VALUES_AT)
    if count > 1:
        return np.asarray(np.interp(values, np.linspace(0, 1, count), points / 65535))
    gamma = float(points[0]) / 256 if count else 1.0  # one point is a gamma in 8.8 bits (10.6)
    return values**gamma


def _apply_parametric(tag: bytes, values: Numbers) -> Numbers:
    (function_type,) = struct.unpack_from(">H", tag, CONTENT_AT)
    names = _PARAMETER_NAMES[function_type]
    numbers = struct.unpack_from(f">{len(names)}i", tag, _CURVE_VALUES_AT)
    given = {name: number / FIXED_ONE for name, number in zip(names, numbers, strict=True)}
    p = {"a": 1.0, "b": 0.0, "c": 0.0, "e": 0.0, "f": 0.0} | given
    with np.errstate(all="ignore"):  # a forged curve may overflow
        power = (p["a"] * values + p["b"]).clip(0) ** p["g"]
    if "d" in p:  # a linear segment near black, as in sRGB
        light = np.where(values >= p["d"], power + p["e"], p["c"] * values + p["f"])
    else:
        light = power + p["c"]
    return np.asarray(light.clip(0, 1))
