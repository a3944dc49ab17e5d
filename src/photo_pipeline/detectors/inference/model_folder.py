"""Store models on disk: in ``PHOTO_MODELS_DIR`` if it is set, else in the user's cache folder."""

import hashlib
import os
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import Final

from photo_pipeline.detectors.inference.model_settings import model_settings
from photo_pipeline.runtime.cache_folder import cache_folder

PRIVATE, SHARED = 0o700, 0o777  # modes of the cache folder, and of PHOTO_MODELS_DIR
READABLE: Final = 0o644  # One user may fill the folder of models for another user.


def stored_path(name: str) -> Path | None:
    """Return where the file *name* is stored, or None if there is no folder for models."""
    folder = model_settings().models_dir or cache_folder()
    return folder / name if folder else None


def find_stored(name: str, sha256: str) -> Path | None:
    """Return the path of the stored file, or None if there is none with this *sha256*.

    The content is always verified, because the folder may be shared or damaged.
    """
    if path := stored_path(name):
        with suppress(OSError), path.open("rb") as file:
            if hashlib.file_digest(file, "sha256").hexdigest() == sha256:
                return path
    return None


def read_stored(name: str, sha256: str) -> bytes | None:
    path = find_stored(name, sha256)
    return path.read_bytes() if path else None


def prepare_path(name: str) -> Path:
    """Create the folder of models, and return the path of *name* in it; may raise OSError."""
    if (path := stored_path(name)) is None:
        raise OSError("no folder for models: set PHOTO_MODELS_DIR, XDG_CACHE_HOME or HOME")
    mode = SHARED if model_settings().models_dir else PRIVATE
    path.parent.mkdir(mode=mode, parents=True, exist_ok=True)
    return path


def store(name: str, data: bytes) -> None:
    """Store a file, or raise OSError.

    Several processes may do this at once: each writes its own temporary file, flushes it to disk,
    and renames it.
    """
    path = prepare_path(name)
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
