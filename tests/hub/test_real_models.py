"""Download the NSFW and OCR models from their makers, and run them in the sandbox.

All other tests use substitutes. ``make models-check`` runs these, and the weekly workflow calls it.
"""

# ruff: noqa: T201  # the tests report their measurements

import io
from pathlib import Path

import pytest
from PIL import Image, ImageDraw, ImageFont

from photo_pipeline.detectors.inference.classifier_files import MARQO
from photo_pipeline.detectors.inference.estimates import EstimateCheck, upper_bound
from photo_pipeline.detectors.inference.nsfw_files import NSFW_CONFIG, NSFW_MODELS, NSFW_WEIGHTS
from photo_pipeline.detectors.inference.ocr_files import OCR_MODELS
from photo_pipeline.detectors.unsafe import MARQO_REVIEW, MarqoScorer
from photo_pipeline.pipeline.model_download.download import download_missing_models
from photo_pipeline.pipeline.worker.sandbox.executor import Step, sandbox
from photo_pipeline.runtime.settings import WorkSettings
from support.fakes.executor import run_one
from support.models import change_model_settings
from support.paths import SAMPLES


@pytest.fixture
def models() -> None:
    """Override the fixture that downloads the other models."""


async def download(files, folder: Path) -> WorkSettings:
    change_model_settings(models_dir=folder)
    failures = await download_missing_models(files)
    assert {model.name: str(error) for model, error in failures.items()} == {}
    return WorkSettings(models_dir=folder, understanding="off")


async def test_nsfw_model_passes_the_samples(tmp_path: Path) -> None:
    bands = set()
    async with sandbox(["detect"], await download(NSFW_MODELS, tmp_path)) as pool:
        for path in sorted(SAMPLES.glob("*.jpg")):
            step = Step("detect", {"detectors": ["unsafe"]})
            facts = (await run_one(pool, {"1280": path.read_bytes()}, step)).facts
            assert facts["detectors"]["unsafe"].get("model") == MARQO, "see photo-pipeline check"
            bands.add(facts["unsafe"]["band"])
    assert bands == {"ok"}


async def test_nsfw_estimates_are_within_their_margin(tmp_path: Path, capsys) -> None:
    await download(NSFW_MODELS, tmp_path)
    scorer = MarqoScorer(NSFW_WEIGHTS.path(), NSFW_CONFIG.path())
    assert scorer.checks, "the int8 version does not run"
    with capsys.disabled():
        print_checks("The service's comparison of the NSFW model's versions", scorer.checks)
        if not scorer.estimator:
            pytest.skip("the versions disagree, so the service uses only the exact one")
        checks = {}
        for path in sorted(SAMPLES.glob("*.jpg")):
            pixels = scorer.exact.preprocess(Image.open(path).convert("RGB"))
            predictions = scorer.exact.predict(pixels), scorer.estimator.predict(pixels)
            checks[path.name] = EstimateCheck.of(*predictions)
        print_checks("They agree, so the service estimates first. All samples", checks)
        doubtful = sum(upper_bound(check.estimate) >= MARQO_REVIEW for check in checks.values())
        print(f"With the default thresholds, {doubtful} of {len(checks)} need both versions.")
    assert all(check.exact <= upper_bound(check.estimate) for check in checks.values())


def print_checks(title: str, checks: dict[str, EstimateCheck]) -> None:
    print(f"\n{title}:\n{'':32} exact   int8    cosine of the features")
    for name, check in checks.items():
        print(f"{name:32} {check.exact:.4f}  {check.estimate:.4f}  {check.cosine:.4f}")


async def test_ocr_model_reads_a_sign(tmp_path: Path) -> None:
    sign = Image.new("RGB", (960, 640), "white")
    ImageDraw.Draw(sign).text((100, 280), "Platform 4729", "black", ImageFont.load_default(72))
    file = io.BytesIO()
    sign.save(file, "JPEG")
    inputs = dict.fromkeys(("original", "1280"), file.getvalue())
    async with sandbox(["detect"], await download(OCR_MODELS, tmp_path)) as pool:
        facts = (await run_one(pool, inputs, Step("detect", {"read_text": True}))).facts
    assert facts["detectors"]["text"]["status"] == "run", facts["detectors"]["text"]
    assert [line["text"] for line in facts["text"]] == ["Platform 4729"]
