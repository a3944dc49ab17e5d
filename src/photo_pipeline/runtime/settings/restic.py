"""Read the variables of restic from the environment, ``backup.env`` and the settings file.

Each of these sources overrides the later ones.
"""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from photo_pipeline.errors import SettingsError, reading_setting
from photo_pipeline.runtime.settings.environment import PREFIX, SETTINGS_FILE, read_settings_file
from photo_pipeline.runtime.settings.settings_file import parse_settings_file
from photo_pipeline.runtime.text.user_input import clean, read_text

BACKUP_FILE: Final = "backup.env"
"""The file beside the settings file. It is separate, so that no role needs its secrets."""
REPOSITORY: Final = "RESTIC_REPOSITORY"
BACKUP_PHOTOS: Final = "BACKUP_PHOTOS"
"""Names another folder than the default for the bucket's copy, or has the value ELSEWHERE."""
ELSEWHERE: Final = "elsewhere"

_REPOSITORIES: Final = (REPOSITORY, "RESTIC_REPOSITORY_FILE")
_PASSWORDS: Final = ("RESTIC_PASSWORD", "RESTIC_PASSWORD_FILE", "RESTIC_PASSWORD_COMMAND")
_REQUIRED: Final = (_REPOSITORIES, _PASSWORDS)
"""Each row has the variables that restic accepts for one required setting."""
_PATHS: Final = ("RESTIC_REPOSITORY_FILE", "RESTIC_PASSWORD_FILE")
_BACKEND: Final = re.compile(r"[a-z0-9]+:")  # such as s3: or sftp:
_HOST: Final = re.compile(r"[^/]+:|[\w@-]+(\.[\w-]+)*\.[A-Za-z]{2,}/|\d+(\.\d+){3}/")
"""The start of ``user@host:path``, ``host.example/bucket`` or ``192.0.2.1/bucket``."""


def restic_environment(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the environment for restic; raise SettingsError if a required variable is missing.

    Paths become absolute, because restic runs in the storage's folder.
    """
    from_file = _from_backup_file(environment)
    own = _without_overridden_settings(environment, from_file)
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


def overrides_saved_password(environment: Mapping[str, str]) -> bool:
    """Return whether restic gets the repository of ``backup.env``, but not its password."""
    from_file = _from_backup_file(environment)
    own = _without_overridden_settings(environment, from_file)
    if not own.keys().isdisjoint(_REPOSITORIES) or from_file.keys().isdisjoint(_PASSWORDS):
        return False
    return any(own[name] != from_file.get(name) for name in own.keys() & _PASSWORDS)


def unexpanded_variables(environment: Mapping[str, str]) -> list[str]:
    """Return the variables whose value looks like a command that no shell has run."""
    # Compose passes the file's variables in the environment.
    of_restic = {name: value for name, value in environment.items() if name.startswith("RESTIC_")}
    variables = _from_backup_file(environment) | of_restic
    return sorted(name for name, value in variables.items() if value.startswith("$("))


def looks_like_host(repository: str) -> bool:
    """Return whether *repository* is a relative path that was probably meant for a server."""
    return not _BACKEND.match(repository) and bool(_HOST.match(repository))


def absolute_repository(repository: str) -> str:
    """Return the absolute path of a local *repository*, and any other one as it is."""
    location = repository.removeprefix("local:")
    if not location or _BACKEND.match(location):
        return location
    return str(Path(location).expanduser().absolute())


def _without_overridden_settings(
    environment: Mapping[str, str], from_file: Mapping[str, str]
) -> dict[str, str]:
    """Return *environment* without the settings file's variables that *from_file* overrides.

    ``read_settings`` and systemd export the settings file, so only a value shows its source.
    """
    overridden = set(from_file)
    for names in _REQUIRED:
        if not overridden.isdisjoint(names):
            overridden.update(names)
    if "AWS_ACCESS_KEY_ID" in from_file:
        overridden.add("AWS_SESSION_TOKEN")  # it belongs to the other key
    own = {name: value for name, value in environment.items() if value}
    for name, value in read_settings_file(environment).items():
        if name in overridden and own.get(name) == value:
            del own[name]
    return own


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
