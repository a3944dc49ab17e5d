"""The site that ``make docs`` builds."""

import html
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from support.manual import DOCS, anchors
from support.paths import ROOT

CONFIG = ROOT / "zensical.toml"
PAGES = sorted(path.relative_to(DOCS) for path in DOCS.rglob("*.md"))


def build(folder: Path) -> subprocess.CompletedProcess[str]:
    shutil.copy(CONFIG, folder)
    command = [sys.executable, "-m", "zensical", "build", "--strict"]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("manual")
    shutil.copytree(DOCS, folder / "docs")
    built = build(folder)
    assert built.returncode == 0, built.stdout + built.stderr
    return folder / "build" / "site"


@pytest.fixture(scope="module")
def rendered(site: Path) -> dict[Path, str]:
    folders = {
        page: page.parent if page.stem == "index" else page.with_suffix("") for page in PAGES
    }
    return {page: (site / folder / "index.html").read_text() for page, folder in folders.items()}


def test_navigation_has_every_page_once() -> None:
    assert sorted(map(Path, re.findall(r'"([\w/-]+\.md)"', CONFIG.read_text()))) == PAGES


def test_navigation_has_no_name_twice() -> None:
    names = re.findall(r'\{ "([^"]+)" = ', CONFIG.read_text())
    assert len(set(names)) == len(names) > len(PAGES)


def test_index_describes_every_other_page() -> None:
    index = (DOCS / "index.md").read_text()
    listed = re.findall(r"^- \[[^]]+\]\(([\w/-]+\.md)\): \S", index, flags=re.MULTILINE)
    assert sorted(map(Path, ["index.md", *listed])) == PAGES


@pytest.mark.slow
def test_headings_have_the_anchors_of_github(rendered: dict[Path, str]) -> None:
    for page, text in rendered.items():
        own = re.findall(r'<h\d id="([^"]+)"', text)
        assert set(own) == anchors((DOCS / page).read_text()), page


@pytest.mark.slow
def test_no_markdown_is_left_unrendered(rendered: dict[Path, str]) -> None:
    """Python-Markdown needs blank lines and indentation where GitHub does not."""
    for page, text in rendered.items():
        article = re.sub(r"<code.*?</code>", "", text.partition("<article")[2], flags=re.DOTALL)
        left = re.findall(r"^\s*(?:[-*|] |\d+\. ).*|.*(?:``|\]\().*", article, flags=re.MULTILINE)
        assert not left, page


@pytest.mark.slow
def test_pages_load_nothing_from_other_hosts(rendered: dict[Path, str]) -> None:
    for page, text in rendered.items():
        loaded = re.findall(r'<(?:link|script|img)\b[^>]*?(?:src|href)="([^"]*)"', text)
        assert loaded
        assert not [url for url in loaded if "//" in url], page


@pytest.mark.slow
def test_search_index_has_generated_pages(site: Path) -> None:
    assert "PHOTO_MAX_UPLOAD_BYTES" in html.unescape((site / "search.json").read_text())


@pytest.mark.slow
def test_programs_are_not_published(site: Path) -> None:
    assert not [*site.rglob("*.py"), *site.glob("example"), *site.glob("generate")]


@pytest.mark.slow
@pytest.mark.parametrize("target", ["missing.md", "other.md#missing", "other.md#heading"])
def test_only_a_broken_link_fails_the_build(tmp_path: Path, target: str) -> None:
    docs = tmp_path / "docs"
    docs.mkdir()
    (docs / "index.md").write_text(f"# Start\n\n[A link]({target})\n")
    (docs / "other.md").write_text("# Heading\n")
    built = build(tmp_path)
    is_broken = "missing" in target
    assert (built.returncode != 0) == is_broken
    assert ("does not exist" in built.stdout + built.stderr) == is_broken
