"""Print the results of submitted files as a table."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Final

from rich.console import Console
from rich.filesize import decimal
from rich.table import Table
from rich.text import Text

from photo_pipeline.cli.submit.output.tally import MAX_NAMES, ResultGroup, Tally
from photo_pipeline.cli.submit.result import Ending, SubmitResult
from photo_pipeline.cli.submit.sources.files import labels
from photo_pipeline.domain.values.status import StageStatus
from photo_pipeline.domain.views.document import StageDocument, StatusDocument
from photo_pipeline.runtime.console import fits, print_parts, printable, stacked_table

_STYLES: Final = {
    Ending.DONE: "green",
    Ending.UPLOADED: "green",
    Ending.KNOWN: "green",
    Ending.INTERRUPTED: "yellow",
}
_BAD_STYLE: Final = "red"
_MINUTE_S: Final = 60
_MAX_TAGS_WIDTH: Final = 36  # as wide as an id

_right_aligned = partial(Text, justify="right")


def print_table(console: Console, tally: Tally, base: Path | None = None) -> None:
    """Print the table of results if it fits a screen, then errors, notices and totals.

    Files are named by their paths relative to *base* if these are shorter.
    """
    names = _names_by_index(tally, base)
    tables = []
    if tally.rows:
        table = _table(console, tally, names)
        if not console.is_terminal or fits(console, table, wrapped=True):
            tables.append(table)
    print_parts(console, *tables, *_errors(tally, names), *_notices(tally, names), _totals(tally))


def _names_by_index(tally: Tally, base: Path | None) -> dict[int, str]:
    """Return the name to print for each file in the table, the errors and the notices."""
    files = {index: result.file for index, result in sorted(tally.rows.items())}
    for group in (*tally.errors.values(), *tally.notices.values()):
        files.update(group.first)
    names = labels(list(files.values()), base)
    return dict(zip(files, names, strict=True))


def _table(console: Console, tally: Tally, names: Mapping[int, str]) -> Table:
    results = sorted(tally.rows.items())
    documents = [result.document for _, result in results]
    stages = _stage_names(documents)
    # Each inner list is a group of cells, which a narrow terminal stacks in one column.
    header = [
        [Text("File"), Text("ID")],
        [Text("Status"), Text("Time")],
        [_right_aligned(stage) for stage in stages],
        [_right_aligned("Renditions"), _right_aligned("Size")],
    ]
    rows = [_cells(names[index], result, stages) for index, result in results]
    tags = [_tags(document) for document in documents]
    if any(tags):
        # In a terminal, the tags join the first group, which has the file name. In other output
        # they join the last group, because scripts expect new columns at the end.
        tag_group = 0 if console.is_terminal else -1
        header[tag_group].append(Text("Tags"))
        for row, text in zip(rows, tags, strict=True):
            row[tag_group].append(Text(text or "-"))
    return stacked_table(console, [header, *rows])


def _stage_names(documents: Sequence[StatusDocument | None]) -> list[str]:
    """Return the name of each stage once, in the order of first appearance."""
    names: list[str] = []
    for document in documents:
        if document:
            names += [stage.name for stage in document.stages]
    return list(dict.fromkeys(names))


def _cells(name: str, result: SubmitResult, stages: Sequence[str]) -> list[list[Text]]:
    """Return the cells of a row, grouped like the header."""
    document = result.document
    stages_by_name = {stage.name: stage for stage in document.stages} if document else {}
    count_and_size = ["-", "-"]
    if document is not None:
        count_and_size = [str(len(document.renditions)), decimal(result.rendition_bytes)]
    return [
        [Text(name), Text(result.photo_id or "-", style="dim")],
        [
            Text(result.status.value, style=_STYLES.get(result.status, _BAD_STYLE)),
            Text(duration(result.seconds)),
        ],
        [_stage_cell(stages_by_name.get(stage)) for stage in stages],
        [_right_aligned(cell) for cell in count_and_size],
    ]


def _tags(document: StatusDocument | None) -> str:
    """Return the best tags of a photo, as many as fit into a cell."""
    if not document or not document.detection:
        return ""
    names = [printable(tag["name"]) for tag in document.detection.get("tags", ())]
    while len(", ".join(names)) > _MAX_TAGS_WIDTH:
        names.pop()
    return ", ".join(names)


def _stage_cell(stage: StageDocument | None) -> Text:
    if stage is None or stage.status is StageStatus.PENDING:
        return _right_aligned("-")
    attempts = f" ({stage.attempts} attempts)" if stage.attempts > 1 else ""
    if stage.status is StageStatus.DONE and stage.work_ms is not None:
        return _right_aligned(duration(stage.work_ms / 1000) + attempts)
    failed = stage.status is StageStatus.FAILED
    return _right_aligned(stage.status.value + attempts, style=_BAD_STYLE if failed else "")


def _errors(tally: Tally, names: Mapping[int, str]) -> Iterator[Text]:
    """Yield a line for each distinct error, ordered by the first file that has the error."""
    by_first_file = sorted(tally.errors, key=lambda kind: min(tally.errors[kind].first))
    for status, error in by_first_file:
        group = tally.errors[status, error]
        stage = f" (in {error.stage})" if error.stage else ""
        yield Text.assemble(
            (status.value, _STYLES.get(status, _BAD_STYLE)),
            f"  {_file_names(group, names, tally.finished)}: ",
            (f"{printable(error.code)}: ", "bold"),
            printable(error.message) + stage,
        )
    if tally.other_errors:
        yield Text(f"and {tally.other_errors} other errors: --json lists them all")


def _notices(tally: Tally, names: Mapping[int, str]) -> Iterator[Text]:
    """Yield a line for each reason of a notice, and then what to do."""
    for notice, group in tally.notices.items():
        files = _file_names(group, names, tally.finished)
        yield Text.assemble((notice.state, "yellow"), f"  {files}: {printable(notice.reason)}")
    for next_step in dict.fromkeys(notice.next_step for notice in tally.notices):
        if next_step:
            yield Text(printable(next_step))


def _file_names(group: ResultGroup, names: Mapping[int, str], total: int) -> str:
    first = ", ".join(names[index] for index in sorted(group.first))
    if group.count <= MAX_NAMES:
        return first
    if group.count == total:
        return f"all {total} files"
    return f"{first} and {group.count - MAX_NAMES} more"


def _totals(tally: Tally) -> Text:
    statuses = ", ".join(
        f"{tally.statuses[status]} {status.value}" for status in Ending if tally.statuses[status]
    )
    total = tally.statuses.total()
    photos = "1 photo" if total == 1 else f"{total} photos"
    size = decimal(tally.rendition_bytes)
    return Text(f"{photos}: {statuses}; {tally.renditions} renditions, {size}", style="bold")


def duration(seconds: float | None) -> str:
    """Format a duration, for example ``31 ms`` or ``1 min 12 s``."""
    if seconds is None:
        return "-"
    if round(seconds, 3) < 1:
        return f"{seconds * 1000:.0f} ms"
    if round(seconds, 1) < _MINUTE_S:
        return f"{seconds:.1f} s"
    minutes, rest_s = divmod(round(seconds), _MINUTE_S)
    return f"{minutes} min {rest_s} s"
