"""The changes that reports and moderators make to a photo, in any status.

Each requires the revision of the photo, so the first of two concurrent decisions wins. Its event is
pending in the outbox.
"""

from copy import replace
from datetime import datetime
from typing import Any

from photo_pipeline.domain.photo import Photo, Replaced, Report, TimelineEntry
from photo_pipeline.domain.rules import verdicts
from photo_pipeline.domain.rules.changes import Change, PurgeCause, dump_moderation
from photo_pipeline.domain.rules.reports import (
    Reports,
    open_reports,
    reports_after_withdrawal,
    standing_decisions,
)
from photo_pipeline.domain.values.actor import NOBODY, Actor
from photo_pipeline.domain.values.moderation import BY_A_PERSON, Moderation, Verdict
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.domain.values.status import EventType


def photo_reported(
    photo: Photo, report: Report, *, reason: str | None, actor: Actor = NOBODY, at: datetime
) -> Change:
    """Open a review of *photo*."""
    sets: dict[str, Any] = {"report_kinds": sorted({*photo.report_kinds, report.kind})}
    moderation = verdicts.on_report(photo.moderation, report, at)
    is_takedown = moderation != photo.moderation
    if is_takedown:
        sets["moderation"] = dump_moderation(moderation)
    if verdicts.begins_to_hold(photo.moderation, moderation):
        sets["before_hold"] = dump_moderation(photo.moderation)
    entry = TimelineEntry(at=at, type=EventType.PHOTO_REPORTED, reason=reason, report=report)
    change = _review_change(photo, sets, entry, is_takedown=is_takedown)
    return replace(change, increments={"report_count": 1}).made_by(actor)


def reports_dismissed(photo: Photo, *, by: str, reason: str | None, at: datetime) -> Change:
    """Close the open reports of *photo* and lift their hold, without a decision on the photo."""
    moderation = verdicts.on_dismissal(photo, at)
    entry = TimelineEntry(
        at=at,
        type=EventType.PHOTO_DISMISSED,
        by=by,
        reason=reason,
        closed_reports=photo.report_count,
    )
    sets = _verdict_fields(moderation, still_open=Reports())
    # Lifting a hold needs a record too, or `recover` would repeat the hold.
    return _review_change(photo, sets, entry, is_takedown=moderation != photo.moderation)


def photo_judged(
    photo: Photo, moderation: Moderation, *, replaced: Replaced | None = None, at: datetime
) -> Change:
    """Record a moderator's approval or rejection, and close the open reports.

    *replaced* is what an undo brings back. It defaults to the current verdict.
    """
    is_approval = moderation.verdict is Verdict.APPROVED
    entry = TimelineEntry(
        at=at,
        type=_event_type(moderation),
        by=moderation.by,
        reason=moderation.reason,
        statement=moderation.statement,
        closed_reports=photo.report_count or None,
        replaced=replaced or Replaced(moderation=verdicts.replaced_by_decision(photo, at)),
    )
    judged_version = replace(moderation, version=photo.version)
    sets = _verdict_fields(judged_version, still_open=Reports())
    if is_approval and photo.last_edit and not verdicts.without_hold(photo, at).holds(ORIGINAL):
        # The approval of a crop would otherwise withhold an original that was served.
        sets["last_edit.original_released"] = True
    if is_approval and photo.unchecked_texts:
        sets["unchecked_texts"] = ()
    return _review_change(photo, sets, entry, is_takedown=not is_approval)


def decision_undone(
    photo: Photo, *, by: str, reason: str | None, blocklist_label: str | None = None, at: datetime
) -> Change:
    """Undo the latest decision. The reports that it has closed are open again, with their hold.

    If an earlier decision applies again, the entry has its type. So subscribers, caches and
    recovery records treat it like that decision. *blocklist_label* is that of a matching entry.
    """
    restored = verdicts.on_undo(photo, blocklist_label, at)
    if restored.verdict not in BY_A_PERSON:
        return _undecided(photo, restored, by=by, reason=reason, at=at)
    reports = standing_decisions(photo)[-1].closed + open_reports(photo)
    if verdicts.on_reopening(restored, reports, at) != restored:  # a hold suspends the approval
        change = _undecided(photo, restored, by=by, reason=reason, at=at)
        return replace(change, sets={**change.sets, "before_hold": dump_moderation(restored)})
    entry = TimelineEntry(
        at=at,
        type=_event_type(restored),
        by=by,
        reason=reason,
        statement=restored.statement,
        is_undo=True,
    )
    sets = _verdict_fields(restored, still_open=reports)
    return _review_change(photo, sets, entry, is_takedown=not restored.released)


def decisions_withdrawn(
    photo: Photo, *, by: str, reason: str | None, blocklist_label: str | None, at: datetime
) -> Change:
    """Withdraw all decisions at once, so that the verdict of detection applies again."""
    moderation = verdicts.on_withdrawal(photo, blocklist_label, at)
    return _undecided(photo, moderation, by=by, reason=reason, at=at)


def _undecided(
    photo: Photo, moderation: Moderation, *, by: str, reason: str | None, at: datetime
) -> Change:
    reports = reports_after_withdrawal(photo)
    entry = TimelineEntry(at=at, type=EventType.PHOTO_UNDECIDED, by=by, reason=reason)
    sets = _verdict_fields(verdicts.on_reopening(moderation, reports, at), still_open=reports)
    return _review_change(photo, sets, entry, is_takedown=True)


def _event_type(decision: Moderation) -> EventType:
    return EventType.PHOTO_APPROVED if decision.released else EventType.PHOTO_REJECTED


def _verdict_fields(moderation: Moderation | None, *, still_open: Reports) -> dict[str, Any]:
    return {"moderation": dump_moderation(moderation), "before_hold": None, **still_open.stored}


def _review_change(
    photo: Photo, sets: dict[str, Any], entry: TimelineEntry, *, is_takedown: bool
) -> Change:
    return Change(
        photo_status=photo.status,
        sets=sets,
        expects={"revision": photo.revision},
        fills_outbox=True,
        purge=PurgeCause.TAKEDOWN if is_takedown else None,
        entry=entry,
    )
