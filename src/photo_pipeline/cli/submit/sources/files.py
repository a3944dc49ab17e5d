"""Find the files to upload, and name them for the terminal."""

import os
from collections.abc import Callable, Iterable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import chain
from pathlib import Path
from typing import Final, NamedTuple, override

from photo_pipeline.cli.submit.output.saved import saved_files
from photo_pipeline.cli.submit.sources import skipping
from photo_pipeline.cli.submit.sources.exports import FLICKR_FILE
from photo_pipeline.cli.submit.sources.folders import (
    BucketFolder,
    Folder,
    list_folder,
    open_source_bucket,
    walk_bucket,
)
from photo_pipeline.cli.submit.sources.lists import SUFFIXES as LISTS
from photo_pipeline.cli.submit.sources.lists import location_of, read_list, without_repeats
from photo_pipeline.cli.submit.sources.sidecars import (
    NamedSidecars,
    Sidecars,
    UnreadableSidecarError,
)
from photo_pipeline.cli.submit.sources.skipping import (
    STORES,
    Patterns,
    Skipped,
    file_kind,
    folder_kind,
    is_photo,
)
from photo_pipeline.cli.submit.sources.source import Source
from photo_pipeline.domain.values.uploads.file_names import MAX_FOLDER_LENGTH, plain_folder
from photo_pipeline.errors import reading_setting
from photo_pipeline.runtime.console import printable
from photo_pipeline.runtime.settings.s3_url import S3Url

_is_folder: Final = os.path.isdir  # unlike Path.is_dir, it never raises PermissionError


class PhotoFiles(Iterable[Source]):
    """The photos at the given paths and URLs, found lazily and yielded once each.

    A folder yields the photos below it, sorted; links to folders are not followed. A list
    (``lists.py``) yields the photos that it names. Any other path is yielded even if the file is
    missing, so that its error is reported. ``base`` is the folder that contains all paths.
    """

    def __init__(
        self,
        locations: Iterable[Path | str],
        listed: Path | None = None,
        exclude: Iterable[str] = (),
        *,
        include_private: bool = False,
        top_folder: str | None = None,
    ) -> None:
        """Look for photos at *locations*, and in the list *listed*, a copy of standard input.

        Skip the files and folders that match a pattern in *exclude*. Skip photos that are not
        public on Flickr, except with *include_private*. *top_folder* replaces the name of each
        given folder in the field ``folder``.
        """
        with reading_setting("s3://…"):
            self._given = [
                location_of(each) if isinstance(each, str) else each for each in locations
            ]
        self._listed = listed
        self._exclude = Patterns(exclude)
        self._include_private = include_private
        self._top_folder = top_folder
        paths = [path for path in self._given if isinstance(path, Path)]
        folders = [_absolute(path if _is_folder(path) else path.parent) for path in paths]
        self.base = Path(os.path.commonpath(folders or [Path.cwd()]))
        self.skipped = Skipped(self.base)  # what the latest search has skipped

    @property
    def are_countable(self) -> bool:
        """Whether the photos can be counted without network requests."""
        return not any(
            isinstance(location, str) and location.startswith("s3:") for location in self._given
        )

    @override
    def __iter__(self) -> Iterator[Source]:
        return self.search()

    def search(
        self, on_skip: Callable[[Path | str, str], None] | None = None, *, texts: bool = True
    ) -> Iterator[Source]:
        """Yield the photos, and call *on_skip* with each skipped file or folder and the reason.

        With ``texts=False`` the search is faster, but may omit the texts from sidecar files.
        """
        self.skipped = Skipped(self.base, on_skip)
        search = _Search(
            self._given,
            self.base,
            self._exclude,
            self.skipped,
            texts,
            self._include_private,
            self._top_folder,
        )
        photos = chain.from_iterable(map(search.photos_at, self._given))
        if self._listed is not None:
            photos = chain(photos, search.named(read_list(self._listed, Path(), "standard input")))
        elif len(self._given) == 1 and _is_folder(self._given[0]):
            # One folder has no repeats, so no names need to be kept.
            return _with_privacy(photos, self.skipped)
        return _with_privacy(without_repeats(photos), self.skipped)


def _with_privacy(photos: Iterator[Source], skipped: Skipped) -> Iterator[Source]:
    """Make the photos of Apple's libraries private, and count all private photos."""
    for photo in photos:
        location = photo.location
        path = str(_absolute(location)) if isinstance(location, Path) else location
        is_private = photo.is_private or skipping.is_in_apple_library(path)
        if is_private:
            skipped.private_count += 1
        yield replace(photo, is_private=is_private)


class _Subfolder(NamedTuple):
    """A folder to search. ``name`` is its path, starting with the folder that the user gave."""

    path: Path
    name: str
    saved: AbstractSet[Path]  # renditions that ``--save`` has recorded in its parent folders


