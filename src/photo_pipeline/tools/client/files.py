"""Find the files to upload, and name them for the terminal."""

import os
import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import Final, NamedTuple

from photo_pipeline.domain.pictures.formats import FORMATS
from photo_pipeline.domain.uploads.file_names import MAX_FOLDER_LENGTH, plain_folder
from photo_pipeline.errors import reading_setting
from photo_pipeline.settings.s3_url import S3Url
from photo_pipeline.tools.client.console import printable
from photo_pipeline.tools.client.lists import SUFFIXES as LISTS
from photo_pipeline.tools.client.lists import location_of, read_list
from photo_pipeline.tools.client.saved import saved_files
from photo_pipeline.tools.client.sidecars import SUFFIX as SIDECAR
from photo_pipeline.tools.client.sidecars import with_sidecar, without_sidecars
from photo_pipeline.tools.client.sources import Source, short_hash

SUFFIXES: Final = frozenset(f".{suffix}" for each in FORMATS.values() for suffix in each.suffixes)
"""The extensions of photos in a folder; the service itself checks the bytes."""

SYSTEM_NAMES: Final = frozenset(
    {
        *("thumbs.db", "ehthumbs.db", "desktop.ini", "icon\r", "lost+found", "__macosx"),
        *("@eadir", "#recycle", "$recycle.bin", "system volume information"),
    }
)
"""Files and folders of operating systems and network drives; some contain small pictures."""

MAX_LISTED: Final = 3  # skipped files of one kind to name; more are only counted

STORES: Final = "folders in which the service stores photos"
"""Their files are copies of photos, and each upload would add more of them."""

_PHOTO_ID: Final = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_SHARD: Final = re.compile(r"[0-9a-f]{2}")


class _Folder(NamedTuple):
    """A folder to search; ``name`` begins with that of the given folder."""

    path: Path
    name: str
    saved: AbstractSet[Path]  # the renditions that its parent folders have recorded


class PhotoFiles(Iterable[Source]):
    """The photos at the given paths and URLs, found lazily and yielded once each.

    A folder yields the photos below it, sorted; links to folders are not followed. A list
    (``lists.py``) names photos. Any other path is taken as it is, even if the file is missing, so
    that its error is reported. ``base`` is the folder that contains all paths.
    """

    def __init__(self, locations: Iterable[Path | str], listed: Path | None = None) -> None:
        """Look for photos at *locations*, and in the list *listed*, a copy of standard input."""
        with reading_setting("s3://…"):
            self._given = [
                location_of(each) if isinstance(each, str) else each for each in locations
            ]
        self._listed = listed
        paths = [path for path in self._given if isinstance(path, Path)]
        folders = [_absolute(path if _is_folder(path) else path.parent) for path in paths]
        self.base = Path(os.path.commonpath(folders or [Path.cwd()]))
        self.skipped: dict[str, list[Path]] = {}
        """The first skipped files of each kind; beyond MAX_LISTED only their number is printed."""
        self._count: Counter[str] = Counter()

    @property
    def are_countable(self) -> bool:
        """Whether the photos can be listed, and so counted, without requests."""
        return not any(
            isinstance(location, str) and location.startswith("s3:") for location in self._given
        )

    @property
    def skipped_count(self) -> int:
        """The number of files and folders that the latest search has skipped."""
        return self._count.total()

    def __iter__(self) -> Iterator[Source]:
        """Search from the beginning."""
        self.skipped.clear()
        self._count.clear()
        photos = chain.from_iterable(map(self._photos_at, self._given))
        if self._listed is not None:
            photos = chain(photos, read_list(self._listed, Path(), "standard input"))
        found: set[bytes] = set()
        for photo in photos:
            if (digest := short_hash(photo.name)) not in found:
                found.add(digest)
                yield with_sidecar(photo)

    def _photos_at(self, location: Path | str) -> Iterator[Source]:
        if isinstance(location, str):
            return _photos_at_url(location)
        if _is_folder(location):
            start = _absolute(location)
            saved = {file for folder in start.parents for file in saved_files(folder)}
            return self._below(_Folder(location, start.name, saved))
        if location.suffix.lower() in LISTS:
            return read_list(location, location.parent, str(location))
        return iter((Source(location),))

    def _below(self, top: _Folder) -> Iterator[Source]:
        """Yield the photos in *top* and below, without recursion: there may be many levels."""
        levels = [self._entries(*top)]
        while levels:
            match next(levels[-1], None):
                case Source() as source:
                    yield source
                case _Folder() as folder:
                    levels.append(self._entries(*folder))
                case None:
                    levels.pop()

    def _entries(
        self, folder: Path, name: str, saved: AbstractSet[Path]
    ) -> Iterator[Source | _Folder]:
        """Yield the photos and the folders in *folder*."""
        try:
            files, folders = _content(folder)
        except OSError:
            yield Source(folder)  # its upload fails, which reports the reason
            return
        here = _absolute(folder)
        if _is_store(here, folders):
            self._skip(STORES, here)
            return
        saved = saved | saved_files(here)
        if any(name.lower().endswith(SIDECAR) for name in files):
            files = without_sidecars(files, [name for name in files if _file_kind(name) is None])
        own = plain_folder(printable(name))
        fields = {"folder": own} if own and len(own) <= MAX_FOLDER_LENGTH else {}
        for each in sorted((*files, *folders)):
            if each in folders:
                if _is_hidden(each):
                    self._skip("hidden or system files", here / each)
                else:
                    yield _Folder(folder / each, f"{name}/{each}".strip("/"), saved)
            elif kind := "saved renditions" if here / each in saved else _file_kind(each):
                self._skip(kind, here / each)
            else:
                yield Source(folder / each, fields, derived_folder=True)

    def _skip(self, kind: str, path: Path) -> None:
        self._count[kind] += 1
        if self._count[kind] <= MAX_LISTED:
            self.skipped.setdefault(kind, []).append(path)

    def describe_skipped(self) -> str:
        """Describe the skipped files in one line; empty if there are none."""
        parts: list[str] = []
        for kind, paths in sorted(self.skipped.items()):
            if self._count[kind] > MAX_LISTED:
                parts.append(f"{self._count[kind]} {kind}")
            else:
                parts += (os.path.relpath(path, self.base) for path in paths)
                if kind == STORES:
                    parts[-1] += " (where the service stores photos)"
        return printable(f"skipped: {', '.join(parts)}") if parts else ""


