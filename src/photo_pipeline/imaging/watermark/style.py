"""The parameters of a watermark."""

import unicodedata
from typing import Annotated, Any, Final, Literal

from pydantic import AfterValidator, BeforeValidator, Discriminator, Field, Tag

from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.stage import Parameters
from photo_pipeline.imaging.watermark.lettering import (
    JOINERS,
    REFERENCE_PX,
    can_shape,
    letters,
    missing_glyphs,
    needs_shaping,
)
from photo_pipeline.imaging.watermark.placement import Position
from photo_pipeline.moved_names import find_moved_names

__getattr__ = find_moved_names(__name__)

MAX_TEXT: Final = 200
"""Such a line is 4 px high on a width of 2048 px: longer text would be illegible."""
LEGIBLE: Final = 3.0
"""The contrast that WCAG 2.2 requires for large text (1.4.3) and graphics (1.4.11)."""
MAX_CONTRAST: Final = 21.0  # white on black


def _drawable(text: str) -> str:
    hidden = [
        f"U+{ord(char):04X}"
        for char in text
        if not (char.isprintable() or char in JOINERS or unicodedata.category(char) == "Zs")
    ]
    if hidden:
        raise ValueError(f"text must not contain control characters: {', '.join(hidden)}")
    if missing := missing_glyphs(text):
        raise ValueError(f"no font can draw: {missing}")
    if needs_shaping(text) and not can_shape():
        raise ValueError("text with joined or right-to-left letters needs the library FriBiDi")
    if letters(text, REFERENCE_PX).getbbox() is None:
        raise ValueError("text must have visible characters")
    return text


def _valid_logo(image: str) -> str:
    # Imported late, because decoding needs NumPy, which processes without a logo do not load.
    from photo_pipeline.imaging.watermark.logo import read_logo  # noqa: PLC0415

    read_logo(image)
    return image


class Tile(Parameters):
    """A pattern of watermarks over the whole picture.

    ``angle`` is in degrees, counterclockwise. ``gap`` is the distance between watermarks and
    between lines, as a share of the watermark's width.
    """

    angle: Annotated[float, Field(ge=-90, le=90)] = 30
    gap: Annotated[float, Field(ge=0.05, le=4)] = 0.5


def _as_table(tile: Any) -> Any:
    return {} if tile is True else tile


def _tiled(tile: Any) -> str:
    """Pick the union member for *tile*, so that errors describe only that member."""
    return "off" if tile is False else "tile"


Text = Annotated[str, Field(min_length=1, max_length=MAX_TEXT), AfterValidator(_drawable)]
Image64 = Annotated[str, AfterValidator(_valid_logo)]
Opacity = Annotated[float, Field(ge=0.1, le=1)]
Contrast = Annotated[float, Field(ge=1, le=MAX_CONTRAST)]
Scale = Annotated[float, Field(ge=0.02, le=1)]
Margin = Annotated[float, Field(ge=0, le=0.25)]
ToneWanted = Literal["auto", "light", "dark"]
Tiling = Annotated[
    Annotated[Tile, Tag("tile")] | Annotated[Literal[False], Tag("off")],
    Discriminator(_tiled),
    BeforeValidator(_as_table),
]


def marked_name(rendition: str) -> str:
    """Return the name of the copy of *rendition* with a watermark."""
    return f"{rendition}-watermarked"


class WatermarkStyle(Parameters):
    """The watermark of one rendition; ``stages/watermark.py`` describes each field."""

    text: Text = "© Photo Pipeline"
    image: Image64 | None = None
    tone: ToneWanted = "auto"
    opacity: Opacity = 0.6
    contrast: Contrast = LEGIBLE
    position: Position = "bottom-right"
    scale: Scale = 0.25
    margin: Margin = 0.02
    tile: Tiling = False
    encoding: Encoding = Encoding()
