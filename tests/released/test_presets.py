"""The presets files of each release open, and the presets in its photos keep their values.

Recipe hashes are made of those values: any difference would regenerate every rendition. Each
release has written its own ``effective_presets.json``.
"""

import json
from pathlib import Path
from typing import Any

import pytest

from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.pipeline.stages import load
from released.archives import stored_by
from released.presets import effective_presets
from released.releases import RELEASES

pytestmark = pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.name)


def _released_presets(release: Path) -> dict[str, Any]:
    return json.loads((stored_by(release) / "effective_presets.json").read_text())


def test_presets_file_opens_with_all_its_presets(release: Path) -> None:
    presets = effective_presets(stored_by(release) / "presets.toml")
    assert presets.keys() >= _released_presets(release).keys()


def test_stored_presets_keep_their_parameters(release: Path) -> None:
    for name, released in _released_presets(release).items():
        stages = Preset.model_validate({"name": name, **released}).stages
        for stage, parameters in stages.items():  # as workers read them from a photo
            assert load(stage).typed(parameters).model_dump(mode="json") == parameters
