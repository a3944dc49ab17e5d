"""A new preset for an owner's edit, a queued photo or the trash loosens no restriction."""

from itertools import product
from typing import Any

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.presets.combining import (
    preset_before_detection,
    preset_for_older_job,
    preset_for_owner,
    preset_in_trash,
)
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.presets.preset import Preset, Serve, make_presets
from photo_pipeline.domain.presets.restrictions import added_restrictions
from photo_pipeline.domain.rules.changes import photo_requeued
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.rules.runs.reprocessing import PlannedPreset, rerun_at_once
from photo_pipeline.domain.rules.verdicts import on_upload
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.pipeline.stages import load_all
from support.pipeline import make_photo

STAGES = load_all()
WITHHELD = {"watermark": {"unmarked": "withheld"}}
STRICTER: list[tuple[dict[str, Any], dict[str, Any]]] = [
    ({}, {"gate": "hold"}),
    ({"gate": "hold"}, {"gate": "block"}),
    ({}, {"serve": "signed"}),
    ({}, {"on_demand": False}),
    ({"watermark": False}, WITHHELD),
    ({"watermark": {"unmarked": "signed"}}, WITHHELD),
    ({}, {"detect": {"blur_faces": ["1280"]}}),
]


def preset(table: dict[str, Any]) -> Preset:
    """Return a preset that has a gate only if *table* names one."""
    return make_presets({"web": {"gate": "off"} | table}, STAGES).named("web")


@pytest.mark.parametrize(("loose", "strict"), STRICTER)
def test_stricter_preset_applies(loose: dict[str, Any], strict: dict[str, Any]) -> None:
    assert preset_for_owner(preset(loose), preset(strict)) == preset(strict)
    assert preset_for_owner(preset(strict), preset(loose)) == preset(strict)


def test_edit_that_cannot_get_both_the_watermark_and_a_new_blur_needs_signed_urls() -> None:
    current = preset({"watermark": False, "detect": {"blur_faces": ["1280"]}})

    chosen = preset_for_owner(preset({}), current)

    assert (chosen.serve, "watermark" in chosen.stages) == (Serve.SIGNED, True)


def test_other_changes_wait_for_reprocessing() -> None:
    own = preset({"gate": "hold"})
    current = preset({"gate": "hold", "resize": {"sizes": [2048, 1280, 99]}})
    assert preset_for_owner(own, current) is own


def test_new_rule_of_a_gate_applies() -> None:
    current = preset({"gate": "hold", "detect": {"review_codes": True}})
    assert preset_for_owner(preset({"gate": "hold"}), current) == current


@pytest.mark.parametrize("detect", [False, True, {"blur_faces": ["1280"]}])
def test_new_gate_applies_without_the_loss_of_the_watermark(detect: object) -> None:
    own = preset({**WITHHELD, "detect": detect})
    moderated = {"gate": "hold", "detect": {"detectors": ["unsafe"], "review": 0.1}}
    current = preset(
        {**moderated, "serve": "signed", "watermark": False, "resize": {"sizes": [99]}}
    )
    chosen = preset_for_owner(own, current)
    assert (chosen.gate, chosen.serve, chosen.withheld) == (Gate.HOLD, Serve.SIGNED, own.withheld)
    assert chosen.version not in (own.version, current.version)
    assert Plans(make_presets({}, STAGES), STAGES).stages_of(chosen) == tuple(STAGES)
    parameters = DetectParameters.model_validate(chosen.stages["detect"])
    assert (parameters.review, parameters.rendition) == (0.1, "1280" if detect else "original")
    assert bool(parameters.blur_faces) is isinstance(detect, dict)


PICTURES: list[dict[str, Any]] = [
    {},
    {"watermark": False, "detect": False},
    {"resize": {"sizes": [99]}},
    WITHHELD,
    {"watermark": {"unmarked": "signed", "text": "other"}},
    {**WITHHELD, "resize": {"sizes": [99]}},
    {"watermark": False, "detect": {"blur_faces": ["1280"]}},
    {**WITHHELD, "detect": {"blur_faces": ["1280-watermarked"], "unblurred": "signed"}},
]
SWITCHES: list[dict[str, Any]] = [{}, {"serve": "signed"}, {"gate": "block", "on_demand": False}]


def public_kinds(checked: Preset) -> set[tuple[bool, bool]]:
    """Return for each picture that visitors get whether it has a watermark, and is blurred."""
    if checked.serve is Serve.SIGNED:
        return set()
    kinds = set()
    earlier = ["original"]
    for name, values in checked.stages.items():
        parameters = STAGES[name].typed(values)
        assert set(STAGES[name].reads(parameters)) <= set(earlier)
        for picture in STAGES[name].writes(parameters):
            earlier.append(picture)
            if not checked.restriction(picture, name):
                kinds.add(("watermarked" in picture, "blurred" in picture))
    return kinds


def shows_no_more(checked: Preset, limit: Preset) -> bool:
    allowed = public_kinds(limit)
    return all(
        any(has_watermark >= each[0] and is_blurred >= each[1] for each in allowed)
        for has_watermark, is_blurred in public_kinds(checked)
    )


