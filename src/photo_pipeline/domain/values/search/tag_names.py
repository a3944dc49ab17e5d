"""Recognize a phrase that is only the name of a tag, such as "a dog", "people" or "los perros".

The whole phrase must be the name: neither "a hot dog" nor "a dog on a beach" names the tag ``dog``.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import product
from typing import Final

from photo_pipeline.domain.values.search.folding import fold
from photo_pipeline.domain.values.search.label_names import Names
from photo_pipeline.domain.values.search.plurals import other_numbers

MAX_WORDS: Final = 6
"""A longer phrase is a description. The limit also bounds the combinations of word forms."""

SYNONYMS: Final = {
    "airplane": ("plane", "aeroplane", "aircraft"),
    "bicycle": ("bike",),
    "car": ("automobile",),
    "cell phone": ("phone", "cellphone", "mobile phone", "smartphone"),
    "child": ("kid",),
    "couch": ("sofa",),
    "donut": ("doughnut",),
    "eyeglasses": ("glasses",),
    "motorcycle": ("motorbike",),
    "person": ("human", "human being", "someone", "somebody"),
    "refrigerator": ("fridge",),
    "television": ("tv",),
    "truck": ("lorry",),
}
"""Other English names of tags. The Spanish locale has its own synonyms."""

_SEPARATORS: Final = re.compile(r"""[\s.,;:!?¡¿"'“”«»_]+|(?<=\w)-""")
_ENGLISH_ARTICLE: Final = "(?:(?:an?|the|some|any) )?"
_SPANISH_ARTICLE: Final = "(?:(?:una?|un[oa]s|el|la|l[oa]s|alguna?|algun[oa]s) )?"
_ENGLISH_PREFIX: Final = re.compile(
    f"^{_ENGLISH_ARTICLE}(?:(?:photo|photograph|picture|image)s? (?:of|with) {_ENGLISH_ARTICLE})?"
)
_SPANISH_PREFIX: Final = re.compile(
    f"^{_SPANISH_ARTICLE}(?:(?:foto|fotografia|imagene?)s? (?:de|del|con) {_SPANISH_ARTICLE})?"
)
_SPANISH_PLURALS: Final = (("s", ""), ("es", ""), ("ces", "z"))  # perros, trenes, peces

type _TagsByName = Mapping[str, Collection[str]]


class TagNames:
    """The English and *spanish* names of *tags*."""

    def __init__(self, tags: Iterable[str], spanish: Names | None = None) -> None:
        english = []
        translations = []
        synonyms = []
        for tag in tags:
            english += [(name, tag) for name in (tag, *SYNONYMS.get(tag, ()))]
            # A preset's own tag has no translation, but may itself be Spanish.
            names = (spanish or {}).get(tag, tag)
            translation, *others = [names] if isinstance(names, str) else names
            translations.append((translation, tag))
            synonyms += [(name, tag) for name in others]
        self._english = _by_name(english)
        # "cachorro" is a synonym of `dog`, but it translates `puppy`, which takes precedence.
        self._spanish = _by_name(synonyms) | _by_name(translations)

    def named_by(self, phrase: str) -> frozenset[str]:
        """Return the tags that *phrase* names.

        An article decides the language. Without an article, English takes precedence: "pie" is a
        dessert, and "un pie" is a foot.
        """
        text = _normalized(phrase)
        english = map(_english_forms, _ENGLISH_PREFIX.sub("", text).split())
        spanish = map(_spanish_forms, _SPANISH_PREFIX.sub("", text).split())
        return _look_up(list(english), self._english) or _look_up(list(spanish), self._spanish)


def _normalized(text: str) -> str:
    return " ".join(_SEPARATORS.sub(" ", fold(text)).split())


def _by_name(pairs: Iterable[tuple[str, str]]) -> dict[str, set[str]]:
    tags: dict[str, set[str]] = {}
    for name, tag in pairs:
        tags.setdefault(_normalized(name), set()).add(tag)
    return tags


def _look_up(forms: Collection[Iterable[str]], tags: _TagsByName) -> frozenset[str]:
    """Return the tags of the first combination of word forms that is a name.

    *forms* has one item for each word of the phrase: the word's forms, such as "dogs" and "dog".
    """
    if len(forms) > MAX_WORDS:
        return frozenset()
    for words in product(*forms):
        if named_tags := tags.get(" ".join(words)):
            return frozenset(named_tags)
    return frozenset()


def _english_forms(word: str) -> tuple[str, ...]:
    return (word, *other_numbers(word), f"{word}s")  # some tags are plurals, such as `fireworks`


def _spanish_forms(word: str) -> Iterator[str]:
    yield word
    for plural, singular in _SPANISH_PLURALS:
        if word.endswith(plural):
            yield word.removesuffix(plural) + singular
    yield f"{word}s"
