"""Read the class names of the operator's object model."""

from functools import cache
from pathlib import Path
from unicodedata import normalize

from photo_pipeline.errors import reading_setting
from photo_pipeline.runtime.text.user_input import read_text, split_lines


def read_class_names(path: Path) -> tuple[str, ...]:
    """Return the names of the classes in a text file.

    They are normalised to NFC, because macOS may decompose accents, which a search would miss.
    Raises ValueError that names the file, and the line if one is invalid.
    """
    names = tuple(normalize("NFC", name) for name in split_lines(read_text(path)))
    if not names:
        raise ValueError(f"{path} is empty: write the name of one class a line")
    return names


@cache  # a process keeps the labels that it started with
def check_class_names(path: Path) -> None:
    """Raise SettingsError unless the file has class names."""
    with reading_setting("PHOTO_OBJECT_LABELS"):
        read_class_names(path)
