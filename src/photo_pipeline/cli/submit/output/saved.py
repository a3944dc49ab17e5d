"""Save renditions in a folder that mirrors the input, and record which photo they belong to."""

import asyncio
import errno
import os
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from contextlib import closing, contextmanager
from dataclasses import dataclass
from functools import partial
from itertools import takewhile
from pathlib import Path
from typing import Final

from photo_pipeline.cli.remote.connection import with_retries
from photo_pipeline.cli.submit.records import SOURCE, Records, read_records
from photo_pipeline.cli.submit.sources.source import Source, short_hash
from photo_pipeline.client import Client
from photo_pipeline.client.files import checksum
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.domain.views.document import RenditionDocument, StatusDocument
from photo_pipeline.errors import SettingsError

RECORD: Final = ".photo-pipeline.jsonl"
"""The file in the folder that maps uploads to photos. Later lines replace earlier ones."""

MAX_NAME_BYTES: Final = 249  # file systems allow 255; a partial download adds "." and ".part"
_UNSAFE: Final = re.compile(r"[^\w.-]+")


@dataclass(frozen=True, slots=True)
class SaveFolder:
    """The folder for renditions. ``records`` has each source's idempotency key, photo and files.

    A rendition's file name begins with the stem of its source. ``shared`` has the hashes of stems
    that several sources use. Such a stem is made unique with the file's extension or the URL's
    hash.
    """

    folder: Path
    base: Path
    shared: AbstractSet[bytes]
    records: Records

    def photo_id(self, source: Source, key: str) -> str | None:
        """Return the id of the photo that an upload with this *key* has created before."""
        record = self.records.get(source.name)
        return record["photo_id"] if record and record["key"] == key else None

    def remember(self, source: Source, key: str, photo_id: str, files: Sequence[str] = ()) -> None:
        # Keep earlier file names, so that a later submit does not upload those renditions.
        old_record = self.records.get(source.name) or {}
        self.records.add(
            {
                SOURCE: source.name,
                "key": key or old_record.get("key", ""),  # photos from the journal have no key
                "photo_id": photo_id,
                "files": sorted({*files, *old_record.get("files", ())}),
            }
        )

    async def save(
        self, service: Client, source: Source, key: str, document: StatusDocument
    ) -> None:
        """Download the renditions of *source* that are not here yet.

        Raises OSError, for example if an unrelated file has the name of a rendition.
        """
        stem = self._stem(source)
        renditions = {_name(stem, each): each for each in document.renditions}
        old_record = self.records.get(source.name) or {}
        missing_names = await asyncio.to_thread(
            _find_missing, self.folder, renditions, saved_before=old_record.get("files", ())
        )
        self.remember(source, key, document.id, [*renditions])
        for name in missing_names:
            await asyncio.to_thread(_make_parents, self.folder / name)
            await with_retries(partial(service.save, renditions[name], self.folder / name))

    def _stem(self, source: Source) -> str:
        stem = _plain_stem(source, self.base)
        is_shared = _caseless_hash(stem) in self.shared
        if isinstance(source.location, Path):
            return f"{stem}-{source.location.suffix[1:]}" if is_shared else stem
        has_query = "?" in source.name  # the stem omits the query, which may identify the photo
        return f"{stem}-{_hash_suffix(source.name)}" if is_shared or has_query else stem


@contextmanager
def open_save_folder(folder: Path, sources: Iterable[Source], base: Path) -> Iterator[SaveFolder]:
    """Create *folder* if necessary and read its record; raise SettingsError if that fails."""
    try:
        folder.mkdir(parents=True, exist_ok=True)
        records = Records(folder / RECORD)
    except OSError as error:
        raise SettingsError(f"--save: cannot write to {folder}: {error.strerror}") from error
    with closing(records):
        for _ in records.read():  # reading builds the index
            pass
        yield SaveFolder(folder, base, _shared_stems(sources, base), records)


def _plain_stem(source: Source, base: Path) -> str:
    """Return the stem for *source* as a relative path that cannot leave the save folder.

    For a file, use its path below *base*, or else its absolute path, without the extension. For a
    URL, use only host and path, because user and query may be secrets.
    """
    if isinstance(source.location, str):
        _, _, after_scheme = source.name.partition("://")
        host_and_path, _, _ = after_scheme.partition("?")
        return _UNSAFE.sub("_", host_and_path).strip("._")
    path = Path(source.name)
    root = base if path.is_relative_to(base) else path.anchor
    return str(path.relative_to(root).parent / path.stem)


def _shared_stems(sources: Iterable[Source], base: Path) -> AbstractSet[bytes]:
    counts = Counter(_caseless_hash(_plain_stem(source, base)) for source in sources)
    return {stem for stem, count in counts.items() if count > 1}


def saved_files(folder: Path) -> set[Path]:
    """Return the renditions that were saved in *folder* and below."""
    return {folder / name for photo in read_records(folder / RECORD) for name in photo["files"]}


def _caseless_hash(stem: str) -> bytes:
    """Hash *stem* in lower case: some file systems do not distinguish a.jpg from A.jpg."""
    return short_hash(stem.lower())


def _hash_suffix(text: str) -> str:
    return short_hash(text).hex()[:12]


def _name(stem: str, rendition: RenditionDocument) -> str:
    """Return the relative path under which *rendition* is saved, such as ``trip/a-640.jpg``."""
    file_format = FORMATS.get(rendition.format)
    extension = file_format.extension if file_format else rendition.format
    name_suffix = "-" + _UNSAFE.sub("_", f"{rendition.name}.{extension}")
    folder, slash, base_name = stem.rpartition("/")
    if len(os.fsencode(base_name + name_suffix)) > MAX_NAME_BYTES:
        # Shorten the name. A hash keeps it unique.
        name_suffix = f"-{_hash_suffix(base_name)}{name_suffix}"
        free_bytes = MAX_NAME_BYTES - len(name_suffix.encode())
        base_name = os.fsencode(base_name)[:free_bytes].decode(errors="ignore")
    return f"{folder}{slash}{base_name}{name_suffix}"


def _find_missing(
    folder: Path, renditions: Mapping[str, RenditionDocument], saved_before: Sequence[str]
) -> list[str]:
    """Return the names of missing or outdated files; only those *saved_before* may be replaced."""
    missing = []
    for name, rendition in renditions.items():
        exists = os.path.lexists(folder / name)
        if exists and checksum(folder / name) == rendition.sha256:
            continue
        if exists and name not in saved_before:
            raise FileExistsError(errno.EEXIST, f"{name} already exists with different content")
        missing.append(name)
    return missing


def _make_parents(file: Path) -> None:
    """Create the folders above *file*; ``mkdir(parents=True)`` could hit the recursion limit."""
    missing = list(takewhile(lambda parent: not parent.is_dir(), file.parents))
    for folder in reversed(missing):
        folder.mkdir(exist_ok=True)
