"""The generated reference pages are up to date."""

from importlib import import_module

import pytest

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
