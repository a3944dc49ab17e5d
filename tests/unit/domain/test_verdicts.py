"""The whole policy of moderation: the verdict before, the event, and the verdict after."""

import inspect
import itertools

import pytest

from photo_pipeline.domain.photo import Report, StageSlot, utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules import verdicts
from photo_pipeline.domain.rules.reports import Reports
from photo_pipeline.domain.rules.review_changes import photo_judged
from photo_pipeline.domain.values.moderation import (
    DoubtfulLabel,
    Flag,
    Gate,
    Moderation,
    Verdict,
    only_lacks_check,
)
from photo_pipeline.domain.values.status import EventType, StageStatus
from support.pipeline import make_photo

# A column is the verdict before. A photo with "none" has no gate, and all others have the gate
# `block`. A dot marks what cannot happen. Only "none", "passed" and "approved" are served.
# "waits" is the verdict `review` of a photo that only lacks a check.
POLICY = """
event                       |none     pending  passed   review   blocked  approved rejected waits
run                         |none     pending  passed   review   blocked  approved rejected waits
run, other picture          |none     pending  pending  review   blocked  approved rejected waits
run, with a gate            |pending  pending  passed   review   blocked  approved rejected waits
run, without a gate         |none     review   none     review   blocked  none     rejected review
run, blocklisted            |blocked  pending  pending  blocked  blocked  approved rejected blocked
detection, clean            |none     passed   passed   review   blocked  approved rejected passed
detection, doubtful         |none     review   review   review   review   approved rejected review
detection, unsafe           |none     blocked  blocked  blocked  blocked  approved rejected blocked
detection, rule met         |none     review   review   review   review   approved rejected review
detection, animation        |none     review   review   review   review   approved rejected review
detection, no score         |none     waits    waits    review   blocked  approved rejected waits
detection, rule unchecked   |none     waits    waits    review   blocked  approved rejected waits
detection, too much text    |none     review   review   review   review   approved rejected review
detection, blocklisted      |blocked  blocked  blocked  blocked  blocked  approved rejected blocked
detection, near an entry    |review   review   review   review   blocked  approved rejected review
detection, flagged text     |none     review   review   review   review   approved rejected review
flagged text                |review   review   review   review   blocked  review   rejected review
flagged text, clean run     |review   review   review   review   blocked  review   rejected review
edit                        |none     pending  none     review   blocked  review   rejected waits
uncovering                  |review   review   review   review   blocked  review   rejected review
new watermark               |none     pending  pending  review   blocked  review   rejected waits
new frames                  |none     pending  review   review   blocked  review   rejected waits
replacement, clean          |none     passed   passed   review   blocked  review   rejected passed
replacement, unsafe         |none     blocked  blocked  blocked  blocked  blocked  rejected blocked
replacement, blocklisted    |blocked  blocked  blocked  blocked  blocked  blocked  rejected blocked
report                      |none     pending  passed   review   blocked  approved rejected waits
report with hold            |review   review   review   review   blocked  review   rejected review
hold, dismissal             |none     passed   passed   review   blocked  approved rejected passed
hold, edit, dismissal       |none     passed   passed   review   blocked  review   rejected passed
hold, unsafe, dismissal     |none     blocked  blocked  blocked  blocked  approved rejected blocked
hold, near entry, dismissal |review   review   review   review   blocked  approved rejected review
approval                    |approved approved approved approved approved approved approved approved
rejection                   |rejected rejected rejected rejected rejected rejected rejected rejected
approval, undo              |passed   review   passed   review   blocked  approved rejected review
rejection, undo             |passed   review   passed   review   blocked  approved rejected review
withdrawal, clean           |.        .        .        .        .        passed   passed   .
withdrawal, unsafe          |.        .        .        .        .        blocked  blocked  .
withdrawal, before detection|.        .        .        .        .        pending  pending  .
withdrawal, blocklisted     |.        .        .        .        .        blocked  blocked  .
withdrawal, reopens a hold  |.        .        .        .        .        review   review   .
restore                     |none     pending  passed   review   blocked  approved rejected waits
restore, blocklisted        |blocked  blocked  blocked  blocked  blocked  approved rejected blocked
recovery                    |none     pending  passed   review   blocked  approved rejected waits
recovery, held meanwhile    |review   review   review   review   blocked  review   rejected review
upload                      |none     .        .        .        .        .        .        .
upload, with a gate         |pending  .        .        .        .        .        .        .
upload, blocklisted         |blocked  .        .        .        .        .        .        .
upload, near an entry       |review   .        .        .        .        .        .        .
"""

