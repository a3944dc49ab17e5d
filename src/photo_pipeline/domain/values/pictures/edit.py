"""The edit of a photo (cover, flip, rotate and crop), and how it maps coordinates."""

from collections.abc import Iterable
from copy import replace
from datetime import datetime
from typing import Annotated, Any, Final, Literal

from pydantic import BaseModel, BeforeValidator, Field, field_validator
from pydantic.json_schema import SkipJsonSchema

from photo_pipeline.errors import InvalidRequestError
from photo_pipeline.runtime.omitted_fields import is_empty, is_none
from photo_pipeline.runtime.text.user_input import split_list

Point = tuple[float, float]
"""x and y, as fractions of a picture from its upper left corner."""
type Area = tuple[float, float, float, float]
"""Left, top, right and bottom, as fractions of a picture."""
_Angle = Literal[0, 90, 180, 270]
type _Box = tuple[float, float, float, float]
"""Left, top, width and height, as fractions of a picture."""
Size = tuple[int, int]

UNEDITED_VIEW: Final = "unedited"
"""The name under which detection reports its results for the original of an edited photo."""

QUARTER_TURN: Final = 90
MAX_OVERHANG: Final = 0.001
"""How far a crop or a point may reach beyond the picture, because clients round their fractions."""
MAX_COVERED_REGIONS: Final = 50  # of one photo
_WHOLE: Final[_Box] = (0.0, 0.0, 1.0, 1.0)
_DIGITS: Final = 6  # rounding a fraction to this many digits moves it by less than a pixel


def _clamped(value: Any) -> Any:
    """Clamp a float that is slightly outside 0 to 1. Other values are left to validation."""
    is_inside = isinstance(value, float) and -MAX_OVERHANG <= value <= 1 + MAX_OVERHANG
    return min(max(0.0, value), 1.0) if is_inside else value


def _angle(value: Any) -> Any:
    return round(value, 3) % 360 if isinstance(value, int | float) else value


Fraction = Annotated[float, Field(ge=0, le=1), BeforeValidator(_clamped)]
FractionBox = tuple[Fraction, Fraction, Fraction, Fraction]


def inside_picture(box: _Box) -> _Box:
    """Return *box*, or raise ValueError if it is empty or reaches beyond the picture."""
    left, top, width, height = box
    if min(width, height) == 0:
        raise ValueError("width and height must be above 0")
    if max(left + width, top + height) > 1 + MAX_OVERHANG:
        raise ValueError("left + width and top + height must not be above 1")
    return box


def parse_point(text: str) -> Point | None:
    """Parse ``x,y``, two fractions. Return None if *text* is no point in the picture."""
    try:
        x, y = (_clamped(float(each)) for each in split_list(text))
    except ValueError:  # also for 0,5,0,4 with decimal commas, which is ambiguous
        return None
    return (x, y) if 0 <= x <= 1 and 0 <= y <= 1 else None


