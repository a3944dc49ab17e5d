"""The files of the OCR model, and what ``check`` says about them."""

import pytest

from photo_pipeline.detectors.inference.ocr_files import NAMES_IN_FOLDER, ocr_files
from photo_pipeline.pipeline.model_download.download import ocr_models
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.site.check.processing import check_ocr_model
from photo_pipeline.site.check.run import checks
from support.classifiers import write_files
from support.models import change_model_settings
from support.ocr_model import ocr_model_folder

CONFIG = "PostProcess:\n  character_dict:\n  - ''''\n  - 1\n  - =\n  - ~\n  - \u3000\n".encode()


def test_every_character_stays_a_string(tmp_path):
    change_model_settings(ocr_model=write_files(tmp_path, dict.fromkeys(NAMES_IN_FOLDER, CONFIG)))
    assert ocr_files().characters() == ["'", "1", "=", "~", "\u3000"]
    assert ocr_models() == ()


@pytest.mark.slow
async def test_check_names_the_remedies_if_a_preset_reads_text(tmp_path):
    change_model_settings(models_dir=tmp_path)
    assert "OCR model" not in dict(checks(["detect"], read_settings({})))
    presets = tmp_path / "presets.toml"
    presets.write_text("[race]\ndetect.read_text = true")
    settings = read_settings({"PHOTO_PRESETS_FILE": str(presets)})
    finding = await dict(checks(["detect"], settings))["OCR model"]()
    assert "not downloaded" in finding.text
    assert "download-models --ocr, or set PHOTO_OCR_MODEL" in finding.remedy


@pytest.mark.slow
@pytest.mark.parametrize("damaged", [None, *NAMES_IN_FOLDER])
async def test_check_finds_a_damaged_file(tmp_path, damaged):
    for name in NAMES_IN_FOLDER:
        if name == damaged:
            (tmp_path / name).write_text("<html>Sign in</html>")
        else:
            (tmp_path / name).symlink_to(ocr_model_folder() / name)
    change_model_settings(ocr_model=tmp_path)
    assert (await check_ocr_model()).verdict == ("warning" if damaged else "ok")
