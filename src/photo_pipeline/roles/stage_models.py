"""Download and report the models that a worker's stages lack, and use each when it arrives."""

import asyncio
from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final

import structlog

from photo_pipeline.detectors.inference.hub_models import HubModel
from photo_pipeline.detectors.inference.model_settings import model_settings
from photo_pipeline.detectors.inference.ocr_files import ocr_model_problem
from photo_pipeline.detectors.inference.plate_files import plate_model_problem, plate_model_remedy
from photo_pipeline.detectors.inference.problems import ModelProblem
from photo_pipeline.detectors.models import (
    BUILT_IN_DETECTORS,
    FACE_MODEL,
    can_find_faces,
    face_model_sha256,
    missing,
    problems,
    verification_problem,
)
from photo_pipeline.domain.photo import DETECT, RESIZE
from photo_pipeline.domain.values.facts.detect import PLATES, TEXT, UNSAFE
from photo_pipeline.domain.values.stage import Stage
from photo_pipeline.errors import DetectionUnavailableError
from photo_pipeline.pipeline.model_download.download import (
    detector_models,
    keep_downloading,
    nsfw_models,
    ocr_models,
    plate_models,
    reported_failures,
)
from photo_pipeline.pipeline.worker.pauses import Pauses
from photo_pipeline.pipeline.worker.sandbox.executor import Sandbox

log = structlog.get_logger()

FIXED_BY_DOWNLOAD: Final = {ModelProblem.NOT_DOWNLOADED, ModelProblem.OTHER_HASH}


class StageModels:
    """The downloads that *stages* need. Raises SettingsError if a model's setting is invalid.

    Create it before the sandbox starts. Later, another process may have installed a model that the
    sandbox has not loaded.
    """

    def __init__(self, stages: Mapping[str, Stage[Any]], pauses: Pauses) -> None:
        self._pauses = pauses
        self._stages = stages
        self._problems_by_stage = self._find_problems()
        self._damaged_models: list[HubModel] = []
        self._ocr_failed = False
        incomplete_stages = set()  # those that a download would complete
        for name, reasons in self._problems_by_stage.items():
            fixable = _fixed_by_download(reasons)
            _log_unfixable(name, reasons, fixable)
            if fixable:
                incomplete_stages.add(name)
        self._startup_downloads = _select_downloads(_required_models(stages, incomplete_stages))
        self._ocr_downloads = _select_downloads(ocr_models()) if DETECT in stages else []
        self._plate_downloads = _select_downloads(plate_models()) if DETECT in stages else []
        self._pools_to_renew = stages.keys() & {*incomplete_stages, DETECT}
        if any(model not in reported_failures for model in self._startup_downloads):
            pauses.downloading = _stages_to_pause(incomplete_stages)
        pauses.awaits_ocr_model = bool(self._ocr_downloads)
        pauses.awaits_plate_model = bool(self._plate_downloads)
        if DETECT in stages and model_settings().plate_model:
            pauses.plate_problem = _check_plate_folder()
        face_model_sha256()  # caches the model that the sandbox will load, for recipe hashes

    def _find_problems(self) -> dict[str, dict[str, str]]:
        return {name: _stage_problems(name, stage) for name, stage in self._stages.items()}

    def missing_detectors(self, executor: Sandbox) -> Mapping[str, str]:
        """Return why detectors of the ``detect`` stage cannot run in this process, by name."""
        reasons = {
            failure.detector: failure.with_remedy
            for failure in executor.load_failures
            if not failure.fallback
        }
        reasons.update(self._problems_by_stage.get(DETECT, {}))
        if self._ocr_failed:
            reasons[TEXT] = f"{ModelProblem.NOT_DOWNLOADED.with_remedy} --ocr"
        if self._pauses.plate_problem:
            reasons[PLATES] = self._pauses.plate_problem
        return reasons

    async def check(self, executor: Sandbox) -> None:
        """Raise DetectionUnavailableError while a stage lacks a model, or could not load it."""
        reasons: dict[str, str] = {}
        for stage_problems in self._problems_by_stage.values():
            reasons.update(stage_problems)
        reasons.update(self.missing_detectors(executor))
        for model in self._damaged_models:
            reasons[model.needed_for] = ModelProblem.OTHER_HASH
        if reasons:
            listed = ", ".join(f"{_describe(part)} ({why})" for part, why in reasons.items())
            raise DetectionUnavailableError(f"no model for {listed}")

    async def download(self, executor: Sandbox) -> None:
        """Download until all models are there. Photos wait only for the first attempts."""
        # Look again, because the sandbox has selected the object model by now.
        self._problems_by_stage = self._find_problems()
        async with asyncio.TaskGroup() as group:
            if self._startup_downloads:
                group.create_task(self._download_at_start(executor))
            if self._ocr_downloads:
                group.create_task(self._download_ocr(executor))
            if self._plate_downloads:
                group.create_task(self._download_plate_model())

    async def _download_at_start(self, executor: Sandbox) -> None:
        def use_models(failed: Collection[HubModel]) -> None:
            if any(_is_on_disk(model) for model in self._startup_downloads if model not in failed):
                for name in self._pools_to_renew:
                    executor.pools[name].renew()  # a child process loads models only at its start
                face_model_sha256.cache_clear()
            self._problems_by_stage = self._find_problems()
            self._damaged_models = [model for model in failed if _is_on_disk(model)]
            self._pauses.awaits_face_model = not can_find_faces() and FACE_MODEL in failed
            self._pauses.downloading = frozenset()

        await keep_downloading(self._startup_downloads, use_models)

    async def _download_ocr(self, executor: Sandbox) -> None:
        def use_model(failed: Collection[HubModel]) -> None:
            if not failed:
                executor.pools[DETECT].renew()
            self._ocr_failed = bool(failed)
            self._pauses.awaits_ocr_model = False

        await self._pauses.ocr_wanted.wait()
        await keep_downloading(self._ocr_downloads, use_model)

    async def _download_plate_model(self) -> None:
        def use_model(failed: Collection[HubModel]) -> None:
            problem = f"the model is {ModelProblem.NOT_DOWNLOADED}; {plate_model_remedy()}"
            self._pauses.plate_problem = problem if failed else None
            self._pauses.awaits_plate_model = False

        await self._pauses.plates_wanted.wait()
        await keep_downloading(self._plate_downloads, use_model)


