"""Models on Hugging Face, which are converted once and then kept in the folder of models.

Nothing is downloaded here, because a child process that decodes untrusted files has no connection:
``model_download`` installs the models before it starts.
"""

import hashlib
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from photo_pipeline.detectors.inference.model_files import (
    OTHER_HASH,
    ModelUnavailableError,
    missing_runtime,
)
from photo_pipeline.detectors.inference.model_folder import read_stored, store, stored_path

NOT_DOWNLOADED: Final = "not downloaded"


@dataclass(frozen=True, slots=True, kw_only=True)
class HubModel:
    """One file of a repository, and the ONNX file ``name`` that ``convert`` makes of it.

    An operator may also put the unconverted ``file`` into the folder of models by hand.
    """

    repository: str
    revision: str
    file: str
    sha256: str
    convert: Callable[[bytes], bytes]
    name: str
    converted_sha256: str

    def read(self) -> bytes:
        """Return the converted model, or raise ModelUnavailableError."""
        return self._converted() or self.convert(self._original())

    def verify(self) -> None:
        """Raise what ``read`` would raise, without converting anything."""
        if not self._converted():
            self._original()

    def problem(self) -> str | None:
        """Return why the model cannot be used, without reading its file, or None."""
        paths = map(stored_path, (self._stored, self.file))
        exists = any(path and path.is_file() for path in paths)
        return missing_runtime() or (None if exists else NOT_DOWNLOADED)

    def install(self, data: bytes) -> None:
        """Convert the downloaded file, and store the result.

        Raises OSError, and ModelUnavailableError if the file has another SHA-256.
        """
        if hashlib.sha256(data).hexdigest() != self.sha256:
            raise ModelUnavailableError(OTHER_HASH)
        store(self._stored, self.convert(data))

    @property
    def _stored(self) -> str:
        return f"{self.converted_sha256[:16]}-{self.name}"

    def _converted(self) -> bytes | None:
        if reason := missing_runtime():
            raise ModelUnavailableError(reason)
        return read_stored(self._stored, self.converted_sha256)

    def _original(self) -> bytes:
        if data := read_stored(self.file, self.sha256):
            return data
        raise ModelUnavailableError(self.problem() or OTHER_HASH)
