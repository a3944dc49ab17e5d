"""The table of search terms, and the keys by which photos are found: words and exact values.

A status document has one list of keys for each of the SOURCES. So an update of one text replaces
only that list, without reading the other texts.

For a photo with 20 words and values, the keys take 400 bytes of the index, and 0.2 ms of MongoDB's
CPU time per upload.
"""

import unicodedata
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from enum import Flag, auto
from hashlib import sha256
from itertools import accumulate
from typing import Any, Final

from photo_pipeline.domain.presets.stored import renditions_to_blur
from photo_pipeline.domain.values.search.folding import fold
from photo_pipeline.domain.values.search.orientation import orientation_of
from photo_pipeline.domain.values.search.words import index_words
from photo_pipeline.domain.values.texts.fields import RATING, SEARCHED_DETAILS, SEPARATOR
from photo_pipeline.domain.values.texts.licence import LICENCE, canonical_licence, licence_of
from photo_pipeline.domain.values.texts.table import Trait, names_with
from photo_pipeline.runtime.text.direction import LTR_MARK, MARKED_NUMBER

PRESET: Final = "preset"
SIZE: Final = "size"
"""This source has two fields, ``width`` and ``height``. Every change sets both, or neither."""
SOURCES: Final = (
    *("filename", "folder", PRESET, "headline", "caption", "keywords"),
    *("alt_text", "metadata", "found", "batch"),
    *("title", "creator", "details", RATING, "edit", SIZE, "former_checksums"),
)
"""Fields of a status document. Stored documents rely on their order: only append."""
WORD_SOURCES: Final = frozenset(
    {"filename", "folder", "headline", "caption", "keywords", "alt_text"}
    | {"metadata", "found", "title", "creator", "details"}
)
"""``q`` searches the words of these sources."""
VISITOR_DETAILS: Final = names_with(Trait.SEARCHED | Trait.PUBLIC, without=Trait.TOP_LEVEL)
"""Visitors search only these details, so their words also have a ``detail_key``."""

KEYS_REVISION: Final = 5
"""Raise this whenever the keys of a photo change, and make it the ``since`` of the terms that the
change affects. ``reconcile`` then renews the stored keys."""
BASIC_REVISION: Final = 3
"""Since this revision, words, tags and most exact values have their present form."""


def keys_version(revision: int) -> str:
    """Return the first key of each source that has keys.

    It sorts before every word and every earlier version, so a list that begins with a greater key
    is older.
    """
    return f"!{100 - revision}"


KEYS_VERSION: Final = keys_version(KEYS_REVISION)

HIDDEN_NAME: Final = "?"
"""The key of covered and blurred photos, whose file names guests do not see."""

MAX_KEYS: Final = 200
"""Limits the words of a source. Exact values are unlimited, so that jobs miss no photos."""
MAX_KEYWORD_KEYS: Final = 2000
"""Every keyword must be found, and a photo may have hundreds."""
_WITH_KEYWORDS: Final = ("keywords", "details")  # the details have the keyword paths
MAX_KEY_LENGTH: Final = 64  # characters


@dataclass(frozen=True, slots=True)
class ExactKey:
    """Makes the keys of a term that compares whole values, for a query and for a stored photo."""

    source: str
    prefix: str  # one sign, which no other key begins with
    spelling: Callable[[Any], str] = str  # values with the same spelling are equal
    values: Callable[[Any], Iterable[Any]] = lambda stored: [stored]  # those in the source
    text: str | None = None  # visitors find only the photos of which they may read this text
    since: int = BASIC_REVISION  # the term is refused while a photo has keys of an earlier revision

    def __call__(self, value: Any) -> str:
        key = self.prefix + self.spelling(value)
        if len(key) <= MAX_KEY_LENGTH or self.source == PRESET:  # presets are listed by their keys
            return key
        digest = sha256(key.encode(errors="surrogatepass")).hexdigest()
        return f"{self.prefix}\0{digest}"


class Audience(Flag):
    """Who may use a term in the view for visitors. It reveals a field by what it finds."""

    NOBODY = 0
    VISITORS = auto()  # keys and owners' tokens
    SHARES = auto()  # the token of a share for visitors
    GUESTS = auto()  # the token of a share for guests
    ALL = VISITORS | SHARES | GUESTS


