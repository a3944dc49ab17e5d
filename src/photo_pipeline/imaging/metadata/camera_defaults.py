"""Recognize the texts that cameras and programs write into every photo."""

import re
import tomllib
from importlib.resources import files
from typing import Final

_FILE: Final = files("photo_pipeline.imaging.metadata") / "camera_defaults.toml"
_DEFAULTS: Final = {
    field: re.compile("|".join(entry["patterns"]), re.IGNORECASE)
    for entry in tomllib.loads(_FILE.read_text("utf-8"))["defaults"]
    for field in entry["fields"]
}


def is_camera_default(field: str, text: str) -> bool:
    """Return whether *text* is a placeholder that a camera or program writes into *field*."""
    return field in _DEFAULTS and _DEFAULTS[field].fullmatch(text) is not None
