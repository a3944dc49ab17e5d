"""Find and merge the sidecars of a photo: XMP files, and the metadata files of exports.

Google Takeout numbers photos that have the same name: IMG.jpg, IMG(1).jpg and so on. A series maps
these numbers to the names of the photos' JSON files. The photo without a number has the number 0.
"""

import csv
import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cached_property, lru_cache, partial
from itertools import count
from pathlib import Path
from typing import Final

from photo_pipeline.cli.submit.sources import exports
from photo_pipeline.cli.submit.sources.exports import ExportEntry
from photo_pipeline.cli.submit.sources.folders import (
    BucketFolder,
    FetchedFolder,
    Folder,
    fold_name,
    list_folder,
    open_source_bucket,
)
from photo_pipeline.cli.submit.sources.skipping import SUFFIXES, split_name
from photo_pipeline.cli.submit.sources.source import Source
from photo_pipeline.errors import SettingsError
from photo_pipeline.imaging.metadata.sidecar import read_sidecars
from photo_pipeline.runtime.settings.s3_url import S3Url

_COPY_SUFFIX: Final = re.compile(r"(?:-[^\d-]*)?(?:\(\d+\))?$")  # such as "-edited(1)"

type FlickrFolders = Callable[[], Iterable[Folder]]
"""Returns other folders to search, as Flickr exports its JSON in a separate ZIP."""


class UnreadableSidecarError(Exception):
    """A sidecar cannot be read.

    The photo must then fail, because the sidecar may mark it as trash or state its copyright.
    """


