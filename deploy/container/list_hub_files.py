"""Print the files of Hugging Face that ``download-models`` would fetch, for fetch_hub_files.py."""

import json
import os
import sys

from photo_pipeline.detectors.inference import classifier_files
from photo_pipeline.detectors.inference.model_settings import use_model_settings
from photo_pipeline.detectors.models import verification_problem
from photo_pipeline.pipeline.model_download import download
from photo_pipeline.runtime.settings import read_settings

MIN_REQUIRED_BYTES = 100_000_000
"""A failure to fetch so large a model must stop the build, or the builder would cache a layer
without the model. ``download-models`` tries the smaller ones again, and knows their fallbacks."""

use_model_settings(read_settings(os.environ).work)
models = [*download.all_models(), *download.ocr_models()]
if "--plates" in sys.argv:
    models += download.plate_models()

files = []
for model in models:
    if verification_problem(model):
        is_required = model.size >= MIN_REQUIRED_BYTES
        files.append((model.repository, model.revision, model.file, is_required))

if repository := classifier_files.repository_to_download():
    name, _, revision = repository.partition("@")
    files += [(name, revision or "main", file, False) for file in classifier_files.ONNX_FILES]

print(json.dumps(sorted(set(files))))
