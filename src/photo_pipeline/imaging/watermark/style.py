"""The parameters of a watermark."""

import unicodedata
from base64 import b64decode
from collections.abc import Iterator, Mapping, Sequence
from typing import Annotated, Any, Final, Literal, NamedTuple

from pydantic import AfterValidator, BeforeValidator, Discriminator, Field, Tag, ValidationInfo

from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.presets.keys import FileKey
from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.presets.placeholders import (
    PLACEHOLDERS,
    fill,
    placeholders,
    unknown_placeholders,
)
from photo_pipeline.domain.presets.stored import DEFAULT_FALLBACK, LEGIBLE_CONTRAST, WATERMARK_TEXT
from photo_pipeline.domain.presets.warnings import PresetWarning
from photo_pipeline.domain.values.stage import Parameters
from photo_pipeline.imaging.watermark import lettering
from photo_pipeline.imaging.watermark.font_files import read_font
from photo_pipeline.imaging.watermark.placement import Position
from photo_pipeline.runtime.omitted_fields import is_empty
from photo_pipeline.runtime.text.user_input import find_similar

MAX_TEXT: Final = 200
"""Wrapped, a text of this length fills half of a picture of 320 px."""
MAX_CONTRAST: Final = 21.0  # white on black
MAX_FONTS: Final = 16  # the fonts are sent to the sandbox with every photo
IMAGE_FILE: Final = FileKey("image_file")
FONT_FILES: Final = FileKey("font_files")


def check_drawable(text: str, fonts: Sequence[str] = ()) -> None:
    """Raise ValueError unless *text* can be drawn with *fonts* and the built-in fonts."""
    hidden = [
        f"U+{ord(char):04X}"
        for char in text.replace("\n", "")
        if not (
            char.isprintable() or char in lettering.JOINERS or unicodedata.category(char) == "Zs"
        )
    ]
    if hidden:
        raise ValueError(f"text must not contain control characters: {', '.join(hidden)}")
    if missing := lettering.missing_glyphs(text, fonts):
        raise ValueError(f"no font can draw: {missing}; add one with font_files")
    if lettering.needs_shaping(text) and not lettering.can_shape():
        raise ValueError("text with joined or right-to-left letters needs the library FriBiDi")
    if text.isspace() or lettering.letters(text, lettering.REFERENCE_PX, fonts).getbbox() is None:
        raise ValueError("text must have visible characters")


def check_template(text: str, fonts: Sequence[str]) -> None:
    """Raise ValueError unless the characters around the placeholders of *text* can be drawn."""
    check_drawable(fill(text, dict.fromkeys(placeholders(text), "x")), fonts)


def _drawable(text: str, info: ValidationInfo) -> str:
    check_template(text, (info.data or {}).get("fonts", ()))
    return text


def _valid_font(font: str) -> str:
    try:
        lettering.sized_font(read_font(font), lettering.REFERENCE_PX)
    except OSError as error:
        raise ValueError(f"the font is damaged, or has no Unicode characters: {error}") from None
    except ValueError:
        _check_base64(font, FONT_FILES)
        raise
    return font


def _valid_logo(image: str) -> str:
    # Imported late, because decoding needs NumPy, which processes without a logo do not load.
    from photo_pipeline.imaging.watermark.logo import read_logo  # noqa: PLC0415

    try:
        read_logo(image)
    except ValueError:
        _check_base64(image, IMAGE_FILE)
        raise
    return image


def _check_base64(text: str, file_key: FileKey) -> None:
    """Raise ValueError unless *text* is base64. Other text is most likely a path."""
    try:
        b64decode(text, validate=True)
    except ValueError:
        raise ValueError(
            f"must be the content of a file in base64; to give a path, use {file_key.name}"
        ) from None


def placeholder_warnings(key: str, text: str) -> Iterator[PresetWarning]:
    """Yield a warning if *text*, the value of *key*, has unknown placeholders."""
    unknown = unknown_placeholders(text)
    if not unknown:
        return
    remedy = f"use one of {', '.join(PLACEHOLDERS)}"
    for placeholder in unknown:
        if similar := find_similar(placeholder, PLACEHOLDERS):
            remedy += f"; for {placeholder}, did you mean {similar}?"
            break
    problem = f"unknown placeholders are drawn literally: {', '.join(unknown)}"
    yield PresetWarning(key, problem, remedy)


