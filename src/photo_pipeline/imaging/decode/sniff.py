"""Recognise image formats by their first bytes."""

from collections.abc import Collection
from typing import Final

from photo_pipeline.domain.pictures.formats import FORMATS, recognise
from photo_pipeline.errors import EmptyFileError, UnsupportedFormatError

HEAD_BYTES: Final = 64
"""How much of a file ``sniff`` needs: room for the twelve brands that an AVIF may list."""


def sniff(head: bytes, refused: Collection[str] = ()) -> str:
    """Return the format, as in FORMATS, of a file that begins with *head*.

    *head* has ``HEAD_BYTES`` bytes, or fewer if the file is shorter. File name and declared media
    type are ignored. Raises EmptyFileError, and UnsupportedFormatError for every format that is
    not allowed, such as SVG and camera raw files, and those that the operator has *refused*.
    """
    if not head:
        raise EmptyFileError("The file is empty.")
    name = recognise(head[:HEAD_BYTES])
    if name in FORMATS and name not in refused:
        return name
    if name in FORMATS:
        problem = f"This service does not accept {FORMATS[name].title} files."
    else:
        problem = f"The file is {name or 'no picture that can be read'}."
    supported = ", ".join(each.title for key, each in FORMATS.items() if key not in refused)
    raise UnsupportedFormatError(f"{problem} Supported formats: {supported}.")
