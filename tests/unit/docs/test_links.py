"""Links lead to pages and headings that exist, and so do the names of files."""

import re
from collections.abc import Iterator

import pytest

from support.manual import ALL, PAGES, anchors, page, prose
from support.paths import ROOT


def links() -> Iterator[tuple[str, str]]:
    for name, text in PAGES.items():
        for target in re.findall(r"\]\(([^)\s]+)\)", prose(text)):
            if not re.match(r"https?://", target):
                yield name, target


@pytest.mark.slow
@pytest.mark.parametrize(("name", "target"), [*links()])
def test_link_target_exists(name: str, target: str) -> None:
    path, _, anchor = target.partition("#")
    found = (ROOT / name).parent / path if path else ROOT / name
    assert found.exists()
    assert not anchor or anchor in anchors(found.read_text())


def first_files(text: str) -> set[str]:
    """The files that the reader of the page creates."""
    return set(re.findall(r"Create `([^`]+)`", text))


def test_the_named_files_exist() -> None:
    for path in set(re.findall(r"`((?:tests|src|deploy|docs|samples)/[\w/.-]+)`", ALL)):
        if path not in first_files(page("reference/extending")):
            assert (ROOT / path).exists(), path