def test_trash_is_as_restricted_as_both_presets() -> None:
    tables = [pictures | switches for pictures, switches in product(PICTURES, SWITCHES)]
    valid = [table for table in tables if "gate" not in table or table.get("detect") is not False]
    for own, new in product(map(preset, valid), repeat=2):
        chosen = preset_in_trash(own, new)
        for limit in (own, new):
            assert shows_no_more(chosen, limit), (own, new)
            assert limit.gate in (Gate.OFF, chosen.gate)
            assert limit.on_demand or not chosen.on_demand
        assert preset_in_trash(chosen, new).version == chosen.version
        assert shows_no_more(preset_for_owner(own, new), own)


def test_signed_photo_takes_the_pictures_of_a_public_preset() -> None:
    new = preset({"resize": {"sizes": [99]}, "watermark": True})

    chosen = preset_in_trash(preset({"serve": "signed"}), new)

    assert (chosen.serve, chosen.stages) == (Serve.SIGNED, new.stages)


def test_proof_keeps_its_watermark_with_the_new_text_and_metadata() -> None:
    new = preset({"resize": {"metadata": {"keep": []}}, "watermark": {"text": "new"}})

    chosen = preset_in_trash(preset(WITHHELD), new)

    expected = {"resize": {"metadata": {"keep": []}}, "watermark": {"text": "new"}}
    expected["watermark"]["unmarked"] = "withheld"
    assert chosen.version == preset(expected).version


def test_proof_takes_another_preset_for_proofs_whole() -> None:
    new = preset({**WITHHELD, "resize": {"sizes": [99]}})

    assert preset_in_trash(preset(WITHHELD), new).version == new.version


def test_queued_photo_still_waits_for_detection_and_not_for_a_moderator() -> None:
    own = preset({"gate": "hold"})
    photo = make_photo(tuple(STAGES), preset=own, moderation=on_upload(own, None, utc_now()))
    new = PlannedPreset(
        preset=preset({"serve": "signed", "detect": False}), pipeline=("resize", "watermark")
    )

    change = rerun_at_once(photo, new, from_stage=None, blocklist_label=None, at=utc_now())

    assert change.sets["moderation"]["verdict"] == "pending"
    assert (change.sets["preset"]["serve"], change.sets["pipeline"]) == ("signed", list(STAGES))


def test_queued_photo_keeps_only_its_gate() -> None:
    own = preset({**WITHHELD, "gate": "hold", "on_demand": False, "detect": {"review": 0.1}})
    new = preset({"serve": "signed", "detect": False})

    chosen = preset_before_detection(own, new)

    assert (chosen.gate, chosen.stages["detect"]["review"]) == (Gate.HOLD, 0.1)
    assert not added_restrictions(chosen.model_copy(update={"gate": Gate.OFF}), new)
    assert not added_restrictions(new, chosen)


@pytest.mark.parametrize("unmarked", ["withheld", "signed"])
def test_proof_in_the_trash_stays_public_if_a_size_is_added(unmarked: str) -> None:
    own = preset({"resize": {"sizes": [300]}, "watermark": {"unmarked": unmarked}})
    new = preset({"resize": {"sizes": [300, 400]}, "watermark": {"renditions": ["300"]}})

    chosen = preset_in_trash(own, new)

    assert public_kinds(chosen) == {(True, False)}
    assert chosen.stages["resize"] == new.stages["resize"]
    assert chosen.restriction("400", "resize") is own.restriction("300", "resize")


@pytest.mark.parametrize(
    ("later", "older", "expected"),
    [
        ([1024, 320], [2048, 320], [1024, 320]),
        ([400], [300], [300]),
        ([400, 300], [400, 200], [400, 200]),
        ([400, 300], [500, 300, 200], [400, 300]),
    ],
)
def test_older_job_leaves_the_smaller_renditions(later, older, expected) -> None:
    own, of_job = (preset({"resize": {"sizes": sizes}}) for sizes in (later, older))

    chosen = preset_for_older_job(own, of_job)

    assert (chosen.stages["resize"]["sizes"], chosen.serve) == (expected, Serve.PUBLIC)


def test_older_job_makes_proofs_of_only_the_renditions_that_remain() -> None:
    smaller = {"resize": {"sizes": [1280, 320], "metadata": {"keep": []}}}

    chosen = preset_for_older_job(preset(smaller), preset(WITHHELD))

    expected = smaller | {"watermark": {"unmarked": "withheld", "renditions": ["1280"]}}
    assert chosen.version == preset(expected).version


def test_blurred_copy_without_a_watermark_replaces_none_that_has_one() -> None:
    served = {"watermark": {"unmarked": "served"}}
    clean = preset(served | {"detect": {"blur_faces": ["1280"]}})
    marked = preset(served | {"detect": {"blur_faces": ["1280-watermarked"]}})

    assert public_kinds(preset_for_older_job(clean, marked)) == {(True, True)}
    assert public_kinds(preset_for_older_job(marked, clean)) == {(True, True)}


@pytest.mark.parametrize(
    "change",
    [{"gate": "block"}, {"detect": {"review_codes": True}}, {"resize": {"metadata": {"keep": []}}}],
)
def test_stricter_preset_of_an_approved_photo_is_recorded(change: dict[str, Any]) -> None:
    approved = Moderation(gate=Gate.HOLD, verdict=Verdict.APPROVED)
    photo = make_photo(tuple(STAGES), preset=preset({"gate": "hold"}), moderation=approved)
    new = preset({"gate": "hold"} | change)

    run = photo_requeued(
        photo, preset=new, pipeline=photo.pipeline, from_stage="resize", at=utc_now()
    )

    assert run.may_need_record
