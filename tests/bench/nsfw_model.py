"""Provide the default NSFW model's architecture, which costs the same with random weights."""

from pathlib import Path
from typing import Final

from support.nsfw_model import constant_model

PROBABILITY: Final = 0.05  # for every picture: a harmless photo, which needs only the estimate


def write_nsfw_model(folder: Path) -> str:
    """Write the model into *folder*, and return the value for PHOTO_UNSAFE_MODEL."""
    model = folder / "nsfw-model"
    model.mkdir(exist_ok=True)
    for name, data in constant_model(PROBABILITY).items():
        (model / name).write_bytes(data)
    return str(model)
