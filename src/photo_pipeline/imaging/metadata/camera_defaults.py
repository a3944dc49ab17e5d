"""Recognize the texts that cameras and programs write into every photo."""

import re
import tomllib
from collections.abc import Iterable
from importlib.resources import files
from typing import Final

_FILE: Final = files("photo_pipeline.imaging.metadata") / "camera_defaults.toml"
_DEFAULTS: Final = {
    field: re.compile("|".join(entry["patterns"]), re.IGNORECASE)
    for entry in tomllib.loads(_FILE.read_text("utf-8"))["defaults"]
    for field in entry["fields"]
}

_GROK_SIGNATURE: Final = re.compile(r"signature: ?[a-z\d+/]{64,}=*", re.IGNORECASE)  # in base64
_UUID: Final = re.compile(r"[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}", re.IGNORECASE)
_GROK_DEFAULTS: Final = {
    **dict.fromkeys(("title", "headline", "caption"), _GROK_SIGNATURE),
    **dict.fromkeys(("creator", "copyright"), _UUID),
}
"""What Grok writes. In a file without its signature, a UUID may be a photographer's user id."""


def has_grok_signature(texts: Iterable[str]) -> bool:
    return any(map(_GROK_SIGNATURE.fullmatch, texts))


def is_camera_default(field: str, text: str, *, from_grok: bool = False) -> bool:
    """Return whether *text* is a placeholder that a camera or program writes into *field*."""
    if from_grok and field in _GROK_DEFAULTS and _GROK_DEFAULTS[field].fullmatch(text):
        return True
    return field in _DEFAULTS and _DEFAULTS[field].fullmatch(text) is not None