@dataclass
class _Search:
    """One pass over the *given* paths and URLs. With *texts*, it also reads XMP sidecars."""

    given: Sequence[Path | str]
    base: Path
    exclude: Patterns
    skipped: Skipped
    texts: bool
    include_private: bool
    top_folder: str | None

    def photos_at(self, location: Path | str) -> Iterator[Source]:
        if isinstance(location, str):
            urls = _bucket_folders(location)
            return self._in_bucket(urls) if urls else self.named([Source(location)])
        if _is_folder(location):
            start = _absolute(location)
            if self.exclude.match(start.parent, start.name):
                self.skipped.add(skipping.EXCLUDED, location)
                return iter(())
            saved = {file for folder in start.parents for file in saved_files(folder)}
            return self._below(_Subfolder(location, self.top_folder or start.name, saved))
        if location.suffix.lower() in LISTS:
            return self.named(read_list(location, location.parent, str(location)))
        return self.named([Source(location)])

    def named(self, sources: Iterable[Source]) -> Iterator[Source]:
        """Yield photos that the user has named or listed; only ``--exclude`` skips these."""
        for source in sources:
            if source.problem:
                yield source
            elif self._is_excluded(source):
                self.skipped.add(skipping.EXCLUDED, source.display_location)
            elif _is_archive(source.location):
                yield replace(source, problem="is an archive: unpack it, and submit the folder")
            else:
                yield self._named_sidecars.add_to(source) if self.texts else source

    def _is_excluded(self, source: Source) -> bool:
        is_file = isinstance(source.location, Path)
        path = Path(source.name if is_file else source.name.partition("?")[0])
        above_base = (self.base.parent, *self.base.parents)  # the root is its own parent
        for each in (path, *path.parents):
            is_above_base = each in above_base  # patterns do not apply there
            if not is_above_base and self.exclude.match(each.parent, each.name):
                return True
        return False

    def _below(self, top: _Subfolder) -> Iterator[Source]:
        """Yield the photos in *top* and below, without recursion: there may be many levels."""
        levels = [self._entries(top)]  # a stack with one iterator for each open folder
        while levels:
            match next(levels[-1], None):
                case Source() as source:
                    yield source
                case _Subfolder() as folder:
                    levels.append(self._entries(folder))
                case None:
                    levels.pop()

    def _entries(self, directory: _Subfolder) -> Iterator[Source | _Subfolder]:
        """Yield the photos and subfolders directly in *directory*."""
        path = directory.path
        try:
            folder, subfolders = list_folder(path)
        except OSError:
            yield Source(path)  # its upload fails, which reports the reason
            return
        absolute_path = folder.path
        if skipping.is_store(absolute_path, subfolders):  # the pipeline's data, storage or archive
            self.skipped.add(STORES, absolute_path)
            return
        saved = directory.saved | saved_files(absolute_path)
        fields = _folder_field(directory.name)
        sidecars = Sidecars(folder, lambda: self._flickr_folders)
        for entry_name in sorted((*folder.files, *subfolders)):
            if entry_name in subfolders:
                if not self._skips_folder(folder, entry_name):
                    subfolder_name = f"{directory.name}/{entry_name}".strip("/")
                    yield _Subfolder(path / entry_name, subfolder_name, saved)
            elif saved and absolute_path / entry_name in saved and is_photo(entry_name):
                self.skipped.add(skipping.SAVED, absolute_path / entry_name)
            elif photo := self._collect_photo(folder, entry_name, sidecars, fields):
                yield photo
        self._skip_other_files(folder, sidecars, saved)

    def _in_bucket(self, urls: Sequence[S3Url]) -> Iterator[Source]:
        """Yield the photos below the first of *urls* that has files; see ``_bucket_folders``."""
        for url in urls:
            parent_prefix, _, _ = url.folder.rpartition("/")
            has_files = False
            for folder in walk_bucket(open_source_bucket(url), url, self._skips_folder):
                has_files = has_files or bool(folder.files)
                folder_name = folder.prefix.removeprefix(parent_prefix).strip("/")
                if self.top_folder:
                    subfolder = folder.prefix.removeprefix(url.folder)
                    folder_name = f"{self.top_folder}/{subfolder.strip('/')}".strip("/")
                fields = {"folder": folder_name} if folder_name else {}
                sidecars = Sidecars(folder, lambda: self._flickr_folders)
                for name in folder.files:
                    if photo := self._collect_photo(folder, name, sidecars, fields):
                        yield photo
                self._skip_other_files(folder, sidecars)
            if has_files:
                return

    def _skips_folder(self, parent: Folder, name: str) -> bool:
        """Return whether the folder *name* is skipped, and report it if so."""
        is_excluded = self.exclude.match(parent.path, name)
        kind = skipping.EXCLUDED if is_excluded else folder_kind(parent.path.name, name)
        if kind:
            self.skipped.add(kind, parent.location(name))
        return kind is not None

    def _collect_photo(
        self, folder: Folder, name: str, sidecars: Sidecars, fields: dict[str, str]
    ) -> Source | None:
        """Return the file *name* as a source, or None if it is not a photo or is skipped.

        Record a skipped photo in ``skipped``, and a photo that lacks an export's JSON file in
        ``sidecars.without_json``, which ``_skip_other_files`` reports.
        """
        if not is_photo(name):
            return None
        source = Source(folder.location(name), fields, derived_folder=True)
        export_reason = None
        try:
            entry = sidecars.read(name, xmp=self.texts)
            export_reason = entry.skipped
            source = replace(source, sidecar=entry.fields, is_private=entry.is_private)
        except UnreadableSidecarError as error:
            source = replace(source, problem=str(error))

        if skip_reason := self._skip_reason(folder, name, export_reason):
            self.skipped.add(skip_reason, source.location)
            return None
        if name not in sidecars.with_json and not source.problem:
            sidecars.without_json.append(name)
        return source

    def _skip_reason(self, folder: Folder, name: str, export_reason: str | None) -> str | None:
        """Return why the photo *name* is skipped; *export_reason* comes from its sidecar."""
        if self.exclude.match(folder.path, name):
            return skipping.EXCLUDED
        is_overridden = self.include_private and export_reason == skipping.PRIVATE
        if export_reason and not is_overridden:
            return export_reason
        if skipping.is_copy(folder, name):
            return skipping.COPIES
        if skipping.is_paired_raw(folder, name):
            return skipping.PAIRED
        return None

    def _skip_other_files(
        self, folder: Folder, sidecars: Sidecars, saved: AbstractSet[Path] = frozenset()
    ) -> None:
        """Report the files in *folder* that are neither photos nor their sidecars."""
        if sidecars.with_json:  # the folder is part of an export, so every photo should have JSON
            self.skipped.without_json += map(folder.location, sidecars.without_json)
        for name in sorted(folder.files):
            kind = file_kind(name)
            if kind and name not in sidecars.used and not FLICKR_FILE.fullmatch(name):
                is_saved = saved and folder.path / name in saved
                self.skipped.add(skipping.SAVED if is_saved else kind, folder.location(name))

    @cached_property
    def _named_sidecars(self) -> NamedSidecars:
        return NamedSidecars(lambda: self._flickr_folders)

    @cached_property
    def _flickr_folders(self) -> list[Folder]:
        """The folders with Flickr's JSON files, searched only when a photo needs them."""
        folders: list[Folder] = []
        for location in self.given:
            if isinstance(location, Path):
                folders += _flickr_folders_on_disk(location)
            else:
                folders += _flickr_folders_in_bucket(location)
        return folders


