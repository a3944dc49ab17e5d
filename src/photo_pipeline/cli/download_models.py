"""Fill the folder of models, and report what is still missing."""

import sys

from photo_pipeline.detectors.inference.model_files import missing_runtime
from photo_pipeline.detectors.inference.nsfw_files import open_nsfw_problem
from photo_pipeline.detectors.inference.ocr_files import OCR_REMEDY
from photo_pipeline.detectors.inference.plate_files import plate_model_problem, plate_model_remedy
from photo_pipeline.detectors.models import verification_problem
from photo_pipeline.detectors.unsafe import UNSAFE, built_in_model_remedy, default_model_failure
from photo_pipeline.domain.presets.stored import blurs_plates
from photo_pipeline.pipeline.model_download import download
from photo_pipeline.roles.presets_file import any_preset, any_preset_reads_text
from photo_pipeline.runtime.settings import Settings


async def download_models(settings: Settings, *, ocr: bool, plates: bool = False) -> int:
    """Return the exit status: 1 if a detector has neither its model nor a fallback."""
    needs_ocr = ocr or any_preset_reads_text(settings)
    ocr_models = download.ocr_models() if needs_ocr else ()
    needs_plates = plates or any_preset(settings, blurs_plates)
    plate_models = download.plate_models() if needs_plates else ()
    models = [*download.all_models(), *ocr_models, *plate_models]
    await download.download_missing_models(models, show_bars=True)
    await download.download_classifier()
    download.copy_open_nsfw()

    missing = download.all_missing()  # why a detector cannot run, by its name
    for model in ocr_models:
        if problem := verification_problem(model):
            missing["text"] = f"{problem}; try again, or {OCR_REMEDY}"
            break
    plate_problem = plate_model_problem() if needs_plates else None
    if plate_problem:
        missing["plates"] = f"{plate_problem}; {plate_model_remedy()}"
    using_fallback: dict[str, str] = {}
    nsfw_failure = None if missing_runtime() else default_model_failure()
    if nsfw_failure:
        message = f"{nsfw_failure}; {built_in_model_remedy(download='try again')}"
        if open_nsfw_problem():  # the fallback model, Open-NSFW, is unavailable too
            missing[UNSAFE.name] = message
        else:
            using_fallback[UNSAFE.name] = message

    for detector, reason in (missing | using_fallback).items():
        print(f"{detector}: {reason}", file=sys.stderr)  # noqa: T201
    if missing:
        return 1
    if using_fallback:
        print("all detectors can run, but NSFW detection uses the fallback model")  # noqa: T201
    else:
        print("all detection models are ready")  # noqa: T201
    return 0
