"""Find the files of the operator's image classifier, which PHOTO_UNSAFE_MODEL names."""

import hashlib
import os
import re
from functools import cache
from pathlib import Path
from typing import Final
from urllib.parse import quote

from photo_pipeline.detectors.inference.model_folder import stored_path
from photo_pipeline.detectors.inference.model_settings import model_settings

CONFIG: Final = "config.json"
PREPROCESSOR: Final = "preprocessor_config.json"
WEIGHTS: Final = "model.safetensors"
MARQO, OPEN_NSFW = "Marqo/nsfw-image-detection-384", "open-nsfw"  # the built-in models
ONNX_FILES: Final = ("model.onnx", "onnx/model.onnx")
REPOSITORY: Final = re.compile(r"(?P<name>\w[\w.-]*/\w[\w.-]*)(?:@(?P<revision>\S+))?")
NO_ONNX: Final = (
    f"it has neither {' nor '.join(ONNX_FILES)}; export it with "
    "`optimum-cli export onnx --task image-classification --model OWNER/NAME FOLDER`"
)


def custom_classifier() -> str | None:
    """Return PHOTO_UNSAFE_MODEL, or None if it names a built-in model.

    A local model folder with the same name takes precedence over the built-in model.
    """
    source = model_settings().unsafe_model
    if source in {MARQO, OPEN_NSFW} and not os.path.isfile(Path(source, CONFIG)):  # noqa: PTH113
        return None
    return source


def classifier_folder(source: str) -> Path:
    """Return the folder *source*, or the folder for the download of that repository."""
    folder = Path(source).expanduser()
    if not REPOSITORY.fullmatch(source) or folder.is_dir():
        return folder
    name = quote(source.replace("/", "--"), safe="@")
    return stored_path(name) or folder


def repository_to_download() -> str | None:
    """Return PHOTO_UNSAFE_MODEL if it names a repository that is not downloaded yet."""
    source = custom_classifier() or ""
    is_missing = REPOSITORY.fullmatch(source) and not classifier_folder(source).is_dir()
    return source if is_missing else None


def onnx_files(folder: Path) -> list[Path]:
    """Return the ONNX file in *folder*, followed by its external data; empty if it has none."""
    for name in ONNX_FILES:
        if (folder / name).is_file():
            return sorted(folder.glob(f"{name}*"))
    return []


def weight_files(folder: Path) -> list[Path]:
    """Return the ONNX files in *folder*, or else timm's weights; empty if it has neither."""
    return onnx_files(folder) or list(folder.glob(WEIGHTS))


@cache  # a process keeps its loaded model, so the hash must not follow later changes of the files
def sha256_of(*paths: Path) -> str:
    digest = hashlib.sha256()
    for path in paths:
        with path.open("rb") as file:
            hashlib.file_digest(file, lambda: digest)  # adds each file to the same digest
    return digest.hexdigest()


def classifier_fingerprint() -> str | None:
    """Return the model hash, which covers everything that decides the scores; None if built in."""
    if (source := custom_classifier()) is None:
        return None
    folder = classifier_folder(source)
    configs = [folder / CONFIG, folder / PREPROCESSOR] if onnx_files(folder) else [folder / CONFIG]
    files_sha256 = sha256_of(*weight_files(folder), *configs)
    return ",".join((files_sha256, *sorted(model_settings().unsafe_labels)))
