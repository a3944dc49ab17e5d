"""Provide the plate model for system tests. The first call on a machine downloads 613 MB."""

from pathlib import Path

from huggingface_hub import hf_hub_download

from photo_pipeline.detectors.inference.plate_files import PLATE_ENCODER


def plate_model_folder() -> Path:
    """Return a folder for PHOTO_PLATE_MODEL. Downloads use the same cache, and need no network."""
    model = PLATE_ENCODER
    return Path(hf_hub_download(model.repository, model.file, revision=model.revision)).parent
