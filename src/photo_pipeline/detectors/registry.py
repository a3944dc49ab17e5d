"""Run the detectors on a picture, and report the status of each."""

import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from PIL import Image

from photo_pipeline.detectors.codes import CODES
from photo_pipeline.detectors.detector import Detector, Thresholds
from photo_pipeline.detectors.faces import FACES
from photo_pipeline.detectors.inference.classifier_files import custom_classifier
from photo_pipeline.detectors.inference.model_settings import model_settings
from photo_pipeline.detectors.inference.problems import (
    DOWNLOAD_REMEDY,
    LoadFailure,
    LoadReport,
    ModelProblem,
    ModelUnavailableError,
)
from photo_pipeline.detectors.labels import LABELS
from photo_pipeline.detectors.objects import OBJECTS
from photo_pipeline.detectors.rules import rules_detector
from photo_pipeline.detectors.tags import TAGS, tags_detector
from photo_pipeline.detectors.text.reader import TEXT
from photo_pipeline.detectors.unsafe import UNSAFE, built_in_model_remedy
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.values.facts.detect import NOT_WANTED
from photo_pipeline.errors import SettingsError
from photo_pipeline.imaging.decode.out_of_memory import raise_if_out_of_memory

DETECTORS: Final[tuple[Detector[Any], ...]] = (LABELS, FACES, UNSAFE, OBJECTS, TAGS, CODES)

MAX_REASON: Final = 300  # characters; a message of onnxruntime may contain a model's whole graph


@dataclass(slots=True)
class Detections:
    """The facts by fact name, and the reports and CPU milliseconds by detector name."""

    facts: dict[str, Any] = field(default_factory=dict)
    reports: dict[str, dict[str, Any]] = field(default_factory=dict)
    timings_ms: dict[str, float] = field(default_factory=dict)

    def update(self, other: Detections) -> None:
        self.facts |= other.facts
        self.reports |= other.reports
        self.timings_ms |= other.timings_ms


def warm() -> LoadReport:
    """Load the available models, and report each that fails or that a fallback replaces.

    Raises SettingsError if PHOTO_UNSAFE_MODEL cannot be loaded.
    """
    failures = []
    for detector in (*DETECTORS, TEXT):
        try:
            loaded = detector.loaded()
        except ModelUnavailableError as error:
            source = custom_classifier() if detector is UNSAFE else None
            if source:
                raise SettingsError(f"PHOTO_UNSAFE_MODEL: {source}: {error}") from None
            if not detector.available():  # the worker itself notices a missing file or package
                failures.append(_failure(detector, str(error)))
        else:
            if loaded.fallback_cause:
                failures.append(_failure(detector, loaded.fallback_cause, loaded.name))
    return LoadReport(tuple(failures))


def _failure(detector: Detector[Any], cause: str, fallback: str | None = None) -> LoadFailure:
    if detector is UNSAFE:
        remedy = built_in_model_remedy()
    elif detector is OBJECTS:
        remedy = "correct PHOTO_OBJECT_MODEL, or raise PHOTO_STAGE_MEMORY_BYTES"
    elif detector is TEXT and model_settings().ocr_model:
        remedy = "correct PHOTO_OCR_MODEL"
    elif cause == ModelProblem.OTHER_HASH:
        remedy = f"{DOWNLOAD_REMEDY} --ocr" if detector is TEXT else DOWNLOAD_REMEDY
    else:  # the file is intact, so the memory or a library is at fault
        remedy = "raise PHOTO_STAGE_MEMORY_BYTES, or reinstall the service with the extra detect"
    return LoadFailure(detector.name, cause[:MAX_REASON], remedy, fallback)


def detectors_for(parameters: DetectParameters) -> tuple[Detector[Any], ...]:
    """Return the detectors with the extra tags and the rules of a preset."""
    tags = tags_detector(parameters)
    usual = tuple(tags if detector is TAGS else detector for detector in DETECTORS)
    return (*usual, rules_detector(parameters)) if parameters.rules else usual


def run_detectors(
    picture: Image.Image,
    wanted: Mapping[str, Thresholds],
    detectors: tuple[Detector[Any], ...] = DETECTORS,
) -> Detections:
    """Run the *wanted* detectors (thresholds by name) on an upright RGB picture.

    Each report has the status ``run``, ``not_run`` or ``failed``. Only detectors that ran add
    facts. An empty list means that nothing was found; a missing fact means that nothing was
    searched. Raises MemoryError.
    """
    found = Detections()
    for detector in detectors:
        thresholds = wanted.get(detector.name)
        if thresholds is None:
            found.reports[detector.name] = {"status": "not_run", "reason": NOT_WANTED}
        else:
            found.reports[detector.name] = _run(detector, picture, thresholds, found)
    return found


def _run(
    detector: Detector[Any], picture: Image.Image, thresholds: Thresholds, found: Detections
) -> dict[str, Any]:
    try:
        loaded = detector.loaded()
    except ModelUnavailableError as error:
        return {"status": "not_run", "reason": str(error)[:MAX_REASON]}
    details = {
        "version": detector.version,
        "model_sha256": loaded.sha256,
        "thresholds": dict(thresholds),
    }
    if loaded.name:
        details["model"] = loaded.name
    started = time.process_time()
    try:
        facts = detector.detect(picture, thresholds)
    except MemoryError:
        raise
    except ModelUnavailableError as error:
        return {"status": "not_run", "reason": str(error)[:MAX_REASON]}
    except Exception as error:  # noqa: BLE001  # the photo is processed without these facts
        raise_if_out_of_memory()
        reason = f"{type(error).__name__}: {error}"[:MAX_REASON]
        return {"status": "failed", "reason": reason, **details}
    found.timings_ms[detector.name] = round((time.process_time() - started) * 1000, 1)
    found.facts |= facts
    return {"status": "run", **details}


def run_on_view(picture: Image.Image, detector: Detector[Any], found: Detections) -> Any | None:
    """Return what *detector* finds in another view of a photo, such as a later animation frame.

    *found* has the results for the main picture. The detector runs with the same thresholds, and
    its time is added to *found*. A failure counts for the whole photo: *found* then gets the
    failure report and loses the detector's facts, and the result is None.
    """
    name = detector.name
    in_view = run_detectors(picture, {name: found.reports[name]["thresholds"]}, (detector,))
    if name not in in_view.facts:
        found.reports |= in_view.reports
        del found.facts[name]
        return None
    found.timings_ms[name] = round(found.timings_ms[name] + in_view.timings_ms[name], 1)
    return in_view.facts[name]
