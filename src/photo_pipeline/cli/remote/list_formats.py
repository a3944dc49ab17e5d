"""Split the text of a list into entries: rows of a table, JSON objects, or plain lines."""

import csv
import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import chain, islice, zip_longest
from typing import Any, Final, NamedTuple

from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.domain.values.texts.fields import EDITABLE
from photo_pipeline.runtime.text.user_input import clean, find_similar, find_word

LOCATIONS: Final = ("url", "path", "file")
"""Columns with the URL or path of a photo."""
FIELDS: Final = ("preset", "focal_point", "metadata", *EDITABLE, "folder", "owner", "private")
"""Columns with fields of the upload form."""
METADATA: Final = "metadata."
"""The prefix of columns that each contain one metadata value."""
NEEDS_HEADER: Final = f"a table needs a header with one of the columns {', '.join(LOCATIONS)}"
EXCEL_HINT: Final = "which Excel calls CSV UTF-8"
MAX_TITLE_LINES: Final = 20  # lines that may precede the header of a table

_COLUMNS: Final = (*LOCATIONS, "filename", *FIELDS)
_SEPARATORS: Final = (";", "\t", ",", "|")  # spreadsheets of many countries write semicolons
_SEPARATOR_LINE: Final = re.compile(r'"?sep=(?P<separator>.)"?[;,\s]*', re.IGNORECASE)
"""The line with which Excel declares the separator."""
_EXTENSIONS: Final = "|".join(suffix for each in FORMATS.values() for suffix in each.suffixes)
_PHOTO: Final = re.compile(rf"^\W*(?:https?|s3)://|\.(?:{_EXTENSIONS})\b", re.IGNORECASE)
_COMMENT_PREFIXES: Final = ("// ", "```")  # ignored at the beginning of a list
_EMPTY: Final[Sequence[object]] = (None, "", [])
_ESCAPED_BYTE: Final = re.compile("[\udc80-\udcff]")
"""What "surrogateescape" makes of a byte that is not UTF-8. Only a plain path may have one."""


class Entry(NamedTuple):
    """An entry and its position, such as ``line 7``.

    ``value`` is a path or URL, the values by column, or the reason why the entry is invalid.
    """

    position: str
    value: str | Mapping[str, Any] | ValueError


class _Header(NamedTuple):
    """The header of a table: which of the first lines it is, and its separator."""

    line_index: int
    separator: str


def read_entries(file: Iterator[str]) -> Iterator[Entry]:
    """Yield the entries in the lines of *file*; raise ValueError if the whole list is unusable."""
    first_number, head = _read_head(file)  # read ahead to detect the format
    first_line = head[0].strip() if head else ""
    lines = chain(head, file)

    if "\0" in first_line:
        yield from _numbered_entries(filter(None, _split_at_nul(lines)))
        return
    if first_line.startswith("[") or first_line == "{":  # one JSON document, not JSON Lines
        values = _parse_json("".join(lines))
        yield from _numbered_entries(values if isinstance(values, list) else [values])
        return
    is_json_lines = first_line.startswith("{")
    header = None if is_json_lines else _find_header(head)
    if header is not None:
        table_lines = islice(lines, header.line_index, None)
        yield from _table_entries(table_lines, header.separator, first_number + header.line_index)
        return
    for number, line in enumerate(lines, first_number):
        if clean(line):
            yield _entry(f"line {number}", _parse_line, line.rstrip("\r\n"))


def _read_head(lines: Iterator[str]) -> tuple[int, list[str]]:
    """Skip leading blank lines and comments, and consume the lines that may be a header.

    Return the number of the first of these lines, and the lines.
    """
    for number, line in enumerate(lines, 1):
        is_comment = line.startswith(_COMMENT_PREFIXES) and not _PHOTO.search(line)
        if line.strip() and not is_comment:
            return number, [line, *islice(lines, MAX_TITLE_LINES)]
    return 1, []


def _entry(position: str, parse: Callable[..., str | Mapping[str, Any]], *raw: Any) -> Entry:
    """Return an entry whose value is ``parse(*raw)``, or the error that *parse* has raised."""
    try:
        return Entry(position, parse(*raw))
    except (ValueError, RecursionError) as error:
        return Entry(position, ValueError(str(error)))


def _numbered_entries(values: Iterable[object]) -> Iterator[Entry]:
    return (_entry(f"photo {number}", _parse_item, value) for number, value in enumerate(values, 1))


def _parse_line(line: str) -> str | Mapping[str, Any]:
    return _parse_item(_parse_json(line)) if line.lstrip().startswith("{") else line


def _parse_item(value: object) -> str | Mapping[str, Any]:
    if isinstance(value, dict):
        return _by_column(value.items())
    if not isinstance(value, str):
        raise ValueError("must be a path, a URL or a JSON object")  # noqa: TRY004  # invalid input
    return value


def _parse_json(text: str) -> object:
    _require_utf_8(text)
    try:
        return json.loads(text, object_pairs_hook=_to_unique_dict)
    except json.JSONDecodeError as error:
        raise ValueError(f"invalid JSON: {error}") from None


