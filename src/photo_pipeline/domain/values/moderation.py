"""The verdicts of moderation, and the steps from which ``verdicts.py`` builds its rules.

A preset with a gate holds (does not serve) photos until detection has passed them. If the detector
flags a photo or does not run, a moderator decides.

Photos on the blocklist (``blocklist.py``) and rejected photos are held even without a gate. Only a
moderator releases a held photo: another run does not, whatever its preset. But a check that could
not run is no finding: if nothing else holds the photo, the next run judges it like a new one.

In the functions below, *before* is the photo's moderation so far. *blocklist_label* is the label of
the entry that the photo matches, or None if it matches no entry.
"""

from collections.abc import Iterator, Mapping, Sequence
from copy import replace
from datetime import datetime
from enum import StrEnum
from typing import Any, Final, Literal

from pydantic import BaseModel, Field, model_validator

from photo_pipeline.domain.values.facts.detect import FLAGS, PAGES, UNSAFE, DetectFacts, ReportName
from photo_pipeline.runtime.omitted_fields import is_empty, is_none


class Gate(StrEnum):
    """What happens to photos that detection flags."""

    OFF = "off"  #: every photo is served at once
    HOLD = "hold"  #: flagged photos wait for a moderator
    BLOCK = "block"  #: unsafe photos are blocked, doubtful ones wait for a moderator


class Verdict(StrEnum):
    """The moderation status of a photo with a gate, or of one on the blocklist."""

    PENDING = "pending"  #: detection has not run yet
    PASSED = "passed"  #: detection found nothing
    REVIEW = "review"  #: it waits for a moderator
    BLOCKED = "blocked"  #: detection or the blocklist blocked it; a moderator may approve it
    APPROVED = "approved"  #: a moderator approved it
    REJECTED = "rejected"  #: a moderator rejected it


RELEASED: Final = frozenset({Verdict.PASSED, Verdict.APPROVED})
"""Verdicts under which the photo is served; otherwise only its status is."""
WAITING: Final = (Verdict.REVIEW, Verdict.BLOCKED)  # Verdicts that put a photo in the review list.
BY_A_PERSON: Final = (Verdict.APPROVED, Verdict.REJECTED)

FLAGGED: Final = "flagged for review by detection"
ANIMATION: Final = "a rendition is animated, and detection checks only a few frames"
_DOUBTFUL: Final = f"{FLAGGED}: the NSFW score reaches detect.review"
_EVERY_PHOTO: Final = "the preset holds every photo for review"
_NOT_RUN: Final = "detection did not run: "
_REPORTED: Final = "held because of a report"
_KNOWN: Final = "known picture: "  # the reason for a blocklisted photo, before the entry's label
_SIMILAR: Final = "similar to known picture: "
_WAS_KNOWN: Final = "held as a known picture in an earlier run"
_LOST_GATE: Final = "moved to a preset without a gate before detection had passed it"
# The prefix of a text flag that is stored as a rule, by the value of `Flag.checked`. These names
# cannot be confused with those of real rules, which never contain a colon.
_TEXT_PREFIXES: Final = {True: "text: ", False: "text not checked: "}
_DETECTORS: Final[Mapping[str, ReportName]] = {"rule": "rules", "code": "codes", "text": "text"}
"""The detector that raises each kind of flag."""


class DoubtfulLabel(str):
    """The label of a blocklist entry that a photo only resembles, so that it gets ``review``.

    Every function that takes a blocklist label accepts it. A plain string blocks the photo.
    """

    __slots__ = ()


class Flag(BaseModel, frozen=True, extra="ignore"):
    """A moderation rule, a code or a text for which detection holds the photo."""

    kind: Literal["rule", "code", "text"] = Field(description="What was found.")
    name: str = Field(
        description="The rule's name, the code's format, or the kind of text: `phone`, `email`, "
        "`url`, `handle` or `word`."
    )
    checked: bool = Field(default=True, description="False if detection could not check for it.")

    @model_validator(mode="before")
    @classmethod
    def _from_stored(cls, given: Any) -> Any:
        """Read a text flag that facts or queued events have as a rule with a prefixed name."""
        name = str(given.get("name")) if isinstance(given, Mapping) else ""
        for checked, prefix in _TEXT_PREFIXES.items():
            if name.startswith(prefix):
                return {"kind": "text", "name": name.removeprefix(prefix), "checked": checked}
        return given


