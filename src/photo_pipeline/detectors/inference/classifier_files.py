"""Find the files of the operator's image classifier, which PHOTO_UNSAFE_MODEL names."""

import hashlib
import re
from functools import cache
from pathlib import Path
from typing import Final
from urllib.parse import quote

from photo_pipeline.detectors.inference.model_folder import stored_path
from photo_pipeline.detectors.inference.model_settings import model_settings

CONFIG, PREPROCESSOR = "config.json", "preprocessor_config.json"
ONNX_FILES: Final = ("model.onnx", "onnx/model.onnx")
REPOSITORY: Final = re.compile(r"(\w[\w.-]*/\w[\w.-]*)(?:@(\S+))?")
NO_ONNX: Final = (
    f"it has neither {' nor '.join(ONNX_FILES)}; export it with "
    "`optimum-cli export onnx --task image-classification --model OWNER/NAME FOLDER`"
)


def classifier_folder(source: str) -> Path:
    """Return the folder *source*, or the folder for the download of that repository."""
    folder = Path(source).expanduser()
    is_repository = REPOSITORY.fullmatch(source) and not folder.is_dir()
    return (is_repository and stored_path(quote(source.replace("/", "--"), safe="@"))) or folder


def repository_to_download() -> str | None:
    """Return PHOTO_UNSAFE_MODEL if it names a repository that is not downloaded yet."""
    source = model_settings().unsafe_model or ""
    is_missing = REPOSITORY.fullmatch(source) and not classifier_folder(source).is_dir()
    return source if is_missing else None


def onnx_files(folder: Path) -> list[Path]:
    """Return the ONNX file in *folder*, followed by its external data; empty if it has none."""
    for name in ONNX_FILES:
        if (folder / name).is_file():
            return sorted(folder.glob(f"{name}*"))
    return []


@cache  # like the loaded model, even if the files change later
def sha256_of(*paths: Path) -> str:
    digest = hashlib.sha256()
    for path in paths:
        with path.open("rb") as file:
            hashlib.file_digest(file, lambda: digest)
    return digest.hexdigest()


def classifier_fingerprint() -> str | None:
    """Return a text that changes with everything that decides the scores; None for Open-NSFW."""
    settings = model_settings()
    if settings.unsafe_model is None:
        return None
    folder = classifier_folder(settings.unsafe_model)
    files = sha256_of(*onnx_files(folder), folder / CONFIG, folder / PREPROCESSOR)
    return ",".join((files, *sorted(settings.unsafe_labels)))
