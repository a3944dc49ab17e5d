"""Models on Hugging Face, which are converted once and then kept in the models folder.

Nothing is downloaded here, because a child process that decodes untrusted files has no network.
``model_download`` installs the models before that process starts.
"""

import hashlib
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from photo_pipeline.detectors.inference import model_folder
from photo_pipeline.detectors.inference.model_files import missing_runtime
from photo_pipeline.detectors.inference.problems import ModelFileError, ModelProblem


@dataclass(frozen=True, slots=True, kw_only=True)
class HubModel:
    """A file in a repository, which ``convert`` turns into the local file ``name``.

    If ``start`` is not 0, only ``size`` bytes from there are needed, and ``sha256`` covers those.
    """

    repository: str
    revision: str
    file: str
    start: int = 0
    size: int
    sha256: str
    convert: Callable[[memoryview], bytes] = bytes  # by default, the file is used as it is
    name: str
    converted_sha256: str = ""  # only needed with ``convert``
    needed_for: str  # the features that do not work without the model, for messages
    accepts_original: bool = False
    """Whether an operator may put the unconverted ``file`` into the folder of models by hand."""

    @property
    def stored_sha256(self) -> str:
        return self.converted_sha256 or self.sha256

    @property
    def stored_name(self) -> str:
        """The converted file's name. It contains the hash, so that a new model gets a new file."""
        return f"{self.stored_sha256[:16]}-{self.name}"

    @property
    def partial_name(self) -> str:
        """The name of the file that contains the download until it is converted."""
        return f"{self.sha256[:16]}-{self.name}.incomplete"

    def path(self) -> Path:
        """Return the path of the verified, converted file, or raise ModelUnavailableError."""
        if path := self._find_converted():
            return path
        raise self._unusable_error()

    def read(self) -> bytes:
        """Return the converted model, or raise ModelUnavailableError."""
        if path := self._find_converted():
            return path.read_bytes()
        if original := self._read_original():
            return self.convert(memoryview(original))
        raise self._unusable_error()

    def verify(self) -> None:
        """Raise what ``read`` would raise, without converting anything."""
        if not self._find_converted() and not self._read_original():
            raise self._unusable_error()

    def problem(self) -> ModelProblem | None:
        """Return why the model cannot be used, without reading its file, or None."""
        names = (self.stored_name, self.file) if self.accepts_original else (self.stored_name,)
        exists = any(path and path.is_file() for path in map(model_folder.stored_path, names))
        if problem := missing_runtime():
            return problem
        return None if exists else ModelProblem.NOT_DOWNLOADED

    def install(self, data: bytes | memoryview) -> None:
        """Convert and store *data*. Raises OSError, or ModelUnavailableError for a wrong hash."""
        if hashlib.sha256(data).hexdigest() != self.sha256:
            raise ModelFileError(ModelProblem.OTHER_HASH)
        model_folder.store(self.stored_name, self.convert(memoryview(data)))

    def _find_converted(self) -> Path | None:
        """Return the intact converted file, or None. Raises ModelFileError without onnxruntime."""
        if problem := missing_runtime():
            raise ModelFileError(problem)
        return model_folder.find_stored(self.stored_name, self.stored_sha256)

    def _read_original(self) -> bytes | None:
        return model_folder.read_stored(self.file, self.sha256) if self.accepts_original else None

    def _unusable_error(self) -> ModelFileError:
        """Return why no intact file was found: either it is missing, or its hash is wrong."""
        return ModelFileError(self.problem() or ModelProblem.OTHER_HASH)
