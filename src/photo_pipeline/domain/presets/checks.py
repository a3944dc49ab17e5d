"""Merge the checks of two gates, so that the result holds what either would hold."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, Final

from photo_pipeline.domain.presets.detect import DEFAULT_MIN_SCORE, DetectParameters
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.presets.stored import StoredStages, review_stage_parameters
from photo_pipeline.domain.values.moderation import Gate

_DETECT: Final = "detect"
_THRESHOLDS: Final = "rule_thresholds"
_RULE_DETAILS: Final = ("whole", "parts", "tiles")  # least thorough first


def checks_of(preset: Preset) -> StoredStages:
    """Return the stages that the gate of *preset* asks: its review stages, and ``detect``."""
    if preset.gate is Gate.OFF or _DETECT not in preset.stages:
        return {}
    return {**review_stage_parameters(preset.stages), _DETECT: preset.stages[_DETECT]}


def merged_checks(checks: StoredStages, others: StoredStages) -> StoredStages:
    """Add the *others* to *checks*. A review stage in both keeps its parameters in *checks*."""
    if not checks or not others:
        return checks or others
    return {**others, **checks, _DETECT: _merged_detection(checks[_DETECT], others[_DETECT])}


def _merged_detection(detect: Mapping[str, Any], other: Mapping[str, Any]) -> dict[str, Any]:
    merged = dict(detect)
    mergers = dict(_MERGERS)
    if other.get("rules"):
        mergers |= _MERGERS_FOR_RULES
    for name, merge in mergers.items():
        default = DetectParameters.model_fields[name].default
        value = detect.get(name, default)
        stricter = merge(value, other.get(name, default))
        if stricter != value:  # storing an omitted default would change the preset's version
            merged[name] = stricter
    merged.pop(_THRESHOLDS, None)
    if thresholds := _merged_thresholds(detect, other, _min_rule(merged)):
        merged[_THRESHOLDS] = thresholds
    return merged


def _merged_thresholds(
    detect: Mapping[str, Any], other: Mapping[str, Any], merged_min_rule: float
) -> dict[str, float]:
    """Return ``rule_thresholds`` in which each rule has the lower of its effective thresholds."""
    listed = [*detect.get(_THRESHOLDS, {}).items(), *other.get(_THRESHOLDS, {}).items()]
    if not listed:
        return {}
    lowest = _effective_thresholds(detect)
    for rule, threshold in _effective_thresholds(other).items():
        lowest[rule] = min(threshold, lowest.get(rule, threshold))
    # An entry that repeats `min_rule` stays only if a preset has it, which so keeps its version.
    return {
        rule: threshold
        for rule, threshold in lowest.items()
        if threshold != merged_min_rule or (rule, threshold) in listed
    }


def _effective_thresholds(detect: Mapping[str, Any]) -> dict[str, float]:
    listed = detect.get(_THRESHOLDS, {})
    return {rule: listed.get(rule, _min_rule(detect)) for rule in detect.get("rules", ())}


def _min_rule(detect: Mapping[str, Any]) -> float:
    return float(detect.get("min_rule", DEFAULT_MIN_SCORE))


def _union(first: Sequence[str], second: Sequence[str]) -> Sequence[str]:
    missing = [each for each in second if each not in first]
    return [*first, *missing] if missing else first


def _merged_detectors(first: Sequence[str], second: Sequence[str]) -> Sequence[str]:
    all_detectors = DetectParameters.model_fields["detectors"].default  # a marker, not a list
    if all_detectors in (tuple(first), tuple(second)):
        return list(all_detectors)
    return _union(first, second)


def _merged_rules(
    first: Mapping[str, Sequence[str]], second: Mapping[str, Sequence[str]]
) -> dict[str, Sequence[str]]:
    rules = dict(first)
    for name, phrases in second.items():
        rules[name] = _union(rules.get(name, ()), phrases)
    return rules


_MERGERS: Final[Mapping[str, Callable[[Any, Any], Any]]] = {
    "detectors": _merged_detectors,
    "review": min,
    "block": min,
    "review_codes": max,
    "review_text": _union,
    "review_words": _union,
    "review_stages": _union,
}
_MERGERS_FOR_RULES: Final[Mapping[str, Callable[[Any, Any], Any]]] = {
    "rules": _merged_rules,
    "min_rule": min,
    "rule_detail": partial(max, key=_RULE_DETAILS.index),
    "extra_tags": _union,
    "min_tag": min,
    "min_label": min,
    "min_face": min,
}
