"""The edit of a photo (flip, rotate and crop), and how it maps coordinates."""

from datetime import datetime
from typing import Annotated, Any, Final, Literal, Self

from pydantic import BaseModel, BeforeValidator, Field, field_validator

from photo_pipeline.text.user_input import split_list

Point = tuple[float, float]
"""x and y, as fractions of a picture from its upper left corner."""
Area = tuple[float, float, float, float]
"""Left, top, right and bottom, as fractions of a picture."""
_CropBox = tuple[float, float, float, float]
"""Left, top, width and height, as fractions of a picture."""
Size = tuple[int, int]

UNEDITED_VIEW: Final = "unedited"
"""The name under which detection reports its results for the original of an edited photo."""

QUARTER_TURN: Final = 90
MAX_OVERHANG: Final = 0.001
"""How far a crop or a point may reach beyond the picture, because clients round their fractions."""
_WHOLE: Final[_CropBox] = (0.0, 0.0, 1.0, 1.0)
_DIGITS: Final = 6  # rounding a fraction to this many digits moves it by less than a pixel


def _clamped(value: Any) -> Any:
    """Clamp a float that is slightly outside 0 to 1. Other values are left to validation."""
    is_inside = isinstance(value, float) and -MAX_OVERHANG <= value <= 1 + MAX_OVERHANG
    return min(max(0.0, value), 1.0) if is_inside else value


def _angle(value: Any) -> Any:
    return round(value, 3) % 360 if isinstance(value, int | float) else value


Fraction = Annotated[float, Field(ge=0, le=1), BeforeValidator(_clamped)]


def parse_point(text: str) -> Point | None:
    """Parse ``x,y``, two fractions. Return None if *text* is no point in the picture."""
    try:
        x, y = (_clamped(float(each)) for each in split_list(text))
    except ValueError:  # also for 0,5,0,4 with decimal commas, which is ambiguous
        return None
    return (x, y) if 0 <= x <= 1 and 0 <= y <= 1 else None


class PhotoEdit(BaseModel, frozen=True, extra="forbid"):
    """What is done to the upright original, in this order: flip, rotate, crop."""

    flip: bool = Field(
        default=False, exclude_if=lambda flip: not flip, description="Mirror left and right."
    )
    rotate: Annotated[Literal[0, 90, 180, 270], BeforeValidator(_angle)] = Field(
        0, exclude_if=lambda degrees: not degrees, description="Degrees clockwise, modulo 360."
    )
    crop: tuple[Fraction, Fraction, Fraction, Fraction] | None = Field(
        None,
        exclude_if=lambda crop: crop is None,
        description="Left, top, width and height, as fractions of the rotated picture.",
    )

    @field_validator("crop")
    @classmethod
    def _inside(cls, crop: _CropBox | None) -> _CropBox | None:
        if crop is None or crop == _WHOLE:
            return None
        left, top, width, height = crop
        if min(width, height) == 0:
            raise ValueError("width and height must be above 0")
        if max(left + width, top + height) > 1 + MAX_OVERHANG:
            raise ValueError("left + width and top + height must not be above 1")
        return crop

    def or_none(self) -> Self | None:
        return self if self.flip or self.rotate or self.crop else None

    def turned_size(self, original: Size) -> Size:
        """Return the size after the rotation, given the *original* size."""
        return original[::-1] if self.rotate in {90, 270} else original

    def size(self, original: Size) -> Size:
        """Return the size in pixels after the edit, given the *original* size."""
        left, top, right, bottom = self._pixels(original)
        return right - left, bottom - top

    def kept_area(self, original: Size) -> Area:
        """Return the part of the original that the crop keeps, rounded to whole pixels."""
        left, top, right, bottom = self._pixels(original)
        width, height = self.turned_size(original)
        return self.unturned_area((left / width, top / height, right / width, bottom / height))

    def shows_more_than(self, other: "PhotoEdit", original: Size) -> bool:
        """Return whether this edit keeps a part of the original that *other* crops away."""
        left, top, right, bottom = self.kept_area(original)
        other_left, other_top, other_right, other_bottom = other.kept_area(original)
        overhangs = (other_left - left, other_top - top, right - other_right, bottom - other_bottom)
        return max(overhangs) > MAX_OVERHANG

    def unturned_area(self, area: Area) -> Area:
        """Map *area* of the flipped and rotated picture back to the original."""
        x1, y1 = self._unturned(area[:2])
        x2, y2 = self._unturned(area[2:])
        return min(x1, x2), min(y1, y2), max(x1, x2), max(y1, y2)

    def to_edited(self, point: Point) -> Point:
        """Map *point* of the original to the edited picture, possibly outside the crop."""
        x, y = (1 - point[0], point[1]) if self.flip else point
        for _ in range(self.rotate // QUARTER_TURN):
            x, y = 1 - y, x  # a quarter turn clockwise
        left, top, width, height = self.crop or _WHOLE
        return round((x - left) / width, _DIGITS), round((y - top) / height, _DIGITS)

    def to_original(self, point: Point) -> Point:
        """Map *point* of the edited picture back to the original."""
        left, top, width, height = self.crop or _WHOLE
        return self._unturned((left + point[0] * width, top + point[1] * height))

    def _unturned(self, point: Point) -> Point:
        x, y = point
        for _ in range(self.rotate // QUARTER_TURN):
            x, y = y, 1 - x  # a quarter turn anticlockwise
        return (1 - x, y) if self.flip else (x, y)

    def _pixels(self, original: Size) -> tuple[int, int, int, int]:
        """Return the crop's edges in the rotated picture; it keeps at least one pixel."""
        width, height = self.turned_size(original)
        x, y, crop_width, crop_height = self.crop or _WHOLE
        left, right = _pixel_span(x, crop_width, width)
        top, bottom = _pixel_span(y, crop_height, height)
        return left, top, right, bottom


def _pixel_span(start: float, length: float, side: int) -> tuple[int, int]:
    """Convert fractions of *side* to the edges of at least one pixel within it."""
    first = min(round(start * side), side - 1)
    end = max(round((start + length) * side), first + 1)
    return first, min(end, side)


UNEDITED: Final = PhotoEdit()

EditParameter = Annotated[PhotoEdit | None, Field(exclude_if=lambda edit: edit is None)]
"""The parameter ``edit`` of a stage. It is left out of the recipe hash of unedited photos."""


class LastEdit(BaseModel, frozen=True, extra="ignore"):
    """The record of a photo's latest edit, even if that edit returned to the original.

    The blocklist uses the perceptual hashes and picture fingerprints until detection runs again.
    """

    at: datetime
    revision: int  # the last revision before the edit
    original_size: Size
    original_released: bool = False  # moderation had released the uncropped picture by then
    earlier_hash: str | None = None  # of the picture before the edit
    unedited_hash: str | None = None  # of the original
    earlier_fingerprint: str | None = Field(None, exclude_if=lambda text: text is None)
    unedited_fingerprint: str | None = Field(None, exclude_if=lambda text: text is None)
