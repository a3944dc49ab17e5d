"""Split texts into the keys that are indexed, and queries into the words that are looked up.

A word of a query matches a key that begins with it. In scripts without spaces, a key is the text
from the start of a word onwards, so that a query only matches adjacent characters. ICU's
dictionaries find these starts. Every Chinese character is a start too, because it has a meaning of
its own and the dictionary makes mistakes: it splits 上海外滩 (Shanghai, the Bund)
into 上, 海外 and 滩.
"""

import re
import unicodedata
from collections.abc import Iterable, Iterator
from functools import cache
from itertools import islice
from typing import Final

from photo_pipeline.domain.values.search.folding import fold_spelling
from photo_pipeline.domain.values.search.plurals import other_numbers

MAX_WORD_LENGTH: Final = 64  # characters
_MIN_STEM_LENGTH: Final = 3  # a shorter prefix would match too many words
MAX_UNSPACED_LENGTH: Final = 12
"""Keys and words in scripts without spaces are cut to this length, which few words exceed."""

_HAN: Final = r"\u3005-\u3007\u3400-\u9fff\U00020000-\U0003ffff"
_KANA: Final = r"\u3041-\u309f\u30a1-\u30fa\u30fc-\u30ff"
# Thai, Lao, Myanmar and Khmer, without their digits, punctuation and currency signs.
_SOUTHEAST_ASIAN: Final = (
    r"\u0e01-\u0e3a\u0e40-\u0e4e\u0e81-\u0ece\u0edc-\u0edf\u1000-\u103f\u1050-\u108f\u1780-\u17d3"
)
_UNSPACED: Final = re.compile(rf"([{_HAN}{_KANA}]+|[{_SOUTHEAST_ASIAN}]+)")
_AT_HAN: Final = re.compile(rf"(?=[{_HAN}])|(?<=[{_HAN}])(?!$)")  # beside a Chinese character

_NON_JOINER: Final = "\u200c"
_INVISIBLE: Final = re.compile(r"[\u00ad\u200c-\u200f\u2060\ufe00-\ufe0f\U000e0100-\U000e01ef]")
_ARABIC_ARTICLE: Final = re.compile(r"(?:[\u0648\u0628\u0643\u0641]?\u0627|\u0644)\u0644(?=..)")
"""Matches the article al-, also after the prefixes that mean and, with, like, so and for."""

DASHES: Final = r"\-\u2010-\u2015\u2212\u30fc"  # as phones, editors and Japanese keyboards type it
_DOUBLE_QUOTES: Final = r'"\u201c-\u201f\u00ab\u00bb\u300c-\u300f'
_SINGLE_QUOTES: Final = r"'\u2018-\u201b"
_CLOSING: Final = rf"[{_SINGLE_QUOTES}](?!\w)"  # not an apostrophe
_COMMAS: Final = r",;+|\u3001\u060c"
_BLANKS: Final = r"\s\u061c\u200b\u202a-\u202e\u2066-\u2069\ufeff"  # some are invisible
# Dashes at the start of the text or after a separator, possibly behind opening brackets or quotes.
_LEADING_DASH: Final = (
    rf"(?<![^{_BLANKS}{_COMMAS}])[(\[{_DOUBLE_QUOTES}{_SINGLE_QUOTES}]*[{DASHES}]+"
)
_WORD: Final = rf"[^\s{DASHES}{_COMMAS}>]\S*"  # -> is an arrow
# Text in double or single quotes. The closing quote may be missing.
_PHRASE: Final = (
    rf"[{_DOUBLE_QUOTES}][^{_DOUBLE_QUOTES}\n]*[{_DOUBLE_QUOTES}]?"
    rf"|[{_SINGLE_QUOTES}].*?(?:{_CLOSING}|$)"
)
# Text between two double quotes that are not inside a word.
_QUOTED: Final = re.compile(
    rf"(?<![^{_BLANKS}{_COMMAS}(\[])[{_DOUBLE_QUOTES}][^{_DOUBLE_QUOTES}\n]*[{_DOUBLE_QUOTES}](?!\w)"
)
# A digit that makes the dash before it a minus sign. A word that consists of four or more digits,
# such as a year, does not match.
_DIGIT_AFTER_MINUS: Final = rf"(?!\d{{4,}}(?![^\s{_COMMAS}]))\d"
_EXCLUSION_OR_QUOTED: Final = re.compile(
    rf"{_LEADING_DASH}(?!{_DIGIT_AFTER_MINUS})(?:(?P<phrase>{_PHRASE})|(?P<word>{_WORD}))"
    rf"|(?P<quoted>{_QUOTED.pattern})",
    re.MULTILINE,
)
"""An exclusion is a dash at the start of a word, and then a quoted phrase or the word. A dash
before a digit is a sign, unless the word is a number with four or more digits. Quoted text is
matched too, so that no dash in it starts an exclusion."""

_SIGN: Final = re.compile(rf"(?<=\s)[{DASHES}]+(?=\d)")
_DASHED_WORD: Final = re.compile(rf"{_LEADING_DASH}(?!\d+(?:[.,]\d+)?[°%]){_WORD}")
"""Matches a word that starts with a dash, except a measurement such as -5°C."""
_NEGATED_WORD: Final = re.compile(rf"(?<![^{_BLANKS}{_COMMAS}(\[{_SINGLE_QUOTES}])[!¬]=?[^\s!¬]+")
"""Matches a word that starts with "not" as other languages write it, such as !dog."""


def index_words(text: str, limit: int | None) -> list[str]:
    """Return the keys of the first *limit* different words of *text*."""
    words = _unique(_words_with_keys(text))
    if _NON_JOINER in text:  # it is inside Persian compounds, where users may type a space
        words = _unique((*words, *_words_with_keys(text.replace(_NON_JOINER, " "))))
    return _unique(key for keys in islice(words, limit) for key in keys)