class Moderation(BaseModel, frozen=True, extra="ignore"):
    """The verdict on a photo, with its reason and time."""

    gate: Gate = Field(description="The gate of the photo's preset.")
    verdict: Verdict = Field(
        default=Verdict.PENDING, description="Whether the photo may be served."
    )
    score: float | None = Field(
        default=None, description="The unsafe score, from 0 to 1. Null if detection has not run."
    )
    band: str | None = Field(
        default=None, description="The band of that score: `ok`, `review` or `block`."
    )
    reason: str | None = Field(default=None, description="Why the photo got this verdict.")
    statement: str | None = Field(
        default=None,
        exclude_if=is_none,
        description="What the moderator has written for the owner. It is plain text, so escape it "
        "in HTML. Missing if there is none.",
    )
    by: str | None = Field(default=None, description="The moderator, or null if none has decided.")
    at: datetime | None = Field(default=None, description="When the verdict was given.")
    flags: tuple[Flag, ...] = Field(
        default=(),
        exclude_if=is_empty,
        description="Why the gate held the photo. Missing if there are none.",
    )
    blocklist_label: str | None = Field(
        default=None,
        exclude_if=is_none,
        description="The label of the blocklist entry that caused this verdict. Missing otherwise.",
    )
    held_by_report: bool = Field(
        default=False,
        exclude_if=is_empty,
        description="True if a report with `hold` has caused this verdict. Missing otherwise.",
    )
    incomplete: bool = Field(
        default=False,
        exclude_if=is_empty,
        description="True if the photo is held only because a check could not run, so that a later "
        "run can pass it. Missing otherwise.",
    )
    version: str | None = Field(
        default=None,
        exclude_if=is_none,
        description="What the decision applies to: a hash of the original, the edit, and the texts "
        "and logo that users put into the watermark. Missing unless a moderator has decided.",
    )

    @property
    def released(self) -> bool:
        """Whether the photo may be served."""
        return self.verdict in RELEASED


def only_lacks_check(moderation: Moderation | None) -> bool:
    """Return whether the photo is held only because a check could not run."""
    if moderation is None or moderation.verdict is not Verdict.REVIEW:
        return False
    if moderation.incomplete:
        return True
    # Stored verdicts may have only the reason. Trust it only if the unsafe score is missing,
    # because an unchecked rule or text may have replaced the reason of an earlier hold.
    lacks_score = (moderation.reason or "").startswith(_NOT_RUN)
    has_finding = any(flag.checked for flag in moderation.flags) or mentioned_label(moderation)
    return lacks_score and not has_finding and moderation.gate is not Gate.OFF


def needs_moderator(moderation: Moderation | None) -> bool:
    """Return whether the photo is in the review list, and passing another run would not help."""
    if moderation is None or only_lacks_check(moderation):
        return False
    return moderation.verdict in WAITING


def awaiting(
    gate: Gate,
    before: Moderation | None = None,
    *,
    blocklist_label: str | None = None,
    at: datetime | None = None,
) -> Moderation | None:
    """Return the moderation of a new run, or None if no gate or blocklist entry applies.

    A moderator's decision in *before* stays valid, and so does a pending review. But a photo that
    has left the blocklist is judged anew.
    """
    if before is not None:
        loses_gate = gate is Gate.OFF and before.gate is not Gate.OFF
        if before.verdict in BY_A_PERSON:
            if loses_gate:  # a rejected photo keeps its gate, in case the rejection is withdrawn
                return None if before.released else before
            return replace(before, gate=gate)
        if has_left_blocklist(before, blocklist_label) and before.held_by_report:
            # The blocklist no longer holds the photo, but the report still does.
            before = after_hold(Moderation(gate=before.gate), at)
        if loses_gate and only_lacks_check(before):
            before = Moderation(gate=before.gate)  # detection has not passed it
        if before.verdict in WAITING and not has_left_blocklist(before, blocklist_label):
            still_waiting = before if loses_gate else replace(before, gate=gate)
            return (
                still_waiting
                if blocklist_label is None
                else _held_by_blocklist(still_waiting, blocklist_label, at)
            )
        if loses_gate and not before.released:
            return Moderation(gate=before.gate, verdict=Verdict.REVIEW, reason=_LOST_GATE, at=at)
    if gate is not Gate.OFF:
        return Moderation(gate=gate)
    return (
        None
        if blocklist_label is None
        else _held_by_blocklist(Moderation(gate=gate), blocklist_label, at)
    )


