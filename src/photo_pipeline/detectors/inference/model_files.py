"""Find and verify the model files of installed packages."""

import hashlib
from dataclasses import dataclass
from importlib import metadata
from importlib.util import find_spec
from pathlib import Path
from typing import Final

NOT_INSTALLED: Final = "not installed"
FILE_MISSING: Final = "model file missing"
OTHER_HASH: Final = "model has another sha256"


class ModelUnavailableError(Exception):
    """A model cannot be used. The facts of a photo report the message as the reason."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Model:
    """A model file in an installed package, and its SHA-256."""

    distribution: str
    file: str
    sha256: str

    def read(self) -> bytes:
        """Read and verify the file, or raise ModelUnavailableError.

        The package is not imported, because that would run its code and need its dependencies.
        """
        return _verified(self._locate(), self.sha256)

    def problem(self) -> str | None:
        """Return why the model cannot be used, without reading its file, or None."""
        try:
            return None if self._locate().is_file() else FILE_MISSING
        except ModelUnavailableError as error:
            return str(error)

    def _locate(self) -> Path:
        if reason := missing_runtime():
            raise ModelUnavailableError(reason)
        try:
            distribution = metadata.distribution(self.distribution)
        except metadata.PackageNotFoundError as error:
            raise ModelUnavailableError(NOT_INSTALLED) from error
        for file in distribution.files or ():
            if file.name == self.file:
                return Path(str(distribution.locate_file(file)))
        raise ModelUnavailableError(FILE_MISSING)


@dataclass(frozen=True, slots=True, kw_only=True)
class IncludedModel:
    """A model file that is a part of this package, and its SHA-256."""

    path: Path
    sha256: str

    def read(self) -> bytes:
        """Read and verify the file, or raise ModelUnavailableError."""
        if reason := missing_runtime():
            raise ModelUnavailableError(reason)
        return _verified(self.path, self.sha256)

    def problem(self) -> str | None:
        """Return why the model cannot be used, or None. The file is small enough to read it."""
        try:
            self.read()
        except ModelUnavailableError as error:
            return str(error)
        return None


def _verified(path: Path, sha256: str) -> bytes:
    """Read the file once only, so that the verified bytes are those that are used."""
    try:
        data = path.read_bytes()
    except OSError as error:
        raise ModelUnavailableError(FILE_MISSING) from error
    if hashlib.sha256(data).hexdigest() != sha256:
        raise ModelUnavailableError(OTHER_HASH)
    return data


def read_file(path: Path) -> tuple[bytes, str]:
    """Return the bytes and SHA-256 of the operator's model, or raise ModelUnavailableError."""
    try:
        data = path.read_bytes()
    except OSError as error:
        raise ModelUnavailableError(f"{FILE_MISSING}: {error.strerror}") from error
    return data, hashlib.sha256(data).hexdigest()


def missing_runtime() -> str | None:
    """Return why no model can be used at all, or None."""
    try:
        found = find_spec("onnxruntime")
    except (ImportError, ValueError):  # an import hook, or an incomplete module
        found = None
    return None if found else NOT_INSTALLED
