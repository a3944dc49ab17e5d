"""Choose what a watermark shows for one photo: the owner's logo, the text, or its fallback.

Names and logos come from users, so this code runs in the sandbox. A bad value causes a fallback.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from copy import replace
from functools import lru_cache
from math import ceil
from typing import Final, NamedTuple

from icu4py.breakers import CharacterBreaker, LineBreaker
from PIL import ImageStat

from photo_pipeline.domain.presets.placeholders import COPYRIGHT_SIGN, fill, placeholders, shorten
from photo_pipeline.domain.presets.stored import DEFAULT_FALLBACK, WATERMARK_TEXT
from photo_pipeline.imaging.decode.out_of_memory import raise_if_out_of_memory
from photo_pipeline.imaging.watermark.arrangement import (
    LEGIBLE_PX,
    arrange,
    free_space,
    full_width,
    is_legible,
)
from photo_pipeline.imaging.watermark.bidi import with_direction_of
from photo_pipeline.imaging.watermark.lettering import (
    REFERENCE_PX,
    advance,
    fitting_size,
    is_long,
    reference_size,
    simplified,
)
from photo_pipeline.imaging.watermark.logo import read_logo
from photo_pipeline.imaging.watermark.mark import HALO_WIDTH_SHARE
from photo_pipeline.imaging.watermark.placement import Point
from photo_pipeline.imaging.watermark.style import (
    MAX_TEXT,
    WatermarkStyle,
    check_drawable,
)
from photo_pipeline.runtime.text.direction import LTR_MARK, MARKED_NUMBER, has_right_to_left

MAX_FILLED_TEXT: Final = 2 * MAX_TEXT  # room for the longest template and the values in it
MAX_LINE_EM: Final = 24
"""About 45 Latin letters. Longer texts are wrapped, because one line would be too small to read."""
MIN_LINE_EM: Final = 2
"""Shorter texts are not enlarged to the watermark's width: an "I" would be as high as the photo."""
MIN_FONT_PX: Final = 14  # Arabic, Chinese and Devanagari need more pixels than Latin
MIN_WRAPPED_WIDTH_PX: Final = 100  # on a narrower picture, even a short text may not fit
MAX_WRAPPED_HEIGHT_SHARE: Final = 0.5  # of the picture, for a text without placeholders
MAX_WORD_EXCESS: Final = 1.25
"""A word of up to this many lines stays whole in a smaller font: a broken URL would be wrong."""
MIN_SHORTENED_TEXT: Final = 8  # in characters
MIN_LOGO_COVERAGE: Final = 0.01
"""A logo that covers less of its box, such as a few stray pixels, is not seen."""


class Choice(NamedTuple):
    """The chosen *style*, without placeholders, and the *reasons* for each rejected alternative.

    *text* is not wrapped yet, and *user_texts* are the values in it that users have supplied.
    *owner_logo* is true if the owner's logo is drawn.
    """

    style: WatermarkStyle
    text: str | None
    reasons: list[str]
    user_texts: tuple[str, ...] = ()
    owner_logo: bool = False


def choose(
    style: WatermarkStyle, size: Point, values: Mapping[str, str], logo: str | None
) -> Choice:
    """Return the first watermark that is legible on a picture of *size*, else the last fallback.

    *values* fill the placeholders, and *logo* is the owner's logo in base64. The reasons never
    quote a value, so that a name is stored only where it was drawn.
    """
    reasons = []
    if style.owner_logo and logo:
        try:
            return Choice(_with_logo(style, size, logo), None, [], owner_logo=True)
        except ValueError as error:
            reasons.append(str(error))
    if style.image is not None:
        return Choice(style, None, reasons)
    templates = [style.text, style.fallback_text]
    if style.text == WATERMARK_TEXT and "creator" not in values:  # so usual that it needs no note
        templates = [style.fallback_text]
    for template in templates:
        if not placeholders(template):
            return _fixed_text(replace(style, text=template), size, reasons)
        try:
            text = _filled(template, values, style.fonts)
            user_texts = _user_texts(template, values)
            return Choice(_with_text(style, size, text), text, reasons, user_texts)
        except ValueError as error:
            reasons.append(str(error))
    text = fill(DEFAULT_FALLBACK, {"year": "", **values}).strip()
    return Choice(replace(style, text=text), text, reasons)


def _user_texts(template: str, values: Mapping[str, str]) -> tuple[str, ...]:
    """Return the users' values in *template*, without marks, which need no new verdict."""
    names = (name for name in placeholders(template) if name != "year")
    return tuple(_without_marks(values[name]) for name in names)


def _without_marks(value: str) -> str:
    """Remove the left-to-right marks, and the second space around a mark that stood alone."""
    return value.replace(f" {LTR_MARK} ", " ").replace(LTR_MARK, "").strip()


