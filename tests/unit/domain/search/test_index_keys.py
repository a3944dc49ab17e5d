"""The index keys of texts and exact values."""

from typing import Any

import pytest

from photo_pipeline.domain.rules.index_keys import (
    KEYS_VERSION,
    MAX_KEY_LENGTH,
    MAX_KEYS,
    folder_key,
    metadata_key,
    search_keys,
)


@pytest.mark.parametrize(
    ("source", "value", "keys"),
    [
        ("keywords", ("Kiel", "old harbour"), ["+kiel", "+old harbour", "kiel", "old", "harbour"]),
        ("filename", "Été 2.JPG", ["&été 2.jpg", "ete", "2", "jpg"]),
        ("rating", 0, ["*0"]),
        ("folder", "1890/Day 1", ["/1890", "/1890/day 1", "1890", "day", "1"]),
        ("batch", "Order 7", ["@Order 7"]),
        ("preset", {"name": "web", "version": "3fa9"}, ["#web", "#web:3fa9"]),
        ("metadata", {"n": 7.0, "a": {"b": [True]}}, ["=n\x007", "=a.b\0true", "7", "true"]),
        ("metadata", {"": {"n": 7}}, ["=.n\x007", "7"]),
        ("found", {"tags": ("egyptian cat", "cat")}, ["egyptian", "cat"]),
    ],
)
def test_keys(source: str, value: Any, keys: list[str]) -> None:
    assert search_keys(source, value) == [KEYS_VERSION, *keys]
    assert all(key > KEYS_VERSION for key in keys)  # MongoDB finds outdated keys by this


@pytest.mark.parametrize("caption", [None, "..."])
def test_source_without_words_has_the_empty_key(caption: str | None) -> None:
    assert search_keys("caption", caption) == [""]


def test_keys_are_limited_in_number_and_length() -> None:
    assert len(search_keys("caption", " ".join(map(str, range(1000))))) == 1 + MAX_KEYS
    assert search_keys("caption", "a" * 1000)[1] == "a" * MAX_KEY_LENGTH
    long = "a" * 1000
    for key in (folder_key, lambda text: metadata_key("note", text)):
        assert key(long) != key(f"{long}b")
        assert max(len(key(long)), len(key("short"))) <= MAX_KEY_LENGTH + 2