NOW = utc_now()
STAGES = {"resize": {"sizes": [160]}, "detect": {}}
KNOWN = "spam"
SIMILAR = DoubtfulLabel("spam")
HAS_RUN = {"detectors": {"unsafe": {"status": "run"}}}
CLEAN = {**HAS_RUN, "unsafe": {"score": 0.0, "band": "ok"}}
DOUBTFUL = {**HAS_RUN, "unsafe": {"score": 0.5, "band": "review"}}
UNSAFE = {**HAS_RUN, "unsafe": {"score": 1.0, "band": "block"}}
RULE_MET = {**CLEAN, "flags": [{"kind": "rule", "name": "knife"}]}
RULE_UNCHECKED = {
    **CLEAN,
    "detectors": {**HAS_RUN["detectors"], "rules": {"status": "not_run", "reason": "no model"}},
    "flags": [{"kind": "rule", "name": "knife", "checked": False}],
}
TOO_MUCH_TEXT = {
    **CLEAN,
    "detectors": {**HAS_RUN["detectors"], "text": {"status": "run"}},
    "flags": [{"kind": "text", "name": "phone", "checked": False}],
}
PENDING = Moderation(gate=Gate.BLOCK)
HOLD = Report(hold=True)
PHONE = [Flag(kind="text", name="phone")]


def photo_with(before, facts=CLEAN):
    preset = Preset(name="p", stages=STAGES, gate=before.gate if before else Gate.OFF)
    detect = StageSlot(status=StageStatus.DONE, facts=facts) if facts else StageSlot()
    fields = {
        "preset": preset,
        "pipeline": tuple(STAGES),
        "stages": {"resize": StageSlot(), "detect": detect},
        "moderation": before,
    }
    return make_photo().model_copy(update=fields)


def run(before, label=None, **preset_changes):
    photo = photo_with(before)
    preset = photo.preset.model_copy(update=preset_changes)
    return verdicts.on_run(photo, preset, label, reuses_detection=False, at=NOW)


def detection(before, facts, label=None, *, moves=False, flags=()):
    return verdicts.on_detection(
        before, facts, label, moves=moves, first_run=False, flags=flags, at=NOW
    )


def flagged_text(before):
    return verdicts.on_flagged_texts(before, PHONE, NOW)


def replacement(before, facts, label=None):
    voided = verdicts.on_edit(before, NOW)
    new = photo_with(before, facts).model_copy(update={"moderation": voided})
    return verdicts.on_replacement(photo_with(before), new, label, NOW)


def decision(before, *, approve):
    return verdicts.on_decision(before, approve=approve, by="moderator", reason=None, at=NOW)


def undo(before, *, approve):
    photo = photo_with(before)
    decided = decision(before, approve=approve)
    timeline = (*photo.timeline, photo_judged(photo, decided, at=NOW).entry)
    judged = photo.model_copy(update={"moderation": decided, "timeline": timeline})
    return verdicts.on_undo(judged, None, NOW)


def withdrawal(before, facts, label=None, report=None):
    photo = photo_with(before, facts)
    entry = photo.timeline[0].model_copy(update={"report": report})
    withdrawn = verdicts.on_withdrawal(photo, label, NOW)
    return verdicts.on_reopening(withdrawn, Reports((entry,), 1), NOW)