def _photos_at_url(source_url: str) -> Iterator[Source]:
    """Yield the photo at *source_url*, or those below a folder in S3."""
    urls = S3Url.parse_source(source_url) if source_url.startswith("s3:") else ()
    if not urls or Path(urls[0].folder).suffix.lower() in SUFFIXES:
        yield Source(source_url)
        return
    for url in urls:
        photos = _photos_in_bucket(url)
        if first := next(photos, None):
            yield from chain([first], photos)
            return


def _photos_in_bucket(url: S3Url) -> Iterator[Source]:
    from photo_pipeline.storage.backends import open_bucket  # noqa: PLC0415  # only S3 needs it

    above = url.folder.rpartition("/")[0]
    for key in open_bucket(url).keys(url.folder):
        parent, _, name = key.rpartition("/")
        names = {*key.removeprefix(url.folder).split("/")} - {".", ".."}
        if not any(map(_is_hidden, names)) and _file_kind(name) is None:
            folder = parent.removeprefix(above).strip("/")
            fields = {"folder": folder} if folder else {}
            yield Source(str(replace(url, folder=key)), fields, derived_folder=True)


def _absolute(path: Path) -> Path:
    return Path(os.path.abspath(path))  # noqa: PTH100  # resolve() would follow links


def _is_folder(path: Path) -> bool:
    try:
        return path.is_dir()
    except OSError:  # no permission to look
        return False


def _content(folder: Path) -> tuple[list[str], set[str]]:
    """Return the names of the files and of the folders in *folder*, without links to folders."""
    files, folders = [], set()
    with os.scandir(folder) as entries:
        for entry in entries:
            if entry.is_dir(follow_symlinks=False):
                folders.add(entry.name)
            elif entry.is_file(follow_symlinks=False) or Path(entry).is_file():
                files.append(entry.name)
    return files, folders


def _is_hidden(name: str) -> bool:
    return name.startswith(".") or name.lower() in SYSTEM_NAMES


def _file_kind(name: str) -> str | None:
    """Return the kind of a file that is not a photo, or None."""
    if _is_hidden(name):
        return "hidden or system files"
    suffix = Path(name).suffix
    if suffix.lower() in SUFFIXES:
        return None
    return f"{suffix[1:].upper()} files" if suffix else "files without an extension"


def _is_store(folder: Path, folders: Collection[str]) -> bool:
    """Return whether *folder*, with these subfolders, is a data folder, photo store or archive."""
    if {"mongod", "rabbitmq"} <= {*folders}:
        return True
    if folder.name in ("originals", "renditions"):
        shards = [folder / name for name in folders if _SHARD.fullmatch(name)]
        return any(_PHOTO_ID.fullmatch(path.name) for shard in shards for path in shard.iterdir())
    return "original" in folders and _PHOTO_ID.fullmatch(folder.name) is not None


def labels(files: Sequence[Path | str], base: Path | None = None) -> list[str]:
    """Name each file by its path, below *base* or the common folder if shorter.

    URLs stay as they are.
    """
    paths = {file: _absolute(file) for file in files if isinstance(file, Path)}
    common = base or os.path.commonpath([path.parent for path in paths.values()] or [Path("/")])
    below = {str(file): os.path.relpath(path, common) for file, path in paths.items()}
    if sum(map(len, below.values())) >= sum(map(len, below)):
        below.clear()
    return [printable(below.get(str(file), str(file))) for file in files]
