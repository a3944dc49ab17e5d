"""Make a browser save a picture, under the name that ``?download=NAME`` asks for."""

from dataclasses import replace
from pathlib import PurePath
from typing import Final

from aiohttp import web

from photo_pipeline.api.endpoints.pictures.stored_file import StoredFile
from photo_pipeline.api.endpoints.pictures.zipping.names import sanitize
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.runtime.text.user_input import printable
from photo_pipeline.runtime.urls.signed_urls import DOWNLOAD

MAX_NAME_LENGTH: Final = 200  # characters; a redirect repeats them, and proxies refuse long headers
_PICTURE_EXTENSIONS: Final = frozenset(each for f in FORMATS.values() for each in f.suffixes)


def requested_name(request: web.Request) -> str | None:
    """Return the printable name in the query, which may be empty; None if it is no download."""
    name = request.query.get(DOWNLOAD)
    if name is None:
        return None
    return printable(name[:MAX_NAME_LENGTH])


def as_attachment(file: StoredFile, name: str) -> StoredFile:
    """Return *file* with this *name* and its own extension. An empty name keeps the file's."""
    stem = _without_picture_extension(name.strip())
    stem = stem.strip(". ")  # a leading dot would hide the file
    if not stem:
        return replace(file, is_attachment=True)
    extension = PurePath(file.name).suffix
    return replace(file, name=sanitize(stem + extension), is_attachment=True)


def _without_picture_extension(name: str) -> str:
    """Return ``harbour`` for ``harbour.png``, but keep the end of a name such as ``anna.smith``."""
    stem, dot, extension = name.rpartition(".")
    return stem if dot and extension.lower() in _PICTURE_EXTENSIONS else name