def dismissal(before, facts=CLEAN, label=None, *, edited=False):
    """Dismiss a report with `hold`, after an optional edit and a run that has found *facts*."""
    earlier = before if before and before.released else None
    photo = photo_with(before, facts)
    if earlier and earlier.verdict is Verdict.APPROVED:
        version = "another picture" if edited else photo.version
        earlier = earlier.model_copy(update={"version": version})
    held = verdicts.on_report(before, HOLD, NOW)
    if edited:
        held = verdicts.on_edit(held, NOW)
    fields = {"moderation": detection(held, facts, label), "before_hold": earlier}
    return verdicts.on_dismissal(photo.model_copy(update=fields), NOW)


def upload(gate, label=None):
    return verdicts.on_upload(Preset(name="p", stages=STAGES, gate=gate), label, NOW)


def recovery(before, held_as):
    return verdicts.on_recovery(before, held_as, None, reason="held", at=NOW)


EVENTS = {
    "run": run,
    "run, other picture": lambda before: run(before, stages={**STAGES, "resize": {}}),
    "run, with a gate": lambda before: run(before, gate=Gate.BLOCK),
    "run, without a gate": lambda before: run(before, gate=Gate.OFF),
    "run, blocklisted": lambda before: run(before, KNOWN),
    "detection, clean": lambda before: detection(before, CLEAN),
    "detection, doubtful": lambda before: detection(before, DOUBTFUL),
    "detection, unsafe": lambda before: detection(before, UNSAFE),
    "detection, rule met": lambda before: detection(before, RULE_MET),
    "detection, animation": lambda before: detection(before, CLEAN, moves=True),
    "detection, no score": lambda before: detection(before, {}),
    "detection, rule unchecked": lambda before: detection(before, RULE_UNCHECKED),
    "detection, too much text": lambda before: detection(before, TOO_MUCH_TEXT),
    "detection, blocklisted": lambda before: detection(before, CLEAN, KNOWN),
    "detection, near an entry": lambda before: detection(before, CLEAN, SIMILAR),
    "detection, flagged text": lambda before: detection(before, CLEAN, flags=PHONE),
    "flagged text": flagged_text,
    "flagged text, clean run": lambda before: detection(run(flagged_text(before)), CLEAN),
    "edit": lambda before: verdicts.on_edit(before, NOW),
    "uncovering": lambda before: verdicts.on_uncovering(before, Gate.BLOCK, NOW),
    "new watermark": lambda before: verdicts.on_new_watermark(before, NOW),
    "new frames": lambda before: verdicts.on_new_frames(before, NOW),
    "replacement, clean": lambda before: replacement(before, CLEAN),
    "replacement, unsafe": lambda before: replacement(before, UNSAFE),
    "replacement, blocklisted": lambda before: replacement(before, CLEAN, KNOWN),
    "report": lambda before: verdicts.on_report(before, Report(), NOW),
    "report with hold": lambda before: verdicts.on_report(before, HOLD, NOW),
    "hold, dismissal": dismissal,
    "hold, edit, dismissal": lambda before: dismissal(before, edited=True),
    "hold, unsafe, dismissal": lambda before: dismissal(before, UNSAFE),
    "hold, near entry, dismissal": lambda before: dismissal(before, CLEAN, SIMILAR),
    "approval": lambda before: decision(before, approve=True),
    "rejection": lambda before: decision(before, approve=False),
    "approval, undo": lambda before: undo(before, approve=True),
    "rejection, undo": lambda before: undo(before, approve=False),
    "withdrawal, clean": lambda before: withdrawal(before, CLEAN),
    "withdrawal, unsafe": lambda before: withdrawal(before, UNSAFE),
    "withdrawal, before detection": lambda before: withdrawal(before, None),
    "withdrawal, blocklisted": lambda before: withdrawal(before, CLEAN, KNOWN),
    "withdrawal, reopens a hold": lambda before: withdrawal(before, CLEAN, report=HOLD),
    "restore": lambda before: verdicts.on_restore(photo_with(before), None, NOW),
    "restore, blocklisted": lambda before: verdicts.on_restore(photo_with(before), KNOWN, NOW),
    "recovery": lambda before: recovery(before, None),
    "recovery, held meanwhile": lambda before: recovery(before, Verdict.REVIEW),
    "upload": lambda _: upload(Gate.OFF),
    "upload, with a gate": lambda _: upload(Gate.BLOCK),
    "upload, blocklisted": lambda _: upload(Gate.OFF, KNOWN),
    "upload, near an entry": lambda _: upload(Gate.OFF, SIMILAR),
}

