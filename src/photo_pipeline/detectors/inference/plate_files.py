"""Find the files of the plate model: Google's OWL-ViT on the hub, or in PHOTO_PLATE_MODEL."""

import hashlib
import mmap
from functools import partial
from pathlib import Path
from typing import Final

from photo_pipeline.detectors.inference.classifier_files import WEIGHTS
from photo_pipeline.detectors.inference.hub_models import HubModel
from photo_pipeline.detectors.inference.model_files import missing_runtime
from photo_pipeline.detectors.inference.model_settings import model_settings
from photo_pipeline.detectors.inference.problems import (
    DOWNLOAD_REMEDY,
    ModelFileError,
    ModelProblem,
)


def _convert_encoder(data: memoryview) -> bytes:
    from photo_pipeline.detectors.inference.conversion import owlvit  # noqa: PLC0415

    return owlvit.convert_encoder(data)


def _convert_heads(data: memoryview) -> bytes:
    from photo_pipeline.detectors.inference.conversion import owlvit  # noqa: PLC0415

    return owlvit.convert_heads(data)


_owlvit: Final = partial(
    HubModel,
    repository="google/owlvit-base-patch32",
    revision="cbc355fb364588351c5d51c7f74465e8e7ec6f72",
    file=WEIGHTS,
    needed_for="licence plates",
)
PLATE_ENCODER: Final = _owlvit(
    start=259_968_132,
    size=351_442_944,
    sha256="fb51389014d98e56ceb1a8f4fdee83e04eeba98295c25957af9431c24b562365",
    convert=_convert_encoder,
    name="owlvit-encoder.onnx",
    converted_sha256="3d4a001547c60eb3ea96ade9cc5294ad22dc9ec707f0d2a1b756677bdacb75f3",
)
PLATE_HEADS: Final = _owlvit(
    start=56_424,
    size=6_324_248,
    sha256="aabe92bb861db6e20192a594c34cd12e8263ff97cf06134e55fc11a99461f9de",
    convert=_convert_heads,
    name="owlvit-heads.onnx",
    converted_sha256="6bc4e39c2bcf13be72f302168bff180a8839eda6136aadbd5623fdcbcb7b342c",
)
PLATE_MODELS: Final = (PLATE_ENCODER, PLATE_HEADS)


def plate_file(model: HubModel) -> Path | memoryview:
    """Return the converted download, or the operator's weights; may raise ModelFileError.

    The operator's weights are verified too, because the vectors of the phrases fit no others.
    """
    folder = model_settings().plate_model
    if folder is None:
        return model.path()
    if problem := missing_runtime():
        raise ModelFileError(problem)
    try:
        weights = _mapped_weights(folder / model.file, model)
    except (FileNotFoundError, NotADirectoryError, PermissionError) as error:
        raise ModelFileError(ModelProblem.FILE_MISSING) from error
    except ValueError as error:  # the file is too short, like a pointer of Git LFS
        raise ModelFileError(ModelProblem.OTHER_HASH) from error
    if hashlib.sha256(weights).hexdigest() != model.sha256:
        raise ModelFileError(ModelProblem.OTHER_HASH)
    return weights


def _mapped_weights(path: Path, model: HubModel) -> memoryview:
    """Map only the range of *model*, because a child process has a limited address space."""
    padding = model.start % mmap.ALLOCATIONGRANULARITY
    offset = model.start - padding
    length = padding + model.size
    with path.open("rb") as file:
        mapped = mmap.mmap(file.fileno(), length, access=mmap.ACCESS_READ, offset=offset)
    return memoryview(mapped)[padding:]


def plate_model_problem() -> ModelProblem | None:
    """Return why no plates can be found, or None. This reads the files."""
    try:
        for model in PLATE_MODELS:
            plate_file(model)
    except ModelFileError as error:
        return error.problem
    return None


def plate_model_remedy() -> str:
    if problem := missing_runtime():
        return f"run {problem.remedy}"
    use_folder = f"set PHOTO_PLATE_MODEL to a folder with {WEIGHTS} of {PLATE_ENCODER.repository}"
    if model_settings().plate_model:
        return use_folder
    return f"{DOWNLOAD_REMEDY} --plates, or {use_folder}"
