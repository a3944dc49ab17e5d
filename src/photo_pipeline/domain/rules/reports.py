"""Reports and appeals: each opens a review of a photo, and the next decision closes it.

An undo of that decision opens the review again, so this module also follows the decisions.

The first MAX_LISTED open reports are entries of the timeline. Further reports are only counted,
because a timeline cannot be trimmed, and anybody on a public site can send reports without end.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum
from hashlib import sha256
from itertools import pairwise
from typing import Any, Final, NamedTuple

from photo_pipeline.domain.photo import Photo, Report, TimelineEntry
from photo_pipeline.domain.values.moderation import WAITING
from photo_pipeline.domain.values.status import VERDICT_EVENTS, EventType, ReportKind

MAX_LISTED: Final = 20
"""Further open reports are only counted."""

MAX_LISTED_EVER: Final = 100
MAX_HOLDS_EVER: Final = 500
"""A timeline cannot drop entries, and must always have room for a takedown. So once it has
MAX_LISTED_EVER reports, only a hold adds another, without its reason. Even that ends with
MAX_HOLDS_EVER."""

CLOSING_EVENTS: Final = VERDICT_EVENTS | {EventType.PHOTO_DISMISSED}

MAX_COUNTED_REFERENCES: Final = 100
"""A status document keeps the references (the clients' ids) of this many unlisted reports. So one
atomic update can count a report and recognize a repeated report. A separate MongoDB collection has
the references of all unlisted reports."""


class ReviewCause(StrEnum):
    """Why a photo waits for a moderator."""

    DETECTION = "detection"  #: detection, the blocklist or the preset holds it
    REPORT = "report"  #: it has an open report
    APPEAL = "appeal"  #: it has an open appeal


@dataclass(frozen=True, slots=True)
class Reports:
    """Some reports: the timeline ``entries`` of the listed ones, and the ``count`` of all."""

    entries: tuple[TimelineEntry, ...] = ()
    count: int = 0

    def __add__(self, later: Reports) -> Reports:
        return Reports(self.entries + later.entries, self.count + later.count)

    @property
    def ask_to_hold(self) -> bool:
        return any(entry.report and entry.report.hold for entry in self.entries)

    @property
    def stored(self) -> dict[str, Any]:
        """The fields to store in the status document if these reports are open."""
        kinds = {entry.report.kind for entry in self.entries if entry.report}
        if self.count and not kinds:  # all were only counted, and their kinds are not known
            kinds = {ReportKind.REPORT}
        return {"report_count": self.count, "report_kinds": sorted(kinds)}


class StandingDecision(NamedTuple):
    """An approval or a rejection that no moderator has undone, and the reports that it closed."""

    entry: TimelineEntry
    revision: int
    closed: Reports


class _History(NamedTuple):
    """What has become of the reports and the decisions in a timeline."""

    still_open: tuple[TimelineEntry, ...]
    last_closed: Reports  # by the latest decision or dismissal
    decisions: Sequence[StandingDecision]
    last_undone: StandingDecision | None


def open_reports(photo: Photo) -> Reports:
    if not photo.report_count:
        return Reports()
    return Reports(open_report_entries(photo.timeline), photo.report_count)


def open_report_entries(timeline: Sequence[TimelineEntry]) -> tuple[TimelineEntry, ...]:
    """Return the listed open reports. *timeline* needs only its REVIEW_EVENTS."""
    return _history(timeline).still_open


def closed_reports(timeline: Sequence[TimelineEntry]) -> Reports:
    """Return the reports that the latest decision or dismissal in *timeline* has closed."""
    return _history(timeline).last_closed


def standing_decisions(photo: Photo) -> Sequence[StandingDecision]:
    """Return the decisions on *photo* that undos can go back through, oldest first."""
    return _history(photo.timeline).decisions


def last_undone_decision(photo: Photo) -> StandingDecision | None:
    """Return the undone decision, if the latest verdict is an undo that restored an earlier one."""
    return _history(photo.timeline).last_undone


def reports_after_withdrawal(photo: Photo) -> Reports:
    """Return the reports that are open after an entry ``photo.undecided``."""
    return _closed_by_verdict(standing_decisions(photo)) + open_reports(photo)


def _closed_by_verdict(decisions: Sequence[StandingDecision]) -> Reports:
    """Return the reports that the latest decision has closed, and the rejections that it repeats.

    Withdrawing repeated rejections at once must not end a hold that the first has closed.
    """
    closed = decisions[-1].closed if decisions else Reports()
    for later, earlier in pairwise(reversed(decisions)):
        if not later.entry.type is earlier.entry.type is EventType.PHOTO_REJECTED:
            break
        closed = earlier.closed + closed
    return closed


def _history(timeline: Sequence[TimelineEntry]) -> _History:
    still_open: tuple[TimelineEntry, ...] = ()
    last_closed = Reports()
    decisions: list[StandingDecision] = []
    last_undone = None
    for revision, entry in enumerate(timeline, start=1):
        if entry.type in VERDICT_EVENTS:
            last_undone = None
        if entry.report is not None:
            still_open += (entry,)
        elif entry.is_undo:
            last_undone = decisions.pop()
            still_open = last_undone.closed.entries + still_open
        # A stored withdrawal may have closed the open reports, if there were any.
        elif entry.type is EventType.PHOTO_UNDECIDED and not entry.closed_reports:
            still_open = _closed_by_verdict(decisions).entries + still_open
        elif entry.type in CLOSING_EVENTS:
            last_closed = Reports(still_open, entry.closed_reports or 0)
            still_open = ()
            if entry.type in VERDICT_EVENTS:
                decisions.append(StandingDecision(entry, revision, last_closed))
        if entry.type is EventType.PHOTO_UNDECIDED:
            decisions = []
    return _History(still_open, last_closed, decisions, last_undone)


def listed_count(photo: Photo) -> int:
    """Return how many reports the timeline of *photo* has, open or closed."""
    return sum(entry.report is not None for entry in photo.timeline)


def causes_of(photo: Photo) -> list[ReviewCause]:
    """Return why *photo* waits for a moderator; nothing if it does not."""
    causes = [ReviewCause(kind) for kind in photo.report_kinds]
    moderation = photo.moderation
    # A held photo in the trash needs no moderator, because a restore leaves it held.
    if moderation is None or moderation.verdict not in WAITING or photo.trash:
        return causes
    if moderation.held_by_report and moderation.blocklist_label is None:
        return causes
    return [ReviewCause.DETECTION, *causes]


def hash_reference(reference: str) -> str:
    return sha256(reference.encode()).hexdigest()[:24]


def listed_report(photo: Photo, reference: str) -> Report | None:
    """Return the report with this *reference* in the timeline of *photo*, if there is one."""
    reports = (entry.report for entry in photo.timeline if entry.report)
    return next((report for report in reports if report.reference == reference), None)