class Tile(Parameters, frozen=True):
    """A pattern of watermarks over the whole picture."""

    angle: Annotated[float, Field(ge=-90, le=90)] = 30
    """The rotation in degrees, counterclockwise."""
    gap: Annotated[float, Field(ge=0.05, le=4)] = 0.5
    """The distance between watermarks and between lines, as a share of the watermark's width."""


def _as_table(tile: Any) -> Any:
    return {} if tile is True else tile


def _tiled(tile: Any) -> str:
    """Pick the union member for *tile*, so that errors describe only that member."""
    return "off" if tile is False else "tile"


Line = Annotated[str, Field(min_length=1, max_length=MAX_TEXT)]
Text = Annotated[Line, AfterValidator(_drawable)]
Font64 = Annotated[str, AfterValidator(_valid_font)]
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


class PhotoInputs(NamedTuple):
    """What one photo adds to the styles; ``pipeline/stages/watermark.py`` describes each field."""

    placeholder_values: Mapping[str, str] = {}
    owner_logo_data: str | None = None
    original_metadata: MetadataParameters = MetadataParameters()


class WatermarkStyle(Parameters, frozen=True):
    """The watermark of one rendition.

    Fields with ``exclude_if`` are stored only if they are used, so that the versions and recipe
    hashes of other presets stay the same.
    """

    # ``fonts`` is the first field, because the validators of the texts need it.
    fonts: Annotated[tuple[Font64, ...], FONT_FILES] = Field(
        default=(), max_length=MAX_FONTS, exclude_if=is_empty
    )
    """TrueType or OpenType fonts in base64, up to 10 MiB each, which are tried before the built-in
    fonts. In a presets file, `font_files` takes their paths instead, relative to the file."""
    text: Text = WATERMARK_TEXT
    """The text. A line break starts a new line, and a long line is wrapped. It can contain the
    placeholders `{creator}`, `{owner}`, `{copyright}`, `{year}` and `{metadata.KEY}`. If the
    preset's metadata drop the creator, so does the default text."""
    fallback_text: Text = Field(
        default=DEFAULT_FALLBACK, exclude_if=lambda text: text == DEFAULT_FALLBACK
    )
    """Replaces a text whose placeholders have no value that can be drawn."""
    image: Annotated[Image64 | None, IMAGE_FILE] = None
    """A PNG logo in base64, which replaces the text. In a presets file, `image_file` takes its path
    instead, relative to the file."""
    owner_logo: bool = Field(default=False, exclude_if=is_empty)
    """Draws the logo of the photo's owner, if there is one, instead of `text` or `image`."""
    tone: ToneWanted = "auto"
    """`auto` is light on a dark background and dark on a light one. A coloured logo keeps its
    colours."""
    opacity: Opacity = 0.6
    """The opacity, unless `contrast` raises it."""
    contrast: Contrast = LEGIBLE_CONTRAST
    """The contrast ratio to reach (WCAG 2.2). Below it, the watermark gets an outline and then more
    opacity. 1 turns this adjustment off. With the default, a coloured logo may stand out by its hue
    instead. Default: 3, or 1 if `opacity` is below 0.5."""
    position: Position = "bottom-right"
    """Where the watermark goes."""
    scale: Scale = 0.25
    """The watermark's width, as a share of the picture's width.

    For panoramas, that width is capped at four times the height. A watermark is at least 10 px
    high. A picture that is too small gets no watermark, unless `unmarked` is `signed` or
    `withheld`.
    """
    margin: Margin = 0.02
    """The distance from the edges, as a share of the picture's shorter side."""
    tile: Tiling = False
    """Repeats the watermark over the whole picture. `true` uses the default pattern."""
    encoding: Encoding = Encoding()
    """How to encode the copies.

    By default, they keep the rendition's format and quality. If you set no option, only the rows
    under the watermark change in a JPEG.
    """
