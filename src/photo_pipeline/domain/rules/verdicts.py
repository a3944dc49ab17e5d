"""The verdict that a photo has after each event of its life.

Each ``on_`` function is one event, and returns the photo's new moderation. None means that the
photo has no verdict, and is served. ``moderation.py`` has the steps that these functions combine;
no other module calls those steps. ``tests/unit/domain/test_verdicts.py`` shows the whole policy as
one table.

A *blocklist_label* is the label of the blocklist entry that the photo matches, or None.
"""

from collections.abc import Mapping, Sequence
from copy import replace
from datetime import datetime
from typing import Any, Final

from photo_pipeline.domain.photo import DETECT, RESIZE, Photo, Report
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.presets.stored import review_stage_parameters, review_stages
from photo_pipeline.domain.rules.published_texts import text_flags
from photo_pipeline.domain.rules.reports import Reports, open_reports, standing_decisions
from photo_pipeline.domain.values.moderation import (
    ANIMATION,
    BY_A_PERSON,
    FLAGGED,
    WAITING,
    Flag,
    Gate,
    Moderation,
    Verdict,
    after_detection,
    after_hold,
    after_texts,
    awaiting,
    blocklist_label_of,
    decided,
    for_review,
    has_left_blocklist,
    judged,
    mentioned_label,
    needs_moderator,
    only_lacks_check,
    with_flags,
)
from photo_pipeline.domain.values.stage import STAGE_FLAGS
from photo_pipeline.domain.values.status import EventType, StageStatus

_EDITED: Final = "edited after its approval"
_HELD_BEFORE: Final = "it may have been held before the decision that was undone"
_DECIDED_EARLY: Final = "a moderator had decided before detection passed it"
_UNCOVERED: Final = "its cover was removed"
_NEW_WATERMARK: Final = "its watermark has changed since its approval"


def on_upload(preset: Preset, blocklist_label: str | None, at: datetime) -> Moderation | None:
    """Return the verdict of a new photo."""
    return awaiting(preset.gate, blocklist_label=blocklist_label, at=at)


def on_run(
    photo: Photo,
    preset: Preset,
    blocklist_label: str | None,
    *,
    reuses_detection: bool,
    at: datetime,
) -> Moderation | None:
    """Return the verdict with which *photo* starts another run with *preset*."""
    before = _with_open_hold(photo, photo.moderation, at)
    if _loses_flag(photo, preset) and is_pending(photo):  # its run has failed before detection
        before = for_review(Moderation(gate=photo.preset.gate), FLAGGED, at)
    if was_uncovered(photo) and before and has_left_blocklist(before, blocklist_label):
        before = on_uncovering(None, before.gate, at)
    initial = awaiting(preset.gate, before, blocklist_label=blocklist_label, at=at)
    if initial is None:
        return None
    if reuses_detection:  # detection will not run again, so judge its earlier results now
        facts = _findings(replace(photo, preset=preset))
        return after_detection(
            initial, facts, at, moves=photo.shows_frames, blocklist_label=blocklist_label
        )
    if photo.moderation and blocklist_label is None and _stays_passed(photo, preset):
        return replace(photo.moderation, gate=preset.gate)
    return initial


def _findings(photo: Photo) -> Mapping[str, Any]:
    """Return the facts of ``detect``, with the flags for the texts that *photo* has by now."""
    return with_flags(photo.facts(DETECT), text_flags(photo))


def _loses_flag(photo: Photo, preset: Preset) -> bool:
    """Return whether *preset* drops or changes a review stage that has flagged *photo*."""
    kept = review_stage_parameters(preset.stages)
    for name, parameters in review_stage_parameters(photo.preset.stages).items():
        if kept.get(name) != parameters and photo.facts(name).get(STAGE_FLAGS):
            return True
    return False


def _with_open_hold(photo: Photo, moderation: Moderation | None, at: datetime) -> Moderation | None:
    """Return *moderation* with the hold that the open reports of *photo* ask for.

    A verdict does not record a hold that was sent while the photo already waited for review.
    """
    return after_hold(moderation, at) if open_reports(photo).ask_to_hold else moderation