def after_hold(before: Moderation | None, at: datetime | None) -> Moderation:
    """Return the verdict after a report with ``hold``: only a moderator can release the photo."""
    if before is None:
        before = Moderation(gate=Gate.OFF)
    if only_lacks_check(before):
        # Drop the band, from which a dismissal would conclude that the photo has passed.
        before = replace(before, verdict=Verdict.PENDING, score=None, band=None)
    if before.released or before.verdict is Verdict.PENDING:
        return replace(for_review(before, _REPORTED, at), held_by_report=True)
    if blocklist_label_of(before) and not before.held_by_report:
        # Record the report too, so that the photo stays held if its blocklist entry is removed.
        return replace(before, held_by_report=True, at=at)
    return before


def after_texts(before: Moderation, flags: Sequence[Flag], at: datetime) -> Moderation:
    """Return the verdict when new texts raise *flags*; it overrides an approval."""
    flagged = replace(before, flags=_merged_flags(before.flags, flags))
    if before.verdict in (Verdict.REJECTED, Verdict.BLOCKED) or blocklist_label_of(before):
        return flagged
    reason = "; ".join(_flag_reasons(flags, DetectFacts({})))
    if before.verdict is Verdict.REVIEW and not before.held_by_report:
        if flagged == before:
            return before
        other_reason, separator, similar_label = (before.reason or FLAGGED).partition(
            f"; {_SIMILAR}"
        )
        reason = f"{other_reason}; {reason}{separator}{similar_label}"
    # A dismissal of the reports must not end this hold.
    return replace(for_review(flagged, reason, at), held_by_report=False)


def with_flags(facts: Mapping[str, Any], flags: Sequence[Flag]) -> Mapping[str, Any]:
    """Return the *facts* of detection with further *flags*, for ``judged``."""
    if not flags:
        return facts
    detected = [Flag.model_validate(each) for each in DetectFacts(facts).flags]
    return {**facts, FLAGS: [flag.model_dump() for flag in _merged_flags(detected, flags)]}


def _merged_flags(flags: Sequence[Flag], found: Sequence[Flag]) -> tuple[Flag, ...]:
    """Add the *found* flags to *flags*, where each replaces an unchecked flag of its name."""
    by_name = {(flag.kind, flag.name): flag for flag in (*flags, *found)}
    return tuple(by_name.values())


def for_review(before: Moderation, reason: str, at: datetime | None) -> Moderation:
    """Return the verdict ``review``, without any earlier decision of a moderator."""
    undecided = {"by": None, "statement": None, "version": None}
    update = {"verdict": Verdict.REVIEW, "reason": reason, "incomplete": False, "at": at}
    return before.model_copy(update=undecided | update)


def after_detection(
    before: Moderation | None,
    facts: Mapping[str, Any],
    at: datetime,
    *,
    moves: bool = False,
    blocklist_label: str | None = None,
) -> Moderation | None:
    """Return the verdict from ``judged``, but never release a photo that needs a moderator.

    Return None without a gate, unless the photo is held or has a *blocklist_label*.
    """
    decided_or_waiting = (*BY_A_PERSON, *WAITING)
    if before is None or (before.gate is Gate.OFF and before.verdict not in decided_or_waiting):
        if blocklist_label is None:
            return None
        return judged(Moderation(gate=Gate.OFF), facts, at, blocklist_label=blocklist_label)
    if isinstance(blocklist_label, DoubtfulLabel) and _waits_for_another_reason(before):
        without_blocklist = after_detection(before, facts, at, moves=moves)
        return _held_by_blocklist(without_blocklist or before, blocklist_label, at)
    after = judged(before, facts, at, moves=moves, blocklist_label=blocklist_label)
    found_nothing = after.released or after.band is None or after.incomplete
    # Without a gate, findings hold no photo, even if a report happens to hold it.
    ignores_findings = before.gate is Gate.OFF and before.held_by_report
    if needs_moderator(before) and blocklist_label is None and (found_nothing or ignores_findings):
        return _still_waiting(before, after)
    return after