@dataclass(frozen=True, slots=True)
class SearchTerm:
    """A row of TERMS. By default, the term is private, and an erasure removes it from jobs."""

    key: ExactKey | None = None  # without one, ``selection_of`` must apply the term
    audience: Audience = Audience.NOBODY
    harmless: bool = False  # its value is never personal data of a photo or its owner
    trash: bool = False  # deleted photos keep the value
    at_upload: bool = False  # a download link need not wait for runs that may change the value


def _caseless(text: str) -> str:
    """Ignore case but not accents, so that jobs do not confuse names."""
    return unicodedata.normalize("NFC", text.casefold())


def _caseless_line(text: str) -> str:
    return _caseless(" ".join(text.split()))


def with_parents(folder: str) -> Iterator[str]:
    return accumulate(folder.split("/"), "{}/{}".format)  # a, a/b, a/b/c


def _unless_erased(filename: str) -> list[str]:
    return [filename] if filename else []


def _preset_names(preset: Mapping[str, Any]) -> list[str]:
    name = preset["name"]
    return [name, f"{name}:{preset['version']}"] if preset.get("version") else [name]


def _creator_names(creator: str) -> list[str]:
    names = [creator, *creator.split(SEPARATOR)]
    # A query may lack the invisible mark before a phone number.
    return names + [name.replace(LTR_MARK, "") for name in names if MARKED_NUMBER.search(name)]


def _licences(details: Mapping[str, str]) -> list[str]:
    licence = licence_of(details)  # stored details may have only the web statement
    return [licence] if licence else []


def _orientations(size: tuple[int, int]) -> list[str]:
    return [orientation_of(*size)] if all(size) else []  # an erased photo has no size


def _metadata_values(value: Any, path: tuple[str, ...] = ()) -> Iterator[tuple[str, str]]:
    """Yield the dotted names and the values in a photo's metadata, as a query spells them."""
    name = ".".join(path)
    match value:
        case Mapping():
            for key, inner in value.items():
                yield from _metadata_values(inner, (*path, key))
        case list() | tuple():
            for inner in value:
                yield from _metadata_values(inner, path)
        case bool():
            yield name, str(value).lower()
        case float() if value.is_integer():
            yield name, str(int(value))
        case None:
            yield name, "null"
        case _:
            yield name, str(value)


folder_key: Final = ExactKey("folder", "/", fold, with_parents)
batch_key: Final = ExactKey("batch", "@")
creator_key: Final = ExactKey("creator", "%", _caseless_line, _creator_names, text="creator")
filename_key: Final = ExactKey("filename", "&", _caseless, _unless_erased, text="filename", since=4)
_KEYWORD_KEY: Final = ExactKey("keywords", "+", _caseless_line, list, text="keywords", since=4)
_LICENCE_KEY: Final = ExactKey("details", "<", canonical_licence, _licences, text=LICENCE, since=5)
_ORIENTATION_KEY: Final = ExactKey(SIZE, "^", str, _orientations, since=5)
_PRESET_KEY: Final = ExactKey(PRESET, "#", values=_preset_names)
_METADATA_KEY: Final = ExactKey("metadata", "=", "\0".join, _metadata_values)

TERMS: Final[Mapping[str, SearchTerm]] = {
    "preset": SearchTerm(_PRESET_KEY, Audience.VISITORS, harmless=True, trash=True),
    "folder": SearchTerm(folder_key),
    "creator": SearchTerm(creator_key, Audience.ALL),
    "keyword": SearchTerm(_KEYWORD_KEY, Audience.ALL),
    "filename": SearchTerm(filename_key, Audience.GUESTS, at_upload=True),
    "rating": SearchTerm(ExactKey(RATING, "*", since=4), harmless=True),
    "batch": SearchTerm(batch_key, trash=True, at_upload=True),
    "metadata": SearchTerm(_METADATA_KEY),
    "licence": SearchTerm(_LICENCE_KEY, Audience.ALL),
    "orientation": SearchTerm(_ORIENTATION_KEY, Audience.ALL, harmless=True),
    "former_sha256": SearchTerm(ExactKey("former_checksums", ":", str.lower, list), trash=True),
    "q": SearchTerm(audience=Audience.ALL),
    "owner": SearchTerm(audience=Audience.ALL, trash=True),
    "sha256": SearchTerm(trash=True),
    "id": SearchTerm(audience=Audience.ALL, harmless=True, trash=True, at_upload=True),
    "status": SearchTerm(audience=Audience.ALL, harmless=True, trash=True, at_upload=True),
    **dict.fromkeys(  # visitors know the time of the upload from the id
        ("from", "to"), SearchTerm(audience=Audience.ALL, harmless=True, trash=True)
    ),
    **dict.fromkeys(
        ("label", "color", "match", "alt_text", "taken_from", "taken_to", "public"),
        SearchTerm(audience=Audience.ALL, harmless=True),
    ),
    **dict.fromkeys(
        ("deleted_by_job", "deleted_from", "deleted_to", "restorable"),
        SearchTerm(harmless=True, trash=True),
    ),
    **dict.fromkeys(
        ("outdated", "stage", "error", "fingerprint", "faces", "source", "hidden_by_job"),
        SearchTerm(harmless=True),
    ),
}
"""One row for each parameter of ``PhotoTerms``, which parses and describes it."""

