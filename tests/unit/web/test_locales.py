"""The locales of the web UI: each has every text, and the scripts use only existing ones."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from support.node import PAGE

LOCALES = PAGE / "locales"
LANGUAGES = sorted(file.stem for file in LOCALES.iterdir())
USED = re.compile(r'\b(?:t|parts|textAt)\(\s*(["`])([\w.${}()\[\]?: "\'=]+?)\1')
PLURALS = {"zero", "one", "two", "few", "many", "other"}
LABELS = "labels"
"""Names of what detection finds, which English has in the photos themselves."""


def _texts(language: str) -> dict[str, Any]:
    """Return the texts of a language by their path; a plural is one text."""
    texts = json.loads((LOCALES / f"{language}.json").read_text("utf-8"))
    return {
        path: text
        for area, each in texts.items()
        if area != LABELS
        for path, text in _flat(each, area)
    }


def _flat(value: Any, path: str) -> Iterator[tuple[str, Any]]:
    if isinstance(value, dict) and not value.keys() <= PLURALS:
        for name, inner in value.items():
            yield from _flat(inner, f"{path}.{name}")
    else:
        yield path, value


def _values(text: Any) -> set[str]:
    return set(re.findall(r"\{(\w+)\}", json.dumps(text)))


@pytest.mark.parametrize("language", [name for name in LANGUAGES if name != "en"])
def test_every_language_has_the_same_texts_with_the_same_values(language: str) -> None:
    english, other = _texts("en"), _texts(language)
    assert other.keys() == english.keys()
    assert {path for path in english if _values(english[path]) != _values(other[path])} == set()
    assert {path for path in english if type(english[path]) is not type(other[path])} == set()


def test_every_text_that_a_script_uses_exists() -> None:
    english = _texts("en")
    groups = {path.rpartition(".")[0] for path in english}
    groups |= {group.rpartition(".")[0] for group in groups}
    missing = []
    for module in PAGE.rglob("*.js"):
        for _, path in USED.findall(module.read_text()):
            begin, inserted, _ = path.partition("${")
            if inserted:  # only a part of the path is known here
                known = any(text.startswith(begin) for text in english)
            else:
                known = path in english or path in groups or path == LABELS
            if not known:
                missing.append(f"{Path(module).relative_to(PAGE)}: {path}")
    assert missing == []
