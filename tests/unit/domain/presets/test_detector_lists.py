"""Which detectors a preset selects."""

from itertools import permutations

from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.pipeline.stages import load_all

RELEASED = ["labels", "faces", "unsafe", "objects"]


def _stored(**table):
    return make_presets({"p": {"detect": table}}, load_all()).named("p").stages["detect"]


def test_default_means_all_detectors_and_keeps_its_stored_form():
    stored = _stored()
    assert stored["detectors"] == RELEASED
    assert set(DetectParameters.model_validate(stored).wanted) == {*RELEASED, "tags", "codes"}


def test_explicit_list_means_only_those_detectors():
    for names in permutations(RELEASED):
        stored = _stored(detectors=list(names))
        assert set(DetectParameters.model_validate(stored).wanted) == set(RELEASED)
