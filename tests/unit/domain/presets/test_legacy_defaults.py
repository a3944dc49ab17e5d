"""A stored preset with legacy defaults does not count as changed by the operator."""

from typing import Any

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.runs.reprocessing import rerun
from photo_pipeline.domain.values.status import PhotoStatus, StageStatus
from photo_pipeline.errors import StageNotReusableError
from photo_pipeline.pipeline.worker.execution.stage_runner import with_slot
from support.pipeline import make_photo
from support.presets import preset_with

PIPELINE = ("resize", "watermark", "detect")
CURRENT = preset_with({})
TOLERANCE = {"resize": {"tolerance": 0.05}}
WATERMARK = {"watermark": {"text": "© Photo Pipeline", "unmarked": "served"}}


def stored_with(values: dict[str, Any]) -> Preset:
    stages = {name: {**CURRENT.stages[name], **values.get(name, {})} for name in PIPELINE}
    return CURRENT.changed(stages=stages)


def rerun_from_detect(stored: Preset) -> Change:
    photo = make_photo(PIPELINE, preset=stored, status=PhotoStatus.DONE)
    for stage in PIPELINE:
        photo = with_slot(photo, stage, status=StageStatus.DONE)
    return rerun(photo, preset=CURRENT, pipeline=PIPELINE, from_stage="detect", at=utc_now())


@pytest.mark.parametrize("values", [TOLERANCE, WATERMARK, TOLERANCE | WATERMARK])
def test_run_skips_stages_with_legacy_defaults_and_keeps_them(values: dict[str, Any]) -> None:
    stored = stored_with(values)
    assert stored.stages != CURRENT.stages
    assert Preset.model_validate(rerun_from_detect(stored).sets["preset"]).stages == stored.stages
    assert CURRENT.is_recorded_as(stored.version)


@pytest.mark.parametrize(
    "values",
    [
        {"resize": {"tolerance": 0.02}},
        {"resize": {"tolerance": 0.05, "sizes": [100]}},
        {"watermark": {"text": "© Ada"}},
        {"watermark": {"unmarked": "served"}},
    ],
)
def test_run_cannot_skip_a_stage_that_the_operator_has_changed(values: dict[str, Any]) -> None:
    stored = stored_with(values)
    with pytest.raises(StageNotReusableError, match="changes stage"):
        rerun_from_detect(stored)
    assert not CURRENT.is_recorded_as(stored.version)
