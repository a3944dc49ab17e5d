"""Read lists of photos: CSV, JSON, and plain paths or URLs."""

import codecs
import csv
import json
import re
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from io import DEFAULT_BUFFER_SIZE
from itertools import chain
from pathlib import Path
from shutil import copyfileobj
from tempfile import NamedTemporaryFile
from typing import Any, Final, TextIO

from photo_pipeline.domain.presets.metadata import SENT
from photo_pipeline.errors import SettingsError
from photo_pipeline.text.typed_text import find_similar, find_word
from photo_pipeline.tools.client.sources import Source, normalize_s3_url

SUFFIXES: Final = frozenset({".csv", ".json", ".jsonl", ".ndjson", ".tsv"})

_LOCATIONS: Final = ("url", "path", "file")  # Columns with the URL or path of a photo.
_FIELDS: Final = ("preset", "focal_point", "metadata", "alt_text", *SENT, "folder", "owner")
"""Columns with fields of the upload form."""
_COLUMNS: Final = (*_LOCATIONS, "filename", *_FIELDS)
_METADATA: Final = "metadata."  # The prefix of columns that each hold one metadata value.

_SCHEME: Final = re.compile(r"(?:https?|s3)://", re.IGNORECASE)
_SEPARATORS: Final = (";", "\t", ",")  # spreadsheets of many countries write semicolons
_EMPTY: Final[Sequence[object]] = (None, "", [])
_BOM: Final = "\ufeff"
_UTF_16: Final = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)


def location_of(text: str, folder: Path = Path()) -> Path | str:
    """Return *text* as a URL or a path relative to *folder*; raise ValueError for a bad S3 URL."""
    scheme = _SCHEME.match(text.strip())
    if scheme is None:
        path = folder / text
        if "\\" in text and not _exists(path):  # a list from Windows
            other = folder / text.replace("\\", "/")
            return other if _exists(other) else path
        return path
    if scheme[0].lower() != "s3://":
        return text.strip()
    url = f"s3://{text.strip()[scheme.end() :]}"
    normalize_s3_url(url)  # only to check it: the key may be meant literally
    return url


def _exists(path: Path) -> bool:
    try:
        return path.exists()
    except OSError:  # the name is too long, for example
        return False


def read_list(path: Path, folder: Path, name: str) -> Iterator[Source]:
    """Yield the photos in the list at *path*, called *name*; paths are relative to *folder*.

    A list is JSON, a table with a header, or paths and URLs separated by newlines or NUL. An
    invalid entry is a source with a ``problem``. Raises SettingsError if the whole list is
    unusable.
    """
    try:
        with path.open("rb") as binary:
            head = binary.read(DEFAULT_BUFFER_SIZE)
        encoding = "utf-16" if head.startswith(_UTF_16) else "utf-8"
        with path.open(encoding=encoding, errors="surrogateescape", newline="") as file:
            for number, row in enumerate(_rows(file), 1):
                try:
                    yield _source(row, folder)
                except (ValueError, RecursionError) as error:
                    yield Source(f"{name}, photo {number}", problem=str(error))
    except OSError as error:
        raise SettingsError(f"cannot read {name}: {error.strerror}") from error
    except (ValueError, RecursionError, csv.Error) as error:
        raise SettingsError(f"{name}: {error}") from error


def _rows(file: TextIO) -> Iterator[Mapping[str, Any] | str]:
    """Yield each entry: a string is a path, a URL or JSON."""
    first = next(filter(str.strip, file), "").removeprefix(_BOM)
    lines = chain([first], file)
    if "\0" in first:
        return filter(None, _split(lines))
    if first.lstrip().startswith("["):
        return iter(json.loads(_readable("".join(lines))))
    if table := _table(first, lines):
        return table
    return (line.rstrip("\r\n") for line in lines if line.strip())


@contextmanager
def standard_input() -> Iterator[Path]:
    """Yield a copy of standard input, which can be read more than once."""
    with NamedTemporaryFile(prefix="photo-pipeline-") as copy:
        copyfileobj(sys.stdin.buffer, copy)
        copy.flush()
        yield Path(copy.name)


def _split(lines: Iterable[str]) -> Iterator[str]:
    """Split at NUL, as ``find -print0`` separates paths; they may contain line breaks."""
    rest = ""
    for line in lines:
        *paths, rest = (rest + line).split("\0")
        yield from paths
    yield rest


def _table(first: str, lines: Iterable[str]) -> Iterator[Mapping[str, Any]] | None:
    """Return the rows of a table, or None if the line *first* is not a header."""
    separator = max(_SEPARATORS, key=first.count)
    names = next(csv.reader([_readable(first)], delimiter=separator), [])
    if not any(find_word(name, _LOCATIONS) for name in names):
        return None
    columns = [name.strip() and _column(name) for name in names]
    rows = csv.reader(map(_readable, lines), delimiter=separator)
    next(rows)
    return (dict(zip(columns, row, strict=False)) for row in rows if any(row))


def _column(name: str) -> str:
    """Return the canonical name of a column, or raise ValueError."""
    if column := find_word(name, _COLUMNS):
        return column
    if name.strip().lower().startswith(_METADATA):
        return _METADATA + name.strip()[len(_METADATA) :]
    similar = find_similar(name, _COLUMNS)
    hint = f"did you mean {similar}?" if similar else f"own data belong to {_METADATA}{name}"
    raise ValueError(f"unknown column {name!r}; {hint}")


def _source(row: Mapping[str, Any] | str, folder: Path) -> Source:
    """Return the photo that *row* describes, or raise ValueError."""
    if isinstance(row, str):
        if not row.lstrip().startswith("{"):
            return Source(location_of(row, folder))
        row = json.loads(_readable(row))
    if not isinstance(row, Mapping):
        return _source(str(row), folder)
    given = {_column(name): value for name, value in row.items() if name and value not in _EMPTY}
    locations = [str(given[name]) for name in _LOCATIONS if name in given]
    if len(locations) != 1:
        raise ValueError(f"needs one of: {', '.join(_LOCATIONS)}")
    metadata = given.pop("metadata", {})
    if isinstance(metadata, str):
        with suppress(ValueError):
            metadata = json.loads(metadata)
    if not isinstance(metadata, dict):
        raise ValueError(f"metadata must be a JSON object, not {metadata!r}")  # noqa: TRY004  # invalid input
    metadata |= {
        name.removeprefix(_METADATA): value
        for name, value in given.items()
        if name.startswith(_METADATA)
    }
    fields: dict[str, str] = {column: _text(given[column]) for column in _FIELDS if column in given}
    if metadata:
        fields["metadata"] = json.dumps(metadata)
    return Source(location_of(locations[0], folder), fields, str(given.get("filename", "")))


def _text(value: object) -> str:
    return "; ".join(map(str, value)) if isinstance(value, list) else str(value)


def _readable(text: str) -> str:
    """Decode what is not UTF-8 as Windows-1252, in which some spreadsheets write tables."""
    if text.isascii() or not any("\udc80" <= character <= "\udcff" for character in text):
        return text
    return text.encode(errors="surrogateescape").decode("cp1252", "replace")
