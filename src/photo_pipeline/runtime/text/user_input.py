"""Parse user input: text files, lists, booleans, sizes, durations, times and words.

Settings, presets, forms, queries and the command line all read their values here, so that a
spelling that works in one place works in all. Every function raises ValueError with a message
for people, without the value itself, which may be a secret.

pydantic's ``ByteSize`` reads "1,5 GB" and "1,000,000" as one byte, and pytimeparse lacks "500ms".
"""

import io
import math
import re
import unicodedata
from collections.abc import Iterable, Mapping
from datetime import UTC, date, datetime, time, timedelta
from difflib import get_close_matches
from pathlib import Path
from typing import Final, TextIO

import webcolors
import webencodings
from pydantic import TypeAdapter, ValidationError

_QUOTES: Final = ('""', "''", "``", "“”", "„“", "\u2018\u2019")
_COMMENT: Final = re.compile(r"(?:^|\s)#.*", re.MULTILINE)  # not the fragment of a URL
_LINE_COMMENT: Final = re.compile(r"^#\s+.*")  # needs the space, because a name may begin with "#"
_NUMBERED_LINE: Final = re.compile(r"(?P<number>\d+)(?:\s*[:.,;=]\s*|\s+)(?P<name>.+)")
_BULLET_OR_TRAILING_COMMA: Final = re.compile(r"^[-•*]\s+|(?<=.)[,;]$")
_BULLETS: Final = ("-", "•")
_BOOLEAN: Final = TypeAdapter(bool)
_SEPARATORS: Final = re.compile(r"[\s,;]+")
_URL_SEPARATORS: Final = re.compile(
    r"""
    [\s,]+
    | ;+ (?= [\s,] | $ | \W?\w+:// )  # before a separator, the end, or a URL that may be quoted
    """,
    re.VERBOSE,
)
"""A URL may contain semicolons, so a semicolon separates only at the end of a URL."""

_LETTER: Final = r"[^\W\d_]"
_SPACE_BEFORE_UNIT: Final = re.compile(rf"(?<=\d)[^\S\n]+(?={_LETTER})")  # the gap in "5 s"
_THOUSANDS: Final = re.compile(r"(?<=\d)[\s_'\u2019](?=\d{3}(?!\d))")  # the gap in "1 000"
_MILLIONS: Final = re.compile(
    r"""
    (?<![\d.,])
    \d{1,3}
    (?: (?:,\d{3}){2,}  # 1,000,000
      | (?:\.\d{3}){2,}  # 1.000.000
    )
    (?![\d.,])
    """,
    re.VERBOSE,
)
"""With two or more separators, none can be a decimal point."""
_AMBIGUOUS: Final = re.compile(r"(?<![\d.,])[1-9]\d{0,2}[.,]\d{3}(?![\d.,])")
"""1.234 and 1,234 are a thousand in one country and a fraction in another."""
_NUMBER: Final = r"\d+(?:_\d+)*\.?\d*|\.\d+"  # float() takes "_" only between digits
_EXPONENT: Final = r"e[+-]?\d+"
_PART: Final = rf"({_NUMBER})({_EXPONENT})?\s*({_LETTER}*)\s*"  # the last group is the unit
_QUANTITY: Final = re.compile(f"(?>{_PART})+")
"""The group is atomic. Otherwise invalid text would take exponential time, because a run of digits
can be split into parts in many ways."""

MIN_SIMILARITY: Final = 0.75
"""The threshold for typos: ``presett`` matches ``preset``, ``exifdata`` not ``metadata``."""

BYTE_UNITS: Final = {
    **dict.fromkeys(("", "b", "byte", "bytes"), 1),
    **dict.fromkeys(("k", "kb", "kilobyte", "kilobytes"), 1000),
    **dict.fromkeys(("m", "mb", "megabyte", "megabytes"), 1000**2),
    **dict.fromkeys(("g", "gb", "gigabyte", "gigabytes"), 1000**3),
    **dict.fromkeys(("t", "tb", "terabyte", "terabytes"), 1000**4),
    **dict.fromkeys(("ki", "kib"), 1024),
    **dict.fromkeys(("mi", "mib"), 1024**2),
    **dict.fromkeys(("gi", "gib"), 1024**3),
    **dict.fromkeys(("ti", "tib"), 1024**4),
}
"""The units follow SI and Kubernetes: 1 MB is 1,000,000 bytes, and 1 MiB is 1,048,576."""