def _stays_passed(photo: Photo, preset: Preset) -> bool:
    """Return whether the photo has passed, and *preset* changes neither picture nor checks."""
    passed = photo.moderation is not None and photo.moderation.verdict is Verdict.PASSED
    stages = (RESIZE, *review_stages(preset.stages), DETECT)
    is_same = all(preset.stages.get(stage) == photo.preset.stages.get(stage) for stage in stages)
    return passed and is_same


def on_detection(
    before: Moderation | None,
    facts: Mapping[str, Any],
    blocklist_label: str | None,
    *,
    moves: bool,
    first_run: bool,
    has_open_hold: bool = False,
    flags: Sequence[Flag] = (),
    at: datetime,
) -> Moderation | None:
    """Return the verdict that follows from the *facts* of ``detect`` and from the blocklist.

    *moves* is ``Photo.shows_frames``. *has_open_hold* is true if an open report asks for a hold.
    *flags* are those of the photo's texts.
    """
    if has_open_hold and only_lacks_check(before):
        # The stored verdict of a queued run may lack the hold.
        before = after_hold(before, at)
    if first_run and before is not None:
        # The blocklist may have changed since the upload.
        before = awaiting(before.gate, before, blocklist_label=blocklist_label, at=at)
    return after_detection(
        before, with_flags(facts, flags), at, moves=moves, blocklist_label=blocklist_label
    )


def missing_check(facts: Mapping[str, Any], at: datetime) -> str | None:
    """Return why a gate would hold a still photo with these *facts*, if a check is all it lacks."""
    detected = judged(Moderation(gate=Gate.HOLD), facts, at)
    return detected.reason if detected.incomplete else None


def on_edit(before: Moderation | None, at: datetime) -> Moderation | None:
    """Return what remains of a verdict when the picture is edited; a held photo stays held.

    Detection judges a passed photo again. An approved photo goes back to a moderator, because
    detection may miss the reason for which it was held.
    """
    if before is None or before.verdict is Verdict.PASSED:
        return None
    if before.verdict is Verdict.APPROVED:
        return for_review(before, _EDITED, at)
    return before


def on_flagged_texts(before: Moderation | None, flags: Sequence[Flag], at: datetime) -> Moderation:
    """Return the verdict when an edit or a watermark gives the photo texts that raise *flags*.

    The photo may lack a gate, because the current version of its preset checks edits too.
    """
    return after_texts(before or Moderation(gate=Gate.OFF), flags, at)


def on_uncovering(before: Moderation | None, gate: Gate, at: datetime) -> Moderation:
    """Return the verdict when a covered region may be visible again, even without a *gate*.

    Detection has missed that region once, so a moderator must look. *before* is from ``on_edit``.
    """
    if before is None:
        return for_review(Moderation(gate=gate), _UNCOVERED, at)
    if before.verdict in (Verdict.REJECTED, Verdict.BLOCKED) or blocklist_label_of(before):
        return before
    # A dismissal of the reports must not end this hold.
    return replace(for_review(before, _UNCOVERED, at), held_by_report=False)


def was_uncovered(photo: Photo) -> bool:
    """Return whether *photo* has lost a cover, so that nothing but an approval releases it."""
    return photo.last_edit is not None and photo.last_edit.uncovered


def on_new_watermark(before: Moderation | None, at: datetime) -> Moderation | None:
    """Return what remains of a verdict when the watermark shows what no list can check."""
    if before is not None and before.verdict is Verdict.APPROVED:
        return for_review(before, _NEW_WATERMARK, at)
    if before is not None and before.verdict is Verdict.PASSED:
        return awaiting(before.gate)  # detection must pass the photo again
    return before


def on_new_frames(before: Moderation | None, at: datetime) -> Moderation | None:
    """Return the verdict when an animation that had only stills gets a rendition with frames."""
    if before and (before.released or _is_held_only_by_report(before)):
        # A dismissal of the reports must not end this hold.
        return replace(for_review(before, ANIMATION, at), held_by_report=False)
    return before


