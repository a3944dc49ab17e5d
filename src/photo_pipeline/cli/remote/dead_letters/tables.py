"""Print lists of dead letters as tables, and the details of one dead letter as lines."""

import json
from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import Final

from rich.console import Console
from rich.table import Column, Table
from rich.text import Text

from photo_pipeline.cli.remote.connection import Json
from photo_pipeline.runtime.console import print_message, print_parts, printable, stacked_table

_LABEL_WIDTH: Final = 13
_MIN_TABLE_WIDTH: Final = 80  # in a narrower terminal, ids and times would wrap


def print_list(console: Console, page: Json) -> None:
    if not page["items"]:
        print_message(console, "no dead letters")
        return
    if page["groups"]:
        rows = [
            [
                group["fingerprint"],
                str(group["count"]),
                group["stage"],
                _error(group),
                _time(group["first_died_at"]),
                _time(group["last_died_at"]),
            ]
            for group in page["groups"]
        ]
        headers = ("Fingerprint", "Count", "Stage", "Error", "First failed", "Last failed")
        print_parts(console, _table(console, headers, *rows))
        if not console.is_terminal:  # separate the tables; in a terminal they have margins
            print_message(console, "")
    rows = [
        [
            each["id"],
            each["state"],
            each["stage"],
            each["fingerprint"],
            each["filename"] or each["photo_id"] or "-",
            _time(each["died_at"]),
        ]
        for each in page["items"]
    ]
    headers = ("ID", "State", "Stage", "Fingerprint", "Photo", "Failed")
    print_parts(console, _table(console, headers, *rows))
    if page["next_cursor"]:
        print_message(console, f"showing the newest {len(rows)}; use --limit for more")


def print_dead_letter(console: Console, letter: Json) -> None:
    """Print everything that is recorded about a dead letter."""
    lines = (line for label, value in _labelled_values(letter) for line in _lines(label, value))
    print_parts(console, *lines)


def print_dry_run(console: Console, dry_run: Json, fingerprint: str | None) -> None:
    photo = f"photo {dry_run['photo_id']} in stage {dry_run['stage']}"
    worker = f"worker {dry_run['worker']}, version {dry_run['version']}"
    if (error := dry_run["error"]) is None:
        result = f"succeeded: {photo}, {dry_run['work_ms']} ms ({worker})"
    else:
        if not fingerprint:
            cause = f"fingerprint {error['fingerprint']}"
        elif error["fingerprint"] == fingerprint:
            cause = "the same error"
        else:
            cause = "a different error"
        result = f"failed with {cause}: {photo} ({worker}): {_error(dry_run)}"
    print_message(console, result)


def _labelled_values(letter: Json) -> Iterator[tuple[str, str]]:
    error = letter["error"]
    message = letter["message"]
    photo = letter["photo"]
    yield "id", letter["id"]
    yield "state", letter["state"]
    yield "stage", letter["stage"]
    yield "fingerprint", letter["fingerprint"]
    yield "error", _error(letter)
    yield "raised in", " > ".join(error["frames"]) or "-"
    yield "attempts", str(letter["attempts"] or "-")
    yield "worker", f"{letter['worker'] or '-'}, version {letter['version'] or '-'}"
    yield "failed", _time(letter["died_at"])
    yield "photo", letter["photo_id"] or "-"
    if photo is not None:
        size = f"{photo['width']}x{photo['height']}, {photo['bytes']} bytes"
        yield "", f"{photo['filename']}: {photo['content_type']}, {size}, {photo['status']}"
        yield "", f"sha256 {photo['sha256']}"
        if name := photo.get("uploaded_by"):
            yield "", f"uploaded by {name}"
    body = message["body"]
    text = body if isinstance(body, str) else json.dumps(body, ensure_ascii=False)
    yield "message", f"{message['id'] or '-'}, {message['bytes']} bytes, {message['encoding']}"
    yield "", text
    yield "headers", json.dumps(message["headers"], ensure_ascii=False)
    for entry in letter["history"]:
        run = f", run {entry['run']}" if entry["run"] else ""
        yield "history", f"{_time(entry['at'])} {entry['action']}{run}"
    if error["traceback"]:
        yield "traceback", error["traceback"]


def _lines(label: str, value: str) -> Iterator[Text]:
    for number, line in enumerate(value.splitlines() or [""]):
        name = label if number == 0 else ""
        yield Text.assemble((f"{name:<{_LABEL_WIDTH}}", "bold"), printable(line))


def _error(letter: Json) -> str:
    error = letter["error"]
    kind = f" ({error['type']})" if error["type"] else ""
    return f"{error['code']}{kind}: {error['message']}"


def _time(value: str) -> str:
    return datetime.fromisoformat(value).strftime("%Y-%m-%d %H:%M:%S")


def _table(console: Console, *rows: Sequence[str]) -> Table:
    """Return a table whose first row is the header; a narrow terminal gets one line per cell."""
    header, *body_rows = [[Text(printable(cell)) for cell in row] for row in rows]
    if console.is_terminal and console.width < _MIN_TABLE_WIDTH:
        records = Table.grid("", Column(overflow="fold"), padding=(0, 1, 0, 0))
        for row in body_rows:
            for title, cell in zip(header, row, strict=True):
                records.add_row(title, cell, style="bold" if cell is row[0] else "")
            records.add_row()
        return records
    # If the table is too wide, ``stacked_table`` puts the two cells of each pair in one column.
    return stacked_table(console, [_in_pairs(row) for row in (header, *body_rows)])


def _in_pairs(cells: list[Text]) -> list[list[Text]]:
    return [cells[start : start + 2] for start in range(0, len(cells), 2)]
