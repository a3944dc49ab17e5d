"""Download the detection models that are on Hugging Face, unless this user has them already.

Each download runs in a process (``hub_download.py``), because huggingface_hub cannot be cancelled
in a thread, and waits for as long as the hub asks it to.
"""

import asyncio
import sys
from asyncio.subprocess import DEVNULL, PIPE, Process
from collections.abc import Iterable
from contextlib import suppress
from typing import Final

import structlog

from photo_pipeline.detectors.inference.hub_models import HubModel
from photo_pipeline.detectors.inference.model_files import NOT_INSTALLED, ModelUnavailableError
from photo_pipeline.detectors.inference.model_folder import CONFIGURED
from photo_pipeline.detectors.models import (
    HUB_FACE_MODEL,
    LABEL_MODEL,
    PACKAGED_FACE_MODEL,
    UNSAFE_MODEL,
    face_model_sha256,
    missing,
)

log = structlog.get_logger()

MODELS: Final = (LABEL_MODEL, HUB_FACE_MODEL)
TIMEOUT_S: Final = 10.0  # for the first response
PROGRESS_INTERVAL_S: Final = 30.0  # a download must make progress in each of these
MAX_DOWNLOAD_S: Final = 3 * 3600.0  # enough for 1 GB at 1 Mbit/s
MAX_CLEANUP_S: Final = 2.0  # for a terminated process to delete its partial file


def download_models() -> None:
    """Run ``download_missing_models`` from synchronous code, if a detector lacks its model."""
    if missing():
        asyncio.run(download_missing_models())


async def download_missing_models(models: Iterable[HubModel] | None = None) -> None:
    """Download and convert all missing or damaged files of the hub; log those that fail.

    A start calls this only if a detector cannot run, so an unreachable hub does not delay every
    start of a machine that has YuNet from a package.
    """
    async with asyncio.TaskGroup() as group:
        for model in models or MODELS:
            group.create_task(_download_if_missing(model))
    face_model_sha256.cache_clear()


def copy_packaged_models() -> None:
    """Complete ``PHOTO_MODELS_DIR`` with the models of installed packages; may raise OSError."""
    for model in (UNSAFE_MODEL, PACKAGED_FACE_MODEL) if CONFIGURED.folder else ():
        with suppress(ModelUnavailableError):  # ``missing`` reports those that are needed
            model.copy_to_folder()


async def _download_if_missing(model: HubModel) -> None:
    try:
        model.verify()
    except ModelUnavailableError as reason:
        if str(reason) != NOT_INSTALLED:
            log.info("model.downloading", repository=model.repository)
            if error := await _download(model):
                log.warning("model.download_failed", repository=model.repository, error=error)


async def _download(model: HubModel) -> str | None:
    """Install *model*; return the reason if that fails."""
    try:
        process = await asyncio.create_subprocess_exec(
            *(sys.executable, "-m", "photo_pipeline.worker.hub_download"),
            *(model.name, str(PROGRESS_INTERVAL_S), CONFIGURED.folder or ""),
            stdin=DEVNULL,
            stdout=PIPE,
            start_new_session=True,  # Ctrl-C must not look like a failed download
        )
    except OSError as error:
        return str(error)
    try:
        async with asyncio.timeout(MAX_DOWNLOAD_S):
            output, _ = await process.communicate()
    except TimeoutError:
        return f"not finished within {MAX_DOWNLOAD_S:g} s"
    finally:
        await _end(process)
    if process.returncode == 0:
        return None
    return " ".join(output.decode(errors="replace").split()) or f"exit status {process.returncode}"


async def _end(process: Process) -> None:
    with suppress(ProcessLookupError):  # it has ended already
        process.terminate()
        try:
            await asyncio.wait_for(process.communicate(), MAX_CLEANUP_S)
        except TimeoutError:
            process.kill()
            await process.communicate()