def _folder_field(name: str) -> dict[str, str]:
    """Return the form field ``folder``, or no field if *name* is empty or too long."""
    folder = plain_folder(printable(name))
    if not folder or len(folder) > MAX_FOLDER_LENGTH:
        return {}
    return {"folder": folder}


def _flickr_folders_on_disk(top: Path) -> Iterator[Folder]:
    for path, subfolders, files in os.walk(top):
        subfolders[:] = (each for each in subfolders if not folder_kind(path, each))
        if any(map(FLICKR_FILE.fullmatch, files)):
            yield Folder(Path(path))


def _flickr_folders_in_bucket(location: str) -> Iterator[Folder]:
    for url in _bucket_folders(location):
        bucket = open_source_bucket(url)
        for folder in walk_bucket(bucket, url, _is_skipped_by_name):
            if any(map(FLICKR_FILE.fullmatch, folder.files)):
                yield BucketFolder(bucket, url, folder.prefix)


def _is_skipped_by_name(_parent: Folder, name: str) -> bool:
    return bool(folder_kind("", name))


def _bucket_folders(location: str) -> Sequence[S3Url]:
    """If *location* is a folder in S3, return the URLs to try: percent-decoded, then as written."""
    urls = S3Url.parse_source(location) if location.startswith("s3:") else ()
    is_file = urls and Path(urls[0].folder).suffix.lower() in skipping.SUFFIXES
    return () if is_file or _is_archive(location) else urls


def _is_archive(location: Path | str) -> bool:
    name = location.name if isinstance(location, Path) else location.partition("?")[0]
    return name.lower().endswith(skipping.ARCHIVE_SUFFIXES)


def _absolute(path: Path) -> Path:
    return Path(os.path.abspath(path))  # noqa: PTH100  # resolve() would follow links


def labels(files: Sequence[Path | str], base: Path | None = None) -> list[str]:
    """Return a display name for each file. URLs stay as they are.

    Paths become relative to *base*, or to their common folder, if that is shorter in total.
    """
    paths = {file: _absolute(file) for file in files if isinstance(file, Path)}
    common = base or os.path.commonpath([path.parent for path in paths.values()] or [Path("/")])
    relative_paths = {str(file): os.path.relpath(path, common) for file, path in paths.items()}
    relative_length = sum(map(len, relative_paths.values()))
    given_length = sum(map(len, relative_paths.keys()))
    if relative_length >= given_length:
        return [printable(str(file)) for file in files]
    return [printable(relative_paths.get(str(file), str(file))) for file in files]