EXACT_KEYS: Final = {name: term.key for name, term in TERMS.items() if term.key}
_BY_PREFIX: Final = {key.prefix: key for key in EXACT_KEYS.values()}


def source_fields(sources: Collection[str]) -> list[str]:
    """Return the fields of a status document that the keys of *sources* are made from."""
    fields = [source for source in sources if source != SIZE]
    return [*fields, "width", "height"] if SIZE in sources else fields


def source_values(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Return the value of each source among these *fields* of a document or an update."""
    values = {source: fields[source] for source in SOURCES if source in fields}
    if "width" in fields:
        values[SIZE] = fields["width"], fields["height"]
    return values


def keys_of(document: Mapping[str, Any], *, unlimited: bool = False) -> list[list[str]]:
    values = source_values(document)
    return [search_keys(source, values.get(source), unlimited=unlimited) for source in SOURCES]


def search_keys(source: str, value: Any, *, unlimited: bool = False) -> list[str]:
    """Return the keys in the *value* that a stored document has in the field *source*.

    A source without keys gets the key "". With an empty list, MongoDB would index the document like
    a document whose keys were never computed.
    """
    if value is None:
        return [""]
    limit = MAX_KEYWORD_KEYS if source in _WITH_KEYWORDS else MAX_KEYS
    keys = list(dict.fromkeys(_exact_keys(source, value)))
    keys += index_words(_searched_text(source, value), None if unlimited else limit)
    if _hides_name(source, value):
        keys.append(HIDDEN_NAME)
    if source == "found":
        keys += map(picture_key, index_words(value.get("text", ""), None))
    if source == "details":
        for name in VISITOR_DETAILS:
            keys += (detail_key(name, word) for word in index_words(value.get(name, ""), MAX_KEYS))
    return [KEYS_VERSION, *keys] if keys else [""]


def _exact_keys(source: str, value: Any) -> Iterator[str]:
    for key in EXACT_KEYS.values():
        if key.source == source:
            yield from map(key, key.values(value))


def _hides_name(source: str, value: Any) -> bool:
    if source == PRESET:
        return bool(renditions_to_blur(value.get("stages", {})))
    return source == "edit" and bool(value.get("cover"))


def _searched_text(source: str, value: Any) -> str:
    match source:
        case "metadata":
            return " ".join(each for _, each in _metadata_values(value))
        case "found":  # the results of detection
            return " ".join(value.get("tags", ()))
        case "keywords":
            return " ".join(value)
        case "details":
            return " ".join(value.get(name, "") for name in SEARCHED_DETAILS)
        case _:
            return str(value) if source in WORD_SOURCES else ""


def exact_key_of(key: str) -> ExactKey:
    return _BY_PREFIX[key[0]]


def text_of(key: str) -> str | None:
    return exact_key_of(key).text


def picture_key(word: str) -> str:
    """Return the key of a word that was read in the picture.

    The prefix keeps these words apart from other words, so that a deletion by search does not match
    them. The keys belong to the source ``found``, so they are removed with the picture.
    """
    return f"~{word}"


def detail_key(name: str, word: str) -> str:
    """Return the key of a word in one of the VISITOR_DETAILS."""
    return f">{name}:{word}"


def preset_key(name: str, version: str = "") -> str:
    return _PRESET_KEY(f"{name}:{version}" if version else name)


def metadata_key(name: str, value: str) -> str:
    """Return the key of photos whose metadata have this *value*; dots separate nested names."""
    return _METADATA_KEY((name, value))
