"""Prepare a rehearsal from ``backup.env`` alone."""

import asyncio
import os
from pathlib import Path
from typing import Final

from photo_pipeline.api.access.api_keys.key_file import read_keys
from photo_pipeline.backup.site_files import extract_site_files
from photo_pipeline.errors import reading_setting
from photo_pipeline.runtime.settings import Settings, read_settings
from photo_pipeline.runtime.site_folder import SETTINGS_FILE
from photo_pipeline.runtime.text.plurals import counted
from photo_pipeline.site.clone import note
from photo_pipeline.site.env_file import EnvFile

_FROM_SITE: Final = ("PHOTO_TRASH_S", "PHOTO_STORAGE_RESERVE_BYTES")
"""The site's settings that a restore needs. All others stay out, because many lead to the site."""


def rehearsal_settings(backup: EnvFile, folder: Path) -> Settings:
    """Restore the site's files into *folder*, and give this process the variables of restic."""
    asyncio.run(extract_site_files(backup.values, folder))
    site = EnvFile.read(folder / SETTINGS_FILE)
    with reading_setting("the backup's file keys"):
        keys = read_keys(folder / "keys")
    files = sum(path.is_file() for path in folder.rglob("*"))
    api_keys = counted(len(keys), "API key")
    note(f"restored {counted(files, 'file')} of the site, with its settings and {api_keys}")
    for name, value in backup.values.items():
        if not name.startswith("PHOTO_"):
            os.environ[name] = value
    variables = dict(os.environ)
    variables |= {name: site.get(name) for name in _FROM_SITE}
    variables["PHOTO_PRESETS_FILE"] = str(folder / "presets.toml")
    return read_settings(variables)
