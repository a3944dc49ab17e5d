"""Find the folder for files that can be made or downloaded again."""

import os
from pathlib import Path
from typing import Final

FOLDER: Final = "photo-pipeline"


def cache_folder() -> Path | None:
    """Return the folder, which may not exist yet, or None for a user without a home directory."""
    base = Path(os.environ.get("XDG_CACHE_HOME", ""))
    if base.is_absolute():  # the XDG Base Directory Specification ignores relative paths
        return base / FOLDER
    try:
        return Path.home() / ".cache" / FOLDER
    except RuntimeError:
        return None