_CELLS = [line.split("|") for line in POLICY.strip().splitlines()]
ROWS = {event.strip(): cells.split() for event, cells in _CELLS}
COLUMNS = ROWS.pop("event")


def moderation_of(column):
    if column == "waits":
        return detection(PENDING, RULE_UNCHECKED)
    return None if column == "none" else Moderation(gate=Gate.BLOCK, verdict=Verdict(column))


def verdict_after(event, column):
    after = EVENTS[event](moderation_of(column))
    if only_lacks_check(after):
        return "waits"
    return after.verdict.value if after else "none"


@pytest.mark.parametrize("event", ROWS)
def test_verdict_after_event_follows_the_policy(event):
    cells = zip(COLUMNS, ROWS[event], strict=True)
    expected = {before: after for before, after in cells if after != "."}

    assert {before: verdict_after(event, before) for before in expected} == expected


def test_policy_has_every_verdict_and_every_event():
    rules = [name for name in vars(verdicts) if name.startswith("on_")]
    this_file = inspect.getsource(inspect.getmodule(run))

    assert ["none", *Verdict, "waits"] == COLUMNS
    assert ROWS.keys() == EVENTS.keys()
    assert [name for name in rules if f"verdicts.{name}(" not in this_file] == []


def test_flagged_text_replaces_the_unchecked_flag_of_a_missing_ocr_model():
    reports = {**HAS_RUN["detectors"], "text": {"status": "not_run", "reason": "no model"}}
    without_ocr = {**TOO_MUCH_TEXT, "detectors": reports}
    waiting = detection(PENDING, without_ocr)
    assert only_lacks_check(waiting)

    for held in (detection(PENDING, without_ocr, flags=PHONE), flagged_text(waiting)):
        assert (list(held.flags), only_lacks_check(held)) == (PHONE, False)


def test_flagged_text_is_added_once_to_the_reason_of_a_held_photo():
    held = flagged_text(flagged_text(detection(PENDING, RULE_MET)))

    assert held.reason == "rule met: knife; text found: phone"


def test_dismissal_does_not_release_a_blocked_photo_that_got_another_file():
    held = verdicts.on_report(None, HOLD, NOW)
    blocked = replacement(held, CLEAN, KNOWN)
    photo = photo_with(replacement(blocked, CLEAN))

    assert verdicts.on_dismissal(photo, NOW).verdict is Verdict.BLOCKED


@pytest.mark.parametrize(("facts", "served"), [(CLEAN, True), (DOUBTFUL, False), (None, False)])
def test_dismissal_after_losing_the_gate_follows_detection(facts, served):
    held = run(verdicts.on_report(None, HOLD, NOW), gate=Gate.BLOCK)
    if facts:
        held = detection(held, facts)
    photo = photo_with(None).model_copy(update={"moderation": run(held, gate=Gate.OFF)})

    assert (verdicts.on_dismissal(photo, NOW) is None) == served


@pytest.mark.parametrize("facts", [CLEAN, DOUBTFUL])
def test_recovery_repeats_a_finding_that_has_followed_the_hold_of_a_report(facts):
    saved = verdicts.on_report(Moderation(gate=Gate.HOLD, verdict=Verdict.PASSED), HOLD, NOW)
    later = detection(saved, facts)
    beyond_reports = verdicts.is_held_beyond_reports(photo_with(later, facts), NOW)

    recovered = verdicts.on_recovery(
        saved, Verdict.REVIEW, None, beyond_reports=beyond_reports, reason="held", at=NOW
    )

    assert verdicts.detection_takes_down(saved, later) == (facts is DOUBTFUL)
    assert verdicts.on_dismissal(photo_with(recovered), NOW).released == (facts is CLEAN)


