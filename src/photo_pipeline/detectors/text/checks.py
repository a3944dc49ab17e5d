"""Check the text of a photo, of its views and of its watermark, and choose the lines to store.

A *view* is another picture that the file can show, such as a frame of an animation. The main
picture has the view None. A *flag* is a reason for review, such as ``phone`` or ``url``.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain
from typing import Any, Final, NamedTuple

from PIL import Image

from photo_pipeline.detectors.registry import Detections, run_detectors, run_on_view
from photo_pipeline.detectors.text.reader import (
    LINE_OVERHEAD,
    MAX_TOTAL_LENGTH,
    TEXT,
    Line,
    Reading,
)
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.values.facts.detect import FLAGGED_LINES
from photo_pipeline.domain.values.moderation import Flag
from photo_pipeline.domain.values.texts.patterns import (
    WORD,
    TextMatch,
    find_contacts,
    find_words,
    normalized,
    without_licence_urls,
)
from photo_pipeline.imaging.views import LOGO_VIEW
from photo_pipeline.imaging.watermark.lettering import typed_and_drawn

MAX_LINES: Final = MAX_TOTAL_LENGTH // LINE_OVERHEAD
"""The most lines to store. One reading has fewer, but the flagged lines of views add to them."""
MIN_STORED_SCORE: Final = 0.8
"""Lines with a lower score are mostly misread, so they are stored only if they raise a flag."""
MAX_GAP: Final = 3  # characters between two boxes that count as one line


class CheckedLine(NamedTuple):
    """A line, the names of the flags that it raises, and the view that shows it."""

    line: Line
    flags: list[str]
    view: str | None = None


def add_text(
    picture: Image.Image,
    views: Mapping[str, Image.Image],
    found: Detections,
    parameters: DetectParameters,
) -> list[Flag]:
    """Add the lines and the detector's report to *found*, and return the flags for the text."""
    wanted_flags: list[str] = [*parameters.review_text]
    if parameters.review_words:
        wanted_flags.append(WORD)
    views_to_read = views if wanted_flags else {}
    readings = _read_all(picture, views_to_read, found)
    checked_lines = [
        each._replace(view=view)
        for view, reading in readings.items()
        for each in check_lines(reading.lines, parameters)
    ]
    # Remove the detector's raw reading from the facts. Only selected lines are stored.
    has_run = found.facts.pop(TEXT.name, None) is not None
    if has_run:
        found.facts |= _text_facts(checked_lines, parameters)
    raised_flags = {name for each in checked_lines for name in each.flags}
    raised_flags |= _check_watermark(parameters)
    is_complete = has_run and all(reading.is_complete for reading in readings.values())
    # Text that was not read may contain anything. So after an incomplete reading, the flags that no
    # line has raised are returned too, as unchecked.
    return [
        Flag(kind="text", name=name, checked=name in raised_flags)
        for name in wanted_flags
        if name in raised_flags or not is_complete
    ]


def _read_all(
    picture: Image.Image, views: Mapping[str, Image.Image], found: Detections
) -> dict[str | None, Reading]:
    """Read *picture* and then the *views*, until one of them cannot be read completely."""
    main = run_detectors(picture, {TEXT.name: {}}, (TEXT,))
    found.update(main)
    if (reading := main.facts.get(TEXT.name)) is None:
        return {}
    readings: dict[str | None, Reading] = {None: reading}
    for name, view in views.items():
        if not reading.is_complete:
            break
        reading = run_on_view(view, TEXT, found)
        if reading is None:
            break
        readings[name] = reading
    return readings


def check_lines(lines: Sequence[Line], parameters: DetectParameters) -> list[CheckedLine]:
    """Return *lines* in reading order, with their flags."""
    rows = _rows(lines)
    ordered_lines = [line for row in rows for line in row]
    # Check each line alone, and joined with the other lines of its row. Joining alone is not
    # enough: a phone number may no longer match when other digits follow it.
    # Both calls return one set of flags per line.
    flags_alone = _flags_by_text([[line.text] for line in ordered_lines], parameters)
    flags_in_row = _flags_by_text([[line.text for line in row] for row in rows], parameters)
    return [
        CheckedLine(line, sorted(alone | in_row))
        for line, alone, in_row in zip(ordered_lines, flags_alone, flags_in_row, strict=True)
    ]


