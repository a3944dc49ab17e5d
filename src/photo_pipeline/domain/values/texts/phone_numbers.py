"""Find phone numbers in normalized text, and tell them from dates, prices and sizes.

Libraries for phone numbers need the country, which a photo does not name. So the context decides:
in a line with a word such as "WhatsApp", any seven digits count. Elsewhere a number must be longer,
and must not look like something else. A doubtful match only costs a review.
"""

import re
from collections.abc import Iterator
from itertools import pairwise
from typing import Final

MAX_SIZE_STEP: Final = 20  # between neighbours in a row of sizes, such as 140 160 180

_NEXT_DIGIT: Final = r"([ ()./_-]{0,3}\d|[ ()-]{0,2}o(?=o*[ -]?\d))"
"""Matches one more digit of a phone number, with the separators before it. An "o" counts if a digit
follows, because OCR confuses it with 0."""
_SHORT_NUMBER: Final = re.compile(rf"\d{_NEXT_DIGIT}{{6,14}}")
_PHONE_WORD: Final = re.compile(
    r"(?<![a-z])(call|tel|tlf|tfno|phone|ph|fax|sms|mobile?|movil|llama)(?![a-z])"
    r"|(?<![\w.])tif\."  # OCR often reads the Nordic "Tlf." like this
    # These are no part of other words, so they count even if OCR has dropped the spaces.
    r"|whats ?app|viber|telefono?|telephone|call(me|us)|电话|電話|手机|手機"
)
_PHONE_NUMBERS: Final = (
    rf"\+ ?\d{_NEXT_DIGIT}{{7,14}}",  # international, with +
    rf"(?<!\d)00[1-9]{_NEXT_DIGIT}{{8,13}}",  # international, with 00
    # Usual spellings count even beside other digits, such as a price or a second number.
    r"\d{3}[). -] ?\d{3}[. -]\d{4}",  # North American
    r"(?<!\d)[6-9]\d\d( \d{3} \d{3}| \d\d \d\d \d\d)",  # Spanish
    rf"(?<![\d.,])0[1-9]{_NEXT_DIGIT}{{8}}",  # with a trunk prefix
    r"(?<!\d)\d{9,12}(?!\d)",
    # 9 to 12 digits in any grouping. Product codes and card numbers have more.
    rf"(?<!\d)(?<!\d[ .-])\d{_NEXT_DIGIT}{{8,11}}(?![ .-]?\d)",
)
_PHONE_NUMBER: Final = re.compile("|".join(_PHONE_NUMBERS))
_AFTER_PHONE_WORD: Final = re.compile(rf"({_PHONE_WORD.pattern})\W{{0,3}}{_SHORT_NUMBER.pattern}")
"""The word may also end the line above the number."""

# No further digits come before the start, or after the end.
_START: Final = r"(?<![\d+])(?<![\d+][ .,/-])"
_END: Final = r"(?![ .,/-]?\d)"

_DAY: Final = r"[0-3]?\d"  # or a month
_YEAR: Final = r"(19|20)\d\d"
_DATE: Final = f"({_YEAR}[./-]{_DAY}[./-]{_DAY}|{_DAY}[./-]{_DAY}[./-]{_YEAR})"
_SHORT_DATE: Final = rf"{_DAY}[./]{_DAY}([./](\d\d)?)?"  # 15.03.25, 15.03. or 15/03
_SHORT_TIME: Final = r"[0-2]?\d\.[0-5]\d"
_APERTURES: Final = r"(\d-)?\d\.\d(-\d(\.\d)?)?"
_FOCAL_LENGTH: Final = r"\d{1,3}(\.\d)?"