PIXEL_UNITS: Final = {
    **dict.fromkeys(("", "px", "pixel", "pixels"), 1),
    **dict.fromkeys(("k", "kp"), 1000),
    **dict.fromkeys(("m", "mp", "mpx", "mpix", "megapixel", "megapixels"), 1_000_000),
    **dict.fromkeys(("g", "gp", "gigapixel", "gigapixels"), 1_000_000_000),
}

SECOND_UNITS: Final = {
    "ms": 0.001,
    **dict.fromkeys(("", "s", "sec", "secs", "second", "seconds"), 1),
    **dict.fromkeys(("m", "min", "mins", "minute", "minutes"), 60),
    **dict.fromkeys(("h", "hr", "hour", "hours"), 3600),
    **dict.fromkeys(("d", "day", "days"), 86_400),
}

SPELLINGS: Final = {
    "jpg": "jpeg",
    "jpe": "jpeg",
    "jfif": "jpeg",
    "center": "centre",
    "centered": "centre",
    "middle": "centre",
    "lower": "bottom",
    "upper": "top",
    "gray": "grey",
    "color": "colour",
    "colors": "colours",
    "license": "licence",
    "warn": "warning",
    "err": "error",
}
"""Alternative spellings of known words, mostly American spellings and file extensions."""

_WORD_SEPARATOR: Final = re.compile(r"(?<=[^\W_])[\W_]+(?=[^\W_])")  # between letters or digits
_NEUTRAL_MARKS: Final = " _.,;:?*/()[]{}" + "".join(_QUOTES)
"""These do not change the meaning of a word that they surround, as in ``.tif`` or ``"info",``."""

_EXPECTED_TIME: Final = (
    "must be a day or a time, such as 2026-12-24 or 2026-12-24T18:30+01:00 (without a zone: UTC)"
)
_DAY: Final = re.compile(r"\d{4}-?\d\d-?\d\d", re.ASCII)
_ZONE_AFTER_SPACE: Final = re.compile(r"(:[\d.]+) (?=\d\d:?\d\d$)", re.ASCII)
"""Matches the space in ``18:30 01:00``: it was a ``+`` that the client did not URL-encode."""

_PART_OF_NAME: Final = re.compile(
    r"(?<=[^\s./\\\u200c\u200d])[\u200c\u200d]"  # a joiner or non-joiner within a word
    r"|[\U0001f000-\U0001faff]"  # an emoji, which Python may not know yet
    r"|(?<=[\U0001f3f4\U000e0061-\U000e007a])[\U000e0061-\U000e007f]"  # a tag of a flag
)
"""Matches unprintable characters that belong to a name: joiners, new emoji and the tags of flags.
It excludes a joiner after a dot, which could disguise ``..`` because macOS ignores joiners."""


def decode_text(data: bytes) -> str:
    """Decode the content of a text file.

    It is UTF-8 with or without a byte order mark, or UTF-16 with one. Line ends become those of
    Unix. Raises ValueError that names the line which is not UTF-8.
    """
    text: str
    try:
        text, _ = webencodings.decode(data, "utf-8", "strict")
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        raise ValueError(f"is not UTF-8 text (line {line}): save it as UTF-8") from None
    if "\0" in text:
        raise ValueError("is not text: save it as UTF-8")
    return text.replace("\r\n", "\n").replace("\r", "\n")


def open_text(path: Path, errors: str) -> TextIO:
    """Open a list that may be too long for ``read_text``, or a pipe; its line ends stay."""
    file = path.open("rb")
    _, encoding = webencodings.decode(file.peek(), "utf-8", "ignore")
    codec = encoding.codec_info.name
    byte_order_mark = "\ufeff".encode(codec)
    if file.peek().startswith(byte_order_mark):
        file.read(len(byte_order_mark))
    return io.TextIOWrapper(file, codec, errors, newline="")


def read_text(path: Path) -> str:
    try:
        return decode_text(path.read_bytes())
    except OSError as error:
        raise ValueError(f"cannot read {path}: {error.strerror}") from None
    except ValueError as error:
        raise ValueError(f"{path} {error}") from None


