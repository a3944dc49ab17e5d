"""Compute the checksum of a local file."""

import hashlib
from pathlib import Path

from photo_pipeline.client.client import open_file


def checksum(path: Path) -> str:
    """Return the SHA-256 of the file at *path*; raise OSError if it cannot be read."""
    with open_file(path) as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
