"""Convert pictures to sRGB with their ICC profile."""

import io
from functools import lru_cache
from typing import Final, cast

from PIL import Image, ImageCms

from photo_pipeline.imaging.decode.colour_spaces import press
from photo_pipeline.imaging.decode.out_of_memory import raise_if_out_of_memory
from photo_pipeline.imaging.modes import as_mode

MODES: Final[dict[str, dict[str, str]]] = {
    "RGB": {"L": "RGB", "LA": "RGBA", "RGB": "RGB", "RGBA": "RGBA"},
    "GRAY": {"L": "L", "LA": "L"},  # ``to_srgb`` converts the grey alone, then restores the alpha
    "CMYK": {"CMYK": "CMYK"},
}
"""The mode in which to apply a profile, by its colour space and the picture's mode."""

BROKEN: Final = "broken"
NOTHING_TO_DO: Final = "nothing to do"

CACHED_PROFILES: Final = 4
"""Photos uploaded together often share a profile. Few are cached, because one may have 2 MiB."""
GRID: Final = 6  # Values per channel in the test colours that show whether a profile is sRGB.
IDENTITY_TOLERANCE: Final = 2  # out of 255, because the sRGB profiles in use differ a little


def is_usable(profile: bytes, mode: str) -> bool:
    """Return whether *profile* is valid and describes pixels of *mode*."""
    return _transform(profile, mode) is not BROKEN


def to_srgb(image: Image.Image, profile: bytes | None) -> Image.Image:
    """Convert an L, LA, RGB, RGBA or CMYK picture to sRGB (L, LA, RGB or RGBA).

    The rendering intent is relative colorimetric with black point compensation (ISO 18619), the
    usual choice for photographs. An unusable profile, or sRGB itself, changes nothing. CMYK
    without a usable profile is converted to approximate offset print.
    """
    transform = _transform(profile, image.mode) if profile else NOTHING_TO_DO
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


@lru_cache(maxsize=CACHED_PROFILES)
def _transform(profile: bytes, mode: str) -> ImageCms.ImageCmsTransform | str:
    """Return the transform from *profile* to sRGB for *mode*, or why there is none."""
    try:
        source = ImageCms.ImageCmsProfile(io.BytesIO(profile))
        input_mode = MODES[source.profile.xcolor_space.strip()][mode]
        transform = ImageCms.buildTransform(
            source,
            ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")),
            input_mode,
            "RGBA" if input_mode == "RGBA" else "RGB",
            ImageCms.Intent.RELATIVE_COLORIMETRIC,
            ImageCms.Flags.BLACKPOINTCOMPENSATION,
        )
    except (ImageCms.PyCMSError, OSError, KeyError, TypeError, ValueError):
        raise_if_out_of_memory()
        return BROKEN
    return NOTHING_TO_DO if _is_identity(transform) else transform


def _is_identity(transform: ImageCms.ImageCmsTransform) -> bool:
    """Return whether *transform* hardly changes a grid of colours, so that it can be skipped."""
    if not transform.input_mode.startswith("RGB"):
        return False
    steps = [round(255 * i / (GRID - 1)) for i in range(GRID)]
    grid = bytes(v for r in steps for g in steps for b in steps for v in (r, g, b))
    before = Image.frombytes("RGB", (GRID**3, 1), grid).convert(transform.input_mode)
    after = _apply(before, transform).tobytes()
    return all(
        abs(a - b) <= IDENTITY_TOLERANCE for a, b in zip(before.tobytes(), after, strict=True)
    )
