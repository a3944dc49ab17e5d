"""Draw text with font fallback, shaping and bidirectional order.

In this module, *fonts* are a preset's fonts in base64. ``font_files.py`` adds the built-in fonts.
"""

import io
import re
import unicodedata
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import groupby
from typing import Final, NamedTuple

from icu4py.breakers import CharacterBreaker
from PIL import Image, ImageDraw, ImageFont, features
from PIL.ImageFont import FreeTypeFont, Layout

from photo_pipeline.domain.presets.placeholders import COPYRIGHT_SIGN
from photo_pipeline.imaging.watermark import bidi
from photo_pipeline.imaging.watermark.font_files import (
    Font,
    bundled_fonts,
    font_stack,
    system_fonts,
)
from photo_pipeline.runtime.text.direction import RIGHT_TO_LEFT

JOINERS: Final = "\u200c\u200d\u200e\u200f"
"""Joiners and direction marks (Unicode 23.2, 23.3). They are invisible, but Persian needs them."""

REFERENCE_PX: Final = 100  # font size to measure text at, because fonts scale linearly
LINE_HEIGHT: Final = 1.35  # in em, with room for the stacked marks of Thai and Devanagari
MAX_SHORT_EM: Final = 12  # about 22 Latin letters

CACHED_TEXTS: Final = 8
CACHED_FONTS: Final = 16
"""Enough for a few fonts, at the reference size and at the sizes of the cached watermarks."""


class _Run(NamedTuple):
    """A piece of a line with one font and one direction. Unshaped text has no direction."""

    text: str
    font: FreeTypeFont
    direction: str | None

    @property
    def advance(self) -> float:
        return self.font.getlength(self.text, direction=self.direction)


def missing_glyphs(text: str, fonts: Sequence[str] = ()) -> str:
    return _missing(text, font_stack(fonts))


def simplified(text: str, fonts: Sequence[str] = ()) -> str:
    """Replace the characters of *text* that no font has by their plain forms (NFKC).

    Emoji and symbols that still cannot be drawn are removed. Such letters stay, because a name
    would be wrong without them.
    """
    clusters = CharacterBreaker(text, "")
    text = "".join(" " if _is_missing_emoji(each, fonts) else each for each in clusters)
    for char in missing_glyphs(text, fonts):
        plain = unicodedata.normalize("NFKC", char)
        category = unicodedata.category(char)
        is_letter = category[0] in "LMN" and category != "Me"  # Me: the frame of a keycap emoji
        if not missing_glyphs(plain, fonts):
            text = text.replace(char, plain)
        elif not is_letter:
            text = re.sub(f"\u200d?{re.escape(char)}\u200d?", " ", text)  # with an emoji's joiners
    lines = (" ".join(line.split()) for line in text.split("\n"))
    return "\n".join(lines)


def typed_and_drawn(values: Iterable[str]) -> Iterator[str]:
    """Yield each value, and the forms in which a watermark shows it: without emoji, or also ©."""
    for value in values:
        yield value
        yield simplified(value)
        yield simplified(COPYRIGHT_SIGN.sub("", value))


def _is_missing_emoji(cluster: str, fonts: Sequence[str]) -> bool:
    """Return whether a grapheme *cluster* is a sequence of symbols, one of which no font has."""
    symbols = "".join(char for char in cluster if unicodedata.category(char) in {"So", "Sk", "Sm"})
    is_sequence = len(symbols) > 1 and cluster.startswith(symbols[0])
    return is_sequence and bool(missing_glyphs(symbols, fonts))


def needs_shaping(text: str) -> bool:
    """Return whether *text* has letters that join, stack or run from right to left."""
    return any(
        unicodedata.bidirectional(char) in {*RIGHT_TO_LEFT, "AN"}  # AN: Arabic digits
        or unicodedata.category(char) in {"Mn", "Mc", "Me"}  # combining marks
        or char in JOINERS
        for char in _composed(text)
    )


def can_shape() -> bool:
    """Return whether letters can be joined, for which Pillow's Raqm needs the library FriBiDi."""
    return features.check_feature("raqm") is True


def system_dependencies(text: str) -> list[str]:
    """Return the system features that affect the look of *text*: shaping, and system fonts."""
    shaping = [f"shaping {can_shape()}"] if needs_shaping(text) else []
    missing = _missing(text, bundled_fonts())
    used_fonts = [font for font in system_fonts() if any(char in font for char in missing)]
    return shaping + [font.sha256 for font in used_fonts]


def fitting_size(
    text: str, box: tuple[float, float], halo: float, fonts: Sequence[str] = ()
) -> float:
    """Return the font size in pixels at which *text*, with a *halo* (em) around it, fills *box*."""
    width, height = reference_size(text, tuple(fonts))
    width_em = width / REFERENCE_PX + 2 * halo
    height_em = height / REFERENCE_PX + 2 * halo
    box_width, box_height = box
    return min(box_width / width_em, box_height / height_em)


@lru_cache(maxsize=CACHED_TEXTS)
def reference_size(text: str, fonts: tuple[str, ...]) -> tuple[int, int]:
    """Return the width and height of *text* at the font size ``REFERENCE_PX``."""
    return letters(text, REFERENCE_PX, fonts).size


@lru_cache(maxsize=CACHED_TEXTS)
def is_long(text: str, fonts: tuple[str, ...] = ()) -> bool:
    """Return whether a line of *text* may need wrapping on a small picture."""
    return advance(text, fonts) > MAX_SHORT_EM


