"""Check presets, child processes, models, search, and the certificate for renditions."""

import asyncio
from collections.abc import Collection, Sequence
from copy import replace
from datetime import UTC, datetime
from typing import Final

from photo_pipeline.detectors.inference.classifier_files import MARQO, repository_to_download
from photo_pipeline.detectors.inference.model_settings import model_settings
from photo_pipeline.detectors.inference.nsfw_files import NSFW_REMEDY, unsafe_model_problem
from photo_pipeline.detectors.inference.ocr_files import OCR_REMEDY, ocr_files
from photo_pipeline.detectors.inference.plate_files import plate_model_problem, plate_model_remedy
from photo_pipeline.detectors.inference.problems import ModelProblem
from photo_pipeline.detectors.models import (
    TEXT_MODELS,
    problems,
    text_model_problem,
    verification_problem,
)
from photo_pipeline.detectors.text.listed_words import unmatchable_words
from photo_pipeline.domain.photo import DETECT
from photo_pipeline.domain.presets.detect import blurred_name
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.presets.stored import blur_lists, has_rules, renditions_to_blur
from photo_pipeline.domain.presets.warnings import PresetWarning
from photo_pipeline.domain.values.moderation import Gate
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.domain.values.search.label_rules import parse_allowed_labels
from photo_pipeline.errors import (
    DetectionUnavailableError,
    RetryableError,
    SettingsError,
    reading_setting,
)
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.sandbox.executor import sandbox
from photo_pipeline.roles.certificate import EXPIRY_WARNING, open_signer
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.roles.resources import refused_formats
from photo_pipeline.runtime.finding import Finding, failed, ok, warning
from photo_pipeline.runtime.settings import HttpSettings, Settings, SigningSettings, WorkSettings

DOWNLOAD_REMEDY: Final = "let the role download it, or run photo-pipeline download-models"


async def check_presets(settings: Settings) -> Finding:
    """Read all presets; warn of a missing detector, unchecked rules, or a withheld copy."""
    plans = read_plans(settings)
    names = [preset.name for preset in plans.presets]
    for preset in plans.presets:
        try:
            plans.usable(preset)
        except DetectionUnavailableError as error:
            moderating_detectors = [detector for _, detector in plans.judges(preset)]
            return _detector_warning(error.message, moderating_detectors)
        for source in renditions_to_blur(preset.stages):
            copy = blurred_name(source)
            if preset.withholds(copy, DETECT):
                lists = " and ".join(sorted(blur_lists(preset.stages)))
                return warning(
                    f"preset {preset.name!r} withholds {copy}, because it withholds {source}",
                    f"list watermarked renditions in {lists}",
                )
    held = [preset.name for preset in plans.presets if _has_gated_rules(preset)]
    if held and settings.work.understanding != "search":
        return warning(
            f"rules cannot be checked, so these presets hold every photo: {', '.join(held)}",
            "set PHOTO_UNDERSTANDING=search, and run the role search",
        )
    return ok(", ".join(names))


def _has_gated_rules(preset: Preset) -> bool:
    return preset.gate is not Gate.OFF and has_rules(preset.stages)


async def as_finding(preset_warning: PresetWarning) -> Finding:
    return warning(preset_warning.problem, preset_warning.remedy)


async def check_review_words(settings: Settings) -> Finding:
    texts = [
        f"preset {preset!r}: no picture can match {', '.join(map(repr, entries))} ({reason})"
        for preset, reason, entries in unmatchable_words(read_plans(settings).presets)
    ]
    if texts:
        return warning("; ".join(texts), "see docs/guides/text-in-pictures.md#listed-words")
    return ok("a picture can match each entry")


async def check_formats(settings: HttpSettings) -> Finding:
    titles = (FORMATS[name].title for name in sorted(refused_formats(settings)))
    return ok(f"uploads in these formats are refused: {', '.join(titles)}")


async def check_labels(settings: WorkSettings) -> Finding:
    with reading_setting("PHOTO_ALLOWED_LABELS"):
        labels = parse_allowed_labels(settings.allowed_labels)
    return ok(f"withheld labels that are shown again: {len(labels)}")


