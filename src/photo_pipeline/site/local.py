"""Recognize a site from ``install --local``, which is the only kind without a backup."""

from pathlib import Path
from typing import Final

from photo_pipeline.runtime.settings.restic import REPOSITORY
from photo_pipeline.site.clone import BACKUP_SETTINGS, SETTINGS
from photo_pipeline.site.env_file import EnvFile

LOCAL_URL: Final = "http://localhost:${API_PORT:-8000}"
"""Compose fills in the port, so that the operator states it only once."""


def is_local_site() -> bool:
    public_url = EnvFile.read(SETTINGS).get("PHOTO_PUBLIC_URL")
    return public_url.startswith("http://localhost:") and not has_repository()


def has_repository() -> bool:
    """Return whether a file of the service backup names a repository."""
    files = map(EnvFile.read, (Path("pipeline.env"), SETTINGS, BACKUP_SETTINGS))
    return any(file.get(REPOSITORY) or file.get(f"{REPOSITORY}_FILE") for file in files)
