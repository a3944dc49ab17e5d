"""Read the Markdown pages of the repository, for tests that compare them with the code."""

import re

from support.paths import ROOT

DOCS = ROOT / "docs"
PACKAGE = ROOT / "src" / "photo_pipeline"
PAGES = {
    str(path.relative_to(ROOT)): path.read_text()
    for path in (*ROOT.glob("*.md"), *DOCS.rglob("*.md"))
} | {str(path.relative_to(ROOT)): path.read_text() for path in (ROOT / "deploy").glob("*.md")}
ALL = "\n".join(PAGES.values())


def page(name: str) -> str:
    return PAGES[f"docs/{name}.md"]


def blocks(language: str, text: str) -> list[str]:
    return re.findall(rf"```{language}\n(.*?)```", text, flags=re.DOTALL)


def prose(text: str) -> str:
    return re.sub(r"```.*?```", "", text, flags=re.DOTALL)


def section(text: str, heading: str) -> str:
    return text.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]


def first_cells(text: str, heading: str) -> list[str]:
    """The code names in the first column of the table with this *heading* there."""
    _, _, rest = text.partition(f"\n| {heading} | ")
    assert rest, heading
    rows = rest.partition("\n\n")[0].splitlines()[2:]
    return [name for row in rows for name in re.findall(r"`([^`]+)`", row.split(" | ")[0])]


def anchors(text: str) -> set[str]:
    """The anchors that GitHub gives to the headings of a page."""
    headings = re.findall(r"^#+ (.*)$", prose(text), flags=re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}
