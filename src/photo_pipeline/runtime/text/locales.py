"""Read the locales of the web UI: one file per language, with messages and label names."""

import json
from collections.abc import Mapping
from importlib.resources import files
from pathlib import PurePosixPath
from typing import Any, Final

LABELS: Final = "labels"


def read_locales() -> Mapping[str, Mapping[str, Any]]:
    """Return the texts by language, then by the area of the web UI that uses them."""
    folder = files("photo_pipeline").joinpath("web", "page", "locales")
    return {
        PurePosixPath(file.name).stem: json.loads(file.read_text("utf-8"))
        for file in sorted(folder.iterdir(), key=lambda file: file.name)
    }