class Sidecars:
    """The sidecars in *folder*; ``used`` names the sidecars that were matched to a photo."""

    def __init__(self, folder: Folder, flickr_folders: FlickrFolders) -> None:
        self._folder = folder
        self._flickr_folders = flickr_folders
        # A cached method would form a reference cycle, and keep finished folders in memory.
        self._json = lru_cache(maxsize=10_000)(partial(_read_json, folder))
        self._known_series: dict[str, list[dict[int, str]]] = {}
        self.used: set[str] = set()
        self.with_json: set[str] = set()  # the photos that have a JSON file of an export
        self.without_json: list[str] = []

    def read(self, name: str, *, xmp: bool = True) -> ExportEntry:
        """Return the merged entry of the photo *name*, or raise UnreadableSidecarError.

        XMP overrides an export's metadata. XMP never causes a photo to be skipped, so a caller that
        only counts photos can turn *xmp* off.
        """
        export = self._export_entry(name)
        xmp_files = []
        for xmp_name in filter(None, map(self._folder.find, _xmp_names(name))):
            self.used.add(xmp_name)
            if xmp:
                with _reading(xmp_name):
                    xmp_files.append(self._folder.read(xmp_name))
        fields = dict(export.fields)
        if xmp_files:
            fields.update(read_sidecars(xmp_files))
        return export._replace(fields={field: text for field, text in fields.items() if text})

    def _export_entry(self, name: str) -> ExportEntry:
        if entry := self._flickr(name) or self._takeout(name):
            self.with_json.add(name)
            return entry
        if entry := self._icloud.get(fold_name(name)):
            return entry
        originals = list(self._possible_originals(name))
        return ExportEntry(
            skipped=next((each.skipped for each in originals if each.skipped), None),
            is_archived=any(each.is_archived for each in originals),
            lacks_flickr_json=bool(exports.flickr_names(name)),
        )

    def _takeout(self, name: str) -> ExportEntry | None:
        stem, suffix = split_name(name)
        base, _ = exports.split_number(stem)
        for original, number in exports.takeout_originals(stem):
            for series in self._series(original, suffix):
                # Takeout numbers edited copies separately. Their numbers match the series only if
                # every photo has a copy, that is, if a copy with the series' last number exists.
                is_edited_copy = base.startswith(f"{original}-")
                if is_edited_copy and number != max(series):
                    last_copy = f"{base}({max(series)}){suffix}"
                    if not self._folder.find(last_copy):
                        continue
                if number not in series:
                    continue
                if entry := self._json(series[number]):
                    self.used.add(series[number])
                    return entry
        return None

    def _possible_originals(self, name: str) -> Iterator[ExportEntry]:
        """Yield the entries of the photos of which *name*, which has no JSON, may be a copy.

        A copy is not always matched to its original's JSON: its suffix may be unknown or cut off,
        or several photos may have the original's name. So check every possible original.
        """
        if not self._numbers:  # the folder has no JSON file
            return
        own_stem, _ = split_name(fold_name(name))
        stem = _COPY_SUFFIX.sub("", own_stem)
        for suffix in SUFFIXES:
            if not self._folder.find(stem + suffix):
                continue
            for series in self._series(stem, suffix):
                for file in series.values():
                    if entry := self._json(file):
                        yield entry

    def _series(self, stem: str, suffix: str) -> list[dict[int, str]]:
        """Return a series for each way in which Takeout may name the JSON files of a photo.

        Takeout shortens the names of JSON files, and then numbers equal names. So the files of
        other photos may take some of the numbers. These files are recognized by the title inside
        them and left out, and the following numbers move down.
        """
        name = stem + suffix
        if name in self._known_series:
            return self._known_series[name]
        all_series: list[dict[int, str]] = []
        self._known_series[name] = all_series
        for json_stem in exports.takeout_stems(stem, suffix):
            series: dict[int, str] = {}
            foreign_count = 0  # how many of the numbers so far belong to other photos
            for number in self._numbers.get(fold_name(json_stem), ()):
                file = self._folder.find(_json_name(json_stem, number))
                if not file:
                    continue
                is_shortened = not json_stem.startswith(name)
                if is_shortened and self._is_other(file, name):
                    foreign_count += 1
                else:
                    series[number - foreign_count] = file
            if series:
                all_series.append(series)
        return all_series

    def _is_other(self, file: str, name: str) -> bool:
        """Return whether the JSON *file* belongs to a photo other than *name*."""
        # An unreadable file stays in the series, so that only the photo with its number fails.
        with suppress(UnreadableSidecarError):
            entry = self._json(file)
            return entry is not None and exports.is_other_photo(entry.title, name, self._folder)
        return False

    @cached_property
    def _numbers(self) -> dict[str, list[int]]:
        """The numbers of the JSON files by folded stem, in order; 0 stands for no number."""
        names = map(split_name, map(fold_name, self._folder.files))
        stems = [stem for stem, suffix in names if suffix == ".json"]
        numbers = {stem: [0] for stem in stems}
        for stem, number in sorted(set(map(exports.split_number, stems))):
            if number:
                numbers.setdefault(stem, []).append(number)
        return numbers

    def _flickr(self, name: str) -> ExportEntry | None:
        for json_name in exports.flickr_names(name):
            local_name = self._folder.find(json_name)
            folders = [self._folder] if local_name else self._flickr_folders()
            for folder in folders:
                with _reading(json_name), suppress(FileNotFoundError):
                    return exports.read_flickr(folder.read(local_name or json_name))
        return None

    @cached_property
    def _icloud(self) -> dict[str, ExportEntry]:
        entries: dict[str, ExportEntry] = {}
        for csv_name in sorted(filter(exports.ICLOUD_FILE.fullmatch, self._folder.files)):
            self.used.add(csv_name)
            with _reading(csv_name):
                for name, entry in exports.read_icloud(self._folder.read(csv_name)):
                    # Of several rows for one name, keep a row that causes the photo to be skipped.
                    if name not in entries or not entries[name].skipped:
                        entries[name] = entry
        return entries


def _json_name(stem: str, number: int) -> str:
    return f"{stem}({number}).json" if number else f"{stem}.json"


def _read_json(folder: Folder, file: str) -> ExportEntry | None:
    with _reading(file):
        return exports.read_takeout(folder.read(file))


@contextmanager
def _reading(name: str) -> Iterator[None]:
    try:
        yield
    except (OSError, ValueError, csv.Error) as error:
        reason = error.strerror if isinstance(error, OSError) else error
        raise UnreadableSidecarError(f"cannot read the sidecar {name}: {reason}") from error


