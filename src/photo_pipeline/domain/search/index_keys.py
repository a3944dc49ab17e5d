"""The keys by which photos are found: words of their texts, and exact values.

Each status document has them by source, in the order of SOURCES. So an update of one text replaces
its keys only, and needs to know none of the others.
"""

import re
import unicodedata
from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from hashlib import sha256
from typing import Any, Final

SOURCES: Final = (
    *("filename", "folder", "preset", "headline", "caption", "keywords"),
    *("alt_text", "metadata", "found", "batch"),
)
"""Fields of a status document. Stored documents rely on their order: only append."""

PRESET: Final = "preset"
WORD_SOURCES: Final = frozenset(SOURCES) - {PRESET, "batch"}
UNCHANGED_SOURCES: Final = frozenset({PRESET, "batch"})
"""Every release with keys has made the same keys from these."""
_SOURCE_BY_PREFIX: Final = {"/": "folder", "@": "batch", "#": PRESET, "=": "metadata"}

KEYS_VERSION: Final = "!99"
"""The first key of each source that has any. Decrement it whenever keys change.

It sorts before all other keys, so a source that begins with a greater key is outdated. It is stored
among the keys because older processes replace exactly these lists during a rolling upgrade.
"""

MAX_KEYS: Final = 200
"""Limits words per source (a caption has 50), but not exact values, or jobs would miss photos."""
MAX_KEY_LENGTH: Final = 64  # characters

_LETTERS: Final = str.maketrans(
    {
        "ø": "o",
        "đ": "d",
        "ð": "d",
        "ł": "l",
        "ħ": "h",
        "\u0131": "i",
        "æ": "ae",
        "œ": "oe",
        "þ": "th",
    }
)
"""Letters that Unicode does not decompose, with their usual ASCII replacements."""
_WITHOUT_SPACES: Final = r"\u3040-\u30ff\u3400-\u9fff\U00020000-\U0003ffff"
_ACCENT: Final = re.compile(
    # Latin, Greek and Cyrillic accents, except those that form distinct letters, such as й and ї.
    r"(?!(?<=[ИиУу])\u0306|(?<=[Іі])\u0308|(?<=[ГгКк])\u0301)"  # noqa: RUF001
    r"[\u0300-\u036f\u0483-\u0489\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff\ufe20-\ufe2f]"
    # The optional vowel points of Hebrew, Arabic and Syriac.
    r"|[\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7\u0610-\u061a\u064b-\u065f\u0670"
    r"\u06d6-\u06dc\u06df-\u06e4\u06e7\u06e8\u06ea-\u06ed\u0730-\u074a]"
    r"|[\ufe00-\ufe0f\U000e0100-\U000e01ef]"  # variation selectors
)


def fold(text: str) -> str:
    """Return *text* in lower case and without accents.

    Combining marks that change the word are kept, such as the vowel signs of Indian scripts, Thai
    tone marks and the voicing marks of kana.
    """
    if text.isascii():
        return text.lower()
    plain = _ACCENT.sub("", unicodedata.normalize("NFKD", text))
    return unicodedata.normalize("NFC", plain).casefold().translate(_LETTERS)


def split_words(text: str) -> list[str]:
    """Return the words of *text*: ``Été-IMG2041.jpg`` has ete, img, 2041 and jpg."""
    return list(dict.fromkeys(word[:MAX_KEY_LENGTH] for word in _word().findall(fold(text))))


@cache
def _word() -> re.Pattern[str]:
    """Return the pattern of a word. In Chinese and Japanese, each character is one."""
    # ``re`` has no class for combining marks, and does not count them as letters.
    characters = map(chr, range(0x20000))
    marks = "".join(each for each in characters if unicodedata.category(each).startswith("M"))
    letter = rf"[^\W\d_{_WITHOUT_SPACES}]"
    return re.compile(rf"[{_WITHOUT_SPACES}]|\d+|{letter}+(?:(?![\0-\x7f])[{marks}]+{letter}*)*")


def keys_of(document: Mapping[str, Any]) -> list[list[str]]:
    """Return all keys of a stored document, in the order of SOURCES."""
    return [search_keys(source, document.get(source)) for source in SOURCES]


def search_keys(source: str, value: Any) -> list[str]:
    """Return the keys in the *value* that a stored document has in the field *source*.

    The key "" says that there is none. Without any, MongoDB would index the document as one that
    has no keys yet.
    """
    exact: Iterable[str] = ()
    text = ""
    match source, value:
        case _, None:
            pass
        case "folder", _:
            exact, text = _folder_keys(value), value
        case "batch", _:
            exact = (batch_key(value),)
        case "preset", _:
            exact = (preset_key(value["name"]), preset_key(value["name"], value.get("version", "")))
        case "metadata", _:
            values = list(_values(value))
            exact = (metadata_key(name, each) for name, each in values)
            text = " ".join(each for _, each in values)
        case "found", _:
            text = " ".join(value.get("tags", ()))
        case "keywords", _:
            text = " ".join(value)
        case _:
            text = value
    keys = [*dict.fromkeys(exact), *split_words(text)[:MAX_KEYS]]
    return [KEYS_VERSION, *keys] if keys else [""]


def source_of(key: str) -> str:
    """Return the source that the *key* of an exact value comes from."""
    return _SOURCE_BY_PREFIX[key[0]]


def folder_key(folder: str) -> str:
    """Return the key that photos in *folder* and below have, whatever its case and accents."""
    return _short(f"/{fold(folder)}")


def _folder_keys(folder: str) -> Iterator[str]:
    names = folder.split("/")
    return (folder_key("/".join(names[:n])) for n in range(1, len(names) + 1))


def batch_key(batch: str) -> str:
    """Return the key of the photos that were uploaded as *batch*."""
    return _short(f"@{batch}")


def preset_key(name: str, version: str = "") -> str:
    """Return the key of photos with a preset, or with this *version* of it."""
    return f"#{name}:{version}" if version else f"#{name}"


def metadata_key(name: str, value: str) -> str:
    """Return the key of photos whose metadata have this *value*; dots separate nested names."""
    return _short(f"={name}\0{value}")


def _short(key: str) -> str:
    if len(key) <= MAX_KEY_LENGTH:
        return key
    return f"{key[0]}\0{sha256(key.encode(errors='surrogatepass')).hexdigest()}"


def _values(value: Any, path: tuple[str, ...] = ()) -> Iterator[tuple[str, str]]:
    """Yield names and values of the client's own data, as they are typed in a query."""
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