def _check_plate_folder() -> str | None:
    """Log and return why the folder in PHOTO_PLATE_MODEL is unusable, or return None."""
    problem = plate_model_problem()
    if problem is None:
        return None
    reason = f"{problem}; {plate_model_remedy()}, then restart the role"
    log.warning("stage.incomplete", stage=DETECT, missing={PLATES: reason})
    return reason


async def check_fallbacks(executor: Sandbox) -> None:
    """Raise DetectionUnavailableError while a fallback replaces the model of a detector."""
    for failure in executor.load_failures:
        if failure.fallback:
            raise DetectionUnavailableError(
                f"{failure.fallback} replaces the model for {_describe(failure.detector)} "
                f"({failure.with_remedy})"
            )


def _describe(part: str) -> str:
    """Return how a message names *part*: a detector's name, or a model's ``needed_for``."""
    return f"the detector {part!r}" if part in {*BUILT_IN_DETECTORS, TEXT, PLATES} else part


def _stages_to_pause(incomplete_stages: Collection[str]) -> frozenset[str]:
    return frozenset(incomplete_stages) - {RESIZE}  # resize can run without its model


def _required_models(stages: Collection[str], incomplete_stages: Collection[str]) -> list[HubModel]:
    """Return the models that *stages* need at startup, without duplicates."""
    models: list[HubModel] = []
    if _stages_to_pause(incomplete_stages):  # they wait for the detectors' models
        models += detector_models()
    if RESIZE in incomplete_stages:
        models.append(FACE_MODEL)
    if DETECT in stages:  # even if the fallback, Open-NSFW, lets the stage run
        models += nsfw_models()
    return list(dict.fromkeys(models))


def _is_on_disk(model: HubModel) -> bool:
    """Return whether the model's file and its runtime are installed. The file may be damaged."""
    return model.problem() is None


def _select_downloads(models: Iterable[HubModel]) -> list[HubModel]:
    return [model for model in models if verification_problem(model) in FIXED_BY_DOWNLOAD]


def _stage_problems(name: str, stage: Stage[Any]) -> dict[str, str]:
    """Return why parts of *stage*, such as detectors, cannot run in this process."""
    reasons = dict(stage.missing())
    if name == DETECT:
        if reason := missing().get(UNSAFE):
            reasons[UNSAFE] = reason
        ocr_problem = ocr_model_problem() if model_settings().ocr_model else None
        if ocr_problem:
            reasons[TEXT] = f"PHOTO_OCR_MODEL: {ocr_problem}"
    return reasons


def _fixed_by_download(detectors: Collection[str]) -> set[str]:
    """Return which of *detectors* lack only a model that can be downloaded."""
    return {name for name, problem in problems(detectors).items() if problem in FIXED_BY_DOWNLOAD}


def _log_unfixable(stage_name: str, reasons: Mapping[str, str], fixable: Collection[str]) -> None:
    """Log the parts of a stage that cannot run, and that no download provides."""
    unfixable = {part: why for part, why in reasons.items() if part not in fixable}
    if unfixable:
        log.warning("stage.incomplete", stage=stage_name, missing=unfixable)