def advance(text: str, fonts: Sequence[str] = ()) -> float:
    """Return the width in em of the longest line of *text*, with the spaces at its ends."""
    lines = _lines(text, REFERENCE_PX, fonts)
    return max(sum(run.advance for run in runs) for runs in lines) / REFERENCE_PX


def letters(text: str, size: float, fonts: Sequence[str] = (), align: float = 0) -> Image.Image:
    """Draw *text* at a font size in pixels, as a mask (L) without empty edges.

    *align* is 0 for left-aligned lines, and 1 for right-aligned. Invisible text gives a black mask.
    """
    lines = list(_lines(text, size, fonts))
    widths = [sum(run.advance for run in runs) for runs in lines]
    # Lay out the runs first, to find the size of the mask. The anchor "ls" is left, baseline.
    placed_runs = []
    boxes = []
    for number, (runs, width) in enumerate(zip(lines, widths, strict=True)):
        x = (max(widths) - width) * align
        y = round(number * size * LINE_HEIGHT)
        for run in runs:
            x0, y0, x1, y1 = run.font.getbbox(run.text, anchor="ls", direction=run.direction)
            boxes.append((x + x0, y + y0, x + x1, y + y1))
            placed_runs.append((x, y, run))
            x += run.advance
    lefts, tops, rights, bottoms = zip(*boxes, strict=True)
    left = int(min(lefts)) - 1
    top = int(min(tops))
    right = int(max(rights)) + 1
    bottom = int(max(bottoms))
    mask = Image.new("L", (max(1, right - left), max(1, bottom - top)))
    draw = ImageDraw.Draw(mask)
    for x, y, run in placed_runs:
        draw.text((x - left, y - top), run.text, 255, run.font, "ls", direction=run.direction)
    return mask.crop(mask.getbbox())


def _lines(text: str, size: float, fonts: Sequence[str]) -> Iterator[list[_Run]]:
    """Yield the runs of each line of *text*, from left to right.

    Text that needs no shaping is drawn without Raqm, so that it looks the same on every system.
    """
    text = bidi.with_marked_groups(_composed(text))
    is_shaped = needs_shaping(text)
    engine = Layout.RAQM if is_shaped else Layout.BASIC
    stack = font_stack(fonts)
    by_script = _script_fonts(text, stack)
    for line in text.split("\n"):
        char_fonts = _choose_fonts(line, stack, by_script)
        levels = [0] * len(line)
        if is_shaped:
            levels = bidi.embedding_levels(line, right_to_left=bidi.is_right_to_left(line))
        # Join neighbouring characters with the same font and level into runs.
        runs = []
        run_levels = []
        styled_chars = zip(line, char_fonts, levels, strict=True)
        for (font, level), group in groupby(styled_chars, key=lambda each: each[1:]):
            direction = None
            if is_shaped:
                direction = "rtl" if level % 2 else "ltr"
            piece = "".join(char for char, _, _ in group)
            runs.append(_Run(piece, sized_font(font, size, engine), direction))
            run_levels.append(level)
        yield [runs[index] for index in bidi.visual_order(run_levels)]


def _choose_fonts(
    line: str, stack: Sequence[Font], by_script: Mapping[str, Sequence[Font]]
) -> list[Font]:
    """Return the font for each character of *line*; the first of *stack* if no font has it."""
    char_fonts: list[Font] = []
    for char in line:
        # Take accents, spaces and joiners from the font of the character before.
        joins = unicodedata.category(char)[0] in "MZ" or char in JOINERS  # mark or separator
        previous_font = char_fonts[-1:] if joins else []
        fonts_to_try = (*previous_font, *by_script.get(_script(char), ()), *stack)
        char_fonts.append(next((font for font in fonts_to_try if char in font), stack[0]))
    return char_fonts


def _script_fonts(text: str, stack: Sequence[Font]) -> dict[str, list[Font]]:
    """Return, for each script in *text*, the fonts that have all of the letters used.

    Letters join only within one font, and a font for Arabic may lack some letters of Urdu.
    """
    scripts = defaultdict(set)
    for char in text:
        if unicodedata.category(char)[0] in "LM":  # letter or mark
            scripts[_script(char)].add(char)
    return {
        script: [font for font in stack if all(char in font for char in chars)]
        for script, chars in scripts.items()
    }


def _script(char: str) -> str:
    """Return the first word of the character's name, which for letters is their script."""
    return unicodedata.name(char, "").partition(" ")[0]


def _missing(text: str, stack: Sequence[Font]) -> str:
    chars = dict.fromkeys(_composed(text).replace("\n", ""))
    return "".join(char for char in chars if not any(char in font for font in stack))


def _composed(text: str) -> str:
    """Replace letters with accents by single characters where they exist (UAX #15)."""
    return unicodedata.normalize("NFC", text)


@lru_cache(maxsize=CACHED_FONTS)
def sized_font(font: Font, size: float, engine: Layout = Layout.BASIC) -> FreeTypeFont:
    """Open *font* at a size in pixels; raise OSError if FreeType cannot read it.

    The encoding refuses symbol fonts such as Wingdings, whose characters would be drawn as boxes.
    """
    sized = ImageFont.truetype(io.BytesIO(font.data), size, encoding="unic", layout_engine=engine)
    if font.regular_axes:
        sized.set_variation_by_axes(list(font.regular_axes))
    return sized
