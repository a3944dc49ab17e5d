"""Open an original only if it still has the bytes that were uploaded.

A decoder would make pictures of a damaged file, or blame its uploader.
"""

import asyncio
import hashlib
from contextlib import ExitStack
from typing import BinaryIO

from photo_pipeline.domain.photo import OriginalFile
from photo_pipeline.errors import MissingBlobError
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.local.os_errors import os_errors


async def open_original(file: OriginalFile, blobs: Blobs) -> BinaryIO:
    """Open *file* as ``Blobs.open`` does; also raise MissingBlobError if it is damaged."""
    with ExitStack() as on_error:
        content = on_error.enter_context(await blobs.open(file.original))
        with os_errors(file.original):
            digest = await asyncio.to_thread(hashlib.file_digest, content, "sha256")  # type: ignore[arg-type]
        if digest.hexdigest() != file.sha256:
            raise MissingBlobError(f"{file.original} is damaged: its SHA-256 has changed")
        content.seek(0)
        on_error.pop_all()
    return content


async def require_original_size(file: OriginalFile, blobs: Blobs) -> None:
    """Raise MissingBlobError if *file* is missing or has another size, without reading it."""
    size = await blobs.size(file.original)
    if size is None:
        raise MissingBlobError(f"{file.original} is missing")
    if size != file.bytes:
        raise MissingBlobError(f"{file.original} is damaged: it has {size} of {file.bytes} bytes")
