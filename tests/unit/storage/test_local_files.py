"""The blob store in a local folder, while the file system fails."""

import errno
import os
from pathlib import Path
from typing import Any

import pytest

from photo_pipeline.errors import BlobUnavailableError
from photo_pipeline.storage.inventory import unknown_photos
from photo_pipeline.storage.local.files import FileBlobs
from support.fakes.photos import FakePhotos

FOLDER = "originals/ab/photo-ab"
KEY = f"{FOLDER}/a.jpg"


@pytest.fixture
async def blobs(tmp_path: Path) -> FileBlobs:
    blobs = FileBlobs(tmp_path)
    await blobs.write(KEY, b"photo")
    return blobs


def fail_below(folder: Path, function: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Let a *function* of ``os`` fail with an I/O error for *folder* and everything in it."""
    original = getattr(os, function)

    def failing(path: Any, **options: Any) -> Any:
        if str(path).startswith(str(folder)):
            raise OSError(errno.EIO, os.strerror(errno.EIO))
        return original(path, **options)

    monkeypatch.setattr(os, function, failing)


async def test_deletion_of_inaccessible_folder_raises(blobs: FileBlobs, tmp_path: Path) -> None:
    with pytest.MonkeyPatch.context() as monkeypatch:
        fail_below(tmp_path / "originals", "stat", monkeypatch)
        with pytest.raises(BlobUnavailableError, match="input/output error"):
            await blobs.delete_under(FOLDER)


async def test_deletion_is_idempotent(blobs: FileBlobs) -> None:
    await blobs.delete_under(FOLDER)
    await blobs.delete_under(FOLDER)
    assert await blobs.size(KEY) is None


async def test_listing_of_unreadable_folder_raises(blobs: FileBlobs, tmp_path: Path) -> None:
    with pytest.MonkeyPatch.context() as monkeypatch:
        fail_below(tmp_path / FOLDER, "scandir", monkeypatch)
        with pytest.raises(BlobUnavailableError, match="input/output error"):
            await blobs.keys_under(FOLDER)


async def test_search_for_lost_documents_raises_at_unreadable_folder(
    blobs: FileBlobs, tmp_path: Path
) -> None:
    with pytest.MonkeyPatch.context() as monkeypatch:
        fail_below(tmp_path / FOLDER, "scandir", monkeypatch)
        with pytest.raises(BlobUnavailableError, match="input/output error"):
            await anext(unknown_photos(FakePhotos(), blobs, any_age=True), None)


@pytest.mark.parametrize("prefix", ["originals/cd/photo-cd", KEY])
async def test_listing_without_folder_is_empty(blobs: FileBlobs, prefix: str) -> None:
    assert await blobs.keys_under(prefix) == []
