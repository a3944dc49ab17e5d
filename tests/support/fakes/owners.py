"""The owners' profiles in memory, for workers and pictures."""

from collections.abc import AsyncIterator, Collection, Mapping
from contextlib import asynccontextmanager
from typing import Any

from photo_pipeline.domain.values.owners import StoredOwner, UsageChange
from photo_pipeline.storage.mongo.owners.usage import Reservation
from support.fakes.missing_queries import WithoutQueries


class FakeTokens(WithoutQueries):
    """Has no token. Tests of tokens use MongoDB."""

    async def existing(self, digests: Collection[str]) -> Mapping[str, bool]:
        return {}


class FakeOwners(WithoutQueries):
    """Profiles by their id. Tests of lists, quotas and bans use MongoDB."""

    def __init__(self) -> None:
        self.owners: dict[str, StoredOwner] = {}

    async def get(self, owner: str) -> StoredOwner | None:
        return self.owners.get(owner)

    async def names(self, ids: Collection[str]) -> dict[str, str]:
        return {each.id: each.name for each in self.owners.values() if each.id in ids and each.name}

    async def is_banned(self, owner: str | None) -> bool:
        assert all(each.max_per_day is None for each in self.owners.values()), "bans need MongoDB"
        return False

    async def daily_limits(self, owners: Collection[str]) -> Mapping[str, int]:
        raise AssertionError("bans need MongoDB")

    async def put(self, owner: str, fields: Mapping[str, Any]) -> None:
        self.owners[owner] = self.owners.get(owner, StoredOwner(id=owner)).model_copy(update=fields)

    @asynccontextmanager
    async def reserve(
        self, photo_id: str, changes: Mapping[str, UsageChange]
    ) -> AsyncIterator[Reservation]:
        assert not changes, "quotas need MongoDB"
        yield Reservation()