def _still_waiting(before: Moderation, detected: Moderation) -> Moderation:
    """Return the verdict of a held photo, in which the latest run has found nothing that counts."""
    if blocklist_label_of(before):
        # This run may have missed the blocklist only because its hash differs, so a dismissal must
        # not release the photo. Drop the label, or `awaiting` would take the entry for removed.
        update = {"reason": _WAS_KNOWN, "blocklist_label": None, "held_by_report": False}
        return before.model_copy(update=update)
    if before.held_by_report and before.gate is not Gate.OFF:
        # A dismissal must know whether the photo has passed, even if it loses its gate first.
        passed = detected if detected.released else Moderation(gate=before.gate)
        return replace(before, score=passed.score, band=passed.band)
    return before


def judged(
    before: Moderation,
    facts: Mapping[str, Any],
    at: datetime,
    *,
    moves: bool = False,
    blocklist_label: str | None = None,
) -> Moderation:
    """Return the verdict after detection, from its *facts*; a moderator's decision stays valid.

    A photo with a *blocklist_label* is held. A photo whose renditions show the frames of an
    animation (*moves*) never passes, because detection does not see all frames. Parts that
    detection has skipped and its ``flags`` also send a photo to review, but never block it.
    """
    detection = DetectFacts(facts)
    unsafe = detection.unsafe
    update: dict[str, Any] = {
        "score": unsafe["score"] if unsafe else None,
        "band": unsafe["band"] if unsafe else None,
    }
    if before.verdict in BY_A_PERSON:
        return before.model_copy(update=update)
    if isinstance(blocklist_label, DoubtfulLabel) and before.gate is not Gate.OFF:
        without_blocklist = judged(before, facts, at, moves=moves)  # the gate may block it
        return _held_by_blocklist(without_blocklist, blocklist_label, at)
    if blocklist_label is not None:
        return _held_by_blocklist(before.model_copy(update=update), blocklist_label, at)
    verdict, reason = _verdict_from_score(detection, before.gate, moves=moves)
    if flags := tuple(map(Flag.model_validate, detection.flags)):
        reason = "; ".join(filter(None, (reason, *_flag_reasons(flags, detection))))
        verdict = Verdict.REVIEW if verdict is Verdict.PASSED else verdict
    update |= {"verdict": verdict, "reason": reason, "at": at, "flags": flags}
    has_gate = before.gate is not Gate.OFF
    update["incomplete"] = has_gate and _is_incomplete(detection, flags, moves=moves)
    return before.model_copy(update=update | {"blocklist_label": None, "held_by_report": False})


def _is_incomplete(detection: DetectFacts, flags: Sequence[Flag], *, moves: bool) -> bool:
    """Return whether a check could not run, and the other checks have found nothing."""
    if any(flag.checked for flag in flags):
        return False
    if detection.unsafe is None:
        return True
    if detection.unsafe["band"] != "ok" or moves or _skipped_parts(detection):
        return False
    # An unchecked flag of a detector that has run means too much text, which is a finding.
    has_run = [detection.report(_DETECTORS[flag.kind]).has_run for flag in flags]
    return bool(flags) and not any(has_run)


def _verdict_from_score(
    detection: DetectFacts, gate: Gate, *, moves: bool
) -> tuple[Verdict, str | None]:
    """Return the verdict that follows from the band of the unsafe score, and the reason for it."""
    unsafe = detection.unsafe
    report = detection.report(UNSAFE)
    band = unsafe["band"] if unsafe else None
    view_note = f" (view: {unsafe['view']})" if unsafe and "view" in unsafe else ""
    match band:
        case "ok" if moves:
            return Verdict.REVIEW, ANIMATION
        case "ok" if parts := _skipped_parts(detection):
            return Verdict.REVIEW, f"detection did not check: {', '.join(parts)}"
        case "ok":
            return Verdict.PASSED, None
        case "review":
            holds_all = report.thresholds.get("review") == 0
            reason = _EVERY_PHOTO if holds_all else _DOUBTFUL + view_note
            return Verdict.REVIEW, reason
        case "block":
            verdict = Verdict.BLOCKED if gate is Gate.BLOCK else Verdict.REVIEW
            return verdict, f"flagged as unsafe by detection{view_note}"
        case _:
            return Verdict.REVIEW, _NOT_RUN + (report.reason or "no unsafe detector")