_CURRENCY_SIGN: Final = r"[$£¥฿\u20a0-\u20c0]"
_CURRENCY_NAMES: Final = (
    "aed|ars|aud|brl|cad|cfa|chf|clp|cny|cop|czk|d|dkk|dollars?|dong|egp|eur|euros?|fcfa|ft|gbp|gs"
    "|hkd|huf|idr|inr|iqd|irr|isk|jpy|kc|kes|kr|krw|ksh|kzt|lbp|lei|lkr|mxn|myr|ngn|nok|pesos?|php"
    "|pkr|pln|pyg|rm|rmb|rp|rs|rub|sek|sgd|thb|tl|toman|tzs|uah|ugx|usd|uzs|vnd|won|yen|zar|zl|円|元"
)
_CURRENCY: Final = rf"({_CURRENCY_SIGN}|(?<![a-z])({_CURRENCY_NAMES})(?![a-z])\.?)"
_AMOUNT: Final = r"[1-9]\d{0,2}(([.,']\d{2,3})*[.,']\d{3}([.,]\d\d)?|( ?\d{3})* ?000)"
"""Matches 1.234.567 and 1,23,456.00. Without such separators, only a round amount is no phone."""

_OTHER_NUMBERS: Final = (
    rf"{_START}({_DATE}|{_SHORT_DATE}) ?- ?({_DATE}|{_SHORT_DATE})(?![./-]?\d)",  # periods
    rf"(?<![\d+./-]){_DATE}( ?\d\d:\d\d|(?![./-]?\d))",  # dates
    r"(?<!\d)\d\d?(:[0-5]\d){1,2}(?!\d)",  # times
    rf"{_START}{_SHORT_TIME} ?- ?{_SHORT_TIME}{_END}",  # opening hours
    r"(?<![\d.])\d{1,3}([.,]\d{3})+(,\d\d)? ?[€$£]|[€$£] ?\d{1,3}([.,]\d{2,3})+\b",  # prices
    # Other prices. Between two numbers, a currency may belong to either, so it does not count.
    rf"{_START}({_CURRENCY} ?{_AMOUNT}{_END}|{_AMOUNT} ?{_CURRENCY}(?! ?\d))",
)
_OTHER_NUMBER: Final = re.compile("|".join(_OTHER_NUMBERS))
_UNLIKELY_NUMBERS: Final = (
    rf"{_START}[1-9]\d{{0,2}}([.,]\d{{3}})+[.,]000(?![.,]?\d)",  # a round amount
    rf"{_START}{_DAY}[./]{_DAY}[./]\d\d {_SHORT_TIME}{_END}",  # 15.03.24 14.22
    rf"{_START}\d \d{{5}} \d{{5}} \d{_END}",  # below an American barcode
    rf"{_START}{_APERTURES}/{_FOCAL_LENGTH}-{_FOCAL_LENGTH}{_END}",  # a lens: 2.8-4.0/9.1-146
)
_UNLIKELY_NUMBER: Final = re.compile("|".join(_UNLIKELY_NUMBERS))
_SIZE: Final = re.compile(r"[1-9]\d{0,2}(?:\.5)?")
_ROW_OF_NUMBERS: Final = re.compile(
    rf"{_START}{_SIZE.pattern}([ ,/-]{{1,3}}{_SIZE.pattern}){{2,}}{_END}"
)

type Span = tuple[int, int]


def find_phone_numbers(text: str) -> Iterator[Span]:
    """Yield the start and end of each phone number. A number may be yielded more than once."""
    possible = blanked(_OTHER_NUMBER, text)
    for line in re.finditer(".+", text):
        if _PHONE_WORD.search(line[0]):
            yield from (match.span() for match in _SHORT_NUMBER.finditer(possible, *line.span()))
    yield from (match.span() for match in _AFTER_PHONE_WORD.finditer(possible))
    likely = _ROW_OF_NUMBERS.sub(_blank_sizes, blanked(_UNLIKELY_NUMBER, possible))
    yield from (match.span() for match in _PHONE_NUMBER.finditer(likely))


def blanked(pattern: re.Pattern[str], text: str) -> str:
    """Overwrite the matches with line breaks, so that the rest of *text* keeps its offsets."""
    return pattern.sub(_blank, text)


def _blank(match: re.Match[str]) -> str:
    return "\n" * len(match[0])


def _blank_sizes(row: re.Match[str]) -> str:
    """Blank a *row* of numbers if it rises in small steps."""
    sizes = map(float, _SIZE.findall(row[0]))
    is_rising = all(0 < larger - smaller <= MAX_SIZE_STEP for smaller, larger in pairwise(sizes))
    return _blank(row) if is_rising else row[0]
