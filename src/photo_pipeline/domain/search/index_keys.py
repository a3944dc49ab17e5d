"""The keys by which photos are found: words of their texts, and exact values.

A status document has one list of keys for each of the SOURCES. So an update of one text replaces
only that list, without reading the other texts.

For a photo with 20 words and values, the keys take 400 bytes of the index, and 0.2 ms of MongoDB's
CPU time per upload.
"""

import unicodedata
from collections.abc import Iterable, Iterator, Mapping
from hashlib import sha256
from typing import Any, Final

from photo_pipeline.domain.search.folding import fold
from photo_pipeline.domain.search.words import index_words
from photo_pipeline.domain.texts.fields import SEARCHED_DETAILS, SEPARATOR
from photo_pipeline.text.direction import LTR_MARK, MARKED_NUMBER

SOURCES: Final = (
    *("filename", "folder", "preset", "headline", "caption", "keywords"),
    *("alt_text", "metadata", "found", "batch"),
    *("title", "creator", "details"),
)
"""Fields of a status document. Stored documents rely on their order: only append."""

PRESET: Final = "preset"
WORD_SOURCES: Final = frozenset(SOURCES) - {PRESET, "batch"}
UNCHANGED_SOURCES: Final = frozenset({PRESET, "batch"})
"""The keys of these sources are the same in all releases."""
_SOURCE_BY_PREFIX: Final = {
    "/": "folder",
    "@": "batch",
    "#": PRESET,
    "=": "metadata",
    "%": "creator",
}

KEYS_VERSION: Final = "!97"
"""The first key of each source that has keys. Decrement it whenever the keys of a photo change.

It sorts before all other keys, so a list that begins with a greater key is outdated."""

MAX_KEYS: Final = 200
"""Limits the words of a source. Exact values are unlimited, so that jobs miss no photos."""
MAX_KEYWORD_KEYS: Final = 2000
"""Every keyword must be found, and a photo may have hundreds."""
MAX_KEY_LENGTH: Final = 64  # characters


def keys_of(document: Mapping[str, Any], *, unlimited: bool = False) -> list[list[str]]:
    return [search_keys(source, document.get(source), unlimited=unlimited) for source in SOURCES]


def search_keys(source: str, value: Any, *, unlimited: bool = False) -> list[str]:
    """Return the keys in the *value* that a stored document has in the field *source*.

    A source without keys gets the key "". With an empty list, MongoDB would index the document like
    a document whose keys were never computed.
    """
    exact_keys: Iterable[str] = ()
    picture_keys: Iterable[str] = ()
    text = ""
    limit = MAX_KEYS
    match source, value:
        case _, None:
            pass
        case "folder", _:
            exact_keys = _folder_keys(value)
            text = value
        case "batch", _:
            exact_keys = (batch_key(value),)
        case "preset", _:
            exact_keys = (
                preset_key(value["name"]),
                preset_key(value["name"], value.get("version", "")),
            )
        case "metadata", _:
            named_values = list(_values(value))
            exact_keys = (metadata_key(name, each) for name, each in named_values)
            text = " ".join(each for _, each in named_values)
        case "found", _:  # the results of detection
            text = " ".join(value.get("tags", ()))
            picture_keys = map(picture_key, index_words(value.get("text", ""), None))
        case "keywords", _:
            text = " ".join(value)
            limit = MAX_KEYWORD_KEYS
        case "creator", _:  # may be a list of names; each name also gets a key
            names = [value, *value.split(SEPARATOR)]
            # A query may lack the invisible mark before a phone number.
            names += [name.replace(LTR_MARK, "") for name in names if MARKED_NUMBER.search(name)]
            exact_keys = map(creator_key, names)
            text = value
        case "details", _:
            text = " ".join(value.get(name, "") for name in SEARCHED_DETAILS)
        case _:
            text = value
    words = index_words(text, None if unlimited else limit)
    keys = [*dict.fromkeys(exact_keys), *words, *picture_keys]
    return [KEYS_VERSION, *keys] if keys else [""]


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
    them, even in an older release. The keys belong to the source ``found``, so every release
    removes them with the picture.
    """
    return f"~{word}"


def batch_key(batch: str) -> str:
    return _short(f"@{batch}")


def creator_key(name: str) -> str:
    """Return a creator's key. Accents count, unlike case, so that jobs do not confuse names."""
    lower_case = " ".join(name.split()).casefold()
    normalized = unicodedata.normalize("NFC", lower_case)
    return _short(f"%{normalized}")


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
