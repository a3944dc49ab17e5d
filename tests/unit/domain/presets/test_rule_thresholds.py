"""``detect.rule_thresholds`` in a presets file, and in merged checks."""

import tomllib
from itertools import product
from typing import Any

import pytest

from photo_pipeline.domain.presets.combining import preset_before_detection, preset_for_older_job
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.presets.shared import make_site_presets
from photo_pipeline.errors import InvalidPresetError
from support.presets import STAGES, preset_with

RULES = '["*"]\ndetect.rules = {wreck = ["a damaged car"], joke = ["a meme"]}\n'
SHARED = f"{RULES}detect.rule_thresholds.wreck = 0.5\n"


def shop(shared: str, own: str) -> Preset:
    tables = tomllib.loads(f"{shared}[shop.detect]\n{own}")
    return make_site_presets({}, tables, STAGES).named("shop")


def thresholds(preset: Preset) -> dict[str, float]:
    """Return the threshold of each rule, as a worker reads it from a stored photo."""
    stored = Preset.model_validate(preset.document())
    parameters = STAGES["detect"].typed(stored.stages["detect"])
    return {rule: parameters.threshold_of(rule) for rule in parameters.rules}


@pytest.mark.parametrize(
    ("own", "expected"),
    [
        ("", {"wreck": 0.5, "joke": 0.18}),
        ("min_rule = 0.7", {"wreck": 0.5, "joke": 0.7}),
        ("rule_thresholds.joke = 0.1", {"wreck": 0.5, "joke": 0.1}),
        ("Rule-Thresholds.WRECK = 1", {"wreck": 1, "joke": 0.18}),
        ("rule_thresholds.wreck = 0.1", {"wreck": 0.1, "joke": 0.18}),
        ('rules.Wreck = ["a wreck"]', {"Wreck": 0.5, "joke": 0.18}),
        ("rules.wreck = false", {"joke": 0.18}),
        ("rules = false", {}),
    ],
)
def test_shared_thresholds_are_merged_by_rule(own: str, expected: dict[str, float]) -> None:
    assert thresholds(shop(SHARED, own)) == expected


@pytest.mark.parametrize(
    ("own", "error"),
    [
        ("rule_thresholds.wrek = 0.5", "'wrek' is no rule of the preset; did you mean wreck?"),
        ("rules = false\nrule_thresholds.joke = 0.5", "'joke' is no rule of the preset; it has no"),
        ("rule_thresholds.joke = 50", "'joke': must be a number from 0.1 to 1"),
        ("rule_thresholds.joke = 0.05", "'joke': must be a number"),
        ("rule_thresholds.joke = nan", "'joke': must be a number"),
        ("rule_thresholds.joke = true", "'joke': must be a number"),
        ('rule_thresholds.joke = "0,5"', "'joke': must be a number"),
        ("rule_thresholds = 0.5", "must be a table, such as"),
        ("rule_thresholds = {joke = 0.2, Joke = 0.9}", "each rule may be listed only once"),
    ],
)
def test_mistake_is_named(own: str, error: str) -> None:
    with pytest.raises(InvalidPresetError) as raised:
        shop(SHARED, own)

    assert raised.value.message.startswith(f"shop.detect.rule_thresholds: {error}")


def test_preset_without_thresholds_stores_no_key() -> None:
    plain = shop(RULES, "")

    assert "rule_thresholds" not in plain.stages["detect"]
    assert shop(RULES, "rule_thresholds = {}").version == plain.version
    assert shop(SHARED, "rules.wreck = []").version == shop(RULES, "rules.wreck = []").version


def gated(rules: str, min_rule: float, listed: dict[str, float]) -> tuple[Preset, dict[str, float]]:
    """Return a preset, and the threshold that its author expects for each rule."""
    detect = {"rules": {name: ["a thing"] for name in rules}, "min_rule": min_rule}
    preset = preset_with({"gate": "hold", "detect": detect | {"rule_thresholds": listed}})
    return preset, dict.fromkeys(rules, min_rule) | listed


@pytest.fixture(scope="module")
def variants() -> list[tuple[Preset, dict[str, float]]]:
    tables = ({}, {"a": 0.1}, {"a": 0.3}, {"a": 0.9})
    bases = (("ab", 0.18), ("ac", 0.5))
    with_a = [gated(*base, table) for base, table in product(bases, tables)]
    return [*with_a, gated("a", 0.18, {"a": 0.9}), gated("b", 0.3, {})]


def test_merged_checks_have_the_lower_effective_threshold(variants: list[Any]) -> None:
    for (own, of_own), (new, of_new) in product(variants, repeat=2):
        expected = {rule: min(of_own.get(rule, 1), of_new.get(rule, 1)) for rule in of_own | of_new}
        if not any("rule_thresholds" in each.stages["detect"] for each in (own, new)):
            expected = dict.fromkeys(expected, min(expected.values()))  # one `min_rule` for all

        assert thresholds(preset_before_detection(own, new)) == expected
        assert thresholds(preset_for_older_job(own, new)) == expected


def test_min_rule_alone_holds_no_fewer_photos(variants: list[Any]) -> None:
    """A stored preset may have kept ``min_rule`` and lost the table."""
    presets = [preset for preset, _ in variants]
    merged = [preset_before_detection(*pair) for pair in product(presets[::3], presets)]
    for preset in (*presets, *merged):
        min_rule = preset.document()["stages"]["detect"].get("min_rule", 0.5)
        assert min_rule <= min(thresholds(preset).values())
