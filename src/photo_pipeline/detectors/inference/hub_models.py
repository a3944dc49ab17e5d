"""Models on Hugging Face, which are converted to ONNX once and kept in the cache folder.

Nothing is downloaded here, because a child process that decodes untrusted files has no connection:
``model_download`` installs the models before it starts.
"""

import hashlib
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from photo_pipeline.detectors.inference.conversion.cache import cached, cached_path, read_cached
from photo_pipeline.detectors.inference.model_files import (
    OTHER_HASH,
    ModelUnavailableError,
    missing_runtime,
)

NOT_DOWNLOADED: Final = "not downloaded"


@dataclass(frozen=True, slots=True, kw_only=True)
class HubModel:
    """One file of a repository, and what ``convert`` makes of it: an ONNX file called ``name``."""

    repository: str
    revision: str
    file: str
    sha256: str
    convert: Callable[[bytes], bytes]
    name: str
    converted_sha256: str

    def read(self) -> bytes:
        """Return the converted model, or raise ModelUnavailableError."""
        if reason := missing_runtime():
            raise ModelUnavailableError(reason)
        data = read_cached(self.name, self.converted_sha256)
        if data is None:
            raise ModelUnavailableError(NOT_DOWNLOADED)
        return data

    def problem(self) -> str | None:
        """Return why the model cannot be used, without reading its file, or None."""
        if reason := missing_runtime():
            return reason
        path = cached_path(self.name, self.converted_sha256)
        return None if path and path.is_file() else NOT_DOWNLOADED

    def install(self, data: bytes) -> None:
        """Convert the downloaded file, and keep the result.

        Raises ModelUnavailableError if the file has another SHA-256.
        """
        if hashlib.sha256(data).hexdigest() != self.sha256:
            raise ModelUnavailableError(OTHER_HASH)
        cached(self.name, self.converted_sha256, lambda: self.convert(data))
