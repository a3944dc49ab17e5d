"""Cache converted models on disk, so that the next process need not convert them.

If the disk fails, the model is converted again.
"""

import hashlib
import os
import tempfile
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

from photo_pipeline.running.cache_folder import cache_folder

PRIVATE: Final = 0o700


def cached(name: str, sha256: str, make: Callable[[], bytes]) -> bytes:
    """Return the cached file with this *sha256*, or call *make* and cache the result.

    Several processes may do this at once: each writes its own temporary file, flushes it to disk,
    and renames it.
    """
    data = read_cached(name, sha256)
    if data is not None:
        return data
    data = make()
    path = cached_path(name, sha256)
    if path and hashlib.sha256(data).hexdigest() == sha256:  # else it would never be used
        with suppress(OSError):
            _write(path, data)
    return data


def read_cached(name: str, sha256: str) -> bytes | None:
    """Return the cached file, or None if there is none with this *sha256*.

    The content is always verified, because a cache may be shared or damaged.
    """
    if path := cached_path(name, sha256):
        with suppress(OSError):
            data = path.read_bytes()
            if hashlib.sha256(data).hexdigest() == sha256:
                return data
    return None


def cached_path(name: str, sha256: str) -> Path | None:
    """Return where the file is cached, or None for a user without a cache."""
    folder = cache_folder()
    return folder / f"{sha256[:16]}-{name}" if folder else None


def _write(path: Path, data: bytes) -> None:
    path.parent.mkdir(mode=PRIVATE, parents=True, exist_ok=True)
    handle, temporary = tempfile.mkstemp(dir=path.parent, prefix=f".{path.name}.")
    try:
        with os.fdopen(handle, "wb") as file:
            file.write(data)
            file.flush()
            os.fsync(file.fileno())
        Path(temporary).replace(path)
    except BaseException:
        Path(temporary).unlink(missing_ok=True)
        raise
