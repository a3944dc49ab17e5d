"""Decide from their names which files and folders an import skips, and report them."""

import os
import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable
from pathlib import Path, PurePosixPath
from typing import Final

from photo_pipeline.cli.submit.sources.folders import Folder, fold_name
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.console import printable

SUFFIXES: Final = frozenset(f".{suffix}" for each in FORMATS.values() for suffix in each.suffixes)
"""The extensions of photos in a folder; the service itself checks the bytes."""
ARCHIVE_SUFFIXES: Final = (".zip", ".tgz", ".tar", ".tar.gz", ".7z", ".rar")

MAX_LISTED: Final = 3  # skipped files of one kind to name; more are only counted
MAX_WITHOUT_JSON: Final = 20

# The kinds of skipped files and folders. Each value follows a count in the summary.
SYSTEM: Final = "hidden or system files"
SAVED: Final = "saved renditions"
STORES: Final = "folders in which the service stores photos"
"""These folders contain copies of photos, and importing them would add more copies."""
TRASH: Final = "in the trash"
HIDDEN: Final = "hidden by the owner"
PRIVATE: Final = "private on Flickr (--include-private imports them as private)"
SNAPSHOTS: Final = "snapshot folders"
PREVIEWS: Final = "folders of previews and caches"
COPIES: Final = "resized or converted copies"
PAIRED: Final = "raw files of RAW+JPEG pairs"
EXCLUDED: Final = "excluded"
ARCHIVES: Final = "archives (unpack them first)"

_REASONS: Final = {
    STORES: "where the service stores photos",
    TRASH: TRASH,
    HIDDEN: HIDDEN,
    PRIVATE: "private on Flickr: --include-private imports it as private",
    SNAPSHOTS: "snapshots",
    PREVIEWS: "previews or caches",
    COPIES: "a resized or converted copy",
    PAIRED: "part of a RAW+JPEG pair",
    EXCLUDED: EXCLUDED,
    ARCHIVES: "an archive: unpack it first",
}
"""The reason to print beside a skipped path, if the path alone does not explain it."""

_SYSTEM_NAMES: Final = frozenset(
    {
        *("thumbs.db", "ehthumbs.db", "desktop.ini", "icon\r", "lost+found", "__macosx"),
        *("@eadir", "system volume information"),
    }
)
"""Files and folders of operating systems and network drives; some contain small pictures."""
_FOLDER_KINDS: Final = {
    **dict.fromkeys(("#recycle", "@recycle", "$recycle.bin", "network trash folder"), TRASH),
    **dict.fromkeys(("recently deleted", ".dtrash", ".trash", ".trashes"), TRASH),
    **dict.fromkeys(("#snapshot", "~snapshot", "@recently-snapshot", "@sharesnap"), SNAPSHOTS),
    **dict.fromkeys(("@__thumb", ".@__thumb", "@transcode"), PREVIEWS),
}
"""Folder names that only programs use. A folder named "Trash" may be the user's own."""
_APPLE_LIBRARIES: Final = (".photoslibrary", ".photolibrary", ".aplibrary")
_APPLE_ORIGINALS: Final = ("originals", "masters")
_RESIZED: Final = re.compile(r"(?P<original>.+)-(?:\d{2,4}x\d{2,4}|scaled|rotated)")
_PIXEL_RAW: Final = re.compile(r"\.raw-\d\d\..*")
_RAW_PARTNER_SUFFIXES: Final = (*SUFFIXES - {".dng"}, ".raw-01.cover.jpg", ".raw-01.mp.cover.jpg")
"""The suffixes of the photo that a camera saves beside a DNG. Google Pixel phones save
X.RAW-01.COVER.jpg beside X.RAW-02.ORIGINAL.dng."""
_PHOTO_ID: Final = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_SHARD: Final = re.compile(r"[0-9a-f]{2}")

split_name: Final = os.path.splitext  # Path uses more memory per name


def folder_kind(parent: str, name: str) -> str | None:
    """Return why the folder *name* in a folder called *parent* is skipped, or None."""
    name = name.lower()
    if name in _FOLDER_KINDS:
        return _FOLDER_KINDS[name]
    in_apple_library = parent.lower().endswith(_APPLE_LIBRARIES)
    if name.endswith(".lrdata") or (in_apple_library and name not in _APPLE_ORIGINALS):
        return PREVIEWS
    return SYSTEM if _is_hidden(name) else None


def is_in_apple_library(path: str) -> bool:
    """Return whether *path* is in a library whose database alone knows its hidden photos."""
    folders = path.lower().split("/")[:-1]
    return any(folder.endswith(_APPLE_LIBRARIES) for folder in folders)


def file_kind(name: str) -> str | None:
    """Return the kind of a file that is not a photo, or None."""
    if _is_hidden(name):
        return SYSTEM
    if name.lower().endswith(ARCHIVE_SUFFIXES):
        return ARCHIVES
    _, suffix = split_name(name)
    if suffix.lower() in SUFFIXES:
        return None
    extension = suffix.removeprefix(".")
    return f"{extension.upper()} files" if extension else "files without an extension"


