"""Pictures in Display P3, with another profile than the one that renditions have."""

import struct

from PIL import Image, ImageCms, ImageOps

from support.pictures import gaussian_noise

PATCHES = ((255, 0, 0), (237, 30, 20), (0, 255, 0), (255, 128, 0), (0, 200, 200))
"""Colours that sRGB lacks. It turns both of the first two into (255, 0, 0)."""
MERGED = ((0, 255, 0), (112, 251, 72))
"""Two greens of different luma that sRGB turns into the same green."""

P3_IN_D50 = {  # ICC "Display P3" colorants
    b"rXYZ": (0.51512, 0.2412, -0.00105),
    b"gXYZ": (0.29198, 0.69225, 0.04189),
    b"bXYZ": (0.1571, 0.06657, 0.78407),
}
XYZ_D50_TO_SRGB = (
    (3.1338561, -1.6168667, -0.4906146),
    (-0.9787684, 1.9161415, 0.0334540),
    (0.0719453, -0.2289914, 1.4052427),
)


def srgb_profile() -> bytes:
    return ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes()


def display_p3() -> bytes:
    """Put the colorants of P3 into an sRGB profile: both have the same curve."""
    profile = bytearray(srgb_profile())
    (count,) = struct.unpack_from(">I", profile, 128)
    for i in range(count):
        tag, offset, _ = struct.unpack_from(">4sII", profile, 132 + 12 * i)
        if tag in P3_IN_D50:
            fixed = [round(value * 65536) for value in P3_IN_D50[tag]]
            struct.pack_into(">3i", profile, offset + 8, *fixed)
    return bytes(profile)


def p3_to_srgb(colour: tuple[int, ...]) -> tuple[int, ...]:
    """Convert by the formulas of IEC 61966-2-1, without Pillow."""

    def linear(value: float) -> float:
        return value / 12.92 if value <= 0.04045 else ((value + 0.055) / 1.055) ** 2.4

    def encoded(value: float) -> int:
        value = min(1.0, max(0.0, value))
        value = 12.92 * value if value <= 0.0031308 else 1.055 * value ** (1 / 2.4) - 0.055
        return round(255 * value)

    light = [linear(value / 255) for value in colour]
    columns = [P3_IN_D50[tag] for tag in (b"rXYZ", b"gXYZ", b"bXYZ")]
    xyz = [sum(columns[c][i] * light[c] for c in range(3)) for i in range(3)]
    return tuple(encoded(sum(row[i] * xyz[i] for i in range(3))) for row in XYZ_D50_TO_SRGB)


def patches(size: tuple[int, int] = (800, 600)) -> Image.Image:
    """Return PATCHES as rows in the top half. Below is noise, so that it is no graphic."""
    width, height = size
    picture = gaussian_noise(size, 10).convert("RGB")
    row = height // 2 // len(PATCHES)
    for number, colour in enumerate(PATCHES):
        picture.paste(colour, (0, number * row, width, (number + 1) * row))
    return picture


def patch_centres(size: tuple[int, int]) -> list[tuple[int, int]]:
    """Return where a picture of *size*, with the full height of ``patches``, shows each patch."""
    width, height = size
    row = height / 2 / len(PATCHES)
    return [(width // 2, int((number + 0.5) * row)) for number in range(len(PATCHES))]


def in_merged_colours(picture: Image.Image) -> Image.Image:
    """Redraw a black and white *picture*, so that only a wide-gamut screen shows it."""
    return ImageOps.colorize(picture.convert("L"), *MERGED)