def on_replacement(
    photo: Photo, new: Photo, blocklist_label: str | None, at: datetime
) -> Moderation | None:
    """Return the verdict when *photo* becomes *new*, which has another file and its results.

    The moderation of *new* is the result of ``on_edit``. *blocklist_label* is that of the new file.
    """
    # A photo that the blocklist holds stays held, although its new file may match no entry.
    holding_label = blocklist_label or blocklist_label_of(photo.moderation)
    before = _with_open_hold(photo, new.moderation, at)
    initial = awaiting(new.preset.gate, before, blocklist_label=holding_label, at=at)
    return after_detection(
        initial, _findings(new), at, moves=new.shows_frames, blocklist_label=blocklist_label
    )


def on_report(before: Moderation | None, report: Report, at: datetime) -> Moderation | None:
    """Return the verdict after a report or an appeal. Only a report with ``hold`` changes it."""
    return after_hold(before, at) if report.hold else before


def on_dismissal(photo: Photo, at: datetime) -> Moderation | None:
    """Return the verdict that *photo* would have if its open reports had never asked for a hold."""
    held = photo.moderation
    earlier = photo.before_hold
    if held is None or held.verdict not in WAITING:
        return held
    if earlier and earlier.verdict is Verdict.APPROVED and not _has_new_picture(photo, earlier):
        return awaiting(photo.preset.gate, earlier) if _has_new_run(photo, earlier) else earlier
    if not held.held_by_report:  # detection holds it
        return held
    if blocklist_label_of(held):
        return replace(held, held_by_report=False)
    if earlier and earlier.verdict is Verdict.APPROVED:
        return on_edit(earlier, at)
    unheld = replace(photo, moderation=_without_report(photo, held, at))
    return _with_blocklist(unheld, mentioned_label(held), at)


def _without_report(photo: Photo, held: Moderation, at: datetime) -> Moderation | None:
    """Return the verdict of a photo without an approval, which only a report holds."""
    earlier = photo.before_hold
    pending = Moderation(gate=held.gate)
    if held.gate is Gate.OFF:
        return earlier
    if photo.preset.gate is Gate.OFF:  # the photo has lost its gate while it was held
        has_passed = held.band == "ok"
        return None if has_passed else awaiting(Gate.OFF, earlier or pending, at=at)
    if _awaits_detection(photo):
        return pending
    detected = judged(pending, _findings(photo), at, moves=photo.shows_frames)
    is_unchanged = earlier is not None and detected == replace(earlier, at=at)
    return earlier if is_unchanged else detected


def _has_new_run(photo: Photo, verdict: Moderation) -> bool:
    starts = [entry.at for entry in photo.timeline if entry.type is EventType.PHOTO_QUEUED]
    return verdict.at is None or any(start >= verdict.at for start in starts)


def _has_new_picture(photo: Photo, verdict: Moderation) -> bool:
    """Return whether an edit, a new file or a new watermark has followed the *verdict*."""
    if photo.last_edit and verdict.at and photo.last_edit.at > verdict.at:
        return True
    return verdict.version not in (None, photo.version)


def on_decision(
    before: Moderation | None,
    *,
    approve: bool,
    by: str,
    reason: str | None,
    statement: str | None = None,
    at: datetime,
) -> Moderation:
    """Return the verdict after a moderator has approved or rejected the photo."""
    before = before or Moderation(gate=Gate.OFF)
    return decided(before, approve=approve, by=by, reason=reason, statement=statement, at=at)


def replaced_by_decision(photo: Photo, at: datetime) -> Moderation:
    """Return what an undo needs of the verdict that a decision on *photo* replaces.

    The hold of a report is left out, because the undo reopens that report.
    """
    replaced = on_dismissal(photo, at) or Moderation(gate=Gate.OFF, verdict=Verdict.PASSED)
    return replace(replaced, score=None, band=None, flags=())


def replaced_by_recovery(photo: Photo, at: datetime) -> Moderation:
    """Return the same for a decision that ``recover`` repeats. Its record omits what it replaced.

    The photo may have been held or rejected since the backup, so an undo must not release it.
    """
    replaced = replaced_by_decision(photo, at)
    if replaced.verdict is Verdict.REJECTED or needs_moderator(replaced):
        return replaced
    return for_review(replaced, _HELD_BEFORE, at)