def _rows(lines: Sequence[Line]) -> list[list[Line]]:
    """Group the boxes that continue each other: the model may split a line at a wide space."""
    rows: list[list[Line]] = []
    for line in sorted(lines, key=lambda line: line.left):
        if row := next((row for row in rows if _continues(row[-1], line)), None):
            row.append(line)
        else:
            rows.append([line])
    return sorted(rows, key=lambda row: row[0].top)


def _continues(first: Line, second: Line) -> bool:
    """Return whether *second* begins at the height of *first*, within MAX_GAP of its end."""
    left, top, width, height = first.box
    next_left, next_top, _, next_height = second.box
    is_level = top < next_top + next_height / 2 < top + height
    gap = abs(next_left - left - width)
    return is_level and gap < MAX_GAP * width / len(first.text)


def _flags_by_text(rows: Sequence[Sequence[str]], parameters: DetectParameters) -> list[set[str]]:
    """Check *rows* as one page, and return the names of the flags for each of their texts."""
    without_licences = [list(map(without_licence_urls, row)) for row in rows]
    contacts = _matches_by_text(without_licences, find_contacts)
    words = _matches_by_text(rows, partial(find_words, phrases=parameters.review_words))
    wanted_flags = {*parameters.review_text, WORD}
    return [(contact | word) & wanted_flags for contact, word in zip(contacts, words, strict=True)]


def _matches_by_text(
    rows: Sequence[Sequence[str]], find: Callable[[str], Iterable[TextMatch]]
) -> list[set[str]]:
    """Search *rows* as one page, and return the names of the matches in each of their texts."""
    normalized_rows = [list(map(normalized, row)) for row in rows]
    page = "\n".join(map(" ".join, normalized_rows))
    findings = list(find(page))
    # Each text gets the findings that overlap its part of the page.
    flags = []
    start = 0
    for text in chain.from_iterable(normalized_rows):
        end = start + len(text)
        flags.append({each.name for each in findings if each.start < end and start < each.end})
        start = end + 1  # skip the space or line break
    return flags


def _check_watermark(parameters: DetectParameters) -> set[str]:
    """Check the users' texts in the watermark, which an earlier run may have drawn."""
    rows = [[text] for text in typed_and_drawn(parameters.watermark_texts)]
    return set().union(*_flags_by_text(rows, parameters))


def _text_facts(
    checked_lines: Sequence[CheckedLine], parameters: DetectParameters
) -> dict[str, list[dict[str, Any]]]:
    """Return the lines to store. With blurring, return only where the flagged lines are."""
    lines = _lines_to_store(checked_lines, parameters)
    if not parameters.renditions_to_blur:
        return {TEXT.name: lines}
    # The text of a badge or a plate identifies a person.
    flagged_lines: list[dict[str, Any]] = [
        {name: line[name] for name in ("box", "flags", "view") if name in line}
        for line in lines
        if "flags" in line
    ]
    return {FLAGGED_LINES: flagged_lines} if flagged_lines else {}


def _lines_to_store(
    checked_lines: Sequence[CheckedLine], parameters: DetectParameters
) -> list[dict[str, Any]]:
    """Return at most MAX_LINES in their order. Flagged lines have priority, then tall lines."""
    lines = list(_worth_storing(checked_lines, parameters))
    ranked = sorted(lines, key=lambda each: (not each.flags, -each.line.height))
    kept_in_order = sorted(ranked[:MAX_LINES], key=lines.index)
    line_facts = []
    for line, flags, view in kept_in_order:
        optional = {"flags": flags, "view": view}
        line_facts.append(
            line._asdict() | {name: value for name, value in optional.items() if value}
        )
    return line_facts


def _worth_storing(
    checked_lines: Sequence[CheckedLine], parameters: DetectParameters
) -> Iterator[CheckedLine]:
    """Yield the photo's legible or flagged lines, and the flagged lines that only a view has."""
    hides_parts = bool(parameters.edit and parameters.edit.hides_parts)
    stored_texts = set()
    for each in checked_lines:
        text = each.line.text
        if each.view is None:
            is_word = len(text) > 1 or text.isdecimal()  # many shapes look like one letter
            is_kept = bool(each.flags) or (is_word and each.line.score >= MIN_STORED_SCORE)
        elif hides_parts and not each.view.startswith(LOGO_VIEW):
            is_kept = False  # some views, such as a DNG's previews, show what the edit hides
        else:
            is_kept = bool(each.flags) and text not in stored_texts
        if is_kept:
            stored_texts.add(text)
            yield each
