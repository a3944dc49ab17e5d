"""Write Markdown that reads well as text, on GitHub and on the site."""

import json
import posixpath
import re
import textwrap
import tomllib
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

DOCS = Path(__file__).parents[1]
WIDTH = 120

_BLOCK = re.compile(r"(```.*?```)", re.DOTALL)
_CODE = re.compile(r"(```.*?```|`[^`]*`)", re.DOTALL)
_SETTING = re.compile(r"\bPHOTO_[A-Z0-9_]+\b")


def navigation() -> dict[str, str]:
    """Return the title of each page of the site, by its path in ``docs``."""

    def walk(entries: list[dict[str, Any]]) -> Iterator[tuple[str, str]]:
        for entry in entries:
            for title, target in entry.items():
                yield from [(target, title)] if isinstance(target, str) else walk(target)

    config = tomllib.loads((DOCS.parent / "zensical.toml").read_text("utf-8"))
    return dict(walk(config["project"]["nav"]))


def link_pages(text: str) -> str:
    """Turn each ``docs/folder/page.md`` in a reference page into a link, except in code."""
    titles = navigation()

    def link(found: re.Match[str]) -> str:
        return f"[{titles[found[1]]}]({posixpath.relpath(found[1], 'reference')})"

    parts = _BLOCK.split(text)
    parts[::2] = [re.sub(r"\bdocs/([\w/-]+\.md)", link, part) for part in parts[::2]]
    return "".join(parts)


def anchor(heading: str) -> str:
    """Return the anchor of a heading, which is the same on GitHub and on the site."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def code(*names: object) -> str:
    """Return the names as code, separated by commas."""
    return ", ".join(f"`{name}`" for name in names)


def marked_up(text: str, names: re.Pattern[str] = _SETTING) -> str:
    """Convert a docstring or a help text to Markdown, with *names* as code."""
    parts = _CODE.split(re.sub(r"(?<!`)``(?!`)", "`", text))
    parts[::2] = [names.sub(r"`\g<0>`", part) for part in parts[::2]]
    return "".join(parts)


def prose(text: str) -> str:
    """Return *text* with its ordinary paragraphs wrapped to the width of the manual."""
    parts = _BLOCK.split(marked_up(text))
    blocks: list[str] = []
    for part in parts:
        for block in [part] if part.startswith("```") else part.strip().split("\n\n"):
            is_plain = not block.startswith(("```", "|", "- "))
            blocks.append(_wrapped(block) if is_plain else block)
    return "\n\n".join(filter(None, blocks))


def _wrapped(paragraph: str) -> str:
    return textwrap.fill(
        " ".join(paragraph.split()), WIDTH, break_long_words=False, break_on_hyphens=False
    )


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a table without its empty columns, or nothing if there are no rows."""
    cells = [[" ".join(marked_up(c).split()).replace("|", r"\|") for c in row] for row in rows]
    used = [index for index, column in enumerate(zip(*cells, strict=True)) if any(column)]
    lines = (header, ["---"] * len(header), *cells) if cells else ()
    return "\n".join(f"| {' | '.join(line[index] for index in used)} |" for line in lines)


def json_block(value: Any) -> str:
    """Return a code block in which each object or array that fits stays on one line."""
    return f"```json\n{_json(value, '', 0)}\n```"


def _json(value: Any, indent: str, key_width: int) -> str:
    line = json.dumps(value, ensure_ascii=False)
    if not isinstance(value, dict | list) or len(indent) + key_width + len(line) < WIDTH - 30:
        return line
    inner = f"{indent}  "
    if isinstance(value, dict):
        items = [f'"{key}": {_json(each, inner, len(key))}' for key, each in value.items()]
    else:
        items = [_json(each, inner, 0) for each in value]
    body = ",\n".join(inner + item for item in items)
    return f"{line[0]}\n{body}\n{indent}{line[-1]}"
