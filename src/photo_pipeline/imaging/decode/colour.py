"""Convert pictures to sRGB or Display P3 with their ICC profile."""

import io
from enum import Enum, auto
from functools import lru_cache
from typing import Final, cast

from PIL import Image, ImageCms

from photo_pipeline.imaging.decode.colour_spaces import press
from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import (
    DISPLAY_P3_PROFILE,
    SRGB_PROFILE,
)
from photo_pipeline.imaging.decode.out_of_memory import raise_if_out_of_memory
from photo_pipeline.imaging.modes import as_mode

MODES: Final[dict[str, dict[str, str]]] = {
    "RGB": {"L": "RGB", "LA": "RGBA", "RGB": "RGB", "RGBA": "RGBA"},
    "GRAY": {"L": "L", "LA": "L"},  # ``to_gamut`` converts the grey alone, then adds the alpha
    "CMYK": {"CMYK": "CMYK"},
}
"""The mode in which to apply a profile, by its colour space and the picture's mode."""

BROKEN: Final = "broken"
NOTHING_TO_DO: Final = "nothing to do"

CACHED_PROFILES: Final = 4
"""Photos uploaded together often share a profile. Few are cached, because one may have 2 MiB."""
GRID: Final = 6  # Values per channel in the test colours that show whether a profile is sRGB.
IDENTITY_TOLERANCE: Final = 2  # out of 255, because the sRGB profiles in use differ a little
MAX_CLIPPING: Final = 16
"""A profile is wide if sRGB clips a test colour by more levels. It clips Display P3 by over 100."""


class Gamut(Enum):
    """The colour space of decoded pixels and of renditions. Both have the same greys."""

    SRGB = auto()
    P3 = auto()

    @property
    def profile(self) -> bytes | None:
        """The profile that a rendition embeds. sRGB needs none: every program assumes it."""
        return DISPLAY_P3_PROFILE if self is Gamut.P3 else None

    def from_srgb(self, colour: str) -> str:
        """Convert a *colour* such as ``#ff0000`` to this gamut."""
        if self is Gamut.SRGB:
            return colour
        pixel = to_gamut(Image.new("RGB", (1, 1), colour), SRGB_PROFILE, self)
        return f"#{pixel.tobytes().hex()}"


def is_usable(profile: bytes, mode: str) -> bool:
    """Return whether *profile* is valid and describes pixels of *mode*."""
    return _transform(profile, mode, Gamut.SRGB) is not BROKEN


def changes_colours(profile: bytes, mode: str, gamut: Gamut) -> bool:
    """Return whether ``to_gamut`` would convert a picture of *mode* with *profile*."""
    return not isinstance(_transform(profile, mode, gamut), str)


def fitting_gamut(profile: bytes | None, mode: str) -> Gamut:
    """Return Display P3 for an RGB picture whose *profile* has colours that sRGB lacks."""
    is_wide = profile and mode in {"RGB", "RGBA"} and _is_wide(profile)
    return Gamut.P3 if is_wide else Gamut.SRGB


@lru_cache(maxsize=CACHED_PROFILES)
def _is_wide(profile: bytes) -> bool:
    if not is_usable(profile, "RGB"):
        return False
    colours = _test_colours()
    unclipped = to_gamut(colours, profile, Gamut.P3)
    clipped = to_gamut(to_srgb(colours, profile), SRGB_PROFILE, Gamut.P3)
    return _largest_difference(unclipped, clipped) > MAX_CLIPPING


def to_srgb(image: Image.Image, profile: bytes | None) -> Image.Image:
    return to_gamut(image, profile, Gamut.SRGB)


def to_gamut(image: Image.Image, profile: bytes | None, gamut: Gamut) -> Image.Image:
    """Convert an L, LA, RGB, RGBA or CMYK picture from *profile* to *gamut* (L, LA, RGB or RGBA).

    The rendering intent is relative colorimetric with black point compensation (ISO 18619), the
    usual choice for photographs. A missing or unusable profile, or one of *gamut* itself, changes
    nothing. CMYK without a usable profile is converted to approximate offset print.
    """
    transform = _transform(profile, image.mode, gamut) if profile else NOTHING_TO_DO
    if isinstance(transform, str):  # BROKEN or NOTHING_TO_DO
        return press.to_rgb(image) if image.mode == "CMYK" else image
    if transform.input_mode == "L":
        grey = _apply(image.getchannel("L"), transform)
        if image.mode == "LA":
            grey.putalpha(image.getchannel("A"))
        return grey
    return _apply(as_mode(image, transform.input_mode), transform)


def _apply(image: Image.Image, transform: ImageCms.ImageCmsTransform) -> Image.Image:
    return cast("Image.Image", ImageCms.applyTransform(image, transform))  # None only if in place


@lru_cache(maxsize=CACHED_PROFILES * len(Gamut))
def _transform(profile: bytes, mode: str, gamut: Gamut) -> ImageCms.ImageCmsTransform | str:
    """Return the transform from *profile* to *gamut* for *mode*, or why there is none."""
    try:
        source = ImageCms.ImageCmsProfile(io.BytesIO(profile))
        input_mode = MODES[source.profile.xcolor_space.strip()][mode]
        target = io.BytesIO(gamut.profile) if gamut.profile else ImageCms.createProfile("sRGB")
        transform = ImageCms.buildTransform(
            source,
            ImageCms.ImageCmsProfile(target),
            input_mode,
            "RGBA" if input_mode == "RGBA" else "RGB",
            ImageCms.Intent.RELATIVE_COLORIMETRIC,
            ImageCms.Flags.BLACKPOINTCOMPENSATION,
        )
    except ImageCms.PyCMSError, OSError, KeyError, TypeError, ValueError:
        raise_if_out_of_memory()
        return BROKEN
    return NOTHING_TO_DO if _is_identity(transform) else transform


def _is_identity(transform: ImageCms.ImageCmsTransform) -> bool:
    """Return whether *transform* hardly changes a grid of colours, so that it can be skipped."""
    if not transform.input_mode.startswith("RGB"):
        return False
    before = _test_colours().convert(transform.input_mode)
    return _largest_difference(before, _apply(before, transform)) <= IDENTITY_TOLERANCE


def _test_colours() -> Image.Image:
    steps = [round(255 * i / (GRID - 1)) for i in range(GRID)]
    grid = bytes(v for r in steps for g in steps for b in steps for v in (r, g, b))
    return Image.frombytes("RGB", (GRID**3, 1), grid)


def _largest_difference(one: Image.Image, other: Image.Image) -> int:
    return max(abs(a - b) for a, b in zip(one.tobytes(), other.tobytes(), strict=True))