async def check_stages(stages: Sequence[str], settings: WorkSettings) -> Finding:
    """Start a child process with *stages* and its models, as a worker does."""
    repository = repository_to_download() if DETECT in stages else None
    if repository:
        return warning(f"{repository} is neither a downloaded model nor a folder", DOWNLOAD_REMEDY)
    try:
        async with sandbox(stages, replace(settings, concurrency=1)) as pool:
            missing_detectors = {
                name: why for stage in stages for name, why in load(stage).missing().items()
            }
    except (RetryableError, TimeoutError) as error:
        return failed(str(error), "give the process more memory, or lower PHOTO_CONCURRENCY")
    # The check of the NSFW model reports its fallback.
    if failures := [each for each in pool.load_failures if not each.fallback]:
        causes = ", ".join(f"{each.detector} ({each.cause})" for each in failures)
        remedies = dict.fromkeys(each.remedy for each in failures)
        return warning(f"some models do not load: {causes}", "; ".join(remedies))
    if pool.missing_barriers:
        barriers = " and ".join(sorted(pool.missing_barriers))
        return warning(
            f"decoders are not fully sandboxed: missing {barriers}",
            "see docs/operations/running.md#sandbox",
        )
    if missing_detectors:
        reasons = ", ".join(f"{name} ({reason})" for name, reason in missing_detectors.items())
        effect = "; photos with blur_faces cannot finish" if "faces" in missing_detectors else ""
        return _detector_warning(
            f"some detectors are unavailable: {reasons}{effect}", missing_detectors
        )
    return ok("a child process starts, and its models load")


async def check_nsfw_model() -> Finding:
    """Load the default NSFW model, which includes its self-check."""
    from photo_pipeline.detectors.unsafe import (  # noqa: PLC0415  # NumPy
        built_in_model_remedy,
        default_model_failure,
    )

    problem = unsafe_model_problem()
    if problem and problem is not ModelProblem.NOT_DOWNLOADED:
        return warning(f"no photo gets a score: {problem}", problem.remedy or NSFW_REMEDY)
    if failure := await asyncio.to_thread(default_model_failure):
        return warning(failure, await asyncio.to_thread(built_in_model_remedy))
    return ok(model_settings().unsafe_model or MARQO)


async def check_ocr_model() -> Finding:
    try:
        await asyncio.to_thread(_load_ocr_model)
    except Exception as error:  # noqa: BLE001  # onnxruntime's errors have no common class
        remedy = OCR_REMEDY
        if not model_settings().ocr_model:
            remedy = f"run photo-pipeline download-models --ocr, or {remedy}"
        return warning(f"text in pictures cannot be read: {error}", remedy)
    return ok("it loads")


def _load_ocr_model() -> None:
    from photo_pipeline.detectors.inference.session import open_session  # noqa: PLC0415  # NumPy

    files = ocr_files()
    files.characters()
    open_session(files.detector)
    open_session(files.recognizer)


async def check_plate_model() -> Finding:
    if problem := await asyncio.to_thread(plate_model_problem):
        return warning(f"photos with blur_plates wait for it: {problem}", plate_model_remedy())
    return ok("its files are intact")


async def check_certificate(settings: SigningSettings) -> Finding:
    try:
        signer = open_signer(settings.c2pa_chain_file, settings.c2pa_key_file)
    except SettingsError as error:
        return failed(error.message, "see docs/reference/content-credentials.md", lasting=True)
    if signer is None:
        return ok("renditions are not signed")
    text = f"signs renditions until {signer.expires:%Y-%m-%d}"
    if signer.expires - datetime.now(UTC) < EXPIRY_WARNING:
        return warning(text, "renew the certificate, then reprocess the photos")
    return ok(text)


def _detector_warning(text: str, detectors: Collection[str | None]) -> Finding:
    """Return a warning about missing *detectors*, with the commands that fix it as its remedy."""
    current_problems = problems(detectors).values()
    remedies = [
        problem.remedy for problem in ModelProblem if problem in current_problems and problem.remedy
    ]
    for command in remedies:  # *text* may name the command too; show it only once
        text = text.replace(f": {command}", "")
    return warning(text, " and ".join(remedies) or "correct PHOTO_OBJECT_MODEL")


async def check_search(settings: Settings) -> Finding:
    """Report whether search by similarity and by description (the parameter ``about``) work."""
    level = settings.work.understanding
    if level == "off":
        return ok("turned off by PHOTO_UNDERSTANDING")
    capacity = f"among up to {settings.search.search_max_photos:,} photos"
    if settings.search.search_url:
        capacity = "in PostgreSQL"
    if level == "tags":
        return ok(f"by similarity {capacity}; by description only with PHOTO_UNDERSTANDING=search")
    if problem := await asyncio.to_thread(_text_model_problem):
        text = f"search by description and rules are waiting for the text model: {problem}"
        return warning(text, DOWNLOAD_REMEDY)
    return ok(f"by description and by similarity {capacity}")


def _text_model_problem() -> ModelProblem | None:
    if problem := text_model_problem():
        return problem
    for model in TEXT_MODELS:
        if problem := verification_problem(model):
            return problem
    return None