def _to_unique_dict(pairs: Iterable[tuple[str, Any]]) -> dict[str, Any]:
    values: dict[str, Any] = {}
    for name, value in pairs:
        if name in values and values[name] != value:
            raise ValueError(f"has two values for {name!r}")
        values[name] = value
    return values


def _by_column(pairs: Iterable[tuple[str, Any]]) -> dict[str, Any]:
    """Return the values that are not empty, by the canonical names of their columns."""
    filled = ((name, value) for name, value in pairs if not _is_empty(value))
    return _to_unique_dict((_column(name, value), value) for name, value in filled)


def _is_empty(value: object) -> bool:
    return (value.strip() if isinstance(value, str) else value) in _EMPTY


def _column(name: str, value: object = None) -> str:
    """Return the canonical name of a column, or raise ValueError; *value* is for the message."""
    if column := find_word(name, _COLUMNS):
        return column
    name = clean(name)
    if not name:
        raise ValueError(f"{value!r} is in a column without a name")
    if name.lower().startswith(METADATA):
        return METADATA + name[len(METADATA) :]
    similar = find_similar(name, _COLUMNS)
    hint = f"did you mean {similar}?" if similar else f"for custom data, use {METADATA}{name}"
    raise ValueError(f"unknown column {name!r}; {hint}")


def _split_at_nul(lines: Iterable[str]) -> Iterator[str]:
    """Split the output of ``find -print0``, whose paths may contain line breaks."""
    rest = ""
    for line in lines:
        *paths, rest = (rest + line).split("\0")
        yield from paths
    yield rest


def _find_header(lines: Sequence[str]) -> _Header | None:
    """Return the header among *lines*, or None for a plain list.

    Lines above the header are ignored as a title. A line that names a photo must not be ignored,
    so the search for the header ends there.
    """
    declared_separator = ""
    has_header_without_location = False
    for index, line in enumerate(lines):
        if match := _SEPARATOR_LINE.fullmatch(line):
            declared_separator = match["separator"]
            continue
        separator = declared_separator or max(_SEPARATORS, key=line.count)
        names = next(csv.reader([line], delimiter=separator), [])
        known_columns = {find_word(name, _COLUMNS) for name in names} - {None}
        mentions_photo = _PHOTO.search(line)
        has_location_column = not known_columns.isdisjoint(LOCATIONS)
        if has_location_column and (index == 0 or not mentions_photo):
            return _Header(index, separator)
        if mentions_photo:
            break
        if known_columns and len(names) > 1:
            has_header_without_location = True
    if declared_separator or has_header_without_location:
        raise ValueError(NEEDS_HEADER)
    return None


def is_row(line: str) -> bool:
    """Return whether *line* of a plain list looks like a table row: a photo, then more cells."""
    cells = re.split(f"[{''.join(_SEPARATORS)}]", line)
    return any(map(_PHOTO.search, cells[:-1]))


def _table_entries(lines: Iterator[str], separator: str, start: int) -> Iterator[Entry]:
    """Yield the rows of a table. *lines* begin with the header, whose line number is *start*."""
    header = next(lines)
    _require_utf_8(header)
    names = next(csv.reader([header], delimiter=separator, skipinitialspace=True))
    columns = [_column(name) if clean(name) else "" for name in names]
    # Strict, because otherwise a quote that is never closed swallows the following rows.
    rows = csv.reader(
        map(_trimmed, lines),
        delimiter=separator,
        strict=True,
        skipinitialspace=f"{separator} " in header,
    )
    while True:
        first = start + rows.line_num + 1  # the number of the next row's first line
        try:
            cells = next(rows, None)
        except csv.Error as error:
            last = start + rows.line_num
            position = f"line {first}" if last == first else f"lines {first} to {last}"
            hint = 'quote the whole cell, and write "" for a quote inside it'
            yield Entry(position, ValueError(f"invalid quotes ({error}): {hint}"))
            continue
        if cells is None:
            return
        if any(map(clean, cells)):
            yield _entry(f"line {first}", _parse_row, columns, cells, separator)


def _trimmed(line: str) -> str:
    """Remove blanks after a closing quote at the end of *line*, which strict CSV forbids."""
    trimmed = line.rstrip("\r\n ")
    return f"{trimmed}\n" if trimmed.endswith('"') else line


def _parse_row(columns: Sequence[str], cells: Sequence[str], separator: str) -> Mapping[str, Any]:
    _require_utf_8("".join(cells))
    surplus = cells[len(columns) :]
    # Empty surplus cells come from a trailing separator, and are allowed. But a cell that begins
    # with a space suggests that an unquoted text such as "a, b" was split.
    is_split = any(cell.startswith(" ") and cell.strip() for cell in cells)
    if any(map(clean, surplus)) or (surplus and is_split):
        raise ValueError(
            f"has {len(cells)} cells, but the header has {len(columns)}: "
            f"put quotes around any cell that contains {separator!r}"
        )
    return _by_column(
        (column, cell if column in LOCATIONS else cell.strip())
        for column, cell in zip_longest(columns, cells, fillvalue="")
    )


def _require_utf_8(text: str) -> None:
    if _ESCAPED_BYTE.search(text):
        raise ValueError(f"is not UTF-8 text: save it as UTF-8, {EXCEL_HINT}")
