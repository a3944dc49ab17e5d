"""The source of an upload: a file or URL, with its own form fields."""

import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from hashlib import blake2b
from pathlib import Path

from yarl import URL

from photo_pipeline.runtime.settings.s3_url import S3Url


@dataclass(frozen=True, slots=True)
class Source:
    """A photo to upload. ``location`` is a Path, or a URL as a string.

    A list may give the photo its own form ``fields`` and ``filename``. ``problem`` explains an
    invalid list entry. ``derived_folder`` is True if the field ``folder`` comes from the file's
    path in an imported folder. ``sidecar`` has the fields of sidecar files, such as XMP.
    ``is_private`` is True if its owner may have kept the photo from others in the exported library.
    """

    location: Path | str
    fields: Mapping[str, str] = field(default_factory=dict)
    filename: str = ""
    problem: str = ""
    derived_folder: bool = False
    sidecar: Mapping[str, str] = field(default_factory=dict)
    is_private: bool = False

    @property
    def display_location(self) -> Path | str:
        """The location as shown in results: a URL loses its credentials."""
        return self.location if isinstance(self.location, Path) else self.name

    @property
    def name(self) -> str:
        """A stable name for the source, independent of the working directory."""
        if isinstance(self.location, Path):
            return os.path.abspath(self.location)  # noqa: PTH100  # resolve() would follow links
        if self.location.startswith("s3://"):
            return normalize_s3_url(self.location)
        if "@" not in self.location:
            return self.location
        try:
            return str(URL(self.location, encoded=True).with_user(None))
        except ValueError:
            return self.location


def normalize_s3_url(url: str) -> str:
    """Return the same text for all spellings of *url*; raise ValueError if it is invalid."""
    percent_decoded = S3Url.parse_source(url)[0]
    return str(percent_decoded)


def short_hash(name: str) -> bytes:
    """Return a short hash of *name*, to save memory: there may be a million names."""
    return blake2b(os.fsencode(name), digest_size=12).digest()
