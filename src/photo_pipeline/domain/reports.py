"""Reports and appeals: each opens a review of a photo, and the next decision closes it.

The first MAX_LISTED open reports are entries of the timeline. Further reports are only counted,
because a timeline cannot be trimmed, and anybody on a public site can send reports without end.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum
from hashlib import sha256
from typing import Any, Final, NamedTuple

from photo_pipeline.domain.moderation import WAITING
from photo_pipeline.domain.photo import Photo, TimelineEntry
from photo_pipeline.domain.status import VERDICT_EVENTS, EventType

MAX_LISTED: Final = 20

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

    @property
    def ask_to_hold(self) -> bool:
        return any(entry.report and entry.report.hold for entry in self.entries)

    @property
    def stored(self) -> dict[str, Any]:
        """The fields to store in the status document if these reports are open."""
        kinds = {entry.report.kind for entry in self.entries if entry.report}
        return {"report_count": self.count, "report_kinds": sorted(kinds)}


class _OpenAndClosed(NamedTuple):
    still_open: tuple[TimelineEntry, ...]
    closed: Reports  # by the latest decision


def open_reports(photo: Photo) -> Reports:
    if not photo.report_count:
        return Reports()
    still_open = _open_and_closed(photo.timeline).still_open
    return Reports(still_open, photo.report_count)


def closed_reports(timeline: Sequence[TimelineEntry]) -> Reports:
    """Return the reports that the latest decision in *timeline* has closed."""
    return _open_and_closed(timeline).closed


def _open_and_closed(timeline: Sequence[TimelineEntry]) -> _OpenAndClosed:
    still_open: tuple[TimelineEntry, ...] = ()
    closed = Reports()
    for entry in timeline:
        if entry.report is not None:
            still_open += (entry,)
        elif entry.type is EventType.PHOTO_UNDECIDED and not still_open:
            # Withdrawing a decision reopens the reports that it has closed.
            still_open = closed.entries  # see ``decision_withdrawn``
            closed = Reports()
        elif entry.type in VERDICT_EVENTS:
            closed = Reports(still_open, entry.closed_reports or 0)
            still_open = ()
    return _OpenAndClosed(still_open, closed)


def causes_of(photo: Photo) -> list[ReviewCause]:
    """Return why *photo* waits for a moderator; nothing if it does not."""
    causes = [ReviewCause(kind) for kind in photo.report_kinds]
    moderation = photo.moderation
    if moderation is None or moderation.verdict not in WAITING:
        return causes
    if moderation.held_by_report and moderation.blocklist_label is None:
        return causes
    return [ReviewCause.DETECTION, *causes]


def hash_reference(reference: str) -> str:
    return sha256(reference.encode()).hexdigest()[:24]


def has_reference(photo: Photo, reference: str) -> bool:
    """Return whether the status document shows that a report had this *reference*."""
    listed = (entry.report.reference for entry in photo.timeline if entry.report)
    return reference in listed or hash_reference(reference) in photo.counted_references
