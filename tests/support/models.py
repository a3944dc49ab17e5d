"""Select and download the models of this process."""

import asyncio
from typing import Any

from photo_pipeline.detectors.inference.classifier_files import OPEN_NSFW
from photo_pipeline.detectors.inference.model_settings import model_settings, use_model_settings
from photo_pipeline.pipeline.model_download.download import (
    all_missing,
    all_models,
    download_missing_models,
)

USUAL_NSFW_MODEL = {"PHOTO_UNSAFE_MODEL": OPEN_NSFW}
"""Tests use the model of the extra ``dev``: it is fast, and the same with and without the hub."""
DEFAULT_NSFW_MODEL = {"PHOTO_UNSAFE_MODEL": ""}


def change_model_settings(**changes: Any) -> None:
    """Change some fields of ``model_settings()``; ``conftest.py`` resets them after each test."""
    use_model_settings(model_settings().model_copy(update=changes))


def download_models() -> None:
    """Download ``all_models`` from synchronous code, if a needed model is missing."""
    if all_missing():
        asyncio.run(download_missing_models(all_models()))
