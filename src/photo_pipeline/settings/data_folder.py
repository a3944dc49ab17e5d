"""Read the settings that a data folder keeps, each in a file of its own."""

import os
from pathlib import Path
from typing import Final

from photo_pipeline.errors import SettingsError
from photo_pipeline.settings.environment import (
    FILE_SUFFIX,
    export_other_variables,
    read_settings,
    unset_variables,
)
from photo_pipeline.settings.sections import Settings
from photo_pipeline.text.user_input import decode_text

FILE_NAMES: Final = {
    "PHOTO_TRASH_S": "trash-seconds",
    "PHOTO_OWNER_MAX_QUEUED": "owner-max-queued",
    "PHOTO_SIGNING_SECRETS": "signing-secret",
}


def read_settings_with_folder(data: Path) -> Settings:
    """Read all settings. The environment and the settings file override the folder *data*.

    Raises SettingsError for an invalid file, because ignoring it could make deletions final.
    """
    export_other_variables()
    variables = dict(os.environ)
    for name in unset_variables(FILE_NAMES, os.environ):
        file = data / FILE_NAMES[name]
        if file.exists():
            variables[name] = _read_value(name, file)
    return read_settings(variables)


def folder_variables(settings: Settings) -> dict[str, str]:
    """Return the variables that give another process these settings of a data folder.

    Defaults are left out. So is a setting with a ``_FILE`` variable, which allows no second value.
    """
    secrets = (secret.get_secret_value() for secret in settings.access.signing_secrets)
    values = {
        "PHOTO_TRASH_S": settings.store.trash_s,
        "PHOTO_OWNER_MAX_QUEUED": settings.http.owner_max_queued,
        "PHOTO_SIGNING_SECRETS": ",".join(secrets),
    }
    return {
        name: str(value)
        for name, value in values.items()
        if value and not os.environ.get(name + FILE_SUFFIX)
    }


def _read_value(name: str, file: Path) -> str:
    try:
        value = decode_text(file.read_bytes())
        read_settings({name: value})  # validate it here, where the error can name the file
    except (SettingsError, ValueError) as error:
        raise SettingsError(f"{file}: {error}") from None
    return value
