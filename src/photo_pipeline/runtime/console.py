"""Print results fitted to a terminal, or as plain text for programs."""

import json
import sys
from collections.abc import Sequence
from datetime import datetime
from itertools import chain
from typing import Final

from rich import box
from rich.cells import chop_cells
from rich.console import Console
from rich.measure import Measurement
from rich.table import Table
from rich.text import Text

from photo_pipeline.runtime.text import user_input

_UNLIMITED: Final = 10_000  # a width in columns that no line reaches
_ID_WIDTH: Final = 36  # a UUID, which must stay on one line
_OTHER_WIDTH: Final = 52  # preferred width of all but the first column of a stacked table

Line = Sequence[Sequence[Text]]
"""The cells of a table row, in groups of related cells: ``[[id, state], [action, photos]]``.

Cells are Text, because rich would interpret markup in strings, for example in file names.
"""


def standard_output() -> Console:
    """Return the console of standard output.

    Only ``isatty`` decides whether it is a terminal. By default rich also trusts FORCE_COLOR, and
    would write progress bars into a file.
    """
    return Console(force_terminal=sys.stdout.isatty())


def standard_error() -> Console:
    return Console(stderr=True, force_terminal=sys.stderr.isatty())


def printable(text: str) -> str:
    """Replace control characters and undecodable bytes, which could harm terminals or headers."""
    return user_input.printable(text, "\N{REPLACEMENT CHARACTER}")


def print_message(console: Console, text: str) -> None:
    """Print *text* as it is, without markup and control characters."""
    console.print(printable(text), markup=False, highlight=False, soft_wrap=True)


def print_warnings(console: Console, warnings: Sequence[str]) -> None:
    for warning in warnings:
        print_message(console, f"warning: {warning}")


def print_json(console: Console, value: object) -> None:
    console.file.write(f"{json.dumps(value, indent=2)}\n")
    console.file.flush()


def fits(console: Console, table: Table, *, wrapped: bool = False) -> bool:
    """Return whether *table* fits the width of *console*, if necessary with *wrapped* cells."""
    needs = Measurement.get(console, console.options.update(width=_UNLIMITED), table)
    return (needs.minimum if wrapped else needs.maximum) <= console.width


def stacked_table(console: Console, lines: Sequence[Line]) -> Table:
    """Return a table whose first line is the header; a narrow terminal stacks each cell group."""
    table = _flat_table(console, lines)
    can_stack = any(len(group) != 1 for group in lines[0])
    if not can_stack or not console.is_terminal or fits(console, table):
        return table
    first_column_width = max(_ID_WIDTH, console.width - _OTHER_WIDTH)
    return _flat_table(console, [_stacked(line, first_column_width) for line in lines])


def _flat_table(console: Console, lines: Sequence[Line]) -> Table:
    """Return a table with a column for each cell, regardless of the groups."""
    edges = box.SIMPLE_HEAD if console.is_terminal else None
    gap = 1 if console.is_terminal else 2
    table = Table(box=edges, padding=(0, gap, 0, 0), pad_edge=False)
    header, *rows = lines
    for number, title in enumerate(chain.from_iterable(header)):
        # Users copy from the first column, so rich must not wrap it.
        table.add_column(title, no_wrap=number == 0, overflow="fold")
    for row in rows:
        table.add_row(*chain.from_iterable(row))
    return table


def print_table(console: Console, *rows: Sequence[Sequence[str]]) -> None:
    """Print *rows*, each a ``Line`` with strings as cells; the first row is the header."""
    lines = [[[Text(printable(cell)) for cell in group] for group in row] for row in rows]
    print_parts(console, stacked_table(console, lines))


def minute(time: str) -> str:
    """Format an API timestamp for a table, such as ``2026-12-24 18:30``, in UTC."""
    return datetime.fromisoformat(time).strftime("%Y-%m-%d %H:%M")


def _stacked(line: Line, width: int) -> Line:
    """Stack each group into one cell; wrap the first cell, perhaps a long name, at *width*."""
    groups = [list(group) for group in line]
    first_cell, *other_cells = groups[0]
    pieces = [Text(piece) for piece in chop_cells(first_cell.plain, width)]
    groups[0] = pieces + other_cells
    cells = [Text("\n", justify=group[0].justify).join(group) for group in groups if group]
    return [[cell] for cell in cells]  # each cell is now a group of its own


def print_parts(console: Console, *parts: Table | Text) -> None:
    """Print *parts* in order; without colours and wrapping unless on a terminal."""
    if console.is_terminal:
        for part in parts:
            console.print(part, soft_wrap=isinstance(part, Text))  # keeps a line whole for copying
        return
    plain = Console(width=_UNLIMITED, color_system=None, force_terminal=False)
    with plain.capture() as captured:
        plain.print(*parts, sep="\n")
    for line in captured.get().splitlines():
        console.file.write(f"{line.rstrip()}\n")
    console.file.flush()
