"""Convert sRGB to CIELAB and back (ISO/CIE 11664-4, D65).

In CIELAB, the distance between two colours is about as large as the difference that people see.
"""

from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

type Levels = NDArray[np.uint8]
type Lab = NDArray[np.float64]

_CODES: Final = np.arange(256) / 255
_KNEE_CODED, _KNEE_LINEAR = 0.04045, 0.0031308  # where the linear segment of sRGB's curve ends
LINEAR: Final = np.where(_CODES <= _KNEE_CODED, _CODES / 12.92, ((_CODES + 0.055) / 1.055) ** 2.4)
"""The linear light of each sRGB value (IEC 61966-2-1)."""
_TO_XYZ: Final = np.array(
    [[0.4124, 0.3576, 0.1805], [0.2126, 0.7152, 0.0722], [0.0193, 0.1192, 0.9505]]
)
"""Linear sRGB to XYZ, from the same standard."""
_WHITE: Final = _TO_XYZ.sum(1)  # White in XYZ, relative to which CIELAB is defined.
_KNEE: Final = 6 / 29  # where CIELAB's curve changes from a line to a cube root


def to_lab(pixels: Levels) -> Lab:
    """Convert rows of sRGB to lightness (0 to 100), a and b."""
    ratio = LINEAR[pixels] @ _TO_XYZ.T / _WHITE
    roots = np.where(ratio > _KNEE**3, np.cbrt(ratio), ratio / (3 * _KNEE**2) + 4 / 29)
    x, y, z = roots.T
    return np.stack([116 * y - 16, 500 * (x - y), 200 * (y - z)], 1)


def from_lab(lab: NDArray[Any]) -> Levels:
    """Convert rows of CIELAB to sRGB; colours outside of sRGB are clipped."""
    lightness, a, b = np.asarray(lab, np.float64).T
    y = (lightness + 16) / 116
    roots = np.stack([y + a / 500, y, y - b / 200], 1)
    ratio = np.where(roots > _KNEE, roots**3, 3 * _KNEE**2 * (roots - 4 / 29))
    linear = np.clip((ratio * _WHITE) @ np.linalg.inv(_TO_XYZ).T, 0, 1)
    curved = 1.055 * linear ** (1 / 2.4) - 0.055
    coded: Lab = np.where(linear <= _KNEE_LINEAR, linear * 12.92, curved)
    return np.rint(coded * 255).astype(np.uint8)
