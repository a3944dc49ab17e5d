"""The folders and extensions of file names."""

import posixpath
import re
import unicodedata
from pathlib import PurePath
from typing import Final

from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.runtime.text.user_input import printable

MAX_FOLDER_LENGTH: Final = 1000
"""Enough for the 20 levels of a photo archive, yet small in a status document."""
_BEGINS_AT_ROOT: Final = re.compile(r"[/\\]|[A-Za-z]:")

_EXTENSION: Final = re.compile(r"\.[A-Za-z][A-Za-z0-9]{1,4}$")


def plain_folder(path: str) -> str | None:
    """Return a normalized folder path, such as ``1890/scans``, or None if it is empty.

    Windows separators, drives, dot segments and control characters are normalized away. ``é``
    becomes one character, because macOS writes two.
    """
    without_drive = re.sub(r"^\s*[A-Za-z]:", "", path)
    text = unicodedata.normalize("NFC", without_drive.replace("\\", "/"))
    names = [name.strip() for name in printable(text).split("/")]
    absolute = "/" + "/".join(filter(None, names))  # so that ".." cannot lead above the top
    return posixpath.normpath(absolute).strip("/") or None


def folder_of(path: str) -> str | None:
    """Return the folder in the relative *path* of a file.

    Return None for an absolute path, which says more about a person's computer than about the
    photo.
    """
    if _BEGINS_AT_ROOT.match(path):
        return None
    parent, _, _ = path.replace("\\", "/").rpartition("/")
    folder = plain_folder(parent)
    return folder if folder and len(folder) <= MAX_FOLDER_LENGTH else None


def without_extension(filename: str) -> str:
    """Return ``harbour`` for ``harbour.png``; ``Dr. Smith`` has no extension."""
    return _EXTENSION.sub("", filename)


def with_extension(filename: str, format_: str) -> str:
    """Return *filename* with an extension of its format, a key of FORMATS.

    Operating systems open a file by its extension: a GIF with the name ``x.html`` could run a
    script that is hidden in it. Any usual extension of the format is kept.
    """
    image_format = FORMATS[format_]
    extension = PurePath(filename).suffix.removeprefix(".")
    if extension.lower() in image_format.suffixes:
        return filename
    stem = without_extension(filename).rstrip(". ") or "photo"
    return f"{stem}.{image_format.extension}"
