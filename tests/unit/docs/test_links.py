"""Links lead to pages and headings that exist, and so do the names of files."""

import re

import pytest

from support.manual import ALL, PAGES, anchors, page, prose
from support.paths import ROOT


def target_exists(name: str, target: str) -> bool:
    path, _, anchor = target.partition("#")
    found = (ROOT / name).parent / path if path else ROOT / name
    return found.exists() and (not anchor or anchor in anchors(found.read_text()))


@pytest.mark.parametrize("name", sorted(PAGES))
def test_link_targets_exist(name: str) -> None:
    targets = re.findall(r"\]\((?!https?://)([^)\s]+)\)", prose(PAGES[name]))
    assert [target for target in targets if not target_exists(name, target)] == []


def first_files(text: str) -> set[str]:
    """The files that the reader of the page creates."""
    return set(re.findall(r"Create `([^`]+)`", text))


def test_the_named_files_exist() -> None:
    for path in set(re.findall(r"`((?:tests|src|deploy|docs|samples)/[\w/.-]+)`", ALL)):
        if path not in first_files(page("reference/extending")):
            assert (ROOT / path).exists(), path


def test_pages_named_outside_the_manual_exist() -> None:
    """Error messages, descriptions in /docs and comments lead to a page and its heading."""
    files = [ROOT / name for name in ("compose.yml", "Containerfile", "Makefile", "pyproject.toml")]
    for folder in ("src", "deploy", "docs/example"):
        files += [p for p in (ROOT / folder).rglob("*") if p.is_file() and p.suffix != ".pyc"]
    named = {
        (str(path.relative_to(ROOT)), name.decode(), anchor.decode())
        for path in files
        for name, anchor in re.findall(rb"(docs/[\w/-]+\.md)(?:#([\w-]+))?", path.read_bytes())
    }
    assert len(named) > 30
    broken = [
        f"{source}: {name}#{anchor}"
        for source, name, anchor in sorted(named)
        if name not in PAGES or (anchor and anchor not in anchors(PAGES[name]))
    ]
    assert not broken, "\n".join(broken)
