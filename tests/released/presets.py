"""Describe how the installed package reads a presets file."""

from pathlib import Path
from typing import Any

from pydantic_core import to_jsonable_python

from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.settings import read_settings


def effective_presets(file: Path) -> dict[str, Any]:
    """Return all parameters of each preset, and what follows from them."""
    settings = read_settings({"PHOTO_PRESETS_FILE": str(file)})
    presets = {preset.name: preset for preset in read_plans(settings).presets}
    return {
        name: to_jsonable_python(preset.model_dump(exclude={"name"}) | {"version": preset.version})
        for name, preset in presets.items()
    }
