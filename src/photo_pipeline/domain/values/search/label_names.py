"""Names of labels in other languages, to find photos by them and to show them."""

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Final

from photo_pipeline.domain.values.search.folding import fold
from photo_pipeline.domain.values.search.words import split_words

Names = Mapping[str, str | list[str]]
"""Maps a label to its translation, or to a list of the translation and its synonyms.

``label=`` accepts the translation, so a translation must not change. Synonyms may.
"""

MIN_PREFIX_LENGTH: Final = 2
"""A single letter would match nearly every label."""

MAX_LABELS_PER_WORD: Final = 50
"""A word that occurs in the names of more labels is a stop word, such as ``de``."""

_AFTER_ALL: Final = "\U0010ffff"  # sorts after all other characters


class LabelNames:
    """The names of labels by the code of their language, such as ``es``.

    Letter case, accents and separators make no difference.
    """

    def __init__(self, languages: Mapping[str, Names]) -> None:
        self._displayed = {
            language: {label: next(_each_name(synonyms)) for label, synonyms in names.items()}
            for language, names in languages.items()
        }
        self._label_by_name = {
            fold(name): label for names in self._displayed.values() for label, name in names.items()
        }
        self._labels = {label for names in languages.values() for label in names}
        self._words = {language: _word_index(names) for language, names in languages.items()}
        self._stop_words = {code: _find_stop_words(words) for code, words in self._words.items()}
        self._significant_words = {
            code: [(word, label) for word, label in words if word not in self._stop_words[code]]
            for code, words in self._words.items()
        }
        self._english_words = {word for label in self._labels for word in split_words(label)}

    def name(self, language: str, label: str) -> str | None:
        return self._displayed.get(language, {}).get(label)

    def meant_by(self, text: str) -> tuple[str, ...]:
        """Return *text* and, if *text* is only a translation, its English label."""
        label = None if text in self._labels else self._label_by_name.get(fold(text))
        return (text, label) if label else (text,)

    def labels_of(self, word: str) -> tuple[str, ...]:
        """Return the labels whose names contain *word*, or a word with that prefix.

        A word of an English label, such as ``car``, is not treated as a prefix, so that English
        searches do not return tents (``carpa``).
        """
        if len(word) < MIN_PREFIX_LENGTH:
            return ()
        find = _with_exact_word if word in self._english_words else _with_prefix
        labels = (label for words in self._words.values() for label in find(words, word))
        return tuple(dict.fromkeys(labels))

    def labels_like(self, language: str, text: str) -> tuple[str, ...]:
        """Return the labels whose names in *language* match the words of *text* by prefix.

        Labels whose display name begins with *text* are sorted first.
        """
        query_words = split_words(text)
        if language not in self._words or not query_words or len(text) < MIN_PREFIX_LENGTH:
            return ()
        stop_words = self._stop_words[language]
        prefixes = [word for word in query_words if word not in stop_words] or query_words
        word_index = self._significant_words[language]
        labels = set.intersection(*(set(_with_prefix(word_index, word)) for word in prefixes))
        display_names = self._displayed[language]
        query = " ".join(query_words)

        def best_first(label: str) -> tuple[bool, str]:
            begins_with_text = fold(display_names[label]).startswith(query)
            return not begins_with_text, label

        return tuple(sorted(labels, key=best_first))


type _Words = list[tuple[str, str]]  # sorted pairs of a word and its label


def _each_name(names: str | list[str]) -> Iterator[str]:
    yield from [names] if isinstance(names, str) else names


def _word_index(names: Names) -> _Words:
    named = ((name, label) for label, synonyms in names.items() for name in _each_name(synonyms))
    return sorted({(word, label) for name, label in named for word in split_words(name)})


def _find_stop_words(words: _Words) -> set[str]:
    label_counts = Counter(word for word, _ in words)
    return {word for word, count in label_counts.items() if count > MAX_LABELS_PER_WORD}


def _with_prefix(words: _Words, word: str) -> Iterator[str]:
    """Yield the labels of the *words* that begin with *word*, or that are its singular."""
    start = bisect_left(words, (word,))
    end = bisect_left(words, (word + _AFTER_ALL,))
    yield from (label for _, label in words[start:end])
    for suffix in ("s", "es"):  # as in Spanish, French and Portuguese
        if word.endswith(suffix):
            yield from _with_exact_word(words, word.removesuffix(suffix))


def _with_exact_word(words: _Words, word: str) -> Iterator[str]:
    """Yield the labels of exactly *word*. Appending NUL gives the next text in sort order."""
    start = bisect_left(words, (word,))
    end = bisect_left(words, (f"{word}\0",))
    yield from (label for _, label in words[start:end])
