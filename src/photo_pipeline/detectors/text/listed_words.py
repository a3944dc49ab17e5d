"""Find the entries of ``review_words`` that no picture can match.

The API reads the presets, and has no OCR model. So the scripts are those of the default model.
"""

import re
import unicodedata
from collections.abc import Iterator
from typing import Final, NamedTuple

from photo_pipeline.domain.presets.preset import Presets
from photo_pipeline.domain.presets.stored import review_words
from photo_pipeline.domain.values.texts.patterns import normalized

_READABLE_SCRIPTS: Final = ("LATIN", "CJK", "IDEOGRAPHIC", "HIRAGANA", "KATAKANA")
"""The beginnings of the letters' Unicode names. The model has Greek letters too, but only for
formulas: in words, it drops many and takes others for Latin ones."""
_EMOJI: Final = re.compile("[\U0001f000-\U0001faff]")
_COMMENT: Final = re.compile(r"^#+( |$)| #")  # but a picture can show "#ad" or "c#"
_FILE_NAME: Final = re.compile(r"\.(txt|csv|tsv|json|toml|ya?ml|lst|list)$")


class UnmatchableWords(NamedTuple):
    """The *entries* of a preset that cannot match for the same *reason*."""

    preset: str
    reason: str
    entries: list[str]


def unmatchable_words(presets: Presets) -> Iterator[UnmatchableWords]:
    for preset in presets:
        entries_by_reason: dict[str, list[str]] = {}
        for entry in review_words(preset.stages):
            if reason := _why_unmatchable(entry):
                entries_by_reason.setdefault(reason, []).append(entry)
        for reason, entries in entries_by_reason.items():
            yield UnmatchableWords(preset.name, reason, entries)


def _why_unmatchable(entry: str) -> str | None:
    text = normalized(entry)
    if "*" in text:
        return "* is no wildcard"
    if _COMMENT.search(text):
        return "# starts no comment"
    if _FILE_NAME.search(text):
        return "a file is not read"
    if not text or _EMOJI.search(text) or not all(map(_is_readable, filter(str.isalpha, text))):
        return "the default OCR model cannot read these characters"
    return None


def _is_readable(letter: str) -> bool:
    return unicodedata.name(letter, "").startswith(_READABLE_SCRIPTS)
