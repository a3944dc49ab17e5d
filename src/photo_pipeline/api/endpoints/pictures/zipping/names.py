"""Name the files in a ZIP so that every system can unpack it, and date them."""

import re
from collections import Counter
from datetime import datetime
from pathlib import PurePosixPath
from typing import Final
from unicodedata import normalize

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.values.uploads.file_names import without_extension

_FORBIDDEN: Final = re.compile(r'[<>:"/\\|?*\x00-\x1f\x7f]')
_DEVICE: Final = re.compile(
    r"(con|conin\$|conout\$|prn|aux|nul|com[0-9¹²³]|lpt[0-9¹²³]) *(\.|$)", re.IGNORECASE
)
"""Windows opens a device instead of a file with such a name, whatever its extension."""

_MAX_NAME_LENGTH: Final = 150  # bytes; file systems allow 255, and " (2)" may be appended
_MAX_FOLDER_LENGTH: Final = 100  # UTF-16 code units, as Windows counts
MAX_PATH: Final = 180
"""Windows allows 259 UTF-16 code units, which leaves 79 for the destination folder."""
_MAX_NUMBER_LENGTH: Final = len(" (10000)")


def file_name(uploaded_name: str, extension: str) -> str:
    """Return the name of an upload, or else "photo", with the *extension* of its picture."""
    if uploaded_name.lower().endswith(extension.lower()):
        return uploaded_name
    stem = without_extension(uploaded_name).rstrip(". ") or "photo"
    return stem + extension


def file_time(photo: Photo) -> datetime:
    """Return when *photo* was taken, possibly without a time zone; else when it was uploaded."""
    return datetime.fromisoformat(photo.taken_at) if photo.taken_at else photo.created_at


def zip_name(name: str) -> str:
    """Return *name* as a valid name for the ZIP file itself."""
    return sanitize(name if name.lower().endswith(".zip") else f"{name}.zip")


class FileNames:
    """The paths in one ZIP. No two files or folders differ only in letter case or Unicode form."""

    def __init__(self) -> None:
        self._used_keys: set[str] = set()
        self._folders: dict[str, str] = {}  # the path of each folder, by its ``_key``
        self._repeats = Counter[str]()  # how many numbered names were tried, by ``_key``

    def add(self, name: str, folder: str | None = None) -> str:
        """Return the path for a file that is called *name*, in *folder*."""
        parent = self._add_folder(folder)
        # Shorten the name until the whole path fits, even with a number appended.
        max_utf16_length = MAX_PATH - _MAX_NUMBER_LENGTH - _utf16_length(parent)
        max_bytes = _MAX_NAME_LENGTH
        short_name = sanitize(name, max_bytes)
        while max_bytes > _MAX_NUMBER_LENGTH and _utf16_length(short_name) > max_utf16_length:
            max_bytes -= 1
            short_name = sanitize(name, max_bytes)
        return self._unique(parent, short_name)

    def _add_folder(self, folder: str | None) -> str:
        """Return the path of *folder* with a trailing slash, or "" for the root of the ZIP."""
        parts = [sanitize(part) for part in (folder or "").split("/") if part]
        while _utf16_length("/".join(parts)) > _MAX_FOLDER_LENGTH:
            parts.pop(0)  # drop the outermost folder
        # Build the path folder by folder. A folder that is in the ZIP already keeps its spelling.
        parent = ""
        for part in parts:
            key = _key(parent + part)
            if key not in self._folders:
                self._folders[key] = f"{self._unique(parent, part)}/"
            parent = self._folders[key]
        return parent

    def _unique(self, parent: str, name: str) -> str:
        """Reserve and return the path of *name* in *parent*, with a number if it is taken."""
        path = parent + name
        parsed = PurePosixPath(name)
        unnumbered_key = _key(path)
        while _key(path) in self._used_keys:
            self._repeats[unnumbered_key] += 1
            number = self._repeats[unnumbered_key] + 1  # the first repeat is "name (2)"
            path = f"{parent}{parsed.stem} ({number}){parsed.suffix}"
        self._used_keys.add(_key(path))
        return path


def _key(path: str) -> str:
    """Normalize *path* as macOS does to compare it."""
    return normalize("NFD", normalize("NFD", path).casefold())


def _utf16_length(text: str) -> int:
    return len(text.encode("utf-16-le")) // 2


def sanitize(name: str, max_bytes: int = _MAX_NAME_LENGTH) -> str:
    """Make *name* valid on Windows, macOS and Linux, and shorten it to about *max_bytes*."""
    name = _FORBIDDEN.sub("_", normalize("NFC", name)).strip(" ").rstrip(". ")
    short_name = _shorten(name, max_bytes)
    if _DEVICE.match(short_name):  # check afterwards, because shortening can leave a device name
        return _shorten(f"_{name}", max_bytes)
    return short_name


def _shorten(name: str, max_bytes: int) -> str:
    """Cut *name* to about *max_bytes*, but keep its extension."""
    stem, dot, extension = name.rpartition(".")
    extension_bytes = len(extension.encode())
    if not stem or extension_bytes > max_bytes // 2:  # there is no extension worth keeping
        return _cut(name, max_bytes) or "_"
    return _cut(stem, max_bytes - extension_bytes) + dot + extension


def _cut(text: str, max_bytes: int) -> str:
    return text.encode()[:max_bytes].decode(errors="ignore").rstrip(". ")
