"""Read the words of the detector ``tags`` from ``vocabulary.txt``, which explains its format."""

from collections.abc import Iterable, Iterator
from functools import cache
from importlib.resources import files
from typing import NamedTuple

from photo_pipeline.domain.values.search.tag_names import TagNames
from photo_pipeline.runtime.text.locales import LABELS, read_locales


class Word(NamedTuple):
    """A tag, the phrases that the model compares a photo with, and the tags that it implies."""

    name: str
    phrases: tuple[str, ...]
    broader: tuple[str, ...] = ()
    is_detail: bool = False  # whether it may also name a thing beside the subject


@cache
def vocabulary() -> tuple[Word, ...]:
    return tuple(_parse(files(__package__).joinpath("vocabulary.txt").read_text("utf-8")))


@cache
def vocabulary_names() -> TagNames:
    return TagNames((word.name for word in vocabulary()), read_locales()["es"][LABELS])


def named_tags(phrases: Iterable[str], extra_tags: Iterable[str] = ()) -> set[str]:
    """Return the tags that *phrases* name, among the vocabulary and a preset's *extra_tags*."""
    extra_names = TagNames(extra_tags)
    tags: set[str] = set()
    for phrase in phrases:
        tags |= vocabulary_names().named_by(phrase)
        tags |= extra_names.named_by(phrase)
    return tags


def _parse(text: str) -> Iterator[Word]:
    broader: tuple[str, ...] = ()
    for line in text.splitlines():
        if line.startswith("["):  # a heading: the broader tags of the following words
            broader = _split(line.strip("[]"), ",")
        elif not line.startswith("#"):
            for entry in _split(line, ";"):  # "name", or "name = phrase | phrase"
                name, _, phrases = entry.removeprefix("+").partition(" = ")
                yield Word(name, _split(phrases or name, "|"), broader, entry.startswith("+"))


def _split(text: str, separator: str) -> tuple[str, ...]:
    return tuple(filter(None, map(str.strip, text.split(separator))))
