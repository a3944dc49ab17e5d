"""Give a built-in preset the gate, ``serve`` and the checks of the table ``["*"]``.

Its pictures stay as they are, so a shared ``watermark = false`` does not strip ``print-proof``.
"""

from collections.abc import Mapping
from typing import Any, Final

from photo_pipeline.domain.presets.detect import PICTURE_PARAMETERS, DetectParameters
from photo_pipeline.domain.presets.preset import GATE, SERVE
from photo_pipeline.domain.presets.spelling import respell, respell_keys
from photo_pipeline.domain.presets.warnings import PresetWarning
from photo_pipeline.domain.values.stage import Stage

Table = Mapping[str, Any]

_DETECT: Final = "detect"
_RENDITION: Final = "rendition"


def with_shared_checks(preset: Table, shared: Table, stages: Mapping[str, Stage[Any]]) -> Table:
    """Return the table of the built-in *preset* with the lines of *shared* that apply to it."""
    result = _with_shared_access(preset, shared)
    shared = respell_keys(shared, stages)
    detect = respell(shared.get(_DETECT), DetectParameters)
    if not isinstance(detect, Mapping):  # a shared `detect = false` takes no check away
        return result
    checks = {key: value for key, value in detect.items() if key not in PICTURE_PARAMETERS}
    result[_DETECT] = {**preset[_DETECT], **checks}
    for name, stage in stages.items():
        if name in checks.get("review_stages", ()):
            result[name] = _review_stage(stage, shared.get(name), preset[_DETECT][_RENDITION])
    return result


def _review_stage(stage: Stage[Any], shared: Any, rendition: str) -> Table:
    """Return the table of a review stage. The preset may lack the rendition that *shared* names."""
    lines = respell(shared, stage.parameters) if isinstance(shared, Mapping) else {}
    if _RENDITION in stage.parameters.model_fields:
        return {**lines, _RENDITION: rendition}
    return lines


def holding_every_photo(preset: Table, shared: Table) -> Table:
    """Return the table of a built-in *preset* that cannot run the checks of *shared*."""
    return _with_shared_access(preset, shared) | {_DETECT: {**preset[_DETECT], "review": 0}}


def holding_warning(name: str) -> PresetWarning:
    return PresetWarning(
        key=name,
        problem='this built-in preset cannot run the checks of ["*"], so a gate holds every photo',
        remedy=f"if you use it, write your own [{name}] into the presets file",
    )


def _with_shared_access(preset: Table, shared: Table) -> dict[str, Any]:
    lines = respell_keys(shared, (GATE, SERVE))
    return {**preset, **{key: lines[key] for key in (GATE, SERVE) if key in lines}}
