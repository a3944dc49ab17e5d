"""Rules and extra tags in presets, and the verdicts on flagged photos."""

import re
import tomllib
from typing import Any, Final

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.values.moderation import (
    Gate,
    Moderation,
    Verdict,
    after_detection,
    decided,
    judged,
)
from photo_pipeline.errors import InvalidPresetError
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.stages.detect import STAGE

MET: Final = {"kind": "rule", "name": "weapon"}
NOT_CHECKED: Final = {**MET, "checked": False}
CODE: Final = {"kind": "code", "name": "qr_code"}
BLOCKING: Final = Moderation(gate=Gate.BLOCK)


def _stored(lines: str) -> Any:
    stages = {name: load(name) for name in ("resize", "detect")}
    return (
        make_presets(tomllib.loads(f"[own.detect]\n{lines}"), stages).named("own").stages["detect"]
    )


def _facts(band: str, *flags: dict[str, Any]) -> dict[str, Any]:
    reports = {"unsafe": {"status": "run"}, "rules": {"status": "not_run", "reason": "no model"}}
    return {"detectors": reports, "unsafe": {"score": 0.1, "band": band}, "flags": list(flags)}


@pytest.mark.parametrize("typed", ['["a gun", " a  knife", "a gun", ""]', '"a gun, a knife"'])
def test_phrases_are_a_list_or_a_text(typed: str) -> None:
    stored = _stored(f"rules.weapon = {typed}\nextra-tags = {typed.upper()}")
    assert stored["rules"] == {"weapon": ["a gun", "a knife"]}
    assert stored["extra_tags"] == ["a gun", "a knife"]


def test_unused_parameters_and_vectors_are_not_stored() -> None:
    typed = 'min_tag = 0.5\nrules = {}\nreview_codes = false\nphrase_vectors = {a = "00"}'
    assert _stored(typed) == _stored("")


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        ('rules = ["a gun"]', "own.detect.rules: must be a table, such as rules.weapon"),
        ("rules.weapon = []", "rules: weapon: must have at least one phrase"),
        ("rules.weapon = [7]", "rules: weapon: must be a list of texts"),
        (f'rules.weapon = "{"x" * 201}"', "weapon: a text must have at most 200 characters"),
        ('rules."$a.b" = "a gun"', "a name has up to 64 letters"),
        (f"extra_tags = {[str(n) for n in range(401)]}", "at most 400 phrases"),
        ('extra_tags = "yak"\ndetectors = ["faces"]', "extra_tags needs the detector tags"),
        ('review_codes = true\ndetectors = ["unsafe"]', "review_codes needs the detector codes"),
    ],
    ids=lambda text: text[:30],
)
def test_mistakes_are_named(lines: str, message: str) -> None:
    with pytest.raises(InvalidPresetError, match=re.escape(message)):
        _stored(lines)


@pytest.mark.parametrize(
    ("facts", "verdict", "reason"),
    [
        (_facts("ok"), Verdict.PASSED, None),
        (_facts("ok", MET, CODE), Verdict.REVIEW, "rule met: weapon; code found: qr_code"),
        (_facts("ok", NOT_CHECKED), Verdict.REVIEW, "rule not checked: weapon (no model)"),
        (_facts("block", MET), Verdict.BLOCKED, "flagged as unsafe by detection; rule met: weapon"),
    ],
)
def test_flags_hold_a_photo_but_never_block_it(
    facts: dict[str, Any], verdict: Verdict, reason: str | None
) -> None:
    moderation = judged(BLOCKING, facts, utc_now())
    assert (moderation.verdict, moderation.reason) == (verdict, reason)
    assert ("flags" in moderation.model_dump()) is (reason is not None)


def test_reason_of_a_doubtful_photo_names_the_check() -> None:
    assert "the NSFW score" in judged(BLOCKING, _facts("review"), utc_now()).reason


def test_flags_do_nothing_without_a_gate() -> None:
    assert after_detection(None, _facts("ok", MET), utc_now()) is None


def test_another_run_neither_releases_a_flagged_photo_nor_holds_an_approved_one() -> None:
    held = judged(BLOCKING, _facts("ok", MET), utc_now())
    assert after_detection(held, _facts("ok"), utc_now()) == held
    approved = decided(held, approve=True, by="ada", reason=None, at=utc_now())
    assert after_detection(approved, _facts("ok", MET, CODE), utc_now()) == approved


@pytest.mark.parametrize(
    ("band", "verdict"),
    [("ok", Verdict.PASSED), ("review", Verdict.REVIEW), ("block", Verdict.REVIEW)],
)
def test_hold_for_an_unchecked_rule_ends_only_if_the_score_was_harmless(
    band: str, verdict: Verdict
) -> None:
    held = judged(Moderation(gate=Gate.HOLD), _facts(band, NOT_CHECKED), utc_now())
    assert held.verdict is Verdict.REVIEW
    after = after_detection(held, _facts("ok"), utc_now())
    assert after is not None
    assert after.verdict is verdict


@pytest.mark.parametrize(
    ("typed", "expected"), [("", 0.18), ("min_rule = 0.5", 0.5), ("min-rule = 0.7", 0.7)]
)
def test_worker_gets_the_limit_of_rules(typed: str, expected: float) -> None:
    stored = _stored(f'rules.pet = "a cat"\n{typed}')
    assert STAGE.typed(stored).wanted["rules"] == {"score": expected}
    assert stored.get("min_rule", 0.5) == expected  # the stored form omits the default


def test_preset_without_rules_stores_no_limit() -> None:
    assert "min_rule" not in _stored("")
