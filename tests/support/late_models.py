"""A machine that has yet to download the NSFW and OCR models."""

import hashlib
from pathlib import Path

from photo_pipeline.detectors.inference.hub_models import HubModel
from photo_pipeline.detectors.models import FACE_MODEL, LABEL_MODEL
from support.face_model import hub_face_file
from support.models import DEFAULT_NSFW_MODEL
from support.paths import ROOT

SITECUSTOMIZE = """\
from photo_pipeline.detectors.inference import nsfw_files, ocr_files

pins = {pins!r}
for model in (*nsfw_files.NSFW_MODELS, *ocr_files.OCR_MODELS):
    for name, value in pins.get(model.name, {{}}).items():
        object.__setattr__(model, name, value)
if not {has_open_nsfw}:
    object.__setattr__(nsfw_files.OPEN_NSFW_MODEL, "distribution", "no-such-package")
"""


def late_installation(
    folder: Path, files: dict[HubModel, bytes], *, has_open_nsfw: bool
) -> dict[str, str]:
    """Return the variables for processes that accept *files*, and lack only NSFW and OCR models."""
    pins = {
        model.name: {"size": len(data), "sha256": hashlib.sha256(data).hexdigest()}
        for model, data in files.items()
    }
    code = SITECUSTOMIZE.format(pins=pins, has_open_nsfw=has_open_nsfw)
    (folder / "sitecustomize.py").write_text(code)
    (folder / "presets.toml").write_text('[gated]\ngate = "hold"')
    models = folder / "models"
    models.mkdir()
    (models / LABEL_MODEL.stored_name).symlink_to(LABEL_MODEL.path())
    (models / FACE_MODEL.file).write_bytes(hub_face_file())
    return {
        **DEFAULT_NSFW_MODEL,
        "PHOTO_MODELS_DIR": str(models),
        "PHOTO_PRESETS_FILE": str(folder / "presets.toml"),
        "PHOTO_UNDERSTANDING": "off",
        "PYTHONPATH": f"{folder}:{ROOT / 'src'}",
    }
