"""Store models on disk: in ``PHOTO_MODELS_DIR`` if it is set, else in the user's cache folder."""

import hashlib
import os
import tempfile
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from photo_pipeline.running.cache_folder import cache_folder

PRIVATE, SHARED = 0o700, 0o777
READABLE: Final = 0o644  # One user may fill the folder of models for another.


@dataclass(slots=True)
class _Configured:
    folder: Path | None = None


CONFIGURED: Final = _Configured()


def use_models_folder(folder: Path | None) -> None:
    """Take models from *folder* and store them there, from now on and in this process."""
    CONFIGURED.folder = folder


def stored_path(name: str) -> Path | None:
    """Return where the file *name* is stored, or None for a user without a folder."""
    folder = CONFIGURED.folder or cache_folder()
    return folder / name if folder else None


def read_stored(name: str, sha256: str) -> bytes | None:
    """Return the stored file, or None if there is none with this *sha256*.

    The content is always verified, because the folder may be shared or damaged.
    """
    if path := stored_path(name):
        with suppress(OSError):
            data = path.read_bytes()
            if hashlib.sha256(data).hexdigest() == sha256:
                return data
    return None


def store(name: str, data: bytes) -> None:
    """Store a file, or raise OSError.

    Several processes may do this at once: each writes its own temporary file, flushes it to disk,
    and renames it.
    """
    if (path := stored_path(name)) is None:
        raise OSError("no folder for models: set PHOTO_MODELS_DIR, XDG_CACHE_HOME or HOME")
    path.parent.mkdir(mode=SHARED if CONFIGURED.folder else PRIVATE, parents=True, exist_ok=True)
    handle, temporary = tempfile.mkstemp(dir=path.parent, prefix=f".{path.name}.")
    try:
        with os.fdopen(handle, "wb") as file:
            os.fchmod(handle, READABLE)
            file.write(data)
            file.flush()
            os.fsync(file.fileno())
        Path(temporary).replace(path)
    except BaseException:
        Path(temporary).unlink(missing_ok=True)
        raise
