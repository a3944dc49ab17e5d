"""The journal of an import: it maps each file or URL to its photo."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from photo_pipeline.cli.submit.already_uploaded import UploadedPhotos, own_metadata
from photo_pipeline.cli.submit.records import SOURCE, Record, Records
from photo_pipeline.cli.submit.sources.source import Source
from photo_pipeline.client import Uploaded
from photo_pipeline.client.files import checksum
from photo_pipeline.domain.photo import PhotoError
from photo_pipeline.errors import PermanentError, SettingsError


class JournalError(PermanentError):
    """The journal cannot be written, so a later command could not resume."""

    code = "unwritable_journal"


@dataclass(frozen=True, slots=True)
class Journal:
    """The journal in the file at *path*: a line for each source, with its photo or its error.

    ``service`` is the URL to which this command uploads.
    """

    path: Path
    records: Records
    service: str

    def photo_id(self, source: Source) -> str | None:
        """Return the photo id of *source*, or None if the source is new or its file has changed.

        A file is unchanged if its size and mtime match, or else its SHA-256. Raises OSError if the
        file cannot be read.
        """
        record = self.records.get(source.name)
        if record is None or not record.get("id"):
            return None
        if isinstance(source.location, Path):
            current_state = file_state(source.location)
            same_size_and_mtime = current_state.items() <= record.items()
            if not same_size_and_mtime and checksum(source.location) != record.get("sha256"):
                return None
        return str(record["id"])

    def other_service(self, source: Source) -> str | None:
        """Return the URL to which *source* was uploaded, unless that is the current service."""
        record = self.records.get(source.name) or {}
        service = record.get("service", self.service)
        return None if service == self.service else str(service)

    def add_photo(self, source: Source, uploaded: Uploaded, sha256: str, state: Record) -> None:
        """Record the photo of *source*; *state* is from ``file_state``. Raises JournalError."""
        state = state if isinstance(source.location, Path) else {}  # a URL's file is temporary
        photo: dict[str, Any] = {"id": uploaded.id, "sha256": sha256, "service": self.service}
        metadata = {} if uploaded.repeated else own_metadata(source)
        if metadata:
            photo["metadata"] = metadata
        self._add({SOURCE: source.name, **photo, **state})

    def metadata(self, source: Source) -> Mapping[str, Any]:
        """Return the metadata that input lists have given to the photo of *source*."""
        record = self.records.get(source.name) or {}
        return dict(record.get("metadata", {}))

    def add_metadata(self, source: Source) -> None:
        """Record the imported metadata of *source*. Raises JournalError.

        A later import can then distinguish these values from edits made in the service.
        """
        own = own_metadata(source)
        if not own:
            return
        if record := self.records.get(source.name):
            self._add({**record, "metadata": {**self.metadata(source), **own}})

    def add_failure(self, source: Source, error: PhotoError) -> None:
        """Record why *source* has no photo. Raises JournalError."""
        self._add({SOURCE: source.name, "id": None, "error": error.model_dump(exclude_none=True)})

    def _add(self, record: Record) -> None:
        try:
            self.records.add(record)
        except OSError as error:
            raise JournalError(f"cannot write to {self.path}: {error.strerror}") from error


@contextmanager
def open_journal(path: Path, uploaded: UploadedPhotos, service: str) -> Iterator[Journal]:
    """Open the journal at *path*, and assign its photos to their sources.

    Raises SettingsError if the journal cannot be opened, or another command is using it.
    """
    try:
        records = Records(path)
    except OSError as error:
        raise SettingsError(f"--journal: cannot write to {path}: {error.strerror}") from error
    try:
        records.lock()
        uploaded.has_journal = True
        for record in records.read():
            if record.get("id"):
                uploaded.assign(str(record["id"]), record[SOURCE])
        if len(records) == 0 and path.stat().st_size > 0:  # content, but no record
            raise SettingsError(f"--journal: {path} is not a journal: choose a different name")
        yield Journal(path, records, service)
    except BlockingIOError as error:
        raise SettingsError(f"--journal: another command is using {path}") from error
    finally:
        records.close()


def file_state(file: Path) -> Record:
    stat = file.stat()
    return {"bytes": stat.st_size, "modified": stat.st_mtime}