class PhotoEdit(BaseModel, frozen=True, extra="forbid"):
    """What is done to the upright original, in this order: flip, rotate, crop."""

    flip: bool = Field(default=False, exclude_if=is_empty, description="Mirror left and right.")
    rotate: Annotated[_Angle, BeforeValidator(_angle)] = Field(
        default=0,
        exclude_if=is_empty,
        description="Degrees clockwise, modulo 360.",
    )
    crop: FractionBox | None = Field(
        default=None,
        exclude_if=is_none,
        description="Left, top, width and height, as fractions of the rotated picture. In a "
        "request, null ends the crop, and without this key the photo keeps the same region.",
    )
    # The covered regions, in fractions of the original. They are filled before all other steps.
    # A status document has the regions outside its ``edit``.
    cover: SkipJsonSchema[tuple[FractionBox, ...]] = Field(default=(), exclude_if=is_empty)

    @field_validator("crop")
    @classmethod
    def _inside(cls, crop: _Box | None) -> _Box | None:
        if crop is None or crop == _WHOLE:
            return None
        return inside_picture(crop)

    def or_none(self) -> PhotoEdit | None:
        return self if self.moves_pixels or self.cover else None

    @property
    def moves_pixels(self) -> bool:
        return bool(self.flip or self.rotate or self.crop)

    @property
    def hides_parts(self) -> bool:
        """Whether the original shows something that the edited picture does not."""
        return bool(self.crop or self.cover)

    @property
    def covered_areas(self) -> list[Area]:
        """The covered parts of the original."""
        return [(left, top, left + width, top + height) for left, top, width, height in self.cover]

    @property
    def visible_cover(self) -> list[_Box]:
        """The covered regions in the edited picture, without what the crop removes of them."""
        boxes = (
            _box_between(self.to_edited(area[:2]), self.to_edited(area[2:]))
            for area in self.covered_areas
        )
        return [box for box in boxes if min(box[2:]) > 0]

    def covered_share(self, area: Area) -> float:
        """Return the largest share of *area* in the original that one covered region hides."""
        left, top, right, bottom = area
        share = 0.0
        for cover_left, cover_top, cover_right, cover_bottom in self.covered_areas:
            width = min(right, cover_right) - max(left, cover_left)
            height = min(bottom, cover_bottom) - max(top, cover_top)
            if min(width, height) > 0:
                share = max(share, width / (right - left) * (height / (bottom - top)))
        return share

    def covering(self, regions: Iterable[_Box]) -> PhotoEdit:
        """Return this edit with further covered *regions* of the edited picture.

        Raises InvalidRequestError for an empty region, or if the photo would have too many.
        """
        boxes = list(self.cover)
        for left, top, width, height in regions:
            corner = self.to_original((left, top))
            opposite_corner = self.to_original((left + width, top + height))
            box = _box_between(corner, opposite_corner)
            if min(box[2:]) == 0:
                raise InvalidRequestError("regions: a region is too small, or outside the picture")
            if box not in boxes:
                boxes.append(box)
        if len(boxes) > MAX_COVERED_REGIONS:
            raise InvalidRequestError(
                f"regions: a photo can have {MAX_COVERED_REGIONS} covered regions, "
                f"and this one has {len(self.cover)} already"
            )
        return replace(self, cover=tuple(boxes))

    def uncovered(self) -> PhotoEdit:
        return replace(self, cover=())

    def turned(self, *, flip: bool, rotate: _Angle, original: Size) -> PhotoEdit:
        """Return this edit with another flip and rotation. Its crop keeps the same pixels."""
        if (flip, rotate) == (self.flip, self.rotate):
            return self
        uncropped = replace(self, flip=flip, rotate=rotate, crop=None)
        if self.crop is None:
            return uncropped
        left, top, width, height = self.crop
        moved = uncropped.cropped_to(self.unturned_area((left, top, left + width, top + height)))
        kept_pixels = self.kept_area(original)
        exact = uncropped.cropped_to(kept_pixels)
        # An edge in the middle of a pixel may be rounded to the other side after a turn.
        keeps_same_pixels = moved.crop and moved.kept_area(original) == exact.kept_area(original)
        return moved if keeps_same_pixels else exact

    def cropped_to(self, area: Area) -> PhotoEdit:
        """Return this edit, which has no crop, with a crop to *area* of the original."""
        box = _box_between(self.to_edited(area[:2]), self.to_edited(area[2:]))
        is_crop = box != _WHOLE and min(box[2:]) > 0
        return replace(self, crop=box if is_crop else None)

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

    def shows_more_than(self, other: PhotoEdit, original: Size) -> bool:
        """Return whether this edit keeps a part of the original that *other* hides."""
        if not set(other.cover) <= set(self.cover):
            return True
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


def _box_between(corner: Point, opposite_corner: Point) -> _Box:
    """Return the part of the rectangle between two corners that lies inside the picture."""
    x1, y1, x2, y2 = (min(max(0.0, fraction), 1.0) for fraction in (*corner, *opposite_corner))
    left = round(min(x1, x2), _DIGITS)
    top = round(min(y1, y2), _DIGITS)
    return left, top, round(abs(x2 - x1), _DIGITS), round(abs(y2 - y1), _DIGITS)


def _pixel_span(start: float, length: float, side: int) -> tuple[int, int]:
    """Convert fractions of *side* to the edges of at least one pixel within it."""
    first = min(round(start * side), side - 1)
    end = max(round((start + length) * side), first + 1)
    return first, min(end, side)


UNEDITED: Final = PhotoEdit()

EditParameter = Annotated[PhotoEdit | None, Field(exclude_if=is_none)]
"""The parameter ``edit`` of a stage. It is left out of the recipe hash of unedited photos."""


class LastEdit(BaseModel, frozen=True, extra="ignore"):
    """The record of a photo's latest edit, even if that edit returned to the original.

    The blocklist uses the perceptual hashes and picture fingerprints until detection runs again.
    """

    at: datetime
    revision: int  # the last revision before the edit
    original_size: Size
    original_released: bool = False  # moderation had released the uncropped picture by then
    # This or an earlier edit has removed a cover, which only an approval settles.
    uncovered: bool = Field(default=False, exclude_if=is_empty)
    earlier_hash: str | None = None  # of the picture before the edit
    unedited_hash: str | None = None  # of the original
    earlier_fingerprint: str | None = Field(default=None, exclude_if=is_none)
    unedited_fingerprint: str | None = Field(default=None, exclude_if=is_none)