def _skipped_parts(detection: DetectFacts) -> list[str]:
    """Return the unchecked parts that hold a photo. No rendition shows a further page."""
    return [part for part in detection.unchecked if part != PAGES]


def _flag_reasons(flags: Sequence[Flag], detection: DetectFacts) -> Iterator[str]:
    for kind, detector in _DETECTORS.items():
        verb = "met" if kind == "rule" else "found"
        of_kind = [flag for flag in flags if flag.kind == kind]
        if names := ", ".join(flag.name for flag in of_kind if flag.checked):
            yield f"{kind} {verb}: {names}"
        if names := ", ".join(flag.name for flag in of_kind if not flag.checked):
            report = detection.reports[detector]
            cause = "too much text" if report.has_run else report.reason  # only OCR stops early
            yield f"{kind} not checked: {names} ({cause})"


def _held_by_blocklist(before: Moderation, label: str, at: datetime | None) -> Moderation:
    """Return the verdict on a photo that matches a blocklist entry with this *label*."""
    before = replace(before, incomplete=False)
    verdict = Verdict.BLOCKED
    reason = f"{_KNOWN}{label}"
    if isinstance(label, DoubtfulLabel):
        verdict = Verdict.REVIEW
        reason = f"{_SIMILAR}{label}"
        if _waits_for_another_reason(before):
            # Only mention the entry, so that removing it does not release the photo.
            other_reason, _, _ = (before.reason or FLAGGED).partition(f"; {_SIMILAR}")
            return replace(before, reason=f"{other_reason}; {reason}")
    update = {"verdict": verdict, "reason": reason, "blocklist_label": str(label), "at": at}
    return before.model_copy(update=update)


def _waits_for_another_reason(moderation: Moderation) -> bool:
    return moderation.verdict in WAITING and blocklist_label_of(moderation) is None


def blocklist_label_of(moderation: Moderation | None) -> str | None:
    """Return the label of the blocklist entry that holds the photo, or None."""
    if moderation is None or moderation.verdict not in WAITING:
        return None
    is_doubtful = moderation.verdict is Verdict.REVIEW
    label = moderation.blocklist_label
    if label is None:  # stored verdicts may have the label only in their reason
        prefix = _SIMILAR if is_doubtful else _KNOWN
        if not moderation.reason or not moderation.reason.startswith(prefix):
            return None
        label = moderation.reason.removeprefix(prefix)
    return DoubtfulLabel(label) if is_doubtful else label


def mentioned_label(moderation: Moderation) -> DoubtfulLabel | None:
    """Return the label of an entry that the photo resembles, while it waits for another reason."""
    _, separator, label = (moderation.reason or "").partition(f"; {_SIMILAR}")
    return DoubtfulLabel(label) if separator else None


def has_left_blocklist(moderation: Moderation, matching_label: str | None) -> bool:
    """Return whether the blocklist holds the photo, although no entry matches it any more.

    This happens when the entry is removed, or the photo's file is replaced.
    """
    return matching_label is None and bool(blocklist_label_of(moderation))


def decided(
    before: Moderation,
    *,
    approve: bool,
    by: str,
    reason: str | None,
    statement: str | None = None,
    at: datetime,
) -> Moderation:
    """Return a moderator's verdict.

    If the verdict stays the same, a *reason* or *statement* of None keeps the earlier text.
    """
    verdict = Verdict.APPROVED if approve else Verdict.REJECTED
    if verdict is before.verdict:
        reason = before.reason if reason is None else reason
        statement = before.statement if statement is None else statement
    update = {
        "verdict": verdict,
        "by": by,
        "reason": reason,
        "statement": statement or None,
        "blocklist_label": None,
        "held_by_report": False,
        "incomplete": False,
        "at": at,
    }
    return before.model_copy(update=update)
