"""Photos of earlier releases get search keys, until none is left."""

import asyncio
from datetime import datetime
from typing import cast

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.migrations import search_keys
from photo_pipeline.storage.mongo.search_keys import MongoSearchKeys
from support.labels import allowing


class Keys:
    """A store in which some photos have no keys, and one has wrong ones."""

    def __init__(self, missing: int) -> None:
        self.missing = missing
        self.label_batches: list[int] = []
        self.looked_at: list[datetime] = []

    async def add_missing(self) -> int:
        some = min(self.missing, 2)
        self.missing -= some
        return some

    async def apply_allowed_labels(self) -> int | None:
        return self.label_batches.pop(0) if self.label_batches else None

    async def correct_since(self, since: datetime) -> int:
        self.looked_at.append(since)
        return 1


async def test_all_photos_get_keys(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search_keys, "PAUSE_S", 0)
    keys = Keys(missing=5)
    renew = search_keys.reindex_task(cast(MongoSearchKeys, keys))
    assert await renew(asyncio.Event()) == 5
    assert keys.missing == 0
    assert await renew(asyncio.Event()) == 0


async def test_changes_are_checked_only_with_allowed_labels(monkeypatch) -> None:
    monkeypatch.setattr(search_keys, "COMPARE_INTERVAL_S", 0)
    keys, begin = Keys(missing=0), utc_now()
    renew = search_keys.reindex_task(cast(MongoSearchKeys, keys))
    assert await renew(asyncio.Event()) == 0
    with allowing("rifle"):  # a worker may lack the setting
        assert await renew(asyncio.Event()) == 1
    assert keys.looked_at[0] >= begin


async def test_label_scan_continues_after_a_batch_without_changes() -> None:
    keys = Keys(missing=0)
    keys.label_batches = [0, 2]
    await search_keys.reindex_task(cast(MongoSearchKeys, keys))(asyncio.Event())
    assert keys.label_batches == []


async def test_the_work_stops_with_the_process() -> None:
    keys, stop = Keys(missing=5), asyncio.Event()
    stop.set()
    await search_keys.reindex_task(cast(MongoSearchKeys, keys))(stop)
    assert keys.missing == 5