def clean(text: str) -> str:
    """Strip white space, invisible marks and one pair of quotes.

    ``docker --env-file`` passes quotes on, and chat programs turn them into curly ones.
    """
    text = _strip(text)
    ends = text[:1] + text[-1:]
    is_quoted = len(text) > 1 and ends in _QUOTES
    # If the quotes also occur inside, they belong to list items, as in: "a", "b"
    if is_quoted and set(ends).isdisjoint(text[1:-1]):
        text = _strip(text[1:-1])
    return text


def printable(text: str, replacement: str = " ") -> str:
    """Replace control characters and undecodable bytes; keep what spells a word or an emoji."""
    return "".join(
        each if each.isprintable() or _PART_OF_NAME.match(text, index) else replacement
        for index, each in enumerate(text)
    )


def _strip(text: str) -> str:
    """Strip white space, and control and format characters such as a stray byte order mark."""
    invisible = (c for c in set(text) if c.isspace() or unicodedata.category(c) in ("Cf", "Cc"))
    return text.strip("".join(invisible))


def split_list(text: str) -> list[str]:
    """Split at commas, semicolons, white space and line breaks.

    Comments, bullets, and brackets and quotes around items are left out.
    """
    return _split(text, _SEPARATORS)


def split_phrases(text: str) -> list[str]:
    """Split a list like ``split_list``, but not at spaces."""
    return _split(text, re.compile(r"[,;\n]"))


def split_urls(text: str) -> list[str]:
    """Split a list of URLs like ``split_list``; semicolons inside of URLs stay."""
    return _split(text, _URL_SEPARATORS)


def split_seconds(text: str) -> list[str]:
    """Split a list of durations, such as ``5, 30`` or ``5 s; 2 min``.

    Raises ValueError for ``1,5 s``, which may be one duration or two.
    """
    text = _SPACE_BEFORE_UNIT.sub("", _COMMENT.sub("", text))
    has_unit_or_other_separator = re.search(rf";|\d\s+\d|{_LETTER}", text)
    if re.search(r"\d,\d", text) and has_unit_or_other_separator:
        raise ValueError("must have decimals with a point, such as 1.5s, 30s, 2min")
    return split_list(text)


def split_lines(text: str) -> list[str]:
    """Return the names in a text with one name a line.

    Strips comments, bullets, quotes, trailing commas, and line numbers that count from 0.
    """
    lines = [_LINE_COMMENT.sub("", _strip(line)) for line in text.splitlines()]
    names = [clean(_BULLET_OR_TRAILING_COMMA.sub("", line)) for line in lines if line]
    matches = [match for match in map(_NUMBERED_LINE.fullmatch, names) if match]
    # The numbers are line numbers only if every line has one, and they run 0, 1, 2 and so on.
    if len(names) > 1:
        numbers = [int(match["number"]) for match in matches]
        if numbers == list(range(len(names))):
            return [clean(match["name"]) for match in matches]
    return names


def _split(text: str, separators: re.Pattern[str]) -> list[str]:
    text = clean(_COMMENT.sub("", text))
    if text[:1] + text[-1:] in ("[]", "()"):
        text = text[1:-1]
    items = map(clean, separators.split(text))
    return [item for item in items if item and item not in _BULLETS]


def parse_boolean(text: str) -> bool:
    """Parse ``true``, ``t``, ``yes``, ``y``, ``on``, ``1`` or their opposites, in any case.

    This is pydantic's parser, which also reads the booleans of queries and JSON bodies.
    """
    try:
        return _BOOLEAN.validate_python(clean(text))
    except ValidationError:
        raise ValueError("must be true or false") from None


def is_true(text: str) -> bool:
    """Return whether *text* is a spelling of true; invalid text is not."""
    try:
        return parse_boolean(text)
    except ValueError:
        return False


def parse_bytes(text: str) -> int:
    """Return the bytes of ``104857600``, ``100 MB`` or ``100MiB``."""
    return _parse_whole(text, BYTE_UNITS, "a number of bytes, such as 104857600 or 100MiB")


def parse_pixels(text: str) -> int:
    """Return the pixels of ``100000000``, ``100M`` or ``100 megapixels``."""
    return _parse_whole(text, PIXEL_UNITS, "a number of pixels, such as 100000000 or 100MP")


def parse_seconds(text: str) -> float:
    """Return the seconds of ``90``, ``90s``, ``1.5 min``, ``1m30s`` or ``500ms``."""
    return _parse_quantity(text, SECOND_UNITS, "a number of seconds, such as 90, 90s or 1.5min")


