"""Read lists of photos: CSV, JSON, and plain paths or URLs."""

import csv
import json
import os
import re
import sys
import unicodedata
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from shutil import copyfileobj
from tempfile import NamedTemporaryFile
from typing import Any, Final

from photo_pipeline.api.uploading.fields import parse_switch
from photo_pipeline.cli.remote import list_formats
from photo_pipeline.cli.submit.privacy import PRIVATE
from photo_pipeline.cli.submit.sources.source import Source, normalize_s3_url, short_hash
from photo_pipeline.domain.values.texts import capture_time
from photo_pipeline.errors import InvalidRequestError, SettingsError
from photo_pipeline.runtime.text.user_input import clean, open_text

SUFFIXES: Final = frozenset({".csv", ".json", ".jsonl", ".ndjson", ".tsv", ".txt"})

_exists: Final = os.path.exists  # Path.exists raises an error if the name is too long
_SCHEME: Final = re.compile(r"(?:https?|s3)://", re.IGNORECASE)
_REPEATED: Final = (
    "is listed again with different values, which were not imported: "
    "merge the rows, or import this one with --again for a second photo"
)


def location_of(text: str, folder: Path = Path()) -> Path | str:
    """Return *text* as a URL or a path relative to *folder*; raise ValueError for a bad S3 URL."""
    cleaned = clean(text)
    scheme = _SCHEME.match(cleaned)
    if scheme is None:
        return _find_file(folder, text)
    if scheme[0].lower() != "s3://":
        return cleaned
    url = f"s3://{cleaned[scheme.end() :]}"
    normalize_s3_url(url)  # validate only: normalizing could change the object's key
    return url


def _find_file(folder: Path, text: str) -> Path:
    """Return the path that *text* names; if no such file exists, try other spellings.

    Paths from Windows may have backslashes and quotes, and macOS decomposes accented letters.
    """
    if _exists(folder / text):
        return folder / text
    for spelling in dict.fromkeys((text, clean(text), clean(text).replace("\\", "/"))):
        if not spelling:  # cleaning has left nothing
            break
        if path := _find_in_any_normalization(folder, spelling):
            return path
    return folder / text


def _find_in_any_normalization(folder: Path, spelling: str) -> Path | None:
    """Return the existing path that *spelling* names; each of its parts may be in NFC or NFD."""
    path = folder
    for part in Path(spelling).parts:
        forms = (part, unicodedata.normalize("NFC", part), unicodedata.normalize("NFD", part))
        name = next((form for form in forms if _exists(path / form)), None)
        if not name:
            return None
        path /= name
    return path


def read_list(path: Path, folder: Path, name: str) -> Iterator[Source]:
    """Yield the photos in the list at *path*, called *name*; paths are relative to *folder*.

    A list is JSON, a table with a header, or paths and URLs separated by newlines or NUL. An
    invalid entry is a source with a ``problem``. Raises SettingsError if the whole list is
    unusable.
    """
    try:
        with open_text(path, "surrogateescape") as file:  # a path need not be UTF-8
            for position, value in list_formats.read_entries(file):
                try:
                    yield _source(value, folder)
                except (ValueError, RecursionError) as error:
                    yield Source(f"{name}, {position}", problem=str(error))
    except OSError as error:
        raise SettingsError(f"cannot read {name}: {error.strerror}") from error
    except (ValueError, RecursionError, csv.Error) as error:
        raise SettingsError(f"{name}: {error}") from error


def without_repeats(sources: Iterable[Source]) -> Iterator[Source]:
    """Yield each file or URL once; a repetition with other values is yielded as a ``problem``."""
    # To save memory, map the hash of each name to the hash of its values, or None if it has none.
    values_by_name: dict[bytes, int | None] = {}
    for source in sources:
        name_hash = short_hash(source.name)
        fields = () if source.derived_folder else sorted(source.fields.items())
        values_hash = hash((source.filename, *fields)) if fields or source.filename else None
        if name_hash not in values_by_name:
            values_by_name[name_hash] = values_hash
            yield source
        elif values_hash is not None and values_hash != values_by_name[name_hash]:
            yield Source(source.location, problem=_REPEATED)


@contextmanager
def standard_input() -> Iterator[Path]:
    """Yield a copy of standard input, which can be read more than once."""
    with NamedTemporaryFile(prefix="photo-pipeline-") as copy:
        copyfileobj(sys.stdin.buffer, copy)
        copy.flush()
        yield Path(copy.name)


def _source(entry: Mapping[str, Any] | str | ValueError, folder: Path) -> Source:
    if isinstance(entry, ValueError):
        raise entry
    if isinstance(entry, str):
        location = location_of(entry, folder)
        if isinstance(location, Path) and list_formats.is_row(entry) and not _exists(location):
            raise ValueError(f"no such file; {list_formats.NEEDS_HEADER}")
        return Source(location)
    locations = [str(entry[name]) for name in list_formats.LOCATIONS if name in entry]
    if len(locations) != 1:
        raise ValueError(
            f"needs {'only ' if locations else ''}one of: {', '.join(list_formats.LOCATIONS)}"
        )
    names = (name for name in list_formats.FIELDS if name in entry and name != "metadata")
    fields = {name: _text(name, entry[name]) for name in names}
    if "taken_at" in fields and not capture_time.parse_capture_time(clean(fields["taken_at"])):
        raise ValueError(f"taken_at {capture_time.EXPECTED}, not {fields['taken_at']!r}")
    if _is_private(fields.pop(PRIVATE, "")):  # "false" is dropped, so that --private overrides it
        fields[PRIVATE] = "true"
    if metadata := _metadata(entry):
        fields["metadata"] = json.dumps(metadata)
    return Source(location_of(locations[0], folder), fields, str(entry.get("filename", "")))


def _is_private(cell: str) -> bool:
    """Parse the column ``private``. The service would ignore a typo, and publish the photo."""
    try:
        return parse_switch(PRIVATE, cell)
    except InvalidRequestError as error:
        raise ValueError(f"{error.message}, not {cell!r}") from None


def _metadata(entry: Mapping[str, Any]) -> dict[str, Any]:
    metadata = entry.get("metadata", {})
    if isinstance(metadata, str):
        with suppress(ValueError):
            metadata = json.loads(metadata)
    if not isinstance(metadata, dict):
        raise ValueError(f"metadata must be a JSON object, not {metadata!r}")  # noqa: TRY004  # invalid input
    return metadata | {
        name.removeprefix(list_formats.METADATA): value
        for name, value in entry.items()
        if name.startswith(list_formats.METADATA)
    }


def _text(name: str, value: object) -> str:
    if isinstance(value, dict):
        raise ValueError(f"{name} must be text, not a JSON object")  # noqa: TRY004  # invalid input
    if not isinstance(value, list):
        return str(value)
    text = "; ".join(map(str, value))
    # The service splits keywords at commas if it finds no semicolon. A trailing semicolon keeps
    # a single keyword such as "Rome, Italy" whole.
    would_be_split = name == "keywords" and "," in text and ";" not in text
    return f"{text};" if would_be_split else text
