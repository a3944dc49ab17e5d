"""The uses of on-demand sizes in MongoDB."""

from datetime import timedelta

import pytest

from photo_pipeline.storage.mongo import size_uses
from photo_pipeline.storage.mongo.client import Database


async def test_use_is_known_until_it_expires_and_can_be_renewed(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    store = size_uses.MongoSizeUses(database)
    await store.ensure_indexes()
    with monkeypatch.context() as patch:
        patch.setattr(size_uses, "KEPT_FOR", timedelta())
        await store.record(["expired", "renewed"])
    await store.record(["renewed", "new", "other"])
    assert await store.used(["expired", "renewed", "new", "never"]) == {"renewed", "new"}
    await store.forget(["new", "never"])
    assert await store.used(["renewed", "new"]) == {"renewed"}


async def test_claim_excludes_other_workers_until_it_ends(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    store = size_uses.MongoSizeUses(database)
    monkeypatch.setattr(size_uses, "CLAIMED_FOR", timedelta(hours=1))
    await store.record(["used"])
    for key in ("new", "used"):
        assert [await store.claim(key, worker) for worker in "aba"] == [True, False, True]
    await store.forget(["new"])
    assert await store.claim("new", "b")
    monkeypatch.setattr(size_uses, "CLAIMED_FOR", timedelta())
    assert await store.claim("used", "b")
    assert await store.used(["used"]) == {"used"}
