"""The built-in presets get the gate, ``serve`` and the checks of the table ["*"]."""

import tomllib
from dataclasses import replace
from importlib.resources import files

import pytest

from photo_pipeline.domain.presets.preset import Presets, Serve
from photo_pipeline.domain.presets.shared import make_site_presets
from photo_pipeline.domain.presets.stored import moderation_parameters
from photo_pipeline.domain.values.moderation import Gate
from photo_pipeline.domain.values.stage import Parameters
from support.presets import STAGES

BUILT_IN = tomllib.loads((files("photo_pipeline") / "presets.toml").read_text())

pytestmark = pytest.mark.parametrize("name", ["web", "print-proof"])


class Question(Parameters):
    question: str
    rendition: str = "640"


class Comparison(Parameters):
    picture: str = "2048"


ASKING = replace(STAGES["vision"], parameters=Question, reads=lambda each: (each.rendition,))
COMPARING = replace(STAGES["vision"], parameters=Comparison, reads=lambda each: (each.picture,))


def read(lines: str, vision=ASKING) -> Presets:
    tables = tomllib.loads(f'["*"]\n{lines}')
    return make_site_presets(BUILT_IN, tables, STAGES | {"vision": vision})


def test_shared_gate_and_serve_apply(name: str) -> None:
    preset = read('Gate = "block"\nSERVE = "signed"\n[default]\ngate = "off"').named(name)

    assert (preset.gate, preset.serve) == (Gate.BLOCK, Serve.SIGNED)


@pytest.mark.parametrize(
    "lines",
    [
        "detect.review = 0",
        'Detect.Review-Words = "casino, bet"\nDetect.review_text = ["url"]',
        'detect.rules.weapon = ["a gun"]\ndetect.rule_thresholds.weapon = 0.5',
        'detect = { review_codes = true, detectors = ["codes"], rendition = "2048" }',
    ],
)
def test_shared_checks_apply(name: str, lines: str) -> None:
    presets = read(lines)

    checks = moderation_parameters(presets.named(name).stages)

    assert checks == moderation_parameters(presets.named("default").stages)
    assert checks != moderation_parameters(read("").named(name).stages)
    assert presets.warnings == ()


@pytest.mark.parametrize(
    "lines",
    [
        "watermark = false",
        'watermark = { text = "Shop", unmarked = "served" }',
        "resize.sizes = [900]",
        "detect = false",
        'watermark = false\ndetect = { Rendition = "2048", blur_faces = ["2048"] }',
    ],
)
def test_other_shared_lines_change_nothing(name: str, lines: str) -> None:
    assert read(lines).named(name) == read("").named(name)


def test_shared_review_stage_reads_the_picture_that_detect_reads(name: str) -> None:
    presets = read('Vision.Question = "A cat?"\ndetect.review_stages = "vision"')

    stages = presets.named(name).stages

    assert stages["vision"] == {"question": "A cat?", "rendition": stages["detect"]["rendition"]}
    assert stages["detect"]["review_stages"] == ["vision"]
    assert presets.warnings == ()


@pytest.mark.parametrize(
    ("lines", "vision"),
    [
        ('detect.review_stages = ["vision"]\nvision = true', COMPARING),
        ('detect.review_stages = ["vision"]\n[default]\nvision.question = "A cat?"', ASKING),
        ("detect.review = 0.9\n[default]\ndetect.block = 0.95", ASKING),
    ],
)
def test_preset_that_cannot_run_the_checks_holds_every_photo(name: str, lines, vision) -> None:
    presets = read(f'serve = "signed"\n{lines}', vision)

    preset = presets.named(name)

    assert (preset.gate, preset.serve) == (Gate.HOLD, Serve.SIGNED)
    assert preset.stages["detect"]["review"] == 0
    assert name in [warning.key for warning in presets.warnings]
