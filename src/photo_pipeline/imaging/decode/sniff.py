"""Recognise image formats by their first bytes."""

from collections.abc import Collection
from importlib.util import find_spec
from typing import Final

from photo_pipeline.domain.values.pictures.formats import FORMATS, recognise
from photo_pipeline.errors import EmptyFileError, UnsupportedFormatError

HEAD_BYTES: Final = 64
"""How much of a file ``sniff`` needs: enough for an AVIF's ``ftyp`` box with twelve brands."""


def sniff(head: bytes, refused: Collection[str] = ()) -> str:
    """Return the format, as in FORMATS, of a file that begins with *head*.

    *head* has ``HEAD_BYTES`` bytes, or fewer if the file is shorter. File name and declared media
    type are ignored. Raises EmptyFileError, and UnsupportedFormatError for every format that is
    not supported, such as SVG and camera raw files, or that the operator has *refused*.
    A DNG counts as a TIFF here.
    """
    if not head:
        raise EmptyFileError("The file is empty.")
    name = recognise(head[:HEAD_BYTES])
    is_refused_tiff = name == "tiff" and name in refused
    if is_refused_tiff and _is_accepted("dng", refused):
        return "tiff"  # it may be a DNG, which only ``read_header`` can find out
    return check_format(name, refused)


def _is_accepted(name: str, refused: Collection[str]) -> bool:
    module = FORMATS[name].module
    return name not in refused and (not module or find_spec(module) is not None)


def check_format(name: str | None, refused: Collection[str] = ()) -> str:
    """Return *name* if it is an accepted format; else raise UnsupportedFormatError."""
    if name in FORMATS and _is_accepted(name, refused):
        return name
    if name not in FORMATS:
        problem = f"The file is {name or 'no picture that can be read'}."
    elif name in refused:
        problem = f"This service does not accept {FORMATS[name].title} files."
    else:
        install = f"pip install '.[{FORMATS[name].extra}]' in the clone"
        problem = f"For {FORMATS[name].title} files, the service needs an extra: {install}."
    supported = ", ".join(each.title for key, each in FORMATS.items() if _is_accepted(key, refused))
    raise UnsupportedFormatError(f"{problem} Supported formats: {supported}.")
