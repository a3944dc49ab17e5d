"""The generated reference pages are up to date."""

import json
from importlib import import_module

import pytest

from support.manual import blocks
from support.paths import ROOT


def test_generated_pages_match_the_code(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(ROOT)
    pages = dict(import_module("docs.generate").pages())
    stale = [path.name for path, text in pages.items() if path.read_text("utf-8") != text]
    assert not stale, "run `make docs`"
    assert not [
        line for text in pages.values() for line in text.splitlines() if line.endswith("|  |")
    ]
    noticed = {p for p in ROOT.glob("docs/**/*.md") if p.read_text().startswith("<!-- Generated")}
    assert noticed == set(pages)


def test_example_event_has_no_signature_for_its_reserved_rendition(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.syspath_prepend(ROOT)
    text = "\n\n".join(import_module("docs.generate.events").blocks())
    example, _frame = blocks("json", text)

    renditions = json.loads(example)["photo"]["renditions"]
    (reserved,) = (each for each in renditions if each.get("reserved"))
    assert reserved["url"].endswith(f"/2048?v={reserved['sha256'][:16]}")
    assert "sig=" not in example