def _parse_whole(text: str, units: Mapping[str, float], wanted: str) -> int:
    number = _parse_quantity(text, units, wanted)
    is_fraction_without_unit = text.strip()[-1:].isdigit() and number % 1 != 0
    if _AMBIGUOUS.search(text) or is_fraction_without_unit or math.isinf(number):
        raise ValueError(f"must be {wanted}")
    return round(number)


def _parse_quantity(text: str, units: Mapping[str, float], wanted: str) -> float:
    """Return the sum of the parts of *text*, such as ``1m30s``; *wanted* is for the error."""
    text = clean(text).casefold()
    text = _MILLIONS.sub(lambda number: re.sub("[.,]", "", number[0]), text)
    text = _THOUSANDS.sub("", text).removeprefix("+")
    text = text.removesuffix(".")  # the full stop of a sentence, as in "1.5."
    parts = re.findall(_PART, text) if _QUANTITY.fullmatch(text) else []
    given_units = [unit for _, _, unit in parts]
    has_unknown_unit = any(unit not in units for unit in given_units)
    lacks_unit = len(parts) > 1 and "" in given_units  # "90" is valid, but "1m30" is not
    if not parts or has_unknown_unit or lacks_unit:
        raise ValueError(f"must be {wanted}")
    return sum(float(number + exponent) * units[unit] for number, exponent, unit in parts)


def find_word(text: str, words: Iterable[str]) -> str | None:
    """Return which of *words* is meant, in any spelling and letter case."""
    words = tuple(words)
    folded = _folded(text)
    if text in words:  # prefer an exact match, because two words may be the same when folded
        return text
    return next((word for word in words if folded and _folded(word) == folded), None)


def parse_word(text: str, words: Iterable[str]) -> str:
    """Return which of *words* is meant, as ``find_word`` does, or raise ValueError."""
    words = tuple(words)
    if word := find_word(text, words):
        return word
    similar = find_similar(text, words)
    hint = f"; did you mean {similar}?" if similar else ""
    raise ValueError(f"must be one of: {', '.join(words)}{hint}")


def find_similar(text: str, words: Iterable[str], *, cutoff: float = 0.6) -> str | None:
    """Return the word most similar to *text*, if its similarity (0 to 1) reaches *cutoff*."""
    by_folded = {_folded(word): word for word in words}
    similar = get_close_matches(_folded(text), by_folded, n=1, cutoff=cutoff)
    return by_folded[similar[0]] if similar else None


def parse_colour(text: str) -> str:
    """Return ``#ffffff`` for ``#FFF``, ``FFFFFF`` or CSS names such as ``White``."""
    text = clean(text).casefold()
    try:
        if re.fullmatch(r"#?([0-9a-f]{3}|[0-9a-f]{6})", text):
            return str(webcolors.normalize_hex(f"#{text.removeprefix('#')}"))
        return str(webcolors.name_to_hex(re.sub(r"[\s_-]", "", text)))
    except ValueError:
        raise ValueError("must be a colour, such as #ffffff or white") from None


def _folded(text: str) -> str:
    """Normalize letter case, full-width letters and SPELLINGS, and drop separators.

    Any sign before or after the word stays, because ``!lease`` and ``-lease`` do not mean lease.
    """
    text = unicodedata.normalize("NFKC", clean(text)).casefold()
    parts = _WORD_SEPARATOR.split(text.strip(_NEUTRAL_MARKS))
    return "".join(SPELLINGS.get(part, part) for part in parts)


def parse_times(text: str) -> tuple[datetime, datetime]:
    """Return the start and the exclusive end of the day, or the millisecond, that *text* names."""
    text = _ZONE_AFTER_SPACE.sub(r"\1+", clean(text).upper())
    try:
        if _DAY.fullmatch(text):
            begin = datetime.combine(date.fromisoformat(text), time())
            length = timedelta(days=1)
        else:
            begin = datetime.fromisoformat(text)
            length = timedelta(milliseconds=1)
        begin = begin.astimezone(UTC) if begin.tzinfo else begin.replace(tzinfo=UTC)
        return begin, begin + length
    except ValueError, OverflowError:
        raise ValueError(_EXPECTED_TIME) from None
