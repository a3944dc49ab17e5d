"""``recover`` repeats the bans that a backup lacks, and lifts none."""

from datetime import timedelta
from itertools import count
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.backup.recovery.bans import repeat_bans
from photo_pipeline.backup.recovery.missing_records import MissingRecords
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.owners import owner_hash
from photo_pipeline.errors import StorageFullError
from photo_pipeline.storage.operations import recovery_records
from support.fakes.site import FakeSite, fake_site  # noqa: F401

pytestmark = pytest.mark.mongodb


BANNED = "owner 'bob': banned again, with max_per_day 0"


@pytest.fixture(autouse=True)
def erasures(site: FakeSite, monkeypatch: pytest.MonkeyPatch):
    """Give each record its own time, and return the store of erasures, which has none."""
    times = (utc_now() + timedelta(seconds=n) for n in count())
    monkeypatch.setattr(recovery_records, "utc_now", lambda: next(times))
    store = site.services.all_stores.erasures
    store.storage_id = AsyncMock(return_value="own")
    store.remembered_owner = AsyncMock(return_value=None)
    return store


async def set_limits(site: FakeSite, *limits: int | None) -> None:
    for limit in limits:
        owner = await site.json("PUT", "/owners/bob", json={"max_per_day": limit})
        assert owner["max_per_day"] == limit


async def restore(site: FakeSite, limit=None, *, known="bob", shared=False, **options):
    """Recover from a backup in which the owner *known* has *limit*; return bob's, and the lines."""
    stores = site.services.all_stores
    await site.world.photos.database["owners"].delete_many({})
    await stores.owners.put(known, {"max_per_day": limit})
    sources = AsyncMock()
    sources.owners_by_hash.return_value = {owner_hash(known): known}
    missing = MissingRecords(stores, site.world.blobs, shared=shared)
    lines = await repeat_bans(missing, sources, **options)
    return await stores.owners.max_per_day("bob"), lines


@pytest.mark.parametrize(
    ("limits", "in_backup", "expected"),
    [
        ([0], None, (0, [BANNED])),
        ([0], 0, (0, [])),
        ([0, None], None, (None, [])),
        ([0, 5], 9, (9, [])),
        ([0, None, 0], 9, (0, [BANNED])),
        ([0, None], 0, (0, ["owner 'bob': still banned, although the ban was lifted"])),
    ],
)
async def test_latest_record_decides(site: FakeSite, limits, in_backup, expected) -> None:
    await set_limits(site, *limits)
    assert await restore(site, in_backup) == expected


async def test_only_the_ban_is_recorded_and_names_no_owner(site: FakeSite) -> None:
    await set_limits(site, 5, None, 0)
    await site.json("PUT", "/owners/bob", json={"name": "Bob"})
    (record,) = [each for each in site.world.blobs.data.items() if "/bans/" in each[0]]
    assert "bob" not in str(record)


async def test_repeated_ban_revokes_tokens(site) -> None:
    tokens = {"ada": site.owner, "bob": await site.operator.token("bob")}
    await set_limits(site, 0)
    await restore(site)
    assert [name for name in tokens if await tokens[name].status("/photos") == 401] == ["bob"]


async def test_dry_run_bans_nobody(site: FakeSite) -> None:
    await set_limits(site, 0)
    assert await restore(site, dry_run=True) == (None, ["owner 'bob': would be banned again"])


async def test_unknown_owner_is_reported(site: FakeSite) -> None:
    await set_limits(site, 0)
    _, (line,) = await restore(site, known="ada")
    assert f"{owner_hash('bob')}: unknown" in line


@pytest.mark.parametrize(("days", "expected"), [(1, (None, [])), (-1, (0, [BANNED]))])
async def test_erasure_ends_only_an_earlier_ban(site: FakeSite, erasures, days, expected) -> None:
    await set_limits(site, 0)
    erasures.remembered_owner.return_value = utc_now() + timedelta(days=days)
    assert await restore(site) == expected


async def test_ban_of_another_installation_is_ignored(site: FakeSite, erasures) -> None:
    await set_limits(site, 0)
    assert await restore(site, shared=True) == (0, [BANNED])
    erasures.storage_id.return_value = "other"
    assert await restore(site, shared=True) == (None, [])


async def test_ban_succeeds_with_a_full_storage_and_can_be_repeated(site, monkeypatch) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(site.world.blobs, "write", AsyncMock(side_effect=StorageFullError))
        await set_limits(site, 0)
    await set_limits(site, 0)
    assert await restore(site) == (0, [BANNED])