def is_served(moderation):
    return moderation is None or moderation.released


def is_served_in_the_end(moderation, events):
    """Apply the *events*, dismiss any report, and complete a run that finds nothing."""
    for event in events:
        moderation = EVENTS[event](moderation)
    if moderation and moderation.held_by_report:
        moderation = verdicts.on_dismissal(photo_with(moderation), NOW)
    return is_served(detection(run(moderation), CLEAN))


@pytest.mark.slow_variants
@pytest.mark.parametrize("facts", [{}, RULE_UNCHECKED], ids=["no score", "rule unchecked"])
@pytest.mark.parametrize("column", ["pending", "review", "blocked"])
def test_check_that_could_not_run_changes_no_later_outcome(column, facts):
    events = [
        name
        for name, cells in ROWS.items()
        if "." not in cells and "blocklisted" not in name and "near" not in name
    ]
    # An undo publishes no photo that a flag has held, even if that flag was unchecked.
    events = [name for name in events if "undo" not in name]
    twin = moderation_of(column)
    unchecked = detection(twin, facts)

    for pair in itertools.product(events, repeat=2):
        assert is_served_in_the_end(unchecked, pair) == is_served_in_the_end(twin, pair), pair


@pytest.mark.parametrize(
    ("stored", "ends"),
    [
        ({"reason": "detection did not run: the NSFW model is not downloaded"}, True),
        ({"reason": "detection did not run: no model; similar to known picture: spam"}, False),
        ({"reason": "detection did not run: x", "flags": RULE_MET["flags"]}, False),
        # This may have replaced another reason.
        ({"reason": "rule not checked: knife (x)", "flags": RULE_UNCHECKED["flags"]}, False),
    ],
)
def test_hold_of_release_0_5_ends_only_if_it_lacked_just_the_score(stored, ends):
    held = Moderation.model_validate({"gate": "block", "verdict": "review", **stored})

    assert is_served(detection(run(held), CLEAN)) == ends


def test_open_report_keeps_holding_a_photo_whose_verdict_does_not_record_it():
    held = detection(PENDING, {})
    photo = photo_with(held)
    entry = photo.timeline[0].model_copy(update={"type": EventType.PHOTO_REPORTED, "report": HOLD})
    photo = photo.model_copy(update={"timeline": (*photo.timeline, entry), "report_count": 1})

    rerun = verdicts.on_run(photo, photo.preset, None, reuses_detection=True, at=NOW)

    assert not rerun.released
    assert not verdicts.on_replacement(photo, photo, None, NOW).released


@pytest.mark.parametrize("was_passed", [False, True])
def test_dismissal_after_losing_the_gate_does_not_release_an_unchecked_photo(was_passed):
    before = detection(PENDING, CLEAN if was_passed else RULE_UNCHECKED)
    held = verdicts.on_report(before, HOLD, NOW)
    if was_passed:
        held = detection(held, RULE_UNCHECKED)
    photo = photo_with(None).model_copy(update={"moderation": run(held, gate=Gate.OFF)})

    assert not is_served(verdicts.on_dismissal(photo, NOW))


def test_withdrawal_keeps_a_finding_that_a_later_run_could_not_check():
    approved = decision(detection(PENDING, RULE_MET), approve=True)

    withdrawn = withdrawal(detection(approved, RULE_UNCHECKED), RULE_UNCHECKED)

    assert not is_served(detection(withdrawn, CLEAN))


def test_finding_is_a_takedown_but_a_missing_check_is_not():
    unchecked = detection(PENDING, RULE_UNCHECKED)
    found = detection(unchecked, RULE_MET)

    assert not verdicts.detection_takes_down(PENDING, unchecked)
    assert verdicts.detection_takes_down(unchecked, found)
