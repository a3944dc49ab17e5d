"""Find and verify the model files of installed packages."""

import hashlib
import os
from dataclasses import dataclass
from importlib import metadata
from importlib.util import find_spec
from pathlib import Path

from photo_pipeline.detectors.inference.model_folder import read_stored, store, stored_path
from photo_pipeline.detectors.inference.problems import (
    ModelFileError,
    ModelProblem,
    ModelUnavailableError,
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Model:
    """A model file in an installed package, and its SHA-256.

    A file of that name in the folder of models takes precedence.
    """

    distribution: str
    file: str
    sha256: str

    def read(self) -> bytes:
        """Return the verified file, or raise ModelUnavailableError.

        The package is not imported, because that would run its code and need its dependencies.
        """
        try:
            data = self._locate().read_bytes()
        except OSError as error:
            raise ModelFileError(ModelProblem.FILE_MISSING) from error
        if hashlib.sha256(data).hexdigest() != self.sha256:
            raise ModelFileError(ModelProblem.OTHER_HASH)
        return data

    def copy_to_folder(self) -> None:
        """Copy the file into the folder of models; raise OSError or ModelUnavailableError."""
        if not read_stored(self.file, self.sha256):
            store(self.file, self.read())

    def problem(self) -> ModelProblem | None:
        """Return why the model cannot be used, without reading its file, or None."""
        try:
            return None if self._locate().is_file() else ModelProblem.FILE_MISSING
        except ModelFileError as error:
            return error.problem

    def _locate(self) -> Path:
        if problem := missing_runtime():
            raise ModelFileError(problem)
        path = stored_path(self.file)
        if path and os.path.isfile(path):  # noqa: PTH113  # never raises
            return path
        try:
            distribution = metadata.distribution(self.distribution)
        except metadata.PackageNotFoundError as error:
            raise ModelFileError(ModelProblem.NOT_INSTALLED) from error
        for file in distribution.files or ():
            if file.name == self.file:
                return Path(str(distribution.locate_file(file)))
        raise ModelFileError(ModelProblem.FILE_MISSING)


def read_file(path: Path) -> tuple[bytes, str]:
    """Return the bytes and SHA-256 of the operator's model, or raise ModelUnavailableError."""
    try:
        data = path.read_bytes()
    except OSError as error:
        raise ModelUnavailableError(f"{ModelProblem.FILE_MISSING}: {error.strerror}") from error
    return data, hashlib.sha256(data).hexdigest()


def missing_runtime() -> ModelProblem | None:
    try:
        found = find_spec("onnxruntime")
    except ImportError, ValueError:  # an import hook, or an incomplete module
        found = None
    return None if found else ModelProblem.NOT_INSTALLED