def on_undo(photo: Photo, blocklist_label: str | None, at: datetime) -> Moderation:
    """Return the verdict of *photo* without its latest decision, and without the hold of reports.

    An earlier decision or hold applies again. Otherwise the photo gets the verdict of detection,
    which may have run since, but which publishes no photo that the gate still held then.
    """
    current = photo.moderation or Moderation(gate=Gate.OFF)
    replaced = _replaced_verdict(photo, at)
    if replaced and replaced.verdict is Verdict.APPROVED and _has_changed_since(photo, replaced):
        replaced = for_review(replaced, _EDITED, at)
    if replaced is None:
        return on_withdrawal(photo, blocklist_label, at)
    findings = {name: getattr(current, name) for name in ("gate", "score", "band", "flags")}
    restored = replaced.model_copy(update=findings)
    if restored.verdict in BY_A_PERSON:
        return restored
    detected = on_withdrawal(photo, blocklist_label, at)
    if needs_moderator(replaced) and not needs_moderator(detected):
        return replace(restored, at=at)
    if replaced.verdict is Verdict.PENDING and detected.released:  # it was not public before
        return for_review(restored, _DECIDED_EARLY, at)
    return detected


def _replaced_verdict(photo: Photo, at: datetime) -> Moderation | None:
    """Return the verdict that the latest decision has replaced; None for that of detection.

    A stored decision may lack it. In doubt, that verdict was a hold.
    """
    decisions = standing_decisions(photo)
    if decisions and (replaced := decisions[-1].entry.replaced):
        return replaced.moderation
    current = photo.moderation or Moderation(gate=Gate.OFF)
    held = for_review(current, _HELD_BEFORE, at)
    if not decisions[:-1]:
        has_closed_reports = any(decision.closed.count for decision in decisions)
        has_released_it = current.verdict is Verdict.APPROVED and not has_closed_reports
        return held if has_released_it else None
    entry, revision, _ = decisions[-2]
    is_approval = entry.type is EventType.PHOTO_APPROVED
    changes = (EventType.PHOTO_QUEUED, EventType.PHOTO_EDITED)
    if is_approval and any(later.type in changes for later in photo.timeline[revision:]):
        return held
    return Moderation(
        gate=current.gate,
        verdict=Verdict.APPROVED if is_approval else Verdict.REJECTED,
        by=entry.by,
        reason=entry.reason,
        statement=entry.statement,
        at=entry.at,
    )


def _has_changed_since(photo: Photo, approval: Moderation) -> bool:
    """Return whether *photo* has a picture or a text that *approval* does not cover."""
    replacing_revision = standing_decisions(photo)[-1].revision
    return _has_new_picture(photo, approval) or (photo.swapped_after or 0) >= replacing_revision


def on_withdrawal(photo: Photo, blocklist_label: str | None, at: datetime) -> Moderation:
    """Return the verdict of *photo* without any decision, and without the hold of reports."""
    moderation = _without_decision(photo, blocklist_label, at)
    return on_uncovering(moderation, moderation.gate, at) if was_uncovered(photo) else moderation


def on_reopening(before: Moderation, reports: Reports, at: datetime) -> Moderation:
    """Return the verdict when an undo has opened *reports* again."""
    return after_hold(before, at) if reports.ask_to_hold else before


def _without_decision(photo: Photo, blocklist_label: str | None, at: datetime) -> Moderation:
    """Return the verdict that detection and the blocklist give *photo*."""
    before = photo.moderation or Moderation(gate=Gate.OFF)
    pending = Moderation(gate=before.gate)
    detected = judged(
        pending, _findings(photo), at, moves=photo.shows_frames, blocklist_label=blocklist_label
    )
    is_blocklisted = blocklist_label is not None

    # Check for findings too: a stored photo may be flagged although its gate is off.
    only_decision_held_it = (
        before.gate is Gate.OFF and not is_blocklisted and not _has_findings(before)
    )
    if only_decision_held_it:
        return replace(detected, verdict=Verdict.PASSED, reason=None, flags=())

    had_other_flags = before.flags not in ((), detected.flags)
    flagged_by_earlier_run = had_other_flags or before.band not in (None, detected.band)
    if (detected.released or detected.incomplete) and flagged_by_earlier_run:
        # Passing a later run is not enough: a moderator must review the photo.
        return for_review(before, FLAGGED, at)

    must_wait_for_detection = (
        _awaits_detection(photo) and not is_blocklisted and not _has_findings(detected)
    )
    return pending if must_wait_for_detection else detected


