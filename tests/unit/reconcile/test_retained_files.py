"""The removal of former originals."""

import asyncio
from collections.abc import AsyncIterator
from unittest.mock import AsyncMock, Mock

import pytest
from structlog.testing import capture_logs

from photo_pipeline.errors import BlobUnavailableError, StorageDownError
from photo_pipeline.reconcile import retained_files


@pytest.fixture
def photos(monkeypatch: pytest.MonkeyPatch) -> AsyncMock:
    """Return a store of the photos "a" and "b", each with a former original that is archived."""

    async def photo_ids(**_: object) -> AsyncIterator[str]:
        yield "a"
        yield "b"

    async def find(_: object, photo_id: str) -> Mock:
        former = Mock(original=f"{photo_id}.jpg", awaits_archive=False)
        return Mock(id=photo_id, former_originals=[former])

    monkeypatch.setattr(retained_files, "find_readable", find)
    store = AsyncMock()
    store.retention.with_former_originals = photo_ids
    return store


async def test_undeletable_original_does_not_block_the_others(photos: AsyncMock) -> None:
    blobs = AsyncMock()
    blobs.delete.side_effect = [BlobUnavailableError("permission denied"), None]
    with capture_logs() as logs:
        assert await retained_files.remove_archived(photos, blobs, asyncio.Event()) == 1
    (warning,) = (line for line in logs if line["event"] == "reconcile.not_erased")
    assert (warning["photo_id"], warning["files"]) == ("a", "former_originals")
    photos.retention.forget_former_original.assert_awaited_once_with("b", "b.jpg")


async def test_storage_outage_ends_the_round(photos: AsyncMock) -> None:
    blobs = AsyncMock()
    blobs.delete.side_effect = StorageDownError()
    with pytest.raises(StorageDownError):
        await retained_files.remove_archived(photos, blobs, asyncio.Event())
    blobs.delete.assert_awaited_once()
