"""Only presets with ``blur_plates`` need the plate model, and their photos wait for it."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from photo_pipeline.detectors.inference.plate_files import PLATE_MODELS
from photo_pipeline.pipeline.model_download.download import all_models
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.pauses import Pauses
from photo_pipeline.pipeline.worker.retry import Retry, decide
from photo_pipeline.roles.stage_models import StageModels
from photo_pipeline.site.check.processing import check_plate_model
from support.models import change_model_settings

PLATES = {"detect": {"blur_plates": ["640"]}}


@pytest.mark.parametrize("setting", ["models_dir", "plate_model"])
def test_only_photos_with_plates_wait_for_the_model(setting: str, tmp_path: Path) -> None:
    change_model_settings(**{setting: tmp_path})
    pauses = Pauses(Mock(), Mock())
    StageModels({"detect": load("detect")}, pauses)

    assert pauses.request_models({"detect": {"blur_faces": ["640"]}}) is None
    assert not pauses.plates_wanted.is_set()
    assert set(all_models()).isdisjoint(PLATE_MODELS)

    error = pauses.request_models(PLATES)
    assert error is not None
    assert isinstance(decide(error, attempt=100, crashes=0, delays_s=[5]), Retry)


def test_plates_do_not_wait_for_the_face_model() -> None:
    pauses = Pauses(Mock(), Mock())
    pauses.awaits_face_model = True
    assert pauses.request_models(PLATES) is None


async def test_check_names_both_remedies(tmp_path: Path) -> None:
    change_model_settings(models_dir=tmp_path)
    finding = await check_plate_model()
    assert "download-models --plates, or set PHOTO_PLATE_MODEL" in finding.remedy


async def test_check_refuses_a_pointer_of_git_lfs(tmp_path: Path) -> None:
    (tmp_path / "model.safetensors").write_text("version https://git-lfs.github.com/spec/v1")
    change_model_settings(plate_model=tmp_path)
    finding = await check_plate_model()
    assert finding.remedy.startswith("set PHOTO_PLATE_MODEL to a folder with model.safetensors")
