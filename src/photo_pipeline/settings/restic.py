"""Read the variables of restic, which come from the environment or else from ``backup.env``."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from photo_pipeline.errors import SettingsError, reading_setting
from photo_pipeline.settings.environment import PREFIX, SETTINGS_FILE
from photo_pipeline.settings.settings_file import parse_settings_file
from photo_pipeline.text.user_input import clean, read_text

BACKUP_FILE: Final = "backup.env"
"""The file beside the settings file. It is separate, so that no role needs its secrets."""
REPOSITORY: Final = "RESTIC_REPOSITORY"

_REQUIRED: Final = (
    (REPOSITORY, "RESTIC_REPOSITORY_FILE"),
    ("RESTIC_PASSWORD", "RESTIC_PASSWORD_FILE", "RESTIC_PASSWORD_COMMAND"),
)
"""Each row has the variables that restic accepts for one required setting."""
_PATHS: Final = ("RESTIC_REPOSITORY_FILE", "RESTIC_PASSWORD_FILE")
_BACKEND: Final = re.compile(r"[a-z0-9]+:")  # such as s3: or sftp:


def restic_environment(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the environment for restic; raise SettingsError if a required variable is missing.

    Paths become absolute, because restic runs in the storage's folder.
    """
    own = {name: value for name, value in environment.items() if value}
    from_file = _from_backup_file(environment)
    for names in _REQUIRED:
        if not own.keys().isdisjoint(names):
            from_file = {name: value for name, value in from_file.items() if name not in names}
        elif from_file.keys().isdisjoint(names):
            raise SettingsError(
                f"{names[0]} is not set; set it in the environment, or in {BACKUP_FILE} beside the "
                f"file that {SETTINGS_FILE} names"
            )
    variables = from_file | own
    if REPOSITORY in variables:
        variables[REPOSITORY] = absolute_repository(variables[REPOSITORY])
    for name in variables.keys() & _PATHS:
        variables[name] = str(Path(variables[name]).absolute())
    return {name: value for name, value in variables.items() if not name.startswith(PREFIX)}


def absolute_repository(repository: str) -> str:
    """Return the absolute path of a local *repository*, and any other one as it is."""
    location = repository.removeprefix("local:")
    if not location or _BACKEND.match(location):
        return location
    return str(Path(location).expanduser().absolute())


def _from_backup_file(environment: Mapping[str, str]) -> dict[str, str]:
    settings_file = clean(environment.get(SETTINGS_FILE, ""))
    if not settings_file:
        return {}
    path = Path(settings_file).expanduser().with_name(BACKUP_FILE)
    if not path.exists():
        return {}
    with reading_setting(BACKUP_FILE):
        variables = parse_settings_file(read_text(path))
    return {name: value for name, value in variables.items() if value}
