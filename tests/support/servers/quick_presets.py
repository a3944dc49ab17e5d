"""A default preset for tests that need photos in all stages, but do not look at the results."""

from dataclasses import replace
from pathlib import Path

import pytest

from support.servers.processes import Space

QUICK_PRESETS = {"PHOTO_PRESETS_FILE": str(Path(__file__).with_suffix(".toml"))}


@pytest.fixture(name="space")
def space_with_quick_presets(space: Space) -> Space:
    """Give the preset to all processes of a test module that imports this fixture."""
    return replace(space, environment={**space.environment, **QUICK_PRESETS})