def _xmp_names(name: str) -> tuple[str, str]:
    """Return the sidecar name used by darktable and digiKam, then by Lightroom and Apple Photos."""
    stem, _ = split_name(name)
    return f"{name}.xmp", f"{stem}.xmp"


def _sidecars_in(path: Path, flickr_folders: FlickrFolders) -> Sidecars:
    folder, _ = list_folder(path)
    return Sidecars(folder, flickr_folders)


class NamedSidecars:
    """The sidecars of photos that were named or listed, not found in a folder."""

    def __init__(self, flickr_folders: FlickrFolders = lambda: ()) -> None:
        self._in_folder = lru_cache(maxsize=16)(
            partial(_sidecars_in, flickr_folders=flickr_folders)
        )
        self._bucket = lru_cache(maxsize=16)(open_source_bucket)
        self._icloud_files = lru_cache(maxsize=16)(self._fetch_icloud_files)
        self._flickr_folders = flickr_folders

    def add_to(self, source: Source) -> Source:
        """Return *source* with its sidecar fields, or with a ``problem`` if one is unreadable."""
        location = source.location
        try:
            if isinstance(location, Path):
                entry = self._in_folder(location.parent).read(location.name)
            elif location.startswith("s3://"):
                entry = self._read_in_bucket(location)
            else:
                return source
        except UnreadableSidecarError as error:
            return replace(source, problem=str(error))
        except OSError, ValueError, SettingsError:
            return source  # the folder or bucket is unusable, which the upload reports
        return replace(source, sidecar=entry.fields, is_private=entry.is_private)

    def _read_in_bucket(self, location: str) -> ExportEntry:
        """Read the sidecars of an S3 object by name: listing its folder may take far longer."""
        entry = ExportEntry()
        for url in S3Url.parse_source(location):  # percent-decoded, then as written
            _, _, name = url.folder.rpartition("/")
            folder_url = replace(url, folder=url.folder.removesuffix(name))
            folder = self._open_folder(folder_url)
            files = _fetch(folder, _sidecar_names(name))
            icloud_files = self._icloud_files(folder_url)
            # A copy takes the privacy of its original, which is not fetched.
            original = {_original_name(name): b""}
            fetched = FetchedFolder(folder.path, original | icloud_files | files)
            entry = Sidecars(fetched, self._flickr_folders).read(name)
            if files or entry.is_private:
                break
        return entry

    def _open_folder(self, url: S3Url) -> BucketFolder:
        return BucketFolder(self._bucket(replace(url, folder="")), url, url.folder)

    def _fetch_icloud_files(self, url: S3Url) -> dict[str, bytes]:
        folder = self._open_folder(url)
        files = _fetch(folder, ["Photo Details.csv"])
        for number in count(1):
            further_file = _fetch(folder, [f"Photo Details-{number}.csv"])
            if not further_file:
                break
            files |= further_file
        return files


def _original_name(name: str) -> str:
    """Return the name of the photo of which *name* may be a copy."""
    stem, suffix = split_name(name)
    return _COPY_SUFFIX.sub("", stem) + suffix


def _sidecar_names(name: str) -> Iterator[str]:
    """Yield the names that the XMP and JSON files of the photo *name* may have."""
    yield from _xmp_names(name)
    yield from exports.flickr_names(name)
    for each in (name, _original_name(name)):
        stem, suffix = split_name(each)
        for original, number in exports.takeout_originals(stem):
            for json_stem in exports.takeout_stems(original, suffix):
                yield _json_name(json_stem, number)


def _fetch(folder: Folder, names: Iterable[str]) -> dict[str, bytes]:
    """Return the content of each of these files that exists."""
    files = {}
    for name in dict.fromkeys(names):
        # Without the permission to list, S3 responds to a missing key with 403.
        with _reading(name), suppress(FileNotFoundError, PermissionError):
            files[name] = folder.read(name)
    return files
