"""What to upload: a file or an address, and what belongs to it alone."""

import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from hashlib import blake2b
from pathlib import Path

from yarl import URL

from photo_pipeline.settings.s3_url import S3Url


@dataclass(frozen=True, slots=True)
class Source:
    """The file of a photo, or its address, which is a string.

    It brings form fields of its own, and possibly the file name of its photo. A ``problem`` says
    why the entry of a list is no photo. With ``derived_folder``, the field ``folder`` comes from
    its path, and begins wherever the command began.
    """

    place: Path | str
    fields: Mapping[str, str] = field(default_factory=dict)
    filename: str = ""
    problem: str = ""
    derived_folder: bool = False

    @property
    def shown(self) -> Path | str:
        """The place as results have it: an address without its password."""
        return self.place if isinstance(self.place, Path) else self.name

    @property
    def name(self) -> str:
        """The same text whenever the photo is submitted, also from another folder."""
        if isinstance(self.place, Path):
            return os.path.abspath(self.place)  # noqa: PTH100  # resolve() would follow links
        if self.place.startswith("s3://"):
            return normalize_s3_url(self.place)
        if "@" not in self.place:
            return self.place
        try:
            return str(URL(self.place, encoded=True).with_user(None))
        except ValueError:
            return self.place


def normalize_s3_url(url: str) -> str:
    """Return the same text for all spellings of *url*; raise ValueError if it is invalid."""
    return str(S3Url.parse_source(url)[0])


def short_hash(name: str) -> bytes:
    """Return what stands for *name* in memory, of which there may be a million."""
    return blake2b(os.fsencode(name), digest_size=12).digest()
