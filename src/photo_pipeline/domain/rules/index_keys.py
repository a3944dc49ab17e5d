"""The keys by which photos are found: words of their texts, and exact values.

A status document has one list of keys for each of the SOURCES. So an update of one text replaces
only that list, without reading the other texts.

For a photo with 20 words and values, the keys take 400 bytes of the index, and 0.2 ms of MongoDB's
CPU time per upload.
"""

import unicodedata
from collections.abc import Iterator, Mapping
from hashlib import sha256
from typing import Any, Final

from photo_pipeline.domain.presets.stored import renditions_to_blur
from photo_pipeline.domain.values.search.folding import fold
from photo_pipeline.domain.values.search.words import index_words
from photo_pipeline.domain.values.texts.fields import RATING, SEARCHED_DETAILS, SEPARATOR
from photo_pipeline.runtime.text.direction import LTR_MARK, MARKED_NUMBER

SOURCES: Final = (
    *("filename", "folder", "preset", "headline", "caption", "keywords"),
    *("alt_text", "metadata", "found", "batch"),
    *("title", "creator", "details", RATING, "edit"),
)
"""Fields of a status document. Stored documents rely on their order: only append."""

PRESET: Final = "preset"
WORD_SOURCES: Final = frozenset(SOURCES) - {PRESET, "batch", RATING, "edit"}
UNCHANGED_SOURCES: Final = frozenset({PRESET, "batch"})
"""The keys of these sources are the same in every KEYS_VERSION."""
_SOURCE_BY_PREFIX: Final = {
    "/": "folder",
    "@": "batch",
    "#": PRESET,
    "=": "metadata",
    "%": "creator",
    "&": "filename",
    "+": "keywords",
    "*": RATING,
}

KEYS_VERSION: Final = "!96"
"""The first key of each source that has keys. Decrement it whenever the keys of a photo change.

It sorts before all other keys, so a list that begins with a greater key is outdated."""

HIDDEN_NAME: Final = "?"
"""The key of covered and blurred photos, whose file names guests do not see."""

MAX_KEYS: Final = 200
"""Limits the words of a source. Exact values are unlimited, so that jobs miss no photos."""
MAX_KEYWORD_KEYS: Final = 2000
"""Every keyword must be found, and a photo may have hundreds."""
_WITH_KEYWORDS: Final = ("keywords", "details")  # the details have the keyword paths
MAX_KEY_LENGTH: Final = 64  # characters


def keys_of(document: Mapping[str, Any], *, unlimited: bool = False) -> list[list[str]]:
    return [search_keys(source, document.get(source), unlimited=unlimited) for source in SOURCES]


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
    return [KEYS_VERSION, *keys] if keys else [""]


def _exact_keys(source: str, value: Any) -> Iterator[str]:
    match source:
        case "filename" if value:  # an erased photo has no name
            yield filename_key(value)
        case "folder":
            yield from _folder_keys(value)
        case "batch":
            yield batch_key(value)
        case "preset":
            yield preset_key(value["name"])
            yield preset_key(value["name"], value.get("version", ""))
        case "metadata":
            yield from (metadata_key(name, each) for name, each in _values(value))
        case "keywords":
            yield from map(keyword_key, value)
        case "creator":  # may be a list of names; each name also gets a key
            names = [value, *value.split(SEPARATOR)]
            # A query may lack the invisible mark before a phone number.
            names += [name.replace(LTR_MARK, "") for name in names if MARKED_NUMBER.search(name)]
            yield from map(creator_key, names)
        case "rating":
            yield rating_key(value)
        case _:
            pass


def _hides_name(source: str, value: Any) -> bool:
    if source == PRESET:
        return bool(renditions_to_blur(value.get("stages", {})))
    return source == "edit" and bool(value.get("cover"))


def _searched_text(source: str, value: Any) -> str:
    match source:
        case "metadata":
            return " ".join(each for _, each in _values(value))
        case "found":  # the results of detection
            return " ".join(value.get("tags", ()))
        case "keywords":
            return " ".join(value)
        case "details":
            return " ".join(value.get(name, "") for name in SEARCHED_DETAILS)
        case _:
            return str(value) if source in WORD_SOURCES else ""


def source_of(key: str) -> str:
    return _SOURCE_BY_PREFIX[key[0]]


def folder_key(folder: str) -> str:
    """Return the key that photos in *folder* and below have, whatever its case and accents."""
    return _short(f"/{fold(folder)}")


def _folder_keys(folder: str) -> Iterator[str]:
    names = folder.split("/")
    return (folder_key("/".join(names[:n])) for n in range(1, len(names) + 1))


def picture_key(word: str) -> str:
    """Return the key of a word that was read in the picture.

    The prefix keeps these words apart from other words, so that a deletion by search does not match
    them. The keys belong to the source ``found``, so they are removed with the picture.
    """
    return f"~{word}"


def batch_key(batch: str) -> str:
    return _short(f"@{batch}")


def creator_key(name: str) -> str:
    return _caseless_key("%", " ".join(name.split()))


def filename_key(filename: str) -> str:
    return _caseless_key("&", filename)


def keyword_key(keyword: str) -> str:
    return _caseless_key("+", " ".join(keyword.split()))


def _caseless_key(prefix: str, text: str) -> str:
    """Return an exact key. Accents count, unlike case, so that jobs do not confuse names."""
    return _short(prefix + unicodedata.normalize("NFC", text.casefold()))


def rating_key(rating: int) -> str:
    return f"*{rating}"


def preset_key(name: str, version: str = "") -> str:
    return f"#{name}:{version}" if version else f"#{name}"


def metadata_key(name: str, value: str) -> str:
    """Return the key of photos whose metadata have this *value*; dots separate nested names."""
    return _short(f"={name}\0{value}")


def _short(key: str) -> str:
    """Replace a long *key* by its hash, but keep the first character, which names its source."""
    if len(key) <= MAX_KEY_LENGTH:
        return key
    digest = sha256(key.encode(errors="surrogatepass")).hexdigest()
    return f"{key[0]}\0{digest}"


def _values(value: Any, path: tuple[str, ...] = ()) -> Iterator[tuple[str, str]]:
    """Yield the dotted names and the values in a photo's metadata, as a query spells them."""
    name = ".".join(path)
    match value:
        case Mapping():
            for key, inner in value.items():
                yield from _values(inner, (*path, key))
        case list() | tuple():
            for inner in value:
                yield from _values(inner, path)
        case bool():
            yield name, str(value).lower()
        case float() if value.is_integer():
            yield name, str(int(value))
        case None:
            yield name, "null"
        case _:
            yield name, str(value)
