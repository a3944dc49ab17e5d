"""Count results, and keep only what is printed at the end."""

from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, NamedTuple

from photo_pipeline.cli.submit.result import SUCCESSFUL, Ending, PhotoChange, SubmitResult
from photo_pipeline.cli.submit.takedowns import describe_takedown
from photo_pipeline.domain.photo import PhotoError
from photo_pipeline.domain.values.facts.detect import NOT_WANTED, UNSAFE, DetectFacts
from photo_pipeline.domain.values.moderation import Verdict

MAX_ROWS: Final = 24  # a screenful; more photos are only counted, and JSON lists them all
MAX_ERRORS: Final = 24
MAX_NAMES: Final = 10  # file names to print for an error that several files share

_UNCHECKED_STEP: Final = "No gate holds these photos. `photo-pipeline check` names the remedy."
_LEFT_OUT_STEP: Final = "To upload such a file as a new photo, submit it with --again."


@dataclass(slots=True)
class ResultGroup:
    """Counts the files with one result, and keeps the first MAX_NAMES of them by index."""

    count: int = 0
    first: dict[int, Path | str] = field(default_factory=dict)

    def add(self, index: int, file: Path | str) -> None:
        self.count += 1
        if len(self.first) < MAX_NAMES:
            self.first[index] = file


class Notice(NamedTuple):
    """Why a photo has the *state* ``held``, ``unchecked`` or ``left out``, and what to do."""

    state: str
    reason: str
    next_step: str | None


def _notice_of(result: SubmitResult) -> Notice | None:
    if result.takedown:
        return Notice("left out", describe_takedown(result.takedown), _LEFT_OUT_STEP)
    document = result.document
    if document is None:
        return None
    moderation = document.moderation
    if moderation is None:
        report = DetectFacts(document.detection or {}).report(UNSAFE)
        if report.reason in (None, NOT_WANTED):
            return None
        return Notice("unchecked", f"the NSFW check did not run: {report.reason}", _UNCHECKED_STEP)
    if moderation.released or moderation.verdict is Verdict.PENDING:  # pending after a failure
        return None
    # An owner's token gets no reason.
    return Notice("held", moderation.reason or moderation.verdict.value, document.next_step)


@dataclass(slots=True)
class Tally:
    """Counts results and errors, and keeps the results as ``rows`` while they fit a screen.

    ``finished`` omits the files that were interrupted before their upload: there may be thousands.
    """

    statuses: Counter[Ending] = field(default_factory=Counter)
    changes: Counter[PhotoChange] = field(default_factory=Counter)
    finished: int = 0
    renditions: int = 0
    rendition_bytes: int = 0
    rows: dict[int, SubmitResult] = field(default_factory=dict)
    errors: dict[tuple[Ending, PhotoError], ResultGroup] = field(default_factory=dict)
    other_errors: int = 0
    notices: dict[Notice, ResultGroup] = field(default_factory=dict)

    def add(self, index: int, result: SubmitResult) -> None:
        self.statuses[result.status] += 1
        if result.change and result.status in SUCCESSFUL:
            self.changes[result.change] += 1
        if result.status is Ending.INTERRUPTED and result.photo_id is None:
            return
        self.finished += 1
        self.renditions += len(result.document.renditions) if result.document else 0
        self.rendition_bytes += result.rendition_bytes
        if self.finished <= MAX_ROWS:
            self.rows[index] = result
        else:
            self.rows.clear()  # the results no longer fit a screen, so no table is printed
        if result.error is not None:
            error_kind = (result.status, result.error)
            if error_kind in self.errors or len(self.errors) < MAX_ERRORS:
                group = self.errors.setdefault(error_kind, ResultGroup())
                group.add(index, result.file)
            else:
                self.other_errors += 1
        if notice := _notice_of(result):
            if notice not in self.notices and len(self.notices) >= MAX_ERRORS:
                notice = notice._replace(reason="other reasons")
            self.notices.setdefault(notice, ResultGroup()).add(index, result.file)

    def summary(self, skipped: int) -> str:
        interrupted = self.statuses[Ending.INTERRUPTED]
        succeeded = self.changes.total()
        failed = self.statuses.total() - succeeded - interrupted
        counts = [f"{self.changes[change]} {change}" for change in PhotoChange]
        counts += [f"{skipped} skipped", f"{failed} failed"]
        if interrupted:
            counts.append(f"{interrupted} interrupted")
        return ", ".join(counts)

    @property
    def exit_status(self) -> int:
        return 0 if self.statuses.keys() <= SUCCESSFUL else 1
