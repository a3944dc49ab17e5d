"""Download the models that a worker's stages lack, and use each model when it arrives."""

import asyncio
from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final

import structlog

from photo_pipeline.detectors.inference.hub_models import HubModel
from photo_pipeline.detectors.inference.model_settings import model_settings
from photo_pipeline.detectors.inference.ocr_files import ocr_model_problem
from photo_pipeline.detectors.inference.problems import ModelProblem
from photo_pipeline.detectors.models import (
    HUB_FACE_MODEL,
    can_find_faces,
    face_model_sha256,
    missing,
    problems,
    verification_problem,
)
from photo_pipeline.domain.facts.detect import TEXT, UNSAFE
from photo_pipeline.domain.photo import DETECT, RESIZE
from photo_pipeline.domain.stage import Stage
from photo_pipeline.errors import DetectionUnavailableError
from photo_pipeline.model_download.download import (
    detector_models,
    keep_downloading,
    nsfw_models,
    ocr_models,
    reported_failures,
)
from photo_pipeline.worker.pauses import Pauses
from photo_pipeline.worker.sandbox.executor import Sandbox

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
        self._missing = self._find_missing()
        self._damaged: list[HubModel] = []
        self._ocr_failed = False
        incomplete = {name for name in stages if _needs_download(name, self._missing[name])}
        waiting = incomplete - {RESIZE}  # resize can run without its model
        wanted = list(detector_models()) if waiting else []
        if RESIZE in incomplete:
            wanted.append(HUB_FACE_MODEL)
        if DETECT in stages:  # also while Open-NSFW replaces the model
            wanted += nsfw_models()
        self._models = _lacking(dict.fromkeys(wanted))
        self._ocr = _lacking(ocr_models()) if DETECT in stages else []
        self._to_renew = stages.keys() & {*incomplete, DETECT}
        if any(model not in reported_failures for model in self._models):
            pauses.downloading = frozenset(waiting)
        pauses.awaits_ocr_model = bool(self._ocr)
        face_model_sha256()  # caches the model that the sandbox will load, for recipe hashes

    def _find_missing(self) -> dict[str, dict[str, str]]:
        return {name: _missing_parts(name, stage) for name, stage in self._stages.items()}

    async def check(self) -> None:
        """Raise DetectionUnavailableError while a stage lacks a model."""
        reasons = {part: why for parts in self._missing.values() for part, why in parts.items()}
        for model in self._damaged:
            reasons[model.needed_for] = ModelProblem.OTHER_HASH
        if self._ocr_failed:
            reasons[TEXT] = f"{ModelProblem.NOT_DOWNLOADED.with_remedy} --ocr"
        if reasons:
            listed = ", ".join(f"{part} ({why})" for part, why in reasons.items())
            raise DetectionUnavailableError(f"no model for {listed}")

    async def download(self, executor: Sandbox) -> None:
        """Download until all models are there. Photos wait only for the first attempts."""
        self._missing = self._find_missing()  # the sandbox has selected the object model by now
        async with asyncio.TaskGroup() as group:
            if self._models:
                group.create_task(self._download_at_start(executor))
            if self._ocr:
                group.create_task(self._download_ocr(executor))

    async def _download_at_start(self, executor: Sandbox) -> None:
        def use_models(failed: Collection[HubModel]) -> None:
            if any(model not in failed and not model.problem() for model in self._models):
                for name in self._to_renew:
                    executor.pools[name].renew()  # a child process loads models only at its start
                face_model_sha256.cache_clear()
            self._missing = self._find_missing()
            self._damaged = [model for model in failed if not model.problem()]  # its file exists
            self._pauses.awaits_face_model = not can_find_faces() and HUB_FACE_MODEL in failed
            self._pauses.downloading = frozenset()

        await keep_downloading(self._models, use_models)

    async def _download_ocr(self, executor: Sandbox) -> None:
        def use_model(failed: Collection[HubModel]) -> None:
            if not failed:
                executor.pools[DETECT].renew()
            self._ocr_failed = bool(failed)
            self._pauses.awaits_ocr_model = False

        await self._pauses.ocr_wanted.wait()
        await keep_downloading(self._ocr, use_model)


def _lacking(models: Iterable[HubModel]) -> list[HubModel]:
    return [model for model in models if verification_problem(model) in FIXED_BY_DOWNLOAD]


def _missing_parts(name: str, stage: Stage[Any]) -> dict[str, str]:
    """Return why parts of *stage*, such as detectors, cannot run in this process."""
    reasons = dict(stage.missing())
    if name == DETECT:
        if reason := missing().get(UNSAFE):
            reasons[UNSAFE] = reason
        ocr_problem = ocr_model_problem() if model_settings().ocr_model else None
        if ocr_problem:
            reasons[TEXT] = f"PHOTO_OCR_MODEL: {ocr_problem}"
    return reasons


def _needs_download(name: str, reasons: Mapping[str, str]) -> bool:
    """Return whether a download would complete the stage; log what no download provides."""
    downloadable = {
        detector for detector, problem in problems(reasons).items() if problem in FIXED_BY_DOWNLOAD
    }
    if lasting := {
        detector: why for detector, why in reasons.items() if detector not in downloadable
    }:
        log.warning("stage.incomplete", stage=name, missing=lasting)
    return bool(downloadable)