def is_photo(name: str) -> bool:
    """Return whether *name* is the file name of a photo that is not hidden."""
    return file_kind(name) is None


def _is_hidden(name: str) -> bool:
    return name.startswith(".") or name.lower() in _SYSTEM_NAMES


def is_copy(folder: Folder, name: str) -> bool:
    """Return whether the photo *name* is WordPress's copy of another photo in *folder*.

    Copies of a.jpg have names such as a-300x200.jpg, a-scaled.jpg or, from plugins, a.jpg.webp.
    """
    stem, suffix = split_name(name)
    has_two_extensions = suffix.lower() in (".webp", ".avif") and is_photo(stem)
    if has_two_extensions and folder.find(stem):
        return True
    resized = _RESIZED.fullmatch(stem)
    if resized is None:
        return False
    # The source of a-300x200.jpg may also be a-scaled.jpg or a-rotated.jpg.
    ends_with_size = stem[-1].isdigit()
    variants = ("", "-scaled", "-rotated") if ends_with_size else ("",)
    return any(
        folder.find(f"{resized['original']}{variant}{extension}") not in (None, name)
        for variant in variants
        for extension in (suffix, ".jpg", ".jpeg", ".png", ".heic")
    )


def is_paired_raw(folder: Folder, name: str) -> bool:
    """Return whether *name* is a raw file whose shot is also in *folder* in another format."""
    stem, suffix = split_name(name.lower())
    return suffix == ".dng" and any(
        folder.find(_PIXEL_RAW.sub("", stem) + partner) for partner in _RAW_PARTNER_SUFFIXES
    )


def is_store(folder: Path, folders: Collection[str]) -> bool:
    """Return whether *folder*, with these subfolders, is a data folder, photo store or archive."""
    if "mongod" in folders and "rabbitmq" in folders:
        return True
    if folder.name in ("originals", "renditions"):
        shards = [folder / name for name in folders if _SHARD.fullmatch(name)]
        return any(_PHOTO_ID.fullmatch(path.name) for shard in shards for path in shard.iterdir())
    return "original" in folders and _PHOTO_ID.fullmatch(folder.name) is not None


class Patterns:
    """The patterns of ``--exclude``, which match the end of a path in any letter case."""

    def __init__(self, patterns: Iterable[str]) -> None:
        self._patterns = [fold_name(each).removeprefix("**/") for each in patterns]
        self._patterns = [each.removesuffix("/**") for each in self._patterns]
        if not all(PurePosixPath(each).name for each in self._patterns):
            raise SettingsError("--exclude: must be a name or a pattern, such as '*-edited.jpg'")

    def match(self, folder: Path, name: str) -> bool:
        return any(
            PurePosixPath(fold_name(f"{folder}/{name}")).match(each) for each in self._patterns
        )


class Skipped:
    """Counts skipped files and folders by kind, and keeps the first few of each kind.

    *watch* is called with each skipped location and the reason. Summaries have paths relative to
    *base*.
    """

    def __init__(self, base: Path, watch: Callable[[Path | str, str], None] | None = None) -> None:
        self.counts: Counter[str] = Counter()
        self._first: dict[str, list[Path | str]] = {}
        self._base = base
        self._watch = watch
        # These photos are imported, but lack the JSON file that others in their folder have.
        self.without_json: list[Path | str] = []
        self.private_count = 0  # these photos are imported too

    def add(self, kind: str, location: Path | str) -> None:
        self.counts[kind] += 1
        if self.counts[kind] <= MAX_LISTED:
            self._first.setdefault(kind, []).append(location)
        if self._watch is not None:
            self._watch(location, _REASONS.get(kind, kind))

    def describe(self) -> str:
        """Return a one-line summary; empty if nothing was skipped."""
        parts: list[str] = []
        for kind, locations in sorted(self._first.items()):
            if self.counts[kind] > MAX_LISTED:
                parts.append(f"{self.counts[kind]} {kind}")
            else:
                reason = f" ({_REASONS[kind]})" if kind in _REASONS else ""
                parts += (relative(location, self._base) + reason for location in locations)
        return printable(f"skipped: {', '.join(parts)}") if parts else ""

    def describe_without_json(self) -> str:
        listed = self.without_json[:MAX_WITHOUT_JSON]
        others = self.without_json[MAX_WITHOUT_JSON:]
        names = ", ".join(relative(each, self._base) for each in listed)
        more = f" and {len(others)} more" if others else ""
        return f"no JSON file found for {names}{more}" if listed else ""

    def describe_private(self) -> str:
        count = self.private_count
        if not count:
            return ""
        subject = "1 photo is" if count == 1 else f"{count} photos are"
        return (
            f"{subject} imported as private: archived or not public in the export, "
            "without Flickr's JSON file, or in an Apple Photos library"
        )


def relative(location: Path | str, base: Path) -> str:
    return os.path.relpath(location, base) if isinstance(location, Path) else location