def split_words(text: str) -> list[str]:
    """Return the words of a query: ``Été-IMG2041.jpg`` has ete, img, 2041 and jpg."""
    words = list[str]()
    for run, unspaced in _runs(text):
        if unspaced:
            words += map(_unspaced_key, _phrases(run[:MAX_WORD_LENGTH]))
        else:
            stem = _without_article(run)
            words.append(stem if len(stem) >= _MIN_STEM_LENGTH else run)
    return _unique(words)


def split_exclusions(query: str) -> tuple[str, list[str]]:
    """Return *query* without its exclusions, and their texts.

    ``regatta -IMG-2041 -"red boat" -dog,cat`` excludes IMG-2041, "red boat", dog and cat.
    ``-5°C "Party -final.jpg"`` excludes nothing.
    """
    query = unicodedata.normalize("NFKC", _INVISIBLE.sub("", query))
    excluded = list[str]()
    for found in _EXCLUSION_OR_QUOTED.finditer(query):
        if found["phrase"]:
            excluded.append(found["phrase"])
        elif found["word"]:
            excluded += re.findall(rf"[^{_COMMAS}]+", found["word"])
    remaining_query = _EXCLUSION_OR_QUOTED.sub(lambda match: match["quoted"] or " ", query)
    return remaining_query, _unique(excluded)


def find_ambiguous_words(query: str) -> list[str]:
    """Return the words that *query* asks for, although their dash may be meant to exclude them.

    A user may mean to exclude the last word of ``regatta -7`` and of ``"regatta -favourite"``.
    A measurement is not ambiguous, and neither is a number inside quotes: ``"Party -1.jpg"``.
    """
    remaining_query, _ = split_exclusions(query)
    without_quoted_signs = _QUOTED.sub(lambda quoted: _SIGN.sub("", quoted[0]), remaining_query)
    return _unique(found[0] for found in _DASHED_WORD.finditer(without_quoted_signs))


def find_negated_word(query: str) -> str | None:
    """Return a word such as ``!dog``, which *query* asks for, because only a dash excludes."""
    remaining_query, _ = split_exclusions(query)
    found = _NEGATED_WORD.search(_QUOTED.sub(" ", remaining_query))
    return found[0] if found else None


def count_words(text: str) -> int:
    """Return the number of different words in *text*; a sentence without spaces counts as one."""
    return len(set(_runs(text)))


def has_word(word: str, keys: Iterable[str]) -> bool:
    others = other_numbers(word)
    return any(key.startswith(word) or key in others for key in keys)


def _runs(text: str) -> Iterator[tuple[str, bool]]:
    """Yield (word, False) for each folded word, and (run, True) for text in an unspaced script."""
    text = unicodedata.normalize("NFKC", _INVISIBLE.sub("", text))
    # NFKC takes the Thai and Lao vowel "am" apart, but the dictionaries have it whole.
    text = text.replace("\u0e4d\u0e32", "\u0e33").replace("\u0ecd\u0eb2", "\u0eb3")
    for index, part in enumerate(_UNSPACED.split(text)):
        if index % 2:  # ``split`` puts the matches at odd indexes
            yield part, True
        else:
            yield from ((word[:MAX_WORD_LENGTH], False) for word in _spaced_words(part))


def _spaced_words(text: str) -> list[str]:
    folded = fold_spelling(text)
    if folded.isascii():
        return re.findall(r"\d+|[a-z]+", folded)
    return _spaced_word_pattern().findall(folded)


@cache
def _spaced_word_pattern() -> re.Pattern[str]:
    # ``re`` has no class for combining marks, and does not count them as letters.
    characters = map(chr, range(0x20000))
    marks = "".join(each for each in characters if unicodedata.category(each).startswith("M"))
    # Matches a number, or letters ([^\W\d_]) with their marks. Ruling out ASCII first is faster.
    return re.compile(rf"\d+|[^\W\d_]+(?:(?![\0-\x7f])[{marks}]+[^\W\d_]*)*")


def _words_with_keys(text: str) -> Iterator[tuple[str, ...]]:
    for run, unspaced in _runs(text):
        if not unspaced:
            yield run, _without_article(run)
            continue
        start = 0
        for word in _dictionary_words(run):
            # A key begins at the start of the word, and beside each Chinese character in it.
            offsets = (0, *(match.start() for match in _AT_HAN.finditer(word)))
            key_starts = (start + offset for offset in offsets)
            texts = (run[at : at + MAX_UNSPACED_LENGTH] for at in key_starts)
            yield tuple(map(_unspaced_key, texts))
            start += len(word)


def _phrases(run: str) -> list[str]:
    """Split a query into words. Short words stay joined, as they may be parts of unknown names."""
    is_southeast_asian = run[0] < "\u3000"  # Han and kana come later in Unicode
    shortest = 3 if is_southeast_asian else 2  # these scripts need more characters for a word
    phrases = list[str]()
    previous = ""
    for word in _dictionary_words(run):
        if phrases and min(len(previous), len(word)) < shortest:
            phrases[-1] += word
        else:
            phrases.append(word)
        previous = word
    return phrases


def _dictionary_words(run: str) -> Iterable[str]:
    from icu4py.breakers import WordBreaker  # noqa: PLC0415  # 40 MB, which few processes need

    return WordBreaker(run, "und")  # the language is undetermined


def _unspaced_key(text: str) -> str:
    return fold_spelling(text)[:MAX_UNSPACED_LENGTH]


def _without_article(word: str) -> str:
    article = _ARABIC_ARTICLE.match(word)
    return word[article.end() :] if article else word


def _unique[T](values: Iterable[T]) -> list[T]:
    return list(dict.fromkeys(values))
