"""The camera that took a photo, and its exposure."""

import re
from collections.abc import Mapping
from typing import Annotated, Any, Final

from pydantic import BaseModel, Field

from photo_pipeline.runtime.omitted_fields import is_none

EQUIPMENT: Final = {"make": "make", "model": "model", "lens": "lens_model"}
"""Field of ``Camera`` → metadata field."""
EXPOSURE: Final = {
    "exposure_s": "exposure_time",
    "f_number": "f_number",
    "iso": "iso",
    "focal_length_mm": "focal_length",
}
"""Field of ``Camera`` → metadata field, whose text is an integer or a fraction, as in EXIF."""

_FRACTION: Final = re.compile(r"([0-9]{1,10})(?:/([0-9]{1,10}))?")  # EXIF has 32-bit integers
_ABSENT_IF_UNKNOWN: Final = Field(exclude_if=is_none)


class Camera(BaseModel, frozen=True, extra="ignore"):
    """The camera that took a photo, and its exposure. A number that the file lacks is absent."""

    make: str | None = Field(default=None, description="The manufacturer.")
    model: str | None = Field(default=None, description="The camera model.")
    lens: str | None = Field(default=None, description="The lens model.")
    exposure_s: Annotated[float | None, _ABSENT_IF_UNKNOWN] = Field(
        default=None, description="The exposure time in seconds, such as 0.004 for 1/250 s."
    )
    f_number: Annotated[float | None, _ABSENT_IF_UNKNOWN] = Field(
        default=None, description="The aperture, such as 2.8 for f/2.8."
    )
    iso: Annotated[int | None, _ABSENT_IF_UNKNOWN] = Field(
        default=None, description="The ISO speed."
    )
    focal_length_mm: Annotated[float | None, _ABSENT_IF_UNKNOWN] = Field(
        default=None, description="The actual focal length, not its equivalent for 35 mm film."
    )


def describe_camera(texts: Mapping[str, str]) -> dict[str, Any] | None:
    """Return the field ``camera`` of the status document, or None if *texts* say nothing of it."""
    equipment = {name: texts.get(field) for name, field in EQUIPMENT.items()}
    exposure = {name: _read_number(texts.get(field, "")) for name, field in EXPOSURE.items()}
    camera = Camera.model_validate(equipment | exposure).model_dump()
    return camera if any(camera.values()) else None


def _read_number(text: str) -> float | None:
    """Return the value of *text*, or None. Cameras write 0/1 or 0/0 for what they do not know."""
    fraction = _FRACTION.fullmatch(text)
    if fraction is None:
        return None
    numerator = int(fraction[1])
    denominator = int(fraction[2] or 1)
    return numerator / denominator if numerator and denominator else None