def _has_findings(moderation: Moderation) -> bool:
    return moderation.band not in (None, "ok") or bool(moderation.flags)


def _awaits_detection(photo: Photo) -> bool:
    gated = photo.preset.gate is not Gate.OFF and DETECT in photo.pipeline
    return gated and photo.stages[DETECT].status is not StageStatus.DONE


def on_restore(photo: Photo, blocklist_label: str | None, at: datetime) -> Moderation | None:
    """Return the verdict of *photo* when it leaves the trash. Only the blocklist changes it."""
    return _with_blocklist(photo, blocklist_label, at)


def _with_blocklist(photo: Photo, blocklist_label: str | None, at: datetime) -> Moderation | None:
    if blocklist_label is None:
        return photo.moderation
    initial = awaiting(photo.preset.gate, photo.moderation, blocklist_label=blocklist_label, at=at)
    facts = _findings(photo)
    return after_detection(
        initial, facts, at, moves=photo.shows_frames, blocklist_label=blocklist_label
    )


def on_recovery(
    before: Moderation | None,
    held_as: Verdict | None,
    blocklist_label: str | None,
    *,
    beyond_reports: bool = False,
    reason: str,
    at: datetime,
) -> Moderation | None:
    """Return the verdict of a photo from a database backup, which was later *held_as*.

    With *beyond_reports*, the hold of a report is not enough, because a dismissal would end it.
    """
    needs_own_hold = beyond_reports and _is_held_only_by_report(before)
    if held_as is None or (_stays_held(before, blocklist_label) and not needs_own_hold):
        return before
    gate = before.gate if before else Gate.OFF
    return Moderation(gate=gate, verdict=held_as, reason=reason, at=at)


def _stays_held(moderation: Moderation | None, blocklist_label: str | None) -> bool:
    """Return whether *moderation* holds its photo, and will still do so in another run."""
    if moderation is None or moderation.verdict not in (*WAITING, Verdict.REJECTED):
        return False
    is_judged_anew = only_lacks_check(moderation) or has_left_blocklist(moderation, blocklist_label)
    return not is_judged_anew


def without_hold(photo: Photo, at: datetime) -> Photo:
    """Return *photo* with the verdict that a dismissal of its reports would give it."""
    return replace(photo, moderation=on_dismissal(photo, at))


def is_pending(photo: Photo) -> bool:
    """Return whether detection has yet to judge *photo*, even if a report holds it meanwhile."""
    moderation = on_dismissal(photo, photo.updated_at)
    return moderation is not None and moderation.verdict is Verdict.PENDING


def is_held_beyond_reports(photo: Photo, at: datetime) -> bool:
    """Return whether *photo* would wait for a moderator even after a dismissal of its reports."""
    return needs_moderator(on_dismissal(photo, at))


def begins_to_hold(before: Moderation | None, after: Moderation | None) -> bool:
    """Return whether a photo that was served with the verdict *before* is held *after*."""
    was_served = before is None or before.released
    return was_served and after is not None and not after.released


def detection_takes_down(before: Moderation | None, after: Moderation | None) -> bool:
    """Return whether the verdict from ``on_detection`` begins a hold that needs a recovery record.

    The record keeps the photo held even if the database is replaced by an older backup. A first run
    needs it too, because a check may give another result when it is repeated.
    """
    if begins_to_hold(before, after):
        return True
    return _has_own_hold(after) and not _has_own_hold(before)


def _has_own_hold(moderation: Moderation | None) -> bool:
    return needs_moderator(moderation) and not _is_held_only_by_report(moderation)


def _is_held_only_by_report(moderation: Moderation | None) -> bool:
    return bool(moderation and moderation.held_by_report and not blocklist_label_of(moderation))