def _fixed_text(style: WatermarkStyle, size: Point, reasons: list[str]) -> Choice:
    """Keep the lines of a text without placeholders, unless it would be tiny or omitted.

    Such a text is wrapped. If the picture is too small even for that, its end is cut off.
    """
    text = style.text
    unchanged = Choice(style, text, reasons)
    free_width_px, _ = free_space(size, style)
    if not is_long(text, style.fonts) or free_width_px < MIN_WRAPPED_WIDTH_PX:
        return unchanged
    is_omitted = not is_legible(size, style)
    is_tiny = advance(text, style.fonts) > MAX_LINE_EM and _font_px(style, size) < LEGIBLE_PX
    if is_omitted or is_tiny:
        with suppress(ValueError):
            return Choice(_with_few_lines(style, size, text), text, reasons)
    while is_omitted and len(text) > MIN_SHORTENED_TEXT:
        text = shorten(text, 3 * len(text) // 4)
        with suppress(ValueError):
            shortened = _with_few_lines(style, size, text)
            return Choice(shortened, text, [*reasons, "the text is too long"])
    return unchanged


def _with_few_lines(style: WatermarkStyle, size: Point, text: str) -> WatermarkStyle:
    """Return the style of ``_with_text``; raise ValueError if its lines would hide the picture."""
    style = _with_text(style, size, text)
    shape, _ = arrange(size, style)
    _, text_height = shape.straight
    _, picture_height = size
    if "\n" in style.text and text_height > MAX_WRAPPED_HEIGHT_SHARE * picture_height:
        raise ValueError("the text covers too much of the picture")
    return style


def _font_px(style: WatermarkStyle, size: Point) -> float:
    """Return the font size of the text on a picture of *size*."""
    shape, _ = arrange(size, style)
    return fitting_size(style.text, shape.straight, HALO_WIDTH_SHARE, style.fonts)


def _with_logo(style: WatermarkStyle, size: Point, logo: str) -> WatermarkStyle:
    """Return *style* with the owner's *logo*; raise ValueError unless the logo is visible."""
    try:
        picture = read_logo(logo).picture
    except Exception as error:  # decoders raise many kinds of errors for damaged files
        raise_if_out_of_memory()
        raise ValueError(f"the owner's logo is unusable ({error})") from error
    (mean_alpha,) = ImageStat.Stat(picture.getchannel("A")).mean
    if mean_alpha < 255 * MIN_LOGO_COVERAGE:
        raise ValueError("the owner's logo is almost fully transparent")
    style = replace(style, image=logo)
    shape, _ = arrange(size, style)
    if min(shape.straight) < LEGIBLE_PX:  # its shorter side before rotation
        raise ValueError("the owner's logo is too thin to be seen")
    return style


def _filled(template: str, values: Mapping[str, str], fonts: tuple[str, ...]) -> str:
    """Return *template* with its values; raise ValueError if one is missing or cannot be drawn."""
    drawable_values = {}
    has_sign = COPYRIGHT_SIGN.search(template)
    needs_marks = any(map(has_right_to_left, (template, *values.values())))
    for name in placeholders(template):
        value = values.get(name, "")
        if not needs_marks:  # with a mark, even Latin text would need FriBiDi
            value = _without_marks(value)
        text = COPYRIGHT_SIGN.sub("", value) if has_sign else value
        text = simplified(text, fonts)
        only_symbols_remain = text != value and not any(map(str.isalnum, text))
        if not value or only_symbols_remain:
            raise ValueError(f"{{{name}}} has no value")
        try:
            check_drawable(text, fonts)
        except ValueError:
            raise ValueError(
                f"{{{name}}} cannot be drawn: it is invisible, or needs another font or FriBiDi"
            ) from None
        drawable_values[name] = text
    return shorten(fill(template, drawable_values), MAX_FILLED_TEXT)


def _with_text(style: WatermarkStyle, size: Point, text: str) -> WatermarkStyle:
    """Return *style* with *text*, wrapped and scaled; raise ValueError unless it is legible."""
    free_width_px, _ = free_space(size, style)
    full_width_px = full_width(size, style)
    max_line_em = min(MAX_LINE_EM, free_width_px / MIN_FONT_PX - 2 * HALO_WIDTH_SHARE)
    text, width_em = _wrapped(text, max_line_em, style.fonts)
    wanted_px = min(free_width_px, full_width_px * style.scale)
    narrowed_px = wanted_px * min(1, width_em / MIN_LINE_EM)  # narrower only for a very short text
    width_px = max(narrowed_px, ceil(MIN_FONT_PX * width_em))  # wider if the font would be tiny
    style = replace(style, text=text, scale=width_px / full_width_px)
    if not is_legible(size, style) or _font_px(style, size) < LEGIBLE_PX:
        raise ValueError("the text is not legible at this size")
    return style


@lru_cache(maxsize=8)  # most renditions have the same lines
def _wrapped(text: str, line_em: float, fonts: tuple[str, ...]) -> tuple[str, float]:
    """Return *text* in lines of at most *line_em*, and their width with the halo in em."""
    paragraphs = text.split("\n")
    text = "\n".join(
        wrap(paragraph, line_em, fonts) if advance(paragraph, fonts) > line_em else paragraph
        for paragraph in paragraphs
    )
    width_px, _ = reference_size(text, fonts)
    return text, width_px / REFERENCE_PX + 2 * HALO_WIDTH_SHARE


def wrap(text: str, width: float, fonts: Sequence[str] = ()) -> str:
    """Return the paragraph *text* in lines of about *width* em at most.

    Lines end where Unicode allows it (UAX #14). A word that is much longer than a line is broken
    between grapheme clusters.
    """
    lines = [""]
    line_em = 0.0
    for word in _words(text):
        stays_whole = advance(word, fonts) <= MAX_WORD_EXCESS * width
        stays_whole |= MARKED_NUMBER.search(word) is not None
        pieces = [word] if stays_whole else CharacterBreaker(word, "")
        for piece in pieces:
            piece_em = advance(piece, fonts)
            if line_em + piece_em > width:
                lines.append("")
                line_em = 0
            lines[-1] += piece
            line_em += piece_em
    filled_lines = filter(None, map(str.strip, lines))
    return "\n".join(with_direction_of(text, line) for line in filled_lines)


def _words(text: str) -> Iterator[str]:
    """Yield the pieces of *text* between which a line may end.

    A marked number is one piece, because its mark has no effect on the next line.
    """
    numbers = [number.span() for number in MARKED_NUMBER.finditer(text)]
    start = end = 0
    for word in LineBreaker(text, ""):
        end += len(word)
        if not any(first < end < last for first, last in numbers):
            yield text[start:end]
            start = end
